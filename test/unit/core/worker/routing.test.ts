/** Any worker accepts any request, and routes it to the key's primary. */
import { describe, expect, test } from "bun:test";
import { type ErrorCode, KvError, type Outcome } from "#base/errors.ts";
import { type AttemptOutcome, outcomeOf } from "#core/routing/attempt-outcome.ts";
import { kvErrorOf } from "../../../support/checks/kv-error.ts";
import {
  MemoryPartitioned,
  type WorkerPlace,
} from "../../../support/in-process/memory-partitioned.ts";
import { deleteAt, putAt } from "../../../support/in-process/writes.ts";

async function cluster(options: Partial<ConstructorParameters<typeof MemoryPartitioned>[0]> = {}) {
  const started = new MemoryPartitioned({ workers: 4, partitions: 8, ...options });
  await started.start();
  return started;
}

/** Writes through one worker, and lets the clock run until it is answered. */
function write(group: MemoryPartitioned, place: WorkerPlace, key: string, value: string) {
  return group.outcome(putAt(place.service, key, value));
}

describe("a request to any worker", () => {
  test("is answered by the key's primary, which the answer names", async () => {
    const group = await cluster();
    for (const place of group.workers) {
      const key = `from-${place.id}`;
      const primary = group.primaryOf(key);
      const answer = await write(group, place, key, `"${place.id}"`);
      expect(answer).toMatchObject({ acks: 1, required: 1, entry: { key } });
      expect(primary.service.readLocal(key)).toMatchObject({ value: `"${place.id}"` });
      for (const reader of group.workers) {
        const read = await group.outcome(reader.service.readLinearizable(key));
        expect(read).toMatchObject({ key, value: `"${place.id}"` });
      }
    }
  });

  test("deletes a key, and reports whether it existed", async () => {
    const group = await cluster();
    const primary = group.primaryOf("gone");
    const other = group.otherThan(primary);
    await write(group, other, "gone", "1");
    expect(await group.outcome(deleteAt(other.service, "gone"))).toMatchObject({ existed: true });
    expect(await group.outcome(deleteAt(other.service, "gone"))).toMatchObject({ existed: false });
    const read = await group.outcome(other.service.readLinearizable("gone"));
    expect(read?.value).toBeUndefined();
  });

  test("reads from the local replica, or from another worker if there is none", async () => {
    const group = await cluster();
    for (const [index, place] of group.workers.entries()) {
      const key = `local${index}`;
      await write(group, place, key, "1");
      await group.clock.advance(1_000);
      for (const reader of group.workers) {
        const found = reader.service.readLocal(key);
        const partition = reader.service.partitioned.partitionOf(key);
        const hasCopy = reader.worker.node.groups.has(partition);
        expect(found instanceof Promise).toBe(!hasCopy);
        expect(await group.outcome(Promise.resolve(found))).toMatchObject({ value: "1" });
      }
    }
  });

  test("is not forwarded twice: a worker that is not the primary names the primary", async () => {
    const group = await cluster();
    const primary = group.primaryOf("key");
    const { here } = group.otherThan(primary).service.partitioned;
    const error = await kvErrorOf(() => putAt(here, "key", "1"));
    expect(error).toMatchObject({ code: "recovering", outcome: "refused" });
    expect(error.details).toMatchObject({ primary: primary.settings.address, generation: 1 });
  });
});

describe("a primary that is gone", () => {
  test("makes a write wait for the next primary, and refuses it after a timeout", async () => {
    const group = await cluster();
    const primary = group.primaryOf("key");
    const other = group.otherThan(primary);
    group.stopController();
    primary.stop();
    const error = await kvErrorOf(() => write(group, other, "key", "1"));
    expect(error).toMatchObject({ code: "recovering", outcome: "refused" });
    expect(error.message).toContain("can't be reached");

    group.startController();
    await group.untilHolds(() => group.controllerSays("key") !== primary.id);
    const answer = await write(group, other, "key", "2");
    expect(answer.entry.epoch).toBeGreaterThanOrEqual(2);
    const read = await group.outcome(other.service.readLinearizable("key"));
    expect(read).toMatchObject({ value: "2" });
  });

  test("leaves a write indeterminate if every answer is lost, and applies it once", async () => {
    const group = await cluster();
    const primary = group.primaryOf("key");
    const other = group.otherThan(primary);
    primary.answersLost = true;
    const error = await kvErrorOf(() => write(group, other, "key", "1"));
    expect(error).toMatchObject({ code: "forward_lost", outcome: "indeterminate", status: 504 });
    primary.answersLost = false;
    const read = await group.outcome(other.service.readLinearizable("key"));
    expect(read).toMatchObject({ value: "1" });
    expect(read?.sequence).toBe(1);
  });

  test("is replaced by one that has every acknowledged write", async () => {
    const group = await cluster();
    const primary = group.primaryOf("kept");
    const other = group.otherThan(primary);
    await write(group, other, "kept", "1");
    primary.stop();
    await group.untilHolds(() => group.controllerSays("kept") !== primary.id);
    const read = await group.outcome(other.service.readLinearizable("kept"));
    expect(read).toMatchObject({ value: "1" });
  });
});

describe("an outdated map", () => {
  test("is corrected by the refusal from the wrong worker", async () => {
    const group = await cluster();
    const primary = group.primaryOf("key");
    // This worker has no replica, so the partition works without it.
    const stale = group.workers.find(
      ({ service, worker }) => !worker.node.groups.has(service.partitioned.partitionOf("key")),
    ) as WorkerPlace;
    stale.cutFromController = true;
    primary.stop();
    await group.untilHolds(() => group.controllerSays("key") !== primary.id);
    primary.start();
    await group.untilHolds(
      () => primary.worker.map.version >= (group.controller.state?.mapVersion ?? 0),
    );
    const answer = await write(group, stale, "key", "1");
    expect(answer.entry.epoch).toBeGreaterThanOrEqual(2);
    expect(stale.worker.map.get(stale.service.partitioned.partitionOf("key"))?.generation).toBe(1);
  });
});

describe("pending writes", () => {
  test("share one limit across all partitions of a worker", async () => {
    const group = await cluster({ workers: 3, partitions: 16, pendingBytes: 100_000 });
    const [first] = group.workers as [WorkerPlace];
    for (const place of group.workers.slice(1)) {
      group.network.stall(place.settings.address);
    }
    const led = [...first.worker.node.groups.values()].filter(({ leader }) => leader).length;
    expect(led).toBeGreaterThan(2);
    const ends: Promise<unknown>[] = [];
    let overloaded = 0;
    for (let index = 0; index < 1_000; index++) {
      const key = `key${index}`;
      if (group.primaryOf(key) === first) {
        const value = JSON.stringify("x".repeat(5_000));
        const refused = (error: { code?: string }) => {
          overloaded += error.code === "overloaded" ? 1 : 0;
        };
        ends.push((async () => putAt(first.service, key, value))().catch(refused));
        await group.clock.advance(5);
      }
      if (overloaded > 0) {
        break;
      }
    }
    expect(overloaded).toBeGreaterThan(0);
    const waiting = first.service.counters().pendingBytes ?? 0;
    expect(waiting).toBeGreaterThanOrEqual(100_000);
    expect(waiting).toBeLessThan(120_000);
    await group.outcome(Promise.all(ends));
  });
});

test("one write above a worker's limits does not make the next one fail", async () => {
  const limits = { pendingBytes: 10_000, linkQueueBytes: 10_000 };
  const group = await cluster({ workers: 3, partitions: 4, ...limits });
  const primary = group.primaryOf("a") as WorkerPlace;
  const others = group.workers.filter((place) => place !== primary);
  for (const { settings } of others) group.network.stall(settings.address);
  const large = putAt(primary.service, "a", JSON.stringify("x".repeat(50_000)));
  await group.clock.advance(10);
  const small = putAt(primary.service, "a", "1");
  for (const { settings } of others) group.network.resume(settings.address);
  await group.outcome(Promise.all([large, small]));
  expect(primary.service.counters().pendingBytes).toBe(0);
});

test("a worker with too much replication in flight refuses writes, but stays ready", async () => {
  const group = await cluster({ workers: 3, partitions: 4, linkQueueBytes: 10_000 });
  const [first] = group.workers as [WorkerPlace];
  for (const place of group.workers.slice(1)) {
    group.network.stall(place.settings.address);
  }
  const key = ["a", "b", "c", "d", "e", "f", "g"].find((each) => group.primaryOf(each) === first);
  const value = JSON.stringify("x".repeat(5_000));
  const writeNow = async () => putAt(first.service, key ?? "", value);
  const waiting: Promise<unknown>[] = [];
  for (let count = 0; count < 2; count++) {
    waiting.push(writeNow());
    await group.clock.advance(1);
  }
  expect(await kvErrorOf(writeNow)).toMatchObject({ code: "overloaded", outcome: "refused" });
  expect(first.service.readiness()).toEqual({ ready: true });
  for (const place of group.workers.slice(1)) {
    group.network.resume(place.settings.address);
  }
  await group.outcome(Promise.all(waiting));
});

describe("without a controller", () => {
  test("reads and writes continue, and the worker reports the lost controller", async () => {
    const group = await cluster();
    group.stopController();
    await group.untilHolds(() =>
      group.workers.every(({ service }) => service.partitioned.status().controllerState === "lost"),
    );
    await group.clock.advance(60_000);
    for (const place of group.workers) {
      await write(group, place, `key-${place.id}`, "1");
      expect(place.service.readiness()).toEqual({ ready: true });
    }
  });

  test("a worker that never joined reports that", async () => {
    const group = new MemoryPartitioned({ workers: 1 });
    const [alone] = group.workers as [WorkerPlace];
    alone.start();
    await group.clock.advance(100);
    const error = await kvErrorOf(() => putAt(alone.service, "key", "1"));
    expect(error).toMatchObject({ code: "recovering", outcome: "refused" });
    expect(error.message).toContain("controller");
    expect(alone.service.readiness()).toMatchObject({ ready: false, error: "recovering" });
  });
});

test("a request is retried if it certainly changed nothing and a retry may succeed", () => {
  // The third column is for a write, the fourth for a read.
  const table: [ErrorCode, Outcome | undefined, AttemptOutcome, AttemptOutcome][] = [
    ["recovering", "refused", "retryable", "retryable"],
    ["overloaded", "refused", "unavailable", "unavailable"],
    ["condition_failed", "refused", "refused", "refused"],
    ["interrupted", "indeterminate", "final", "final"],
    ["leader_changed", "indeterminate", "indeterminate", "retryable"],
    // Deleting an absent key only reads.
    ["leader_changed", undefined, "retryable", "retryable"],
    ["leader_changed", "refused", "retryable", "retryable"],
    ["quorum_timeout", "indeterminate", "indeterminate", "retryable"],
  ];
  for (const [code, outcome, write, read] of table) {
    const error = new KvError({ code, message: "", ...(outcome && { outcome }) });
    expect([code, outcomeOf(error, true), outcomeOf(error, false)]).toEqual([code, write, read]);
  }
});
