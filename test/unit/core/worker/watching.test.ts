/** A watcher of a cluster ends up with the cluster's state, whatever happens to the workers. */
import { describe, expect, test } from "bun:test";
import type { WatchEvent } from "#core/contracts/requests/watch.ts";
import { followWatch } from "../../../support/checks/follow-watch.ts";
import { heldAfter } from "../../../support/checks/held-after.ts";
import {
  type MemoryPartitioned,
  startPartitioned,
  type WorkerPlace,
} from "../../../support/in-process/memory-partitioned.ts";
import { putAt } from "../../../support/in-process/writes.ts";

const KEYS = Array.from({ length: 30 }, (_, index) => `key${index}`);

/** Collects all events until the worker stops. */
function follow({ service }: WorkerPlace, after?: string): readonly WatchEvent[] {
  return followWatch(service.watch({ prefix: "", after })).events;
}

async function writeAll(cluster: MemoryPartitioned, at: WorkerPlace, value: string) {
  for (const key of KEYS) {
    await cluster.outcome(putAt(at.service, key, value));
  }
}

const all = (value: string) => new Map(KEYS.map((key) => [key, value] as const));
const isAll = (received: readonly WatchEvent[], value: string) => {
  const held = heldAfter(received);
  return held.size === KEYS.length && [...held.values()].every((each) => each === value);
};

describe("a watcher", () => {
  test("follows partitions from worker to worker", async () => {
    const cluster = await startPartitioned({ workers: 5, partitions: 8 });
    const [first, second, ...others] = cluster.workers as [WorkerPlace, ...WorkerPlace[]];
    await writeAll(cluster, first, "0");
    const watchers = [follow(first), follow(second!)];
    for (const [round, place] of [...others, ...others].entries()) {
      place.stop();
      // Its partitions get other primaries and replicas, and move back to it later.
      await cluster.clock.advance(20_000);
      await writeAll(cluster, first, `${round}.1`);
      place.start();
      await writeAll(cluster, first, `${round}.2`);
      await cluster.untilReady();
      for (const received of watchers) {
        await cluster.untilHolds(() => isAll(received, `${round}.2`));
      }
    }
    for (const received of watchers) {
      expect(received.filter(({ type }) => type === "reset")).toEqual([]);
      expect(heldAfter(received)).toEqual(new Map([...all("5.2")].sort()));
    }
  });

  test("discards the lost keys of a partition that restarts empty", async () => {
    const cluster = await startPartitioned({
      workers: 3,
      partitions: 6,
      replicas: 1,
      writeQuorum: 1,
    });
    const [first, lost] = cluster.workers as [WorkerPlace, WorkerPlace];
    await writeAll(cluster, first, "1");
    const received = follow(first);
    await cluster.untilHolds(() => isAll(received, "1"));
    const before = received.findLast(({ type }) => type === "caught-up")?.token;
    const key = cluster.keyOf(lost);
    lost.stop();
    lost.start();
    await cluster.untilReady();
    await cluster.outcome(putAt(first.service, key, "2"));
    const resumed = follow(first, before);
    for (const each of [received, resumed]) {
      await cluster.untilHolds(() => heldAfter(each).get(key) === "2");
      await cluster.untilHolds(() => each.at(-1)?.type === "caught-up");
      const { items } = await cluster.outcome(
        first.service.list({ prefix: "", after: null, limit: 1_000 }),
      );
      expect(items.length).toBeLessThan(KEYS.length);
      expect([...heldAfter(each).keys()]).toEqual(items.map((item) => item.key));
      expect(each.some(({ type }) => type === "reset")).toBe(true);
    }
  });
});
