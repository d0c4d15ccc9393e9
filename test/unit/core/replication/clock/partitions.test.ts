/** TTLs across a restart of all workers of a partitioned cluster. */
import { expect, test } from "bun:test";
import { keptStorages } from "../../../../support/in-process/kept-storages.ts";
import { startPartitioned } from "../../../../support/in-process/memory-partitioned.ts";
import { MINUTE_MS } from "./restartable-group.ts";

const newStorages = keptStorages();
const KEYS = Array.from({ length: 12 }, (_, index) => `key${index}`);

test.each([
  [1, 1],
  [2, 1],
  [2, 2],
  [3, 2],
  [3, 3],
])(
  "every partition counts the downtime (%d replicas, quorum %d)",
  async (replicas, writeQuorum) => {
    const createStorage = newStorages().create;
    const cluster = await startPartitioned({ workers: 3, replicas, writeQuorum, createStorage });
    await cluster.clock.advance(5_000);
    for (const key of KEYS) {
      const operations = [{ do: "put", key, value: "1", ttlMs: 100 * MINUTE_MS }] as const;
      await cluster.outcome(cluster.place("w1").service.execute({ conditions: [], operations }));
    }
    await cluster.clock.advance(100);
    cluster.stopController();
    for (const place of cluster.workers) place.stop();
    await cluster.clock.advance(10 * MINUTE_MS);

    await cluster.start();
    await cluster.clock.advance(10_000);
    for (const { service } of cluster.workers) {
      for (const key of KEYS) {
        const entry = await cluster.outcome(Promise.resolve(service.readLocal(key)));
        expect(Math.round((entry?.ttlMs ?? 0) / MINUTE_MS)).toBe(90);
      }
    }
  },
);
