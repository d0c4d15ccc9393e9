/** What the disk costs: each commit of a storage is measured around it, outside of the node. */
import { Histogram, type Registry } from "prom-client";
import type { GroupChange, Storage } from "../../api/storage.ts";
import { metricsIn } from "./process-metrics.ts";

/** From a commit on a fast disk (50 µs) to one that hangs. */
const COMMIT_BUCKETS_SECONDS = [
  0.00005, 0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 5,
];

/** Takes note of a storage's commits. */
export interface StorageMeter {
  /** There is a disk: its metrics are shown from now on, as 0. */
  opened(): void;
  /** A commit of so many entries has come through after so many milliseconds. */
  committed(elapsedMs: number, entries: number): void;
  /** A commit has failed: nothing of it was kept. */
  failed(): void;
}

/** The same storage, measured; one that keeps nothing has nothing to measure. */
export function measureStorage(storage: Storage, meter: StorageMeter): Storage {
  if (!storage.durable) return storage;
  meter.opened();
  return {
    durable: true,
    load: () => storage.load(),
    close: () => storage.close(),
    commit(changes) {
      const startedAtMs = performance.now();
      try {
        storage.commit(changes);
      } catch (error) {
        meter.failed();
        throw error;
      }
      meter.committed(performance.now() - startedAtMs, countEntries(changes));
    },
  };
}

function countEntries(changes: readonly GroupChange[]): number {
  let count = 0;
  for (const { entries, incoming } of changes) {
    count += (entries?.length ?? 0) + (incoming?.length ?? 0);
  }
  return count;
}

/** The metrics of a disk; in memory mode there are none. */
export function defineStorage(registry: Registry): StorageMeter {
  let disk: ReturnType<typeof defineDisk> | undefined;
  return {
    opened() {
      disk ??= defineDisk(registry);
    },
    committed(elapsedMs, entries) {
      disk?.seconds.observe(elapsedMs / 1000);
      disk?.entries.inc(entries);
      disk?.failed.set(0);
    },
    failed() {
      disk?.failures.inc();
      disk?.failed.set(1);
    },
  };
}

function defineDisk(registry: Registry) {
  const { counter, gauge } = metricsIn(registry);
  return {
    seconds: new Histogram({
      name: "kvnode_storage_commit_seconds",
      help: "Transactions on the disk, by how long each took; one holds a whole turn's writes.",
      buckets: COMMIT_BUCKETS_SECONDS,
      registers: [registry],
    }),
    entries: counter(
      "kvnode_storage_entries_total",
      "Entries committed; divided by the commits, how many share one.",
    ),
    failures: counter(
      "kvnode_storage_failures_total",
      "Commits that the disk has failed; each is tried again.",
    ),
    failed: gauge(
      "kvnode_storage_failed",
      "1 while the disk fails and this node acknowledges nothing, else 0.",
    ),
  };
}
