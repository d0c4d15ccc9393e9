/** Prefix deletes with concurrent writers, failures and full memory, in virtual time. */

import { describe, expect, spyOn, test } from "bun:test";
import { refusal } from "#base/errors.ts";
import { UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import type { Writes } from "#core/contracts/interfaces/service.ts";
import { toProcessBytes } from "#core/replication/resources/memory-units.ts";
import { kvErrorOf } from "../../../support/checks/kv-error.ts";
import { MemoryCluster } from "../../../support/in-process/memory-cluster.ts";
import { startPartitioned } from "../../../support/in-process/memory-partitioned.ts";
import { deleteAt, putAt } from "../../../support/in-process/writes.ts";

const OLD = { prefix: "p/z", limit: 1, signal: UNSTOPPABLE };

/** Writes `count` keys in one batch. They sort by their number, which starts at `from`. */
function putMany(service: Writes, prefix: string, count: number, from = 0) {
  const operations = Array.from({ length: count }, (_, at) => {
    return { do: "put", key: prefix + String(from + at).padStart(9, "0"), value: "1" } as const;
  });
  return service.execute({ conditions: [], operations });
}

async function groupWith(keys: number, maxMemoryBytes?: number) {
  const cluster = new MemoryCluster({ followers: 2, writeQuorum: 1 });
  Object.assign(cluster.leader.settings, { maxMemoryBytes });
  await cluster.start();
  const { service } = cluster.leader;
  await cluster.outcome(putMany(service, OLD.prefix, keys));
  const left = async () => (await cluster.outcome(service.usage(OLD))).keys;
  return { cluster, service, left };
}

describe("a prefix delete in a group", () => {
  test("ends although writers add keys ahead of it faster than it deletes", async () => {
    const { cluster, service, left } = await groupWith(1_500);
    const writes: Promise<unknown>[] = [];
    const onProgress = () => {
      if (writes.length === 20) throw new Error("The delete does not end.");
      writes.push(putMany(service, "p/new", 1_100, 1_100 * writes.length));
    };
    await cluster.outcome(service.deletePrefix({ prefix: "p/", onProgress, signal: UNSTOPPABLE }));
    await cluster.outcome(Promise.all(writes));
    expect(await left()).toBe(0);
  });

  test("deletes an old key that is overwritten while it runs", async () => {
    const { cluster, service, left } = await groupWith(1_500);
    const onProgress = (deleted: number) => {
      if (deleted === 1_000) void putMany(service, OLD.prefix, 1, 1_400);
    };
    expect(await cluster.outcome(service.deletePrefix({ ...OLD, onProgress }))).toBe(1_500);
    expect(await left()).toBe(0);
  });

  test("is indeterminate and counts the deleted keys if a later batch fails", async () => {
    const { cluster, service } = await groupWith(2_500);
    const onProgress = (deleted: number) => {
      if (deleted === 1_000) for (const index of [0, 1]) cluster.stall(index);
    };
    const error = await kvErrorOf(() =>
      cluster.outcome(service.deletePrefix({ ...OLD, onProgress })),
    );
    expect(error).toMatchObject({
      status: 504,
      outcome: "indeterminate",
      details: { deleted: 1_000 },
    });
  });

  test("takes small transactions, and repeats one that was refused among them", async () => {
    const { cluster, service, left } = await groupWith(1_000);
    const { engine } = cluster.leader.node.group.leader!;
    const execute = engine.execute.bind(engine);
    const sizes: number[] = [];
    using _ = spyOn(engine, "execute").mockImplementation((transaction) =>
      sizes.push(transaction.operations.length) === 2
        ? Promise.reject(refusal("overloaded", "Busy."))
        : execute(transaction),
    );
    expect(await cluster.outcome(service.deletePrefix(OLD))).toBe(1_000);
    expect([Math.max(...sizes), await left()]).toEqual([125, 0]);
  });

  test("is refused at a leader that can't confirm that it has every key", async () => {
    const { cluster, service } = await groupWith(1);
    for (const index of [0, 1]) cluster.stall(index);
    const error = await kvErrorOf(() =>
      cluster.outcome(service.deletePrefix({ prefix: "absent/", signal: UNSTOPPABLE })),
    );
    expect(error.outcome).toBe("refused");
  });

  test("does not rely on another delete that is not committed", async () => {
    const { cluster, service } = await groupWith(1);
    const started = { partition: 0, prefix: "p/", cursor: null };
    const { next: cursor } = await cluster.outcome(service.deleteBatch(started));
    // Delays apply to writes only, so the leader still hears its followers.
    await cluster.outcome(service.configure({ minDelayMs: 500, maxDelayMs: 500 }));
    const other = deleteAt(service, "p/z000000000");
    const batch = await cluster.outcome(service.deleteBatch({ ...started, cursor }));
    const { leader } = cluster.leader.node.group;
    expect(leader?.commitWatermark).toBe(leader?.sequence);
    expect([batch.deleted, (await cluster.outcome(other)).existed]).toEqual([0, true]);
  });

  test("stops after the current batch when it is aborted", async () => {
    const { cluster, service, left } = await groupWith(2_500);
    const gone = new AbortController();
    const onProgress = (deleted: number) => deleted > 0 && gone.abort(refusal("stopping", "Gone."));
    const deleting = service.deletePrefix({ ...OLD, signal: gone.signal, onProgress });
    expect((await kvErrorOf(() => cluster.outcome(deleting))).outcome).toBe("indeterminate");
    expect(await left()).toBe(1_500);
  });

  test("works when memory is full, and watchers see each key go", async () => {
    const { cluster, service } = await groupWith(1_500, toProcessBytes(50_000));
    await cluster.clock.runUntil(() => false, 1_000);
    expect((await kvErrorOf(() => putAt(service, "more", "1"))).code).toBe("out_of_memory");
    const watch = service.watch({ prefix: "p/", after: undefined });
    const seen = new Map<string, string | undefined>();
    const follow = async (isDone: () => boolean) => {
      while (!isDone()) {
        for (const event of await cluster.outcome(watch.next())) {
          const entries = event.type === "changes" ? event.entries : [];
          for (const { key, value } of entries) seen.set(key, value);
        }
      }
    };
    await follow(() => seen.size === 1_500);
    expect(await cluster.outcome(service.deletePrefix(OLD))).toBe(1_500);
    await follow(() => seen.values().every((value) => value === undefined));
    watch.close();
  });
});

test("in a cluster, a prefix delete is refused until every partition has a primary", async () => {
  const cluster = await startPartitioned({ workers: 4, partitions: 8 });
  const { service } = cluster.place("w1");
  const keys = Array.from({ length: 200 }, (_, at) => `p/${at}`);
  await cluster.outcome(Promise.all(keys.map((key) => putAt(service, key, "1"))));
  cluster.stopController();
  cluster.place("w2").stop();
  const options = { prefix: "p/", limit: 1, signal: UNSTOPPABLE };
  const error = await kvErrorOf(() => cluster.outcome(service.deletePrefix(options)));
  expect(error).toMatchObject({ code: "recovering", outcome: "refused" });
  cluster.startController();
  await cluster.clock.runUntil(() => false, 20_000);
  expect(await cluster.outcome(service.usage(options))).toMatchObject({ keys: 200 });
  expect(await cluster.outcome(service.deletePrefix(options))).toBe(200);
  expect(await cluster.outcome(service.usage(options))).toMatchObject({ keys: 0 });
});
