/** The checks that need no faults. */
import { maxOf } from "#base/arrays.ts";
import { count, duration } from "#base/words.ts";
import {
  type Entry,
  holds,
  isOk,
  type Node,
  outcomeOf,
  type Read,
  requestOf,
  type Write,
} from "./exchange.ts";
import { type Flaw, fresh, type Probe } from "./probe.ts";
import { untestable } from "./system.ts";

/** How many concurrent writes go to one key. */
const BURST_WRITES = 8;
const BURST_KEYS = 5;
/** Only a dropped send of a key's last write shows, so that takes more keys. */
const BURST_KEYS_IF_SENDS_DROP = 10;
/** The leader's read, and those of two followers. */
const DIVERGENT_READS_SHOWN = 3;

const AWKWARD_KEY_ENDINGS = ["/b", " b", "é鍵", "?#%&+"];
const AWKWARD_VALUES = ['é鍵 "b"\\\n', "b".repeat(2_000)];

/** A write that should reach a follower. */
interface Copy {
  readonly write: Write;
  readonly follower: Node;
}

interface MissingCopy extends Flaw {
  readonly write: Write;
  readonly read: Read;
}

/** Nodes that seem to disagree about a key. */
interface Disagreement extends Flaw {
  readonly reads: readonly Read[];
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
  } else {
    const what = succeeded ? "a successful write could not be read" : "every write was refused";
    findings.fail("writes", `${what}, although all nodes were running`, [write, read]);
  }
  return succeeded;
}

/** The leader may still be connecting to its followers. Returns the last attempt. */
async function writeWithRetries(probe: Probe): Promise<Write> {
  let write = await probe.write();
  // If the check has failed in an earlier round, another long wait would only cost time.
  const waitMs = probe.findings.blames("writes") ? 0 : probe.options.wait;
  await probe.until(waitMs, async () => {
    if (!isOk(write)) write = await probe.write();
    return isOk(write);
  });
  return write;
}

export async function checkDelivery(probe: Probe, writeCount: number): Promise<void> {
  const { findings, system } = probe;
  const copies: Copy[] = [];
  for (let sent = 0; sent < writeCount; sent++) {
    const write = await writeAndCountCopies(probe);
    for (const follower of system.followers) copies.push({ write, follower });
    // A follower may rightly confirm a write, but hide it until the one before has arrived.
    await Bun.sleep(Math.max(0, system.delayMs - write.tookMs));
  }
  if (!probe.canReadFollowers || findings.resultOf("delivery") === "fail") return;

  const missing = await probe.settle(copies, (copy) => findMissingCopy(probe, copy));
  const lost = missing.find(({ write, read }) => isOk(write) && read.has === false);
  if (lost) {
    const what =
      `${missing.length} of ${copies.length} copies were still missing ` +
      `after ${duration(probe.quietMs)} without a change`;
    findings.fail("delivery", what, [lost.write, lost.read]);
  } else if (missing.length > 0) {
    findings.doubt("delivery", "Copies are missing, but requests failed. Fix those first.");
  } else {
    findings.pass("delivery");
  }
}

/** Too few copies right after a success disprove the quorum. */
async function writeAndCountCopies(probe: Probe): Promise<Write> {
  const { findings, system, quorum } = probe;
  const write = await probe.healthyWrite();
  if (write.status === 0) {
    const read = await probe.read(system.leader, write);
    if (read.status === 0) {
      throw untestable(`The leader stopped answering. Check its log.\n${write.shown}`);
    }
  }

  const reads = await probe.readAll(write);
  const lacking = reads.filter((read) => read.has === false);
  const copyCount = system.followers.length - lacking.length;
  if (isOk(write) && copyCount < quorum) {
    const what = `a write succeeded while only ${count(copyCount, "follower")} had it`;
    findings.fail("quorum", what, [write, ...lacking]);
  }
  return write;
}

async function findMissingCopy(probe: Probe, copy: Copy): Promise<MissingCopy | undefined> {
  const { write, follower } = copy;
  const read = await probe.read(follower, write);
  if (read.status === 0) throw untestable(`A read failed. Check the log.\n${read.shown}`);
  if (read.has) return undefined;
  return { write, read, state: write.key };
}

/** A follower may refuse a client's write or forward it, but not keep it to itself. */
export async function checkLeaderOnly(probe: Probe): Promise<void> {
  const { findings, system, options } = probe;
  for (const follower of system.followers) {
    const write = await probe.write(fresh(), options.timeout, follower);
    if (isOk(write)) await Bun.sleep(probe.paceMs);
    const copy = { write, follower };
    const [stray] = await probe.settle([copy], () => findStrayCopy(probe, copy));
    if (stray === undefined) continue;

    if (includesFailedRead(stray.reads)) return;
    const what = `${follower.id} kept a client's write that the leader never got`;
    findings.fail("leader-only", what, [write, ...stray.reads]);
    return;
  }
  findings.pass("leader-only");
}

/** Looks for a write that the follower may have, and the leader may lack. */
async function findStrayCopy(probe: Probe, copy: Copy): Promise<Disagreement | undefined> {
  const reads = await probe.readAll(copy.write, [copy.follower, probe.system.leader]);
  const [atFollower, atLeader] = reads;
  if (atFollower?.has === false || atLeader?.has) return undefined;
  return { reads, state: "" };
}

function includesFailedRead(reads: readonly Read[]): boolean {
  return reads.some((read) => read.has === undefined);
}

export async function checkConvergence(probe: Probe): Promise<void> {
  const { findings, system, quorum } = probe;
  const dropsSends = findings.resultOf("delivery") === "fail" && quorum < system.followers.length;
  const keyCount = dropsSends ? BURST_KEYS_IF_SENDS_DROP : BURST_KEYS;
  const entries = Array.from({ length: keyCount }, () => fresh());
  const writes: Write[] = [];
  for (const { key } of entries) {
    const burst = Array.from({ length: BURST_WRITES }, () => probe.write(fresh(key)));
    for (const write of await Promise.all(burst)) writes.push(write);
  }

  // Replicas can be equal by chance while older writes are still on their way.
  await Bun.sleep(probe.paceMs);
  const slowestMs = maxOf(writes.map((write) => write.tookMs));
  const quietMs = probe.quietMs + 2 * slowestMs;
  const compare = (entry: Entry) => findDivergence(probe, entry, writes);
  const [divergence] = await probe.settle(entries, compare, quietMs);
  if (divergence === undefined) {
    findings.pass("convergence");
    return;
  }

  if (!writes.every(isOk) || includesFailedRead(divergence.reads)) return;
  const what =
    `replicas still differed ${duration(quietMs)} ` +
    `after ${BURST_WRITES} concurrent writes to one key`;
  const proof = divergence.reads.slice(0, DIVERGENT_READS_SHOWN);
  findings.fail("convergence", what, proof, dropsSends ? "delivery" : "convergence");
}

/** The result has the leader's read, and then those that differ from it. */
async function findDivergence(
  probe: Probe,
  entry: Entry,
  writes: readonly Write[],
): Promise<Disagreement | undefined> {
  const { leader, followers } = probe.system;
  const reads = await probe.readAll(entry, [leader, ...followers]);
  const burst = writes.filter((write) => write.key === entry.key);
  // Replies may differ in other fields, so compare which write each of them shows.
  const winners = reads.map((read) => burst.findIndex((write) => holds(read, write.value)));
  const [leadersWinner] = winners;
  if (winners.every((winner) => winner === leadersWinner)) return undefined;
  return {
    reads: reads.filter((_, index) => index === 0 || winners[index] !== leadersWinner),
    state: winners.join(),
  };
}

/** A solution may refuse an awkward key or value, but must return one that it has accepted. */
export async function checkKeys(probe: Probe): Promise<void> {
  const { findings, system } = probe;
  for (const entry of awkwardEntries()) {
    const write = await probe.write(entry);
    if (!isOk(write)) continue;
    if (await probe.gets(system.leader, write)) continue;

    // Some routers accept a slash only if it is not encoded.
    const request = requestOf(probe.routes.read, entry).replace("%2F", "/");
    const read = await probe.send(system.leader, request);
    if (read.status === 0) return;
    if (holds(read, entry.value)) continue;
    findings.fail("keys", "an accepted write could not be read back", [write, read]);
    return;
  }
  findings.pass("keys");
}

function awkwardEntries(): Entry[] {
  const withAwkwardKey = AWKWARD_KEY_ENDINGS.map((ending) => fresh(fresh().key + ending));
  const withAwkwardValue = AWKWARD_VALUES.map((value) => ({ key: fresh().key, value }));
  return [...withAwkwardKey, ...withAwkwardValue];
}
