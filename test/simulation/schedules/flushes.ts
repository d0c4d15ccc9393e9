/** Schedules for large flushes. Each violates an invariant only with its bug in schedules.ts. */
import { FlushClients, type FlushRequest } from "../flush-clients.ts";
import { failOver } from "./collections.ts";
import type { Stage } from "./stage.ts";

/** Writes each page once. */
function filled(stage: Stage) {
  const clients = new FlushClients(stage.world, 1, (process) => process);
  function run(slot: number, kind: FlushRequest): void {
    let isAnswered = false;
    clients.ask(slot, kind, (answer) => (isAnswered = answer !== undefined));
    stage.until(`the ${kind} is answered`, () => isAnswered);
  }
  for (let page = 0; page < 3; page++) run(0, "write");
  return { clients, run };
}

/** A transaction runs between the mark and the sweep. */
export function writtenInSweep(stage: Stage): void {
  const { clients, run } = filled(stage);
  stage.delayWrites(0, 100);
  clients.ask(0, "mark");
  stage.pass(5);
  run(0, "write");
  run(0, "read");
}

/** The mark reaches no follower, but the leader's later writes would. */
export function markLost(stage: Stage): void {
  const { clients, run } = filled(stage);
  stage.delayWrites(0, 1_900);
  clients.ask(0, "mark");
  stage.pass(5);
  stage.delayWrites(0, 0);
  clients.ask(0, "read");
  stage.pass(20);
  failOver(stage, 1, 2);
  run(1, "read");
}

/** The sweep and a write beside it reach no follower, so the next leader must sweep again. */
export function sweepLost(stage: Stage): void {
  const { clients, run } = filled(stage);
  stage.delayWrites(0, 100);
  clients.ask(0, "mark");
  stage.pass(5);
  // This replaces two hidden keys as soon as the mark is committed, so the sweep passes them.
  clients.ask(0, "write");
  stage.delayWrites(0, 1_900);
  // If the leader deletes the mark meanwhile, that deletion does arrive.
  stage.world.runUntil(() => stage.at(0).process?.service.isFlushing() === false, 300);
  stage.delayWrites(0, 0);
  stage.pass(200);
  failOver(stage, 1, 2);
  run(1, "read");
  stage.pass(1_000);
  run(1, "read");
}
