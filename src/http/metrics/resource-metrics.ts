/** The metrics that show a node running out of memory or time. */
import type { Registry } from "prom-client";
import type { NodeStatus, StallStatus } from "../../api/status.ts";
import { defineTable, type MetricTable } from "./metric-table.ts";

const RESOURCES: MetricTable<NodeStatus> = {
  kvnode_memory_used_bytes: {
    help: "Estimated memory of the process, which MAX_MEMORY limits.",
    read: ({ memory }) => memory?.usedBytes,
  },
  kvnode_memory_limit_bytes: {
    help: "MAX_MEMORY.",
    read: ({ memory }) => memory?.limitBytes,
  },
  kvnode_memory_full: {
    help: "1 while this node is at its MAX_MEMORY, else 0.",
    read: ({ memory }) => memory?.full,
  },
  kvnode_evicted_keys_total: {
    help: "Keys that this node evicted as a leader.",
    read: ({ memory }) => memory?.evictedKeys,
  },
  kvnode_out_of_memory_total: {
    help: "Requests that this node refused with out_of_memory as a leader.",
    read: ({ memory }) => memory?.refusedWrites,
  },
  kvnode_tombstones: {
    help: "Deleted keys that are kept for members that may lack the delete.",
    read: ({ tombstones }) => tombstones,
  },
  kvnode_tombstone_bytes: {
    help: "Memory that tombstones take.",
    read: ({ tombstoneBytes }) => tombstoneBytes,
  },
  kvnode_catching_up: {
    help: "1 while a replica on this node lacks more than the writes in flight, else 0.",
    read: ({ catchingUp }) => catchingUp,
  },
  kvnode_rebuilding: {
    help: "1 while a replica on this node receives a full snapshot, else 0.",
    read: ({ rebuilding }) => rebuilding,
  },
  kvnode_rolled_back: {
    help: "1 while a replica on this node is known to be restored from an old copy, else 0.",
    read: ({ rolledBack }) => rolledBack,
  },
  kvnode_storage_slow: {
    help: "1 while commits keep taking 100 ms or longer, else 0.",
    read: ({ disk, durable }) => (durable ? disk?.slow : undefined),
  },
};

const STALLS: MetricTable<StallStatus | undefined> = {
  kvnode_event_loop_stalls_total: {
    help: "Times the process answered nobody for 100 ms or longer.",
    read: (stalls) => stalls?.count,
  },
  kvnode_event_loop_stalled_seconds_total: {
    help: "Total duration of those stalls.",
    read: (stalls) => stalls && stalls.totalMs / 1000,
  },
  kvnode_event_loop_longest_stall_seconds: {
    help: "The longest stall of the last minute, or 0.",
    read: (stalls) => stalls && stalls.longestMs / 1000,
  },
};

/** Defines the metrics of memory and disk, and returns a function that refreshes them. */
export function defineResources(registry: Registry) {
  return defineTable(registry, RESOURCES);
}

/** Defines the metrics of the event loop, and returns a function that refreshes them. */
export function defineStalls(registry: Registry) {
  return defineTable(registry, STALLS);
}
