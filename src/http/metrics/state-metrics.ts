/** Metrics that are read from the node's state on each scrape. */
import type { Registry } from "prom-client";
import type { NodeCounters } from "../../api/service.ts";
import type { NodeStatus, StallStatus } from "../../api/status.ts";
import { generationOf } from "../../entries/epoch.ts";
import type { ConnectionCounts } from "../connections.ts";
import { defineTable, type MetricTable } from "./metric-table.ts";
import { metricsIn } from "./process-metrics.ts";

/** The node's state at scrape time. */
export interface NodeState {
  readonly status: NodeStatus;
  /** As `/ready` reports it. */
  readonly ready: boolean;
  /** Counters that the node does not report are not exported. */
  readonly counters?: NodeCounters | undefined;
  readonly connections?: ConnectionCounts | undefined;
  readonly stalls?: StallStatus | undefined;
}

/** Configured limits, exported next to the metrics that they apply to. */
export interface Limits {
  /** The limit on bytes in flight to one follower. */
  readonly linkQueueBytes?: number | undefined;
  /** The limit on bytes of writes that are waiting for their quorum. */
  readonly pendingBytes?: number | undefined;
}

/** Defines the state metrics. `set` refreshes them. */
export function defineState(registry: Registry, limits: Limits) {
  const { gauge } = metricsIn(registry);
  const isLeader = gauge("kvnode_leader", "1 if this node is the leader, else 0.");
  const synced = gauge(
    "kvnode_synced",
    "1 if this node is the leader or is up to date with a live leader, else 0.",
  );
  const isReady = gauge("kvnode_ready", "1 if GET /ready returns 200, else 0.");
  const blank = gauge("kvnode_blank", "1 if this node was never synced or lost its data.");
  const epoch = gauge("kvnode_epoch", "The epoch in which this node follows or leads.");
  const promised = gauge("kvnode_promised_epoch", "The highest epoch this node has voted for.");
  const watermark = gauge(
    "kvnode_watermark",
    "Sequence number up to which this node has every write.",
  );
  const commit = gauge(
    "kvnode_commit_watermark",
    "Sequence number up to which writes are committed.",
  );
  const keys = gauge("kvnode_keys", "Live keys.");
  const quorum = gauge("kvnode_write_quorum", "Followers that must acknowledge a write.");
  const members = gauge("kvnode_members", "Voting members known to this node.");
  const loss = gauge("kvnode_possible_losses", "Events that may have lost acknowledged writes.");
  const followers = defineFollowers(registry);
  const setCounters = defineTable(registry, COUNTERS);
  const setConnections = defineConnections(registry);
  if (limits.linkQueueBytes !== undefined) {
    gauge(
      "kvnode_follower_queue_bytes_max",
      "Queue limit above which a follower switches to catch-up.",
    ).set(limits.linkQueueBytes);
  }
  if (limits.pendingBytes !== undefined) {
    gauge("kvnode_pending_bytes_max", "Pending bytes above which writes fail with overloaded.").set(
      limits.pendingBytes,
    );
  }
  return {
    set({ status, ready, counters, connections }: NodeState): void {
      isLeader.set(status.role === "leader" ? 1 : 0);
      // A follower's status stays synced to its last leader, even long after that leader is gone.
      synced.set(status.synced && (ready || status.role === "leader") ? 1 : 0);
      isReady.set(ready ? 1 : 0);
      blank.set(status.blank ? 1 : 0);
      epoch.set(generationOf(status.epoch));
      promised.set(generationOf(status.promised));
      watermark.set(status.watermark);
      commit.set(status.commitWatermark);
      keys.set(status.keys);
      members.set(status.members.length);
      loss.set(status.possibleLoss.length);
      if (status.writeQuorum !== null) quorum.set(status.writeQuorum);
      followers.set(status);
      setCounters(counters ?? {});
      if (connections !== undefined) setConnections(connections);
    },
  };
}

function defineFollowers(registry: Registry) {
  const { gauge } = metricsIn(registry);
  const perFollower = (name: string, help: string) => gauge(name, help, ["follower", "address"]);
  const connected = perFollower("kvnode_follower_connected", "1 if the follower is connected.");
  const synced = perFollower(
    "kvnode_follower_synced",
    "1 if the follower is connected and synced.",
  );
  const learner = perFollower(
    "kvnode_follower_learner",
    "1 if the follower is joining or read-only, and does not count toward the write quorum.",
  );
  const lagEntries = perFollower(
    "kvnode_follower_lag_entries",
    "Entries the follower has not acknowledged.",
  );
  const lag = perFollower(
    "kvnode_follower_lag_seconds",
    "Replication lag of the follower, in seconds.",
  );
  const queue = perFollower(
    "kvnode_follower_queue_bytes",
    "Unacknowledged bytes in flight to the follower.",
  );
  return {
    set({ followers }: NodeStatus): void {
      for (const each of [connected, synced, learner, lagEntries, lag, queue]) each.reset();
      for (const follower of followers) {
        // Two followers can have the same name, so the address is a label too.
        const labels = { follower: follower.node, address: follower.address };
        connected.set(labels, follower.connected ? 1 : 0);
        synced.set(labels, follower.connected && follower.synced ? 1 : 0);
        learner.set(labels, follower.learner ? 1 : 0);
        lagEntries.set(labels, follower.lagEntries);
        lag.set(labels, follower.lagMs / 1000);
        queue.set(labels, follower.queueBytes);
      }
    },
  };
}

const COUNTERS: MetricTable<NodeCounters> = {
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

function defineConnections(registry: Registry) {
  const { gauge, total } = metricsIn(registry);
  const open = gauge("kvnode_http_connections", "Approximate number of client connections.");
  const openMax = gauge(
    "kvnode_http_connections_max",
    "Connection limit above which idle connections are closed.",
  );
  const underWay = gauge("kvnode_http_requests_under_way", "Requests in progress.");
  const links = gauge("kvnode_peer_links", "Other nodes that are connected to this one.");
  const closed = total(
    "kvnode_http_connections_closed_total",
    "Idle connections closed because the limit was exceeded.",
  );
  const refused = total(
    "kvnode_http_requests_refused_total",
    "Requests refused because too many were in progress.",
  );
  return (counts: ConnectionCounts): void => {
    if (counts.open !== undefined) open.set(counts.open);
    openMax.set(counts.openMax);
    underWay.set(counts.underWay);
    links.set(counts.links);
    closed(counts.closed);
    refused(counts.refused);
  };
}
