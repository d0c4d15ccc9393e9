/** Metrics that are states: read from the node when somebody asks, not counted on the way. */
import type { Registry } from "prom-client";
import type { NodeCounters } from "../../api/service.ts";
import type { NodeStatus } from "../../api/status.ts";
import { generationOf } from "../../entries/epoch.ts";
import type { ConnectionCounts } from "../server/connections.ts";
import { metricsIn } from "./process-metrics.ts";

/** What a node is now. */
export interface NodeState {
  readonly status: NodeStatus;
  /** As `/ready` reports it. */
  readonly ready: boolean;
  /** What it does not say is left out. */
  readonly counters?: NodeCounters | undefined;
  readonly connections?: ConnectionCounts | undefined;
}

/** Settings that bound something whose size is a metric too. */
export interface Limits {
  /** Under way to one follower. */
  readonly linkQueueBytes?: number | undefined;
  /** Of writes that wait for their quorum. */
  readonly pendingBytes?: number | undefined;
}

/** States of the node; `set` takes what they are now. */
export function defineState(registry: Registry, limits: Limits) {
  const { gauge } = metricsIn(registry);
  const isLeader = gauge("kvnode_leader", "1 if this node leads its group, else 0.");
  const synced = gauge(
    "kvnode_synced",
    "1 if this node leads, or is up to date with a live leader.",
  );
  const isReady = gauge("kvnode_ready", "1 if GET /ready answers 200, else 0.");
  const blank = gauge("kvnode_blank", "1 if this node never was synced or lost what it held.");
  const epoch = gauge("kvnode_epoch", "The leadership generation that this node follows or leads.");
  const promised = gauge("kvnode_promised_epoch", "The highest epoch that this node promised.");
  const watermark = gauge("kvnode_watermark", "Sequence up to which this node holds everything.");
  const commit = gauge("kvnode_commit_watermark", "Sequence up to which writes are committed.");
  const keys = gauge("kvnode_keys", "Live keys.");
  const quorum = gauge("kvnode_write_quorum", "Followers that must acknowledge a write.");
  const members = gauge("kvnode_members", "Nodes of the group that this node has heard of.");
  const loss = gauge("kvnode_possible_losses", "Events by which acknowledged writes may be lost.");
  const followers = defineFollowers(registry);
  const setCounters = defineCounters(registry);
  const setConnections = defineConnections(registry);
  if (limits.linkQueueBytes !== undefined) {
    gauge("kvnode_follower_queue_bytes_max", "Above this a follower is served by catch-up.").set(
      limits.linkQueueBytes,
    );
  }
  if (limits.pendingBytes !== undefined) {
    gauge("kvnode_pending_bytes_max", "Above this writes are refused as overloaded.").set(
      limits.pendingBytes,
    );
  }
  return {
    set({ status, ready, counters, connections }: NodeState): void {
      isLeader.set(status.role === "leader" ? 1 : 0);
      // A follower's status stays synced to the last leader it had, however long that one is gone.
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
  const connected = perFollower("kvnode_follower_connected", "1 if it is connected.");
  const synced = perFollower("kvnode_follower_synced", "1 if it is connected and up to date.");
  const lagEntries = perFollower("kvnode_follower_lag_entries", "Entries it has not confirmed.");
  const lag = perFollower("kvnode_follower_lag_seconds", "How far it is behind, in seconds.");
  const queue = perFollower("kvnode_follower_queue_bytes", "Bytes on their way, not confirmed.");
  return {
    set({ followers }: NodeStatus): void {
      for (const each of [connected, synced, lagEntries, lag, queue]) each.reset();
      for (const follower of followers) {
        // Two followers may bear the same name, as in the reports' compose files.
        const labels = { follower: follower.node, address: follower.address };
        connected.set(labels, follower.connected ? 1 : 0);
        synced.set(labels, follower.connected && follower.synced ? 1 : 0);
        lagEntries.set(labels, follower.lagEntries);
        lag.set(labels, follower.lagMs / 1000);
        queue.set(labels, follower.queueBytes);
      }
    },
  };
}

const COUNTERS = {
  elections: ["counter", "kvnode_takeovers_total", "How often this node has become the leader."],
  fenced: ["counter", "kvnode_fenced_total", "How often it led and a higher epoch ended that."],
  syncedEpoch: ["gauge", "kvnode_synced_epoch", "The epoch that this node's state is based on."],
  pendingWrites: ["gauge", "kvnode_pending_writes", "Writes that wait for their quorum."],
  pendingBytes: ["gauge", "kvnode_pending_bytes", "Bytes of writes that wait for their quorum."],
  pendingLosses: [
    "gauge",
    "kvnode_possible_losses_pending",
    "Possible losses that are withdrawn if the members absent at the founding join empty.",
  ],
  copies: ["gauge", "kvnode_copies", "Partitions that this worker has a copy of."],
  primaries: ["gauge", "kvnode_primaries", "Partitions that this worker leads."],
  sentOn: ["counter", "kvnode_sent_on_total", "Calls that were sent on to another worker."],
} as const satisfies Record<keyof NodeCounters, readonly [string, string, string]>;

/** A metric is made when its number first comes: one that a node does not have is not shown. */
function defineCounters(registry: Registry) {
  const { gauge, total } = metricsIn(registry);
  const made = new Map<keyof NodeCounters, (value: number) => void>();

  function make(counter: keyof NodeCounters): (value: number) => void {
    const [kind, name, help] = COUNTERS[counter];
    if (kind === "counter") return total(name, help);
    const metric = gauge(name, help);
    return (value) => metric.set(value);
  }

  return (counters: NodeCounters): void => {
    for (const counter of Object.keys(COUNTERS) as (keyof NodeCounters)[]) {
      const value = counters[counter];
      if (value === undefined) continue;
      const set = made.get(counter) ?? make(counter);
      made.set(counter, set);
      set(counter === "syncedEpoch" ? generationOf(value) : value);
    }
  };
}

function defineConnections(registry: Registry) {
  const { gauge, total } = metricsIn(registry);
  const open = gauge("kvnode_http_connections", "Clients that are connected, about.");
  const openMax = gauge("kvnode_http_connections_max", "Above this idle connections are closed.");
  const underWay = gauge("kvnode_http_requests_under_way", "Requests not answered yet.");
  const links = gauge("kvnode_peer_links", "Other nodes that are connected to this one.");
  const closed = total("kvnode_http_connections_closed_total", "Closed, idle, in a crowd.");
  const refused = total("kvnode_http_requests_refused_total", "Refused: too many under way.");
  return (counts: ConnectionCounts): void => {
    if (counts.open !== undefined) open.set(counts.open);
    openMax.set(counts.openMax);
    underWay.set(counts.underWay);
    links.set(counts.links);
    closed(counts.closed);
    refused(counts.refused);
  };
}
