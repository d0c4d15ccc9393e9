import { LEADER_PRIORITY_DEFAULT } from "#base/keyspace/leader-priority.ts";
import type { NodeSettings } from "#core/replication/options.ts";

/**
 * The base settings of simulated nodes and tests: no limits, and nothing optional turned on. A node
 * has no defaults of its own, so that forgetting to pass it a setting is a type error.
 */
export const PLAIN_SETTINGS = {
  members: undefined,
  autoJoin: false,
  defaultQuorum: undefined,
  failoverMs: undefined,
  leaderPriority: LEADER_PRIORITY_DEFAULT,
  requestTimeoutMs: undefined,
  readLevel: undefined,
  maxMemoryBytes: undefined,
  eviction: "none",
  evictionDatabases: undefined,
  tombstoneMaxAgeMs: Number.POSITIVE_INFINITY,
  tombstoneMaxBytes: undefined,
  rebalanceBytesPerSecond: Number.POSITIVE_INFINITY,
} as const satisfies Partial<NodeSettings>;
