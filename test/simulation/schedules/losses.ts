/**
 * Schedules in which a follower is promoted by force in the middle of its catch-up. Each violates
 * an invariant only with the injected bug named in schedules.ts.
 */
import type { Operation } from "#core/contracts/requests/operations.ts";
import { call } from "../collections/workload.ts";
import type { Stage } from "./stage.ts";

const JOBS = "jobs";

/** Four elements fill a chunk. */
function elementOf(number: number): string {
  return `x${number}`.padEnd(240, ".");
}

function pushOf(first: number, length: number): Operation {
  return call("RPUSH", JOBS, ...Array.from({ length }, (_, at) => elementOf(first + at)));
}

/** Node 2 has a list of ten chunks, misses these commands, and gets a third of the pages. */
function promoteMidway(stage: Stage, missed: readonly Operation[]): void {
  const loss = stage.beginLoss();
  const laggard = stage.at(2);
  loss.run([[pushOf(0, 40)]]);
  stage.pass(50);
  loss.isolate([laggard]);
  for (const command of missed) loss.run([[command]]);
  loss.catchUp(() => 1 / 3);
  stage.pass(20);
  loss.strike();
  loss.elect(laggard, true);
  loss.recover();
  loss.restartModel([call("LRANGE", JOBS, "0", "-1")]);
  loss.run([[pushOf(100, 5)], [call("LPOP", JOBS, "100")]]);
  loss.end();
}

/** The pages bring the chunk that the tail has become, but not the metadata without that tail. */
export function pushesLost(stage: Stage): void {
  promoteMidway(
    stage,
    Array.from({ length: 12 }, (_, at) => pushOf(40 + 4 * at, 4)),
  );
}

/** Eight chunks are replaced twice. The pages bring their tombstones, but no replacement. */
export function removalsLost(stage: Stage): void {
  const removals = (offset: number) =>
    Array.from({ length: 8 }, (_, at) => call("LREM", JOBS, "1", elementOf(4 * at + offset)));
  promoteMidway(stage, [...removals(5), ...removals(6)]);
}

/** The old leader is promoted again. Its own vote is enough, but the forced leader has writes. */
export function oldLeaderPromoted(stage: Stage): void {
  const loss = stage.beginLoss();
  loss.isolate([stage.at(1)]);
  loss.strike();
  loss.elect(stage.at(1), true);
  stage.until("the write is acknowledged", stage.ask(1, "write", "k0"));
  stage.start(0);
  stage.promote(0);
  stage.until("0 leads", () => stage.isFollowed(0, [1]));
  loss.recover();
  loss.restartModel([call("LLEN", JOBS)]);
  loss.end();
}
