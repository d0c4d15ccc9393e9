/**
 * Schedules for transactions. Each violates an invariant only with the injected bug named in
 * schedules.ts.
 */
import type { Operation } from "#core/contracts/requests/operations.ts";
import { PAIR } from "../transactions/requests.ts";
import { MIXED, PLAIN, READ_ALL, type RequestSpec } from "../transactions/workload.ts";
import { deliverFirstPage } from "./first-page.ts";
import type { Stage } from "./stage.ts";

function put(key: string, value: string): Operation {
  return { do: "put", key, value };
}

/** A precondition is evaluated against a write that never reaches a follower. */
export function decidedTooEarly(stage: Stage): void {
  const { key, asked } = { key: PLAIN, asked: { key: PLAIN, exists: false } };
  const operations = [put(MIXED, '"second"')];
  readUnreplicated(stage, { operations, condition: { key, value: undefined }, asked });
}

/** A batch reads a write that never reaches a follower. */
export function readTooEarly(stage: Stage): void {
  readUnreplicated(stage, { operations: [{ do: "get", key: PLAIN }] });
}

/** A script does the same, with a key that it did not declare. */
export function scriptTooEarly(stage: Stage): void {
  readUnreplicated(stage, { operations: [{ do: "get", key: PLAIN }], isScript: true });
}

/** Replication of a write is delayed, and node 0 crashes before any follower receives it. */
function readUnreplicated(stage: Stage, spec: RequestSpec): void {
  stage.transact(0, { operations: [put(PLAIN, '"first"')], isPlain: true });
  stage.pass(3);
  stage.transact(0, spec);
  stage.pass(25);
  stage.kill(0);
  stage.promote(1);
  stage.until("1 leads", () => stage.isFollowed(1, [2]));
  stage.until("all keys are read", stage.transact(1, { operations: READ_ALL }));
}

/** Node 2 catches up in two pages. One key of a batch was overwritten, so it is in the second. */
export function halfABatch(stage: Stage): void {
  catchUpInPages(stage);
  stage.until("2 is back", () => stage.isFollowed(0, [1, 2]));
  stage.pass(200);
}

/**
 * Like the above, but node 2 crashes between the pages and restarts cut off from the leader. The
 * batch is the group's first, and the metadata entry that came with it is in the last page.
 */
export function halfOnDisk(stage: Stage): void {
  let hasFirst = false;
  stage.onceSent("page", 0, 2, () => {
    stage.onceSent("acknowledge", 2, 0, () => {
      hasFirst = true;
    });
  });
  catchUpInPages(stage, { isFirstBatch: true });
  stage.until("2 has the first page", () => hasFirst);
  stage.cut([0, 1], [2]);
  stage.kill(2);
  stage.start(2);
  stage.pass(200);
}

/** The leader fails between two pages, and only node 2 has any of its unacknowledged batch. */
export function halfElected(stage: Stage): void {
  failBetweenPages(stage);
  stage.promote(2);
  stage.until("2 leads", () => stage.isFollowed(2, [1]));
}

/** Like the above, but node 2 restarts, and then votes for node 1. */
export function halfRestarted(stage: Stage): void {
  failBetweenPages(stage);
  stage.kill(2);
  stage.start(2);
  stage.promote(1);
  stage.until("1 leads", () => stage.isFollowed(1, [2]));
}

function failBetweenPages(stage: Stage): void {
  const batchOf = (value: string) => [...PAIR, MIXED].map((key) => put(key, value));
  stage.until("a batch is acknowledged", stage.transact(0, { operations: batchOf('"first"') }));
  stage.pass(50);
  stage.cut([0], [1]);
  const apart = stage.cut([0], [2]);
  stage.transact(0, { operations: batchOf('"second"') });
  stage.pass(5);
  for (const key of ["k0", "k1", "k2", "k3"]) {
    stage.ask(0, "write", key);
  }
  stage.pass(5);
  stage.transact(0, { operations: [put(MIXED, '"third"')], isPlain: true });
  stage.pass(5);
  deliverFirstPage(stage, apart);
  stage.kill(0);
}

function catchUpInPages(stage: Stage, { isFirstBatch = false } = {}): void {
  const batch = (value: string) => {
    const operations = [...PAIR, MIXED].map((key) => put(key, value));
    stage.until("a batch is acknowledged", stage.transact(0, { operations }));
  };
  if (!isFirstBatch) batch('"first"');
  stage.until("2 is synced", () => stage.isFollowed(0, [1, 2]));
  const apart = stage.cut([0], [2]);
  batch('"second"');
  for (const key of ["k0", "k1", "k2", "k3"]) {
    stage.until("the write is acknowledged", stage.ask(0, "write", key));
  }
  const operations = [put(MIXED, '"third"')];
  if (isFirstBatch) {
    // After a second, a batch also rewrites the metadata entry.
    stage.pass(1_000);
    operations.push(put(PLAIN, '"third"'));
  }
  stage.until("the key is overwritten", stage.transact(0, { operations, isPlain: !isFirstBatch }));
  stage.breakLink(0, 2);
  apart();
}
