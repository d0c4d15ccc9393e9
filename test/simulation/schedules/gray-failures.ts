/** Schedules in which a node works, but lags far behind, is busy or has a slow disk. */
import type { LoggedOperation } from "../invariants/operation-log.ts";
import type { Stage } from "./stage.ts";

const WRITE_EVERY_MS = 50;
/** As slow as a disk can be without its node's links timing out, at a FAILOVER_TIMEOUT of 2 s. */
const SLOW_MS = 1_000;
/** Long enough to detect a slow disk and hand over. */
const DETECTION_MS = 12_000;
/** A write that takes longer has waited for a slow disk. */
const FAST_WRITE_MS = 50;

/**
 * Node 4 misses many writes. It is already a candidate when the leader dies, so it is the first to
 * find the others leaderless. Another node must win, and neither fetch from it nor wait for it.
 */
export function laggardFirst(stage: Stage): void {
  const { world } = stage;
  stage.cut([4], [0]);
  writeFor(stage, 4_000);
  let fetched = 0;
  let hasWinner = false;
  const preferred = new Set<number>();
  world.listeners.push((message, from, to) => {
    // A rival whose timer expires at the same moment may depose the winner and fetch its state.
    hasWinner ||= message.type === "lead" && from !== 0;
    if (hasWinner) return;
    fetched += message.type === "fetched" ? message.entries.length : 0;
    if (message.type === "preVote" && message.defers === true) preferred.add(to);
  });
  for (const winner of [1, 2, 3]) {
    // It never catches up, so a winner that waited for it would accept no write.
    stage.onceSent("lead", winner, 4, () => stage.cut([4], [winner]));
  }
  killUnnoticed(stage, 0);
  const leads = () => world.leader?.service.readiness().ready === true;
  if (!world.runUntil(leads, 2_500) || stage.leads(4) || fetched > 0) {
    world.broken("prefers", `the failover waited for node4, or fetched ${fetched} entries`);
  } else if (preferred.size > 1) {
    world.broken("prefers", `node4 asked ${preferred.size} equally good nodes to campaign`);
  }
}

/** The leader's disk becomes slow. It must hand over once, and no write may be left in doubt. */
export function slowLeader(stage: Stage): void {
  stage.slowDisk(0, SLOW_MS);
  const writes = writeFor(stage, DETECTION_MS);
  if (writes.some(({ outcome }) => outcome === "unknown")) {
    stage.world.broken("slow", "the handover left the outcome of a write unknown");
  }
  expectFastAndStable(stage);
}

/** The slow node has handed over, and its successor dies. It must not take over again. */
export function slowNodeStaysFollower(stage: Stage): void {
  stage.slowDisk(0, SLOW_MS);
  writeFor(stage, DETECTION_MS);
  stage.cut([0], [stage.world.leader?.slot ?? 0]);
  // Its timer expires, so it is the first to find the others leaderless.
  writeFor(stage, 4_000);
  killUnnoticed(stage, stage.world.leader?.slot ?? 0);
  stage.pass(4_000);
  expectFastAndStable(stage);
}

/** A slow follower that the quorum does not need must not hold up any write. */
export function slowFollower(stage: Stage): void {
  stage.slowDisk(1, SLOW_MS);
  expectFastAndStable(stage);
}

/** A follower's disk recovers while nothing is written. The follower must become ready again. */
export function idleDiskRecovers(stage: Stage): void {
  const isReady = () => stage.at(1).process?.service.readiness().ready === true;
  const heal = stage.slowDisk(1, SLOW_MS);
  writeFor(stage, DETECTION_MS);
  stage.until("node1 reports its slow disk", () => !isReady());
  stage.pass(10_000);
  heal();
  if (!stage.world.runUntil(isReady, 30_000)) {
    stage.world.broken("slow", "node1 stays unready although its disk has recovered");
  }
}

/** A leader that gave up is elected again, and loses its only follower right away. */
export function electedAgain(stage: Stage): void {
  stage.kill(2);
  const heal = stage.cut([0], [1]);
  stage.pass(5_000);
  stage.kill(1);
  heal();
  stage.pass(5_000);
  stage.onceSent("lead", 0, 1, () => stage.cut([0], [1]));
  stage.start(1);
  stage.pass(5_000);
}

/** All disks become slow and recover together, which is no reason to move leadership. */
export function allDisksSlow(stage: Stage): void {
  const epoch = stage.epochOf(0);
  const heals = [0, 1, 2].map((slot) => stage.slowDisk(slot, 300 - 50 * slot));
  writeFor(stage, DETECTION_MS);
  for (const heal of heals) heal();
  writeFor(stage, DETECTION_MS / 2);
  if (!stage.leads(0) || stage.epochOf(0) !== epoch) {
    stage.world.broken("slow", "leadership moved although no disk was much faster");
  }
}

/** Both followers serve slow reads, and the leader's machine vanishes. */
export function busyFollowers(stage: Stage): void {
  const { world } = stage;
  for (const slot of [1, 2]) stage.keepBusy(slot, { commandMs: 500, clients: 2 });
  stage.pass(2_000);
  stage.at(0).kill("machine");
  if (!world.pollUntil(() => world.leader !== undefined, 3_500)) {
    world.broken("busy", "slow reads delay the failover by more than one of them");
  }
}

/** Its links close, but no node finds its port closed, so the followers wait for their timers. */
function killUnnoticed(stage: Stage, slot: number): void {
  stage.misroute(slot, undefined);
  stage.kill(slot);
}

function expectFastAndStable(stage: Stage): void {
  const { world } = stage;
  const slot = world.leader?.slot ?? 0;
  const epoch = stage.epochOf(slot);
  const isFast = ({ outcome, invokedAtMs, returnedAtMs = 0 }: LoggedOperation) =>
    outcome === "ok" && returnedAtMs - invokedAtMs < FAST_WRITE_MS;
  if (!writeFor(stage, DETECTION_MS).every(isFast)) {
    world.broken("slow", `writes at node${slot} fail or wait for a slow disk`);
  } else if (!stage.leads(slot) || stage.epochOf(slot) !== epoch) {
    world.broken("slow", `node${slot} lost its leadership although its disk is fast`);
  }
}

/** Writes at whichever node leads, and returns the writes once they have their outcome. */
export function writeFor(stage: Stage, durationMs: number): readonly LoggedOperation[] {
  const { log, clientKeys } = stage.world;
  const first = log.operations.length;
  for (let count = 0; count * WRITE_EVERY_MS < durationMs; count++) {
    const key = clientKeys[count % clientKeys.length] as string;
    stage.ask(stage.world.leader?.slot ?? 0, "write", key);
    stage.pass(WRITE_EVERY_MS);
  }
  const writes = log.operations.slice(first);
  stage.until("the writes end", () => writes.every(({ outcome }) => outcome !== undefined));
  return writes;
}
