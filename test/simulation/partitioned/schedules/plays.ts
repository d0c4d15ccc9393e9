/** The scripted schedules for clusters. Each comment explains the case that one covers. */
import { LEDGER } from "../../forwarded/clients.ts";
import type { ClusterStage } from "./stage.ts";

/**
 * D replaces C. A write that only A and C hold was acknowledged in the previous generation, so an
 * election that asks only the newest members, B and D, misses it.
 */
export function electionDuringMove(stage: ClusterStage): void {
  stage.drain("C");
  stage.until("D is a member", () => stage.membersAre("ABD"));
  stage.cut("A", "BD*");
  const written = stage.ask("A", "write", stage.key);
  stage.until("only C acknowledges the write", written);
  stage.kill("A");
  stage.until("there is a new primary", () => stage.leads("B") || stage.leads("D"));
  stage.until("the read succeeds", stage.ask("B", "read", stage.key));
}

/**
 * As above, only A and C hold an acknowledged write. A leads the new generation itself and is cut
 * off before B and D have caught up. C must keep its replica until they have.
 */
export function opensBeforeCatchUp(stage: ClusterStage): void {
  stage.drain("C");
  stage.until("D is a member", () => stage.membersAre("ABD"));
  const fromController = stage.cut("A", "*");
  const fromOthers = stage.cut("A", "BD");
  stage.until("only C acknowledges the write", stage.ask("A", "write", stage.key));
  fromController();
  stage.until("A campaigns again", () => stage.group("A")?.role === "candidate");
  stage.breakLinks("A", "BD");
  fromOthers();
  stage.until("A leads again", () => stage.group("A")?.leader !== undefined);
  stage.cut("A", "BD");
  stage.world.runUntil(() => stage.isStable, 400);
  stage.pass(100);
  stage.kill("A");
  stage.until("there is a new primary", () => stage.leads("B") || stage.leads("D"));
  stage.until("the read succeeds", stage.ask("B", "read", stage.key));
}

/** D is a learner, so no election asks it. A write that only D acknowledged is lost with A. */
export function learnerAlone(stage: ClusterStage): void {
  stage.drain("C");
  const learners = () => stage.group("A")?.assignment?.learners ?? [];
  stage.until("A knows that D is a learner", () => learners().length > 0);
  stage.cut("A", "*");
  stage.until("D has caught up", () => stage.group("D")?.empty === false);
  stage.cutOneWay("A", "BC");
  const written = stage.ask("A", "write", stage.key);
  // This is shorter than the controller takes to notice that A is unreachable.
  stage.world.runUntil(written, 300);
  stage.kill("A");
  stage.until("there is a new primary", () => stage.leads("B") || stage.leads("C"));
  stage.until("the read succeeds", stage.ask("B", "read", stage.key));
}

/**
 * A and B are cut off, and C, D and E continue in a generation without A. With four replicas and a
 * write quorum of three, two responses are enough for an election but not for a read.
 */
export function readOfTheReplaced(stage: ClusterStage): void {
  stage.until("the write is acknowledged", stage.ask("A", "write", stage.key));
  stage.pass(50);
  stage.cut("AB", "CDE*");
  const successor = () => "CDE".split("").find((letter) => stage.leads(letter));
  stage.until("there is a new primary", () => successor() !== undefined);
  stage.until("the key is overwritten", stage.ask(successor() ?? "C", "write", stage.key));
  const read = stage.ask("A", "read", stage.key);
  stage.world.runUntil(read, 2_500);
}

/**
 * C is drained while it is down, so the tombstone is purged without waiting for it. It returns as a
 * new replica and must discard the data of its old one.
 */
export function oldReplica(stage: ClusterStage): void {
  stage.until("the write is acknowledged", stage.ask("A", "write", stage.key));
  untilCommittedAt(stage, "C");
  stage.drain("C");
  stage.kill("C");
  stage.until("C is removed", () => stage.membersAre("ABD") && stage.leads("A"));
  stage.until("the assignment is stable", () => stage.isStable);
  stage.until("the key is deleted", stage.ask("A", "delete", stage.key));
  stage.until("the tombstone is purged", () => isForgotten(stage, "ABD"));
  stage.until("C is marked as down", () => stage.isDown("C"));
  stage.drain("C", false);
  stage.pass(200);
  stage.start("C");
  stage.until("C is back", () => stage.membersAre("ABC"));
  stage.pass(1_000);
}

/** C is replaced while it is down and returns with its data, so tombstones must be kept for it. */
export function returnsToTombstones(stage: ClusterStage): void {
  stage.until("the write is acknowledged", stage.ask("A", "write", stage.key));
  untilCommittedAt(stage, "C");
  stage.kill("C");
  stage.until("C is replaced", () => stage.membersAre("ABD") && stage.leads("A"));
  stage.until("the assignment is stable", () => stage.isStable);
  stage.until("the key is deleted", stage.ask("A", "delete", stage.key));
  stage.pass(2_000);
  stage.start("C");
  stage.until("C is back", () => stage.membersAre("ABC"));
  stage.pass(1_000);
}

/**
 * B replaces A as primary, C catches up and becomes a member, and B loses its disk. A, which knows
 * none of this, must not get a write acknowledged, because C has a newer state.
 */
export function forgetsWhatOthersLearned(stage: ClusterStage): void {
  stage.kill("A");
  stage.until("C is a member", () => stage.membersAre("BC"));
  stage.wipe("B");
  const heal = stage.cut("A", "C*");
  stage.start("A");
  stage.until("A leads again", () => stage.group("A")?.leader !== undefined);
  stage.world.runUntil(stage.ask("A", "write", stage.key), 3_000);
  heal();
  const isLed = () => "ABC".split("").some((letter) => stage.leads(letter) && letter !== "A");
  stage.until("another worker leads", isLed);
  stage.pass(500);
}

/** The primary is drained and then added back. No write may fail. */
export function plannedMove(stage: ClusterStage): void {
  stage.whileWriting("ABCD", () => {
    stage.pass(100);
    stage.drain("A");
    stage.until("A is drained", () => stage.membersAre("BCD") && stage.leads("B"));
    stage.until("the assignment is stable", () => stage.isStable);
    stage.drain("A", false);
    stage.until("A is back", () => stage.membersAre("ABC") && stage.leads("A"));
    stage.until("the assignment is stable", () => stage.isStable);
    stage.pass(100);
  });
}

/** An operator stops the primary and restarts it later. No write may fail. */
export function gracefulShutdown(stage: ClusterStage): void {
  stage.whileWriting("BCD", () => {
    stage.pass(100);
    stage.leave("A");
    stage.until("A is gone", () => stage.at("A").process === undefined);
    stage.pass(100);
    stage.start("A");
    stage.until("A is back", () => stage.membersAre("ABC") && stage.leads("A"));
    stage.until("the assignment is stable", () => stage.isStable);
    stage.pass(100);
  });
}

/**
 * The controller crashes just after announcing A's successor, which is then cut off. A controller
 * that forgot this decision would keep A as primary, although no member follows it any more.
 */
export function diesDeciding(stage: ClusterStage): void {
  const { world } = stage;
  const campaigns = (letter: string) => stage.group(letter)?.role === "candidate";
  stage.kill("A");
  stage.until("the successor hears of it", () => campaigns("B") || campaigns("C"));
  stage.kill("*");
  stage.until("another worker leads", () => stage.leads("B") || stage.leads("C"));
  const [successor, other] = stage.leads("B") ? ["B", "C"] : ["C", "B"];
  stage.cut(successor, `A${other}D*`);
  stage.start("A");
  stage.start("*");
  world.runUntil(() => stage.leads("A"), 2_000);
  world.runUntil(stage.ask("A", "write", stage.key), 1_000);
}

function isForgotten(stage: ClusterStage, letters: string): boolean {
  return [...letters].every((letter) => stage.group(letter)?.replica.get(stage.key) === undefined);
}

/** Waits until this worker has stored that the key is committed, which takes further writes. */
function untilCommittedAt(stage: ClusterStage, letter: string): void {
  const another = stage.world.keys.probes[0] as string;
  const { sequence = Number.POSITIVE_INFINITY } = stage.group("A")?.replica.get(stage.key) ?? {};
  const stored = () => stage.at(letter).disk?.recordOf(0)?.commitWatermark ?? 0;
  for (let attempt = 0; attempt < 10 && stored() < sequence; attempt++) {
    stage.pass(300);
    stage.until("another key is written", stage.ask("A", "write", another));
  }
}

/**
 * B is down and its hostname resolves to C. C acknowledges a write once as B, and again as itself
 * after the hostnames are fixed.
 */
export function twoNames(stage: ClusterStage): void {
  stage.cut("A", "*");
  stage.kill("B");
  stage.kill("C");
  stage.until(
    "A loses contact with B and C",
    () => !stage.isFollowedBy("A", "B") && !stage.isFollowedBy("A", "C"),
  );
  const corrects = [stage.misroute("B", "C"), stage.misroute("C", undefined)];
  stage.start("C");
  stage.until("C is mistaken for B", () => stage.isFollowedBy("A", "B"));
  stage.cut("A", "D");
  const written = stage.ask("A", "write", stage.key);
  stage.pass(50);
  for (const correct of corrects) {
    correct();
  }
  stage.breakLinks("A", "C");
  stage.until("the write is acknowledged", written);
}

/** A crashes. Another member must lead before the controller considers A down. */
export function crashIsNoticed(stage: ClusterStage): void {
  stage.kill("A");
  stage.pass(3_000);
  if (!stage.leads("B") && !stage.leads("C")) {
    stage.world.broken("slow", "A has crashed, but its partition waits for the heartbeat timeout");
  }
}

/** The primary crashes after it has replicated a write that D forwarded, and before it replies. */
export function diesBeforeReply(stage: ClusterStage): void {
  const request = stage.forward("D", "append");
  const holds = (letter: string) => stage.group(letter)?.replica.get(LEDGER) !== undefined;
  stage.until("a follower has the write", () => holds("B") || holds("C"));
  stage.kill("A");
  stage.expectReply(request);
}
