/** The metrics that are read from the state of a group member or a worker. */

import type { NodeCounters, RedisCounts } from "#core/contracts/service.ts";
import type { FollowerStatus, NodeStatus, StallStatus } from "#core/contracts/status.ts";
import { generationOf } from "#core/entries/epoch.ts";
import type { ConnectionCounts } from "../connections.ts";
import type { Metric, MetricTable } from "./table.ts";

export interface NodeState {
  readonly status: NodeStatus;
  /** As `/ready` reports it. */
  readonly ready: boolean;
  readonly counters?: NodeCounters | undefined;
  readonly connections?: ConnectionCounts | undefined;
  readonly stalls?: StallStatus | undefined;
}

function perFollower(
  help: string,
  read: (follower: FollowerStatus) => number | boolean,
): Metric<NodeStatus> {
  // Two followers can have the same name, so the address is a label too.
  const labels = ["follower", "address"];
  return {
    help,
    labels,
    series: ({ followers }) => followers.map((one) => [one.node, one.address, read(one)]),
  };
}

export const STATUS: MetricTable<NodeStatus & Pick<NodeState, "ready">> = {
  kvnode_leader: {
    help: "1 if this node is the leader, else 0.",
    read: ({ role }) => role === "leader",
  },
  // A follower's status stays synced to its last leader, even long after that leader is gone.
  kvnode_synced: {
    help: "1 if this node is the leader or is up to date with a live leader, else 0.",
    read: ({ synced, ready, role }) => synced && (ready || role === "leader"),
  },
  kvnode_ready: { help: "1 if GET /ready returns 200, else 0.", read: ({ ready }) => ready },
  kvnode_blank: {
    help: "1 if this node was never synced or lost its data.",
    read: ({ blank }) => blank,
  },
  kvnode_epoch: {
    help: "The epoch in which this node follows or leads.",
    read: ({ epoch }) => generationOf(epoch),
  },
  kvnode_promised_epoch: {
    help: "The highest epoch this node has voted for.",
    read: ({ promised }) => generationOf(promised),
  },
  kvnode_watermark: {
    help: "Sequence number up to which this node has every write.",
    read: ({ watermark }) => watermark,
  },
  kvnode_commit_watermark: {
    help: "Sequence number up to which writes are committed.",
    read: ({ commitWatermark }) => commitWatermark,
  },
  kvnode_keys: { help: "Live keys.", read: ({ keys }) => keys },
  kvnode_write_quorum: {
    help: "Followers that must acknowledge a write.",
    read: ({ writeQuorum }) => writeQuorum ?? 0,
  },
  kvnode_members: {
    help: "Voting members known to this node.",
    read: ({ members }) => members.length,
  },
  kvnode_possible_losses: {
    help: "Events that may have lost acknowledged writes.",
    read: ({ possibleLoss }) => possibleLoss.length,
  },
  kvnode_follower_connected: perFollower("1 if the follower is connected.", (one) => one.connected),
  kvnode_follower_synced: perFollower(
    "1 if the follower is connected and synced.",
    (one) => one.connected && one.synced,
  ),
  kvnode_follower_learner: perFollower(
    "1 if the follower is joining or read-only, and does not count toward the write quorum.",
    (one) => one.learner ?? false,
  ),
  kvnode_follower_lag_entries: perFollower(
    "Entries the follower has not acknowledged.",
    (one) => one.lagEntries,
  ),
  kvnode_follower_lag_seconds: perFollower(
    "Replication lag of the follower, in seconds.",
    (one) => one.lagMs / 1000,
  ),
  kvnode_follower_queue_bytes: perFollower(
    "Unacknowledged bytes in flight to the follower.",
    (one) => one.queueBytes,
  ),
  kvnode_memory_used_bytes: {
    help: "Estimated memory of the process, which MAX_MEMORY limits.",
    read: ({ memory }) => memory?.usedBytes,
  },
  kvnode_memory_limit_bytes: { help: "MAX_MEMORY.", read: ({ memory }) => memory?.limitBytes },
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

/** Counters that the node does not report are not exported. */
export const COUNTERS: MetricTable<NodeCounters> = {
  kvnode_takeovers_total: {
    help: "Times this node has become leader.",
    read: ({ elections }) => elections,
  },
  kvnode_fenced_total: {
    help: "Times this node lost leadership to a higher epoch.",
    read: ({ fenced }) => fenced,
  },
  kvnode_synced_epoch: {
    help: "The epoch that this node's state is based on.",
    read: ({ syncedEpoch }) => syncedEpoch && generationOf(syncedEpoch),
  },
  kvnode_pending_writes: {
    help: "Writes waiting for their quorum.",
    read: ({ pendingWrites }) => pendingWrites,
  },
  kvnode_pending_bytes: {
    help: "Bytes of writes waiting for their quorum.",
    read: ({ pendingBytes }) => pendingBytes,
  },
  kvnode_possible_losses_pending: {
    help: "Possible losses that are cleared if the members absent at bootstrap join with no data.",
    read: ({ pendingLosses }) => pendingLosses,
  },
  kvnode_copies: {
    help: "Partitions with a replica on this worker.",
    read: ({ copies }) => copies,
  },
  kvnode_primaries: {
    help: "Partitions that this worker leads.",
    read: ({ primaries }) => primaries,
  },
  kvnode_sent_on_total: {
    help: "Requests forwarded to another worker.",
    read: ({ sentOn }) => sentOn,
  },
};

export const CONNECTIONS: MetricTable<ConnectionCounts> = {
  kvnode_http_connections: {
    help: "Approximate number of client connections.",
    read: ({ open }) => open ?? 0,
  },
  kvnode_http_connections_max: {
    help: "Connection limit above which idle connections are closed.",
    read: ({ openMax }) => openMax,
  },
  kvnode_http_requests_under_way: {
    help: "Requests in progress.",
    read: ({ underWay }) => underWay,
  },
  kvnode_peer_links: {
    help: "Other nodes that are connected to this one.",
    read: ({ links }) => links,
  },
  kvnode_http_connections_closed_total: {
    help: "Idle connections closed because the limit was exceeded.",
    read: ({ closed }) => closed,
  },
  kvnode_http_requests_refused_total: {
    help: "Requests refused because too many were in progress.",
    read: ({ refused }) => refused,
  },
};

export const REDIS: MetricTable<RedisCounts> = {
  kvnode_redis_connections: {
    help: "Open connections on the Redis port.",
    read: ({ open }) => open,
  },
  kvnode_redis_connections_refused_total: {
    help: "Redis connections refused because MAX_CONNECTIONS was reached.",
    read: ({ refused }) => refused,
  },
  kvnode_redis_commands_total: {
    help: "Commands received on the Redis port.",
    read: ({ commands }) => commands,
  },
  kvnode_redis_pending_bytes: {
    help: "Bytes of Redis commands waiting to run.",
    read: ({ heldBytes }) => heldBytes,
  },
  kvnode_redis_subscribers_dropped_total: {
    help: "Subscribers disconnected because they did not read their messages.",
    read: ({ droppedSubscribers }) => droppedSubscribers,
  },
};
