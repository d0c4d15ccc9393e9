/** The metrics that are read from the state of a group member or a worker. */

import type { FollowerStatus, NodeStatus, StallStatus } from "#core/contracts/api/status.ts";
import type { NodeCounters, RedisCounts } from "#core/contracts/interfaces/service.ts";
import { generationOf } from "#core/entries/formats/epoch.ts";
import type { ConnectionCounts } from "../connections.ts";
import type { Metric, MetricTable } from "./table.ts";

export interface NodeState {
  readonly status: NodeStatus;
  /** Whether `/ready` reports the node as ready. */
  readonly ready: boolean;
  readonly counters?: NodeCounters | undefined;
  readonly connections?: ConnectionCounts | undefined;
  readonly stalls?: StallStatus | undefined;
}

export function nodeMetrics({ status, ready, counters, connections }: NodeState): MetricTable {
  return {
    ...groupMetrics(status, ready),
    ...followerMetrics(status),
    ...resourceMetrics(status),
    ...(counters && counterMetrics(counters)),
    ...(connections && connectionMetrics(connections)),
  };
}

function groupMetrics(status: NodeStatus, ready: boolean): MetricTable {
  const { role, epoch, promised, watermark, commitWatermark, writeQuorum, possibleLoss } = status;
  return {
    kvnode_leader: ["1 if this node is the leader, else 0.", role === "leader"],
    // A follower reports `synced` even long after its leader is gone, so it must also be ready.
    kvnode_synced: [
      "1 if this node is the leader or is up to date with a live leader, else 0.",
      status.synced && (ready || role === "leader"),
    ],
    kvnode_ready: ["1 if GET /ready returns 200, else 0.", ready],
    kvnode_blank: ["1 if this node was never synced or lost its data.", status.blank],
    kvnode_epoch: ["The epoch in which this node follows or leads.", generationOf(epoch)],
    kvnode_promised_epoch: ["The highest epoch this node has voted for.", generationOf(promised)],
    kvnode_watermark: ["Sequence number up to which this node has every write.", watermark],
    kvnode_commit_watermark: ["Sequence number up to which writes are committed.", commitWatermark],
    kvnode_keys: ["Live keys.", status.keys],
    kvnode_write_quorum: ["Followers that must acknowledge a write.", writeQuorum ?? 0],
    kvnode_members: ["Voting members known to this node.", status.members.length],
    kvnode_ignored_removal_reports: [
      "Nodes outside the group that report the removal of its members.",
      Object.keys(status.ignoredReports ?? {}).length,
    ],
    kvnode_possible_losses: ["Events that may have lost acknowledged writes.", possibleLoss.length],
  };
}

function followerMetrics({ followers }: NodeStatus): MetricTable {
  const perFollower = (help: string, read: (one: FollowerStatus) => number | boolean): Metric =>
    // Two followers can have the same name, so the address is a label too.
    [help, followers.map((one) => [one.node, one.address, read(one)]), ["follower", "address"]];
  return {
    kvnode_follower_connected: perFollower(
      "1 if the follower is connected.",
      (one) => one.connected,
    ),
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
  };
}

function resourceMetrics(status: NodeStatus): MetricTable {
  const { memory, tombstones, tombstoneBytes, catchingUp, rebuilding, rolledBack } = status;
  return {
    kvnode_memory_used_bytes: [
      "Estimated memory of the process, which MAX_MEMORY limits.",
      memory?.usedBytes,
    ],
    kvnode_memory_limit_bytes: ["MAX_MEMORY.", memory?.limitBytes],
    kvnode_memory_full: ["1 while this node is at its MAX_MEMORY, else 0.", memory?.full],
    kvnode_evicted_keys_total: ["Keys that this node evicted as a leader.", memory?.evictedKeys],
    kvnode_out_of_memory_total: [
      "Requests that this node refused with out_of_memory as a leader.",
      memory?.refusedWrites,
    ],
    kvnode_tombstones: [
      "Deleted keys that are kept for members that may lack the delete.",
      tombstones,
    ],
    kvnode_tombstone_bytes: ["Memory that tombstones take.", tombstoneBytes],
    kvnode_catching_up: [
      "1 while a replica on this node lacks more than the writes in flight, else 0.",
      catchingUp,
    ],
    kvnode_rebuilding: [
      "1 while a replica on this node receives a full snapshot, else 0.",
      rebuilding,
    ],
    kvnode_rolled_back: [
      "1 while a replica on this node is known to be restored from an old copy, else 0.",
      rolledBack,
    ],
    kvnode_storage_room_bytes: [
      "By how much the data on disk can grow until writes that add data are refused.",
      status.diskRoom?.roomBytes,
    ],
    kvnode_storage_used_bytes: ["The size of the data on disk.", status.diskRoom?.usedBytes],
    kvnode_storage_refused_total: [
      "Requests that this node refused as a leader, because its disk was nearly full.",
      status.diskRoom?.refusedWrites,
    ],
    kvnode_storage_slow: [
      "1 while commits keep taking 100 ms or longer, else 0.",
      status.durable ? status.disk?.slow : undefined,
    ],
  };
}

/** Counters that the node does not report are not exported. */
function counterMetrics(counters: NodeCounters): MetricTable {
  return {
    kvnode_takeovers_total: ["Times this node has become leader.", counters.elections],
    kvnode_fenced_total: ["Times this node lost leadership to a higher epoch.", counters.fenced],
    kvnode_synced_epoch: [
      "The epoch that this node's state is based on.",
      counters.syncedEpoch && generationOf(counters.syncedEpoch),
    ],
    kvnode_pending_writes: ["Writes waiting for their quorum.", counters.pendingWrites],
    kvnode_pending_bytes: ["Bytes of writes waiting for their quorum.", counters.pendingBytes],
    kvnode_possible_losses_pending: [
      "Possible losses that are cleared if the members absent at bootstrap join with no data.",
      counters.pendingLosses,
    ],
    kvnode_copies: ["Partitions with a replica on this worker.", counters.copies],
    kvnode_primaries: ["Partitions that this worker leads.", counters.primaries],
    kvnode_sent_on_total: ["Requests forwarded to another worker.", counters.forwarded],
  };
}

function connectionMetrics(counts: ConnectionCounts): MetricTable {
  return {
    kvnode_http_connections: ["Approximate number of client connections.", counts.open ?? 0],
    kvnode_http_connections_max: [
      "Connection limit above which idle connections are closed.",
      counts.openMax,
    ],
    kvnode_http_requests_under_way: ["Requests in progress.", counts.underWay],
    kvnode_peer_links: ["Other nodes that are connected to this one.", counts.links],
    kvnode_http_connections_closed_total: [
      "Idle connections closed because the limit was exceeded.",
      counts.closed,
    ],
    kvnode_http_requests_refused_total: [
      "Requests refused because too many were in progress.",
      counts.refused,
    ],
  };
}

export function redisMetrics(counts: RedisCounts): MetricTable {
  return {
    kvnode_redis_connections: ["Open connections on the Redis port.", counts.open],
    kvnode_redis_connections_refused_total: [
      "Redis connections refused because MAX_CONNECTIONS was reached.",
      counts.refused,
    ],
    kvnode_redis_commands_total: ["Commands received on the Redis port.", counts.commands],
    kvnode_redis_pending_bytes: ["Bytes of Redis commands waiting to run.", counts.heldBytes],
    kvnode_redis_subscribers_dropped_total: [
      "Subscribers disconnected because they did not read their messages.",
      counts.droppedSubscribers,
    ],
  };
}
