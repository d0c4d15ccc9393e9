/** The checks that stop followers. A failure that rests on time must repeat before it counts. */
import { count, duration } from "#base/words.ts";
import { printNote } from "../../cli/io/output.ts";
import { awaitNode } from "./discovery.ts";
import { isOk, isRefused, type Node, type Write } from "./exchange.ts";
import { type Fault, fresh, type Probe, TRIES } from "./probe.ts";

/** Sends to a paused follower can take several writes to fill a pool of threads. */
const SERIES_WRITES = 10;
const SERIES_PAUSED_MAX = 2;

function withStopped(fault: Fault, nodes: readonly Node[]): string {
  const names = nodes.map((node) => node.id);
  return `with ${names.join(", ")} ${fault === "freeze" ? "paused" : "dead"}`;
}

/** Pauses the first followers and then the last, because a leader may favor some. */
export async function checkQuorum(probe: Probe): Promise<void> {
  const { findings, quorum } = probe;
  const { followers } = probe.system;
  if (findings.resultOf("quorum") === "fail") return;
  const spareCount = followers.length - quorum;
  const usual = await probe.healthyWrite();
  const orders = quorum === 1 ? [followers] : [followers, followers.toReversed()];
  for (const order of orders) {
    const tooMany = order.slice(0, spareCount + 1);
    await probe.whilePaused(tooMany, () => expectNoSuccess(probe, "freeze", tooMany, usual));
    if (findings.resultOf("quorum") === "fail") return;

    if (spareCount === 0) {
      findings.pass("quorum");
      return;
    }
    const isEnough = await checkQuorumIsEnough(probe, order.slice(0, spareCount));
    if (!isEnough) return;
  }
}

/** Writes while too many followers are stopped. `usual` is a write that has succeeded. */
async function expectNoSuccess(
  probe: Probe,
  fault: Fault,
  stopped: readonly Node[],
  usual: Write,
): Promise<void> {
  const { findings, quorum } = probe;
  const write = await probe.write();
  if (write.status === 0) findings.assume("A write without a timely reply has failed (--timeout).");
  // A status such as 202 in place of the usual one admits that the quorum was missed.
  if (!isOk(write) || write.status !== usual.status) return;

  // A success counts against the leader only if these followers really are stopped.
  await probe.confirmStopped(stopped, probe.stuckMs);
  const what = `a write succeeded ${withStopped(fault, stopped)}`;
  findings.fail("quorum", `${what}, so at most ${quorum - 1} confirmed it`, [write]);
}

/** Returns whether a write succeeds with exactly a quorum of followers running. */
async function checkQuorumIsEnough(probe: Probe, paused: readonly Node[]): Promise<boolean> {
  const { findings } = probe;
  const tryWrite = () => probe.whilePaused(paused, () => probe.write());
  const first = await tryWrite();
  const last = isRefused(first) ? await tryWrite() : first;
  if (isOk(last)) {
    findings.pass("quorum");
    return true;
  }

  if (isRefused(last)) {
    blameRefusals(probe, withStopped("freeze", paused), [first, last]);
  } else {
    findings.doubt("quorum", `No clear reply ${withStopped("freeze", paused)}. Raise --timeout.`);
  }
  return false;
}

function blameRefusals(probe: Probe, when: string, proof: readonly Write[]): void {
  const what = `writes were refused ${when}, although enough followers were running`;
  probe.findings.fail("quorum", what, proof, "enough");
}

/** A send to a dead follower fails at once, which is other code than a send that hangs. */
export async function checkQuorumWithDead(probe: Probe): Promise<void> {
  const { findings, system, quorum } = probe;
  if (findings.resultOf("quorum") === "fail") return;
  const usual = await probe.healthyWrite();
  if (!isOk(usual)) return;

  printNote(`Quorum ${quorum}: killing followers.`);
  const tooMany = system.followers.slice(quorum - 1);
  const lastNeeded = tooMany.slice(0, 1);
  const spare = tooMany.slice(1);
  await probe.during("kill", spare, async () => {
    if (spare.length > 0) await expectNoRefusals(probe, spare);
    await probe.during("kill", lastNeeded, () => expectNoSuccess(probe, "kill", tooMany, usual));
  });
  findings.hasTriedDeadFollowers = true;
  for (const follower of tooMany) await awaitNode(probe, follower);
}

/** A leader that gives up at a failed send does so only if that send ends early enough. */
async function expectNoRefusals(probe: Probe, dead: readonly Node[]): Promise<void> {
  const refusals: Write[] = [];
  while (refusals.length < TRIES) {
    const series = await findStall(probe, () => probe.write(fresh(), probe.stuckMs));
    const last = series?.at(-1);
    // A slow write proves nothing here: looking up a dead container's name can take seconds.
    if (last === undefined || !isRefused(last)) return;
    refusals.push(last);
    // The leader may need a moment to notice which followers are left.
    await Bun.sleep(probe.stuckMs);
  }
  blameRefusals(probe, withStopped("kill", dead), refusals);
}

export async function checkEarlyAnswer(probe: Probe): Promise<void> {
  const { findings, system, quorum } = probe;
  const spareCount = system.followers.length - quorum;
  const paused = system.followers.slice(0, Math.min(SERIES_PAUSED_MAX, spareCount));
  if (paused.length === 0 || findings.resultOf("early-answer") === "fail") return;

  const sendWrite = () => probe.write(fresh(), 2 * probe.stuckMs);
  for (let tries = 1; tries <= TRIES; tries++) {
    const stalled = await probe.whilePaused(paused, () => findStall(probe, sendWrite));
    if (stalled === undefined) {
      findings.pass("early-answer");
      return;
    }
    if (tries === TRIES) {
      findings.fail("early-answer", describeStall(probe, paused, stalled), stalled.slice(-2));
      return;
    }
    // The control: on a slow machine, the same series without a fault raises the limit.
    const stalledWithoutFault = await findStall(probe, () => probe.healthyWrite());
    if (stalledWithoutFault) return;
  }
}

/** Sends a series of writes. If one is slow or refused, returns the series up to that one. */
async function findStall(
  probe: Probe,
  sendWrite: () => Promise<Write>,
): Promise<Write[] | undefined> {
  const writes: Write[] = [];
  while (writes.length < SERIES_WRITES) {
    const write = await sendWrite();
    writes.push(write);
    if (isRefused(write) || write.tookMs > probe.stuckMs) return writes;
  }
  return undefined;
}

function describeStall(probe: Probe, paused: readonly Node[], series: readonly Write[]): string {
  const quickCount = series.length - 1;
  const when = quickCount > 0 ? `after ${count(quickCount, "quick write")}, ` : "";
  return (
    `${withStopped("freeze", paused)}, enough followers were running, ` +
    `but ${when}a write was refused or took over ${duration(probe.stuckMs)}. ` +
    `With none paused, writes succeeded within ${duration(probe.paceMs)}`
  );
}

/** Only a restart decides: a paused follower gets what it missed from its socket buffers. */
export async function checkCatchUp(probe: Probe): Promise<void> {
  const { findings, system, quorum } = probe;
  const follower = system.followers.at(-1);
  if (follower === undefined || quorum === system.followers.length) return;

  printNote(`Quorum ${quorum}: restarting a follower.`);
  const missed = await probe.during("kill", [follower], () => writeAndOutwaitSends(probe));
  await awaitNode(probe, follower);
  if (!isOk(missed)) return;

  // Some followers notice a gap only at the next write.
  await probe.write();
  const waitMs = Math.max(probe.quietMs, probe.options.timeout);
  await probe.gets(follower, missed, waitMs);
  const read = await probe.read(follower, missed);
  if (read.has) {
    findings.pass("catch-up");
  } else if (read.has === false) {
    const when = `${duration(waitMs)} after its restart`;
    const what = `${follower.id} missed a write, and lacked it ${when}`;
    findings.fail("catch-up", what, [missed, read]);
  }
}

/**
 * A send that is still delayed, queued or connecting would reach the follower after its restart,
 * and look like a retry.
 */
async function writeAndOutwaitSends(probe: Probe): Promise<Write> {
  const write = await probe.write();
  if (isOk(write)) await probe.sleep(Math.max(probe.stuckMs, probe.options.timeout));
  return write;
}
