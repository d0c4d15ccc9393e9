/** Schedules in which a leader hands over: at a clean stop, at a promotion, or for a priority. */
import { HEALTHY_MS } from "#core/replication/election/succession.ts";
import type { LoggedOperation } from "../invariants/operation-log.ts";
import { writeFor } from "./gray-failures.ts";
import type { Stage } from "./stage.ts";

/** Turns the schedules' delay of about 1 ms into that of a distant zone. */
const FAR = 60;
/** Enough for the round trips of an election between near nodes. */
const NEAR_ELECTION_MS = 50;

/** Each stop of a leader takes one election, which the distant node 2 neither wins nor disturbs. */
export function stopBesideDistantNode(stage: Stage): void {
  const { world } = stage;
  world.network.slowDown(2, FAR);
  const candidates = watchCandidates(stage);
  for (const [old, next] of [0, 1, 0, 1].map((slot) => [slot, 1 - slot] as const)) {
    writeFor(stage, 2_000);
    candidates.length = 0;
    stage.at(old).leave();
    // An election that starts only after a random delay gives node 2 its chance.
    if (!world.runUntil(() => stage.leads(next), NEAR_ELECTION_MS)) {
      world.broken("prefers", `node${next} did not succeed node${old} at once`);
    }
    stage.until("the leader has stopped", () => !stage.isRunning(old));
    stage.pass(1_000);
    if (candidates.join() !== `${next}` || !stage.leads(next)) {
      world.broken("prefers", `the stop of node${old} made candidates of ${candidates.join()}`);
    }
    stage.start(old);
  }
  world.network.slowDown(2, 1 / FAR);
}

/** Node 1 crashes as it is named. The others must elect a leader without waiting for it. */
export function successorDies(stage: Stage): void {
  stage.onceSent("campaign", 0, 1, () => stage.world.clock.after(2, () => stage.kill(1)));
  stage.at(0).leave();
  if (!stage.world.runUntil(() => [2, 3, 4].some((slot) => stage.leads(slot)), 1_000)) {
    stage.world.broken("prefers", "the voters wait for a successor that has crashed");
  }
}

/** Node 1 is frozen as it is named, and resumes under another leader, which it must not depose. */
export function successorComesLate(stage: Stage): void {
  const gate = stage.at(1).process?.gate;
  gate?.stop();
  stage.at(0).leave();
  writeFor(stage, 4_000);
  const candidates = watchCandidates(stage);
  gate?.resume();
  stage.pass(3_000);
  if (stage.world.leader === undefined || candidates.length > 0) {
    stage.world.broken("calm", "a successor that came too late has deposed the leader");
  }
}

/** Node 0 stops while its simulated delay holds many writes, which its successor must not lack. */
export function successorBehindDelay(stage: Stage): void {
  const { world } = stage;
  stage.delayWrites(0, 500);
  for (let count = 0; count < 50; count++) {
    stage.ask(0, "write", world.clientKeys[0] as string);
    stage.pass(5);
  }
  stage.delayWrites(0, 0);
  // The rule `prefers` judges the reply that decides a pre-vote, so node 0 must be last to reply.
  world.network.slowDown(0, 10);
  stage.at(0).leave();
  stage.until("node1 leads", () => stage.leads(1));
  world.network.slowDown(0, 1 / 10);
}

/** A promotion lets the running leader commit the writes that it has accepted. */
export function promotionUnderLoad(stage: Stage): void {
  stage.delayWrites(0, 100);
  stage.world.clock.after(500, () => stage.promote(1));
  expectNoDoubt(stage, writeFor(stage, 1_500));
  stage.until("node1 leads", () => stage.leads(1));
}

/** So does one that waits in vain for node 2, and meanwhile queries the leader at every tick. */
export function promotionBesideDeadNode(stage: Stage): void {
  stage.kill(2);
  stage.delayWrites(0, 100);
  stage.world.clock.after(500, () => stage.promote(1));
  expectNoDoubt(stage, writeFor(stage, 3_000));
  stage.until("node1 leads", () => stage.leads(1));
}

/** Node 1 is preferred. It takes over, refuses to be replaced, and returns after each restart. */
export function preferredLeads(stage: Stage): void {
  for (let restart = 0; restart < 4; restart++) {
    const writes = writeFor(stage, HEALTHY_MS + 2_000);
    stage.promote(2);
    stage.pass(1_000);
    if (!stage.leads(1)) stage.world.broken("priority", "the preferred node1 does not lead");
    expectNoDoubt(stage, writes);
    stage.at(1).leave();
    stage.until("node1 has stopped", () => !stage.isRunning(1));
    stage.start(1);
  }
}

/** Node 1 is preferred, but crashes every few seconds, and restarts at once. */
export function preferredKeepsCrashing(stage: Stage): void {
  const candidates = watchCandidates(stage);
  for (let crash = 0; crash < 6; crash++) {
    stage.kill(1);
    stage.start(1);
    stage.pass(0.7 * HEALTHY_MS);
  }
  if (candidates.length > 0) stage.world.broken("priority", "the leader has not stayed");
}

/** Node 1 is preferred and follows well, but can't connect to the others, so it never wins. */
export function preferredCannotDial(stage: Stage): void {
  const { world } = stage;
  const routes = [0, 2].map((to) => ({ from: 1, to }));
  const heal = world.network.failDials({ routes, reason: undefined, cause: undefined });
  const candidates = watchCandidates(stage);
  stage.pass(20 * HEALTHY_MS);
  heal();
  if (candidates.length > 8) {
    world.broken("priority", `node1 has caused ${candidates.length} elections`);
  }
}

/** Node 1 is preferred, but its disk becomes slow while it leads. */
export function preferredIsSlow(stage: Stage): void {
  stage.pass(HEALTHY_MS + 2_000);
  stage.until("node1 leads", () => stage.leads(1));
  const candidates = watchCandidates(stage);
  stage.slowDisk(1, 300);
  writeFor(stage, 4 * HEALTHY_MS);
  if (candidates.length !== 1 || stage.leads(1)) {
    stage.world.broken("slow", `a priority has overruled a slow disk: ${candidates.join()}`);
  }
}

/** Node 2 has the second highest priority, so it wins at once when the leader crashes. */
export function electionPrefers(stage: Stage): void {
  const candidates = watchCandidates(stage);
  stage.kill(0);
  stage.pass(600);
  if (candidates.join() !== "2" || !stage.leads(2)) {
    stage.world.broken("priority", `the candidates were ${candidates.join()} instead of node2`);
  }
}

/** Returns a list that gets the candidate of each election from now on. */
function watchCandidates({ world }: Stage): number[] {
  const candidates: number[] = [];
  const epochs = new Set<number>();
  world.listeners.push((message, from) => {
    if (message.type !== "requestVote" || epochs.has(message.epoch)) return;
    epochs.add(message.epoch);
    candidates.push(from);
  });
  return candidates;
}

function expectNoDoubt({ world }: Stage, writes: readonly LoggedOperation[]): void {
  if (writes.some(({ outcome }) => outcome === "unknown")) {
    world.broken("priority", "the handover left the outcome of a write unknown");
  }
}
