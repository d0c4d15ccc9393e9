/** Whether a healthy system accepts writes: at all, and every time. */
import { maxOf } from "#base/arrays.ts";
import { isOk, isRefused, outcomeOf, type Write } from "./exchange.ts";
import { fresh, type Probe } from "./probe.ts";
import { untestable } from "./system.ts";

/** A system keeps refusing writes if it refuses this many of a series. */
const REFUSALS_MIN = 3;
const SERIES_WRITES = 40;
/** A read that takes this long, and half of the delay, shows that the machine has stalled. */
const STALL_MS_MIN = 100;

const STALLED = "Writes were refused while the machine stalled. Repeat this on an idle machine.";

interface WatchedWrite {
  readonly write: Write;
  readonly hasStalled: boolean;
}

/** Returns whether writes succeed. */
export async function checkWrites(probe: Probe): Promise<boolean> {
  const { findings, system } = probe;
  const write = await writeWithRetries(probe);
  if (outcomeOf(write) === "unclear") {
    const advice = "Check the log, or raise --timeout.";
    throw untestable(`A write got no clear reply. ${advice}\n${write.shown}`);
  }

  const succeeded = isOk(write);
  if (succeeded) await probe.gets(system.leader, write, probe.quietMs);
  const read = await probe.read(system.leader, write);
  const followerReads = await probe.readAll(write);
  const unanswered = [read, ...followerReads].find(({ status }) => status === 0);
  if (unanswered) {
    throw untestable(`A node stopped answering. Check its log.\n${unanswered.shown}`);
  }

  if (succeeded && read.has) {
    findings.pass("writes");
  } else if (findings.resultOf("writes") !== "fail") {
    const what = succeeded ? "a successful write could not be read" : "every write was refused";
    findings.fail("writes", `${what}, although all nodes were running`, [write, read]);
  }
  return succeeded;
}

/** The leader may still be connecting to its followers. Returns the last attempt. */
export async function writeWithRetries(probe: Probe): Promise<Write> {
  let write = await probe.write();
  // If the check has failed in an earlier round, another long wait would only cost time.
  const waitMs = probe.findings.resultOf("writes") === "fail" ? 0 : probe.options.wait;
  await probe.until(waitMs, async () => {
    if (!isOk(write)) write = await probe.write();
    return isOk(write);
  });
  return write;
}

/**
 * Follows up on refusals under load, which a correct system may have its reasons for. These
 * writes come one at a time, and each has a key of its own.
 */
export async function checkRefusals(probe: Probe): Promise<void> {
  const { findings } = probe;
  await Bun.sleep(probe.stuckMs);
  const proof: Write[] = [];
  let refusals = 0;
  for (let sent = 1; sent <= SERIES_WRITES; sent++) {
    const { write, hasStalled } = await writeAndWatchForStalls(probe);
    if (!isRefused(write)) continue;
    refusals++;
    if (!hasStalled) proof.push(write);
    if (proof.length < REFUSALS_MIN) continue;

    const what = `${refusals} of ${sent} writes were refused, although all nodes were running`;
    findings.fail("writes", what, proof, "refusals");
    return;
  }
  if (refusals >= REFUSALS_MIN) findings.doubt("writes", STALLED);
}

/** A stall can make any timeout expire. Reads at all nodes during the write reveal it. */
async function writeAndWatchForStalls(probe: Probe): Promise<WatchedWrite> {
  const { leader, followers, delayMs } = probe.system;
  const stallMs = Math.max(STALL_MS_MIN, delayMs / 2);
  const pending = probe.beginWrite();
  let hasStalled = false;
  do {
    const reads = await probe.readAll(fresh(), [leader, ...followers]);
    const slowestMs = maxOf(reads.map((read) => read.tookMs));
    if (slowestMs > stallMs || reads.some((read) => read.status === 0)) hasStalled = true;
    // This process can stall too, between the reads.
    const pauseFromMs = performance.now();
    await Bun.sleep(stallMs / 4);
    if (performance.now() - pauseFromMs > stallMs) hasStalled = true;
  } while (!pending.hasEnded);
  return { write: await pending.result, hasStalled };
}
