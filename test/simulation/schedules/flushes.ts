/** Schedules for large flushes. Each violates an invariant only with its bug in schedules.ts. */
import { FlushClients, type FlushRequest } from "../flush-clients.ts";
import { failOver } from "./collections.ts";
import type { Stage } from "./stage.ts";

/** Writes each page once. */
export function filled(stage: Stage) {
  const clients = new FlushClients(stage.world, 1, (process) => process);
  function run(slot: number, kind: FlushRequest): void {
    let isAnswered = false;
    clients.ask(slot, kind, (answer) => (isAnswered = answer !== undefined));
    stage.until(`the ${kind} is answered`, () => isAnswered);
  }
  for (let page = 0; page < 3; page++) run(0, "write");
  return { clients, run };
}

/** A transaction runs between the flush entry and the sweep. */
export function writtenInSweep(stage: Stage): void {
  const { clients, run } = filled(stage);
  stage.delayWrites(0, 100);
  clients.ask(0, "sweep");
  stage.pass(5);
  run(0, "write");
  run(0, "read");
}

/** The flush entry reaches no follower, but the leader's later writes would. */
export function flushEntryLost(stage: Stage): void {
  const { clients, run } = filled(stage);
  stage.delayWrites(0, 1_900);
  clients.ask(0, "sweep");
  stage.pass(5);
  stage.delayWrites(0, 0);
  clients.ask(0, "read");
  stage.pass(20);
  failOver(stage, 1, 2);
  run(1, "read");
}

/**
 * The leader fails as soon as a flush entry's deletion has overtaken its sweep at both followers.
 */
export function sweepLost(stage: Stage): void {
  const { run } = filled(stage);
  const replicas = () => [1, 2].flatMap((slot) => stage.at(slot).process?.node.group.replica ?? []);
  for (let round = 0; round < 12; round++) {
    stage.delayWrites(0, 0);
    run(0, "write");
    run(0, "sweep");
    stage.delayWrites(0, 0, 400);
    stage.until("both followers have the flush entry", () => replicas().every((it) => it.flushes));
    stage.until("one has its deletion", () => replicas().some((it) => !it.flushes));
    if (replicas().every(({ keys }) => keys > 0)) break;
    stage.pass(400);
  }
  failOver(stage, 1, 2);
  run(1, "read");
}

/**
 * Writes are reordered, so that a flush entry's deletion could overtake its sweep at one follower.
 */
export function sweepOvertaken(stage: Stage): void {
  const { clients, run } = filled(stage);
  using _ = clients.checkReplicas();
  const replicas = () => stage.world.processes.map(({ node }) => node.group.replica);
  for (let round = 0; round < 12; round++) {
    stage.delayWrites(0, 0);
    run(0, "write");
    run(0, "sweep");
    stage.delayWrites(0, 0, 400);
    stage.until("the flush entry is gone", () => replicas().every((it) => !it.flushes && !it.keys));
  }
}
