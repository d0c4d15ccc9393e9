/** The checks that stop followers. A failure that rests on time must repeat before it counts. */
import { count, duration } from "#base/words.ts";
import { printNote } from "../../cli/io/output.ts";
import { awaitNode } from "./discovery.ts";
import { type Entry, isOk, isRefused, type Node, type Read, type Write } from "./exchange.ts";
import { fresh, type Probe } from "./probe.ts";

/** How often a request must be stuck before a check fails. */
const TRIES = 3;
/** Sends to a paused follower can take several writes to fill a pool of threads. */
const SERIES_WRITES = 10;
const SERIES_PAUSED_MAX = 2;
/** How long a write must keep waiting after other requests seem to have overtaken it. */
const OVERTAKE_MARGIN_MS = 200;

/** What happened to other requests while a write waited for its quorum. */
type Overtaking =
  | { readonly kind: "overtook" }
  | { readonly kind: "held-up"; readonly proof: Read }
  | { readonly kind: "unclear" };

interface PendingWrite {
  readonly entry: Entry;
  hasEnded: boolean;
}

function withPaused(nodes: readonly Node[]): string {
  const names = nodes.map((node) => node.id);
  return `with ${names.join(", ")} paused`;
}

/** Pauses the first followers and then the last, because a leader may favor some. */
export async function checkQuorum(probe: Probe): Promise<void> {
  const { findings, quorum } = probe;
  const { followers } = probe.system;
  const spareCount = followers.length - quorum;
  const usual = await probe.healthyWrite();
  const orders = quorum === 1 ? [followers] : [followers, followers.toReversed()];
  for (const order of orders) {
    if (findings.resultOf("quorum") === "fail") return;

    const tooMany = order.slice(0, spareCount + 1);
    const write = await writeWithoutQuorum(probe, tooMany);
    // A status such as 202 in place of the usual one admits that the quorum was missed.
    if (isOk(write) && write.status === usual.status) {
      const what = `a write succeeded ${withPaused(tooMany)}`;
      findings.fail("quorum", `${what}, so at most ${quorum - 1} confirmed it`, [write]);
      return;
    }
    if (write.status === 0) {
      findings.assume("A write without a timely reply has failed (--timeout).");
    }

    if (spareCount === 0) {
      findings.pass("quorum");
      return;
    }
    const isEnough = await checkQuorumIsEnough(probe, order.slice(0, spareCount));
    if (!isEnough) return;
  }
}

function writeWithoutQuorum(probe: Probe, paused: readonly Node[]): Promise<Write> {
  return probe.during("freeze", paused, async () => {
    const write = await probe.write();
    // A success counts against the leader only if these followers really are paused.
    if (isOk(write)) await probe.confirmStopped(paused, probe.stuckMs);
    return write;
  });
}

/** Returns whether a write succeeds with exactly a quorum of followers running. */
async function checkQuorumIsEnough(probe: Probe, paused: readonly Node[]): Promise<boolean> {
  const { findings } = probe;
  const tryWrite = () => probe.during("freeze", paused, () => probe.write());
  const first = await tryWrite();
  const last = isRefused(first) ? await tryWrite() : first;
  if (isOk(last)) {
    findings.pass("quorum");
    return true;
  }

  if (isRefused(last)) {
    const what = `writes were refused ${withPaused(paused)}`;
    findings.fail(
      "quorum",
      `${what}, although enough followers were running`,
      [first, last],
      "enough",
    );
  } else {
    findings.doubt("quorum", `No clear reply ${withPaused(paused)}. Raise --timeout.`);
  }
  return false;
}

export async function checkEarlyAnswer(probe: Probe): Promise<void> {
  const { findings, system, quorum } = probe;
  const spareCount = system.followers.length - quorum;
  const paused = system.followers.slice(0, Math.min(SERIES_PAUSED_MAX, spareCount));
  if (paused.length === 0 || findings.resultOf("early-answer") === "fail") return;

  const sendWrite = () => probe.write(fresh(), 2 * probe.stuckMs);
  for (let tries = 1; tries <= TRIES; tries++) {
    const stalled = await probe.during("freeze", paused, () => findStall(probe, sendWrite));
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
    `${withPaused(paused)}, enough followers were running, ` +
    `but ${when}a write was refused or took over ${duration(probe.stuckMs)}. ` +
    `With none paused, writes succeeded within ${duration(probe.paceMs)}`
  );
}

export async function checkConcurrency(probe: Probe): Promise<void> {
  const { findings, system } = probe;
  const witness = chooseWitness(probe);
  const paused = system.followers.filter((follower) => follower !== witness);
  const proofs: Read[] = [];
  for (let tries = 1; tries <= TRIES; tries++) {
    const overtaking = await probe.during("freeze", paused, () => tryToOvertake(probe, witness));
    if (overtaking.kind === "overtook") {
      findings.pass("concurrency");
      return;
    }
    if (overtaking.kind === "held-up") proofs.push(overtaking.proof);
    // On a slow machine, this raises the limit for the next try.
    await probe.healthyWrite();
  }
  if (proofs.length < TRIES) return;

  const what = proofs[0]?.status ? "a second write was not sent" : "a read was not answered";
  const when = `for ${duration(probe.stuckMs)} while a write to another key waited for its quorum`;
  findings.fail("concurrency", `${what} ${when}`, proofs);
}

/** The node that shows how far a write has come. At quorum 1, no follower may keep running. */
function chooseWitness(probe: Probe): Node {
  const { leader, followers } = probe.system;
  if (probe.quorum === 1 || !probe.canReadFollowers) return leader;
  return followers[0] ?? leader;
}

/** Starts a write that cannot get its quorum, and then sends a second write and a read. */
async function tryToOvertake(probe: Probe, witness: Node): Promise<Overtaking> {
  const { leader } = probe.system;
  const first = beginWrite(probe);
  if (witness === leader) await Bun.sleep(probe.paceMs);
  else await probe.gets(witness, first.entry);

  const second = beginWrite(probe);
  const read = await probe.read(leader, fresh(), probe.stuckMs);
  const overtook = read.status > 0 && (await makesProgress(probe, second, witness));
  // A server that takes turns answers the others just as the first write ends.
  if (overtook) await Bun.sleep(OVERTAKE_MARGIN_MS);
  if (first.hasEnded) return { kind: "unclear" };
  if (overtook) return { kind: "overtook" };
  if (read.status === 0) return { kind: "held-up", proof: read };

  const copy = await probe.read(witness, second.entry);
  // A leader may rightly hide a write until it has its quorum.
  if (witness !== leader && copy.has === false) return { kind: "held-up", proof: copy };
  return { kind: "unclear" };
}

function beginWrite(probe: Probe): PendingWrite {
  const pending = { entry: fresh(), hasEnded: false };
  function markEnded(): void {
    pending.hasEnded = true;
  }
  // A write throws only if the run is stopped, which the caller's next read reports.
  probe.write(pending.entry).then(markEnded, markEnded);
  return pending;
}

/** Whether the write ends, or reaches the witness, before it counts as stuck. */
function makesProgress(probe: Probe, write: PendingWrite, witness: Node): Promise<boolean> {
  return probe.until(probe.stuckMs, async () => {
    if (write.hasEnded) return true;
    const read = await probe.read(witness, write.entry);
    return read.has;
  });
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

/** A send that is still delayed would otherwise reach the follower after its restart. */
async function writeAndOutwaitSends(probe: Probe): Promise<Write> {
  try {
    return await probe.write();
  } finally {
    await Bun.sleep(probe.stuckMs);
  }
}
