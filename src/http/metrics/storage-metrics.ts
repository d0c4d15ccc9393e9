/**
 * Disk metrics. A wrapper around the storage measures each commit, so the node needs no metrics.
 */
import { Histogram, type Registry } from "prom-client";
import type { GroupChange, Storage } from "../../api/storage.ts";
import { metricsIn } from "./process-metrics.ts";

/** Covers a commit on a fast disk (50 µs) up to a stalled one. */
const COMMIT_BUCKETS_SECONDS = [
  0.00005, 0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 5,
];

/** Records storage commits. */
export interface StorageMeter {
  /** Starts exporting the disk metrics, at 0. */
  opened(): void;
  /** Records a successful commit. */
  committed(elapsedMs: number, entries: number): void;
  /** Records a failed commit, which stored nothing. */
  failed(): void;
}

/** Wraps a durable storage to measure its commits. In-memory storage is returned unchanged. */
export function measureStorage(storage: Storage, meter: StorageMeter): Storage {
  if (!storage.durable) return storage;
  meter.opened();
  return {
    durable: true,
    load: () => storage.load(),
    staged: (group) => storage.staged(group),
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

/** Defines the disk metrics. They are not exported in memory mode. */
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
      help: "Duration of disk commits. One commit holds all writes of an event loop turn.",
      buckets: COMMIT_BUCKETS_SECONDS,
      registers: [registry],
    }),
    entries: counter(
      "kvnode_storage_entries_total",
      "Entries committed. Divide by the number of commits for the mean batch size.",
    ),
    failures: counter("kvnode_storage_failures_total", "Failed disk commits. Each one is retried."),
    failed: gauge(
      "kvnode_storage_failed",
      "1 while the disk is failing and this node acknowledges no writes, else 0.",
    ),
  };
}
