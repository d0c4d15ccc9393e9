/**
 * Every log event. The logger accepts no other names, `/metrics` has a counter for each from
 * startup, and docs/reference/events.md explains those that may call for action.
 */

/** The kind of process that logs: a leader or follower, a worker, or a controller. */
export type EventSource = "node" | "worker" | "controller";

const OF_ALL = [
  "node.started",
  "node.stopping",
  "node.stopped",
  "node.stalled",
  "progress.failed",
  "runtime.warning",
  "settings.ignored",
  "address.misleading",
  "settings.differ",
  "member.unlisted",
  "storage.failed",
  "storage.files_lost",
  "storage.rescued",
  "storage.rescue_failed",
  "storage.rescue_found",
  "storage.rescue_removed",
  "storage.recovered",
  "storage.compacted",
  "storage.uncompacted",
  "upgrade.complete",
  "connections.crowded",
  "access.open",
  "access.denied",
  "audit",
  "tokens.unusable",
  "certificate.renewed",
  "certificate.unusable",
  "certificate.expiring",
  "peer.untrusted",
  "dns.failed",
  "dns.outdated",
  "dns.recovered",
  "dns.stranger",
  "http.failed",
] as const;

/**
 * The events of group members and workers. On a worker, each concerns one partition, and has the
 * level `debug` unless it reports a problem.
 */
const OF_NODES_AND_WORKERS = [
  "script.stopped",
  "script.log",
  "possible.loss",
  "keys.repaired",
  "key.repaired",
  "lost_writes.unsaved",
  "replica.rolled_back",
  "call.failed",
  "redis.ready",
  "redis.failed",
  "storage.other_data",
  "storage.restored",
  "storage.link_shared",
  "redis.files_ignored",
  "redis.files_unused",
  "redis.files_loaded",
  "redis.files_truncated",
  "redis.keys_dropped",
  "redis.files_preserved",
  "redis.files_saved",
  "redis.files_unsaved",
  "redis.files_removed",
  "redis.files_replaced",
  "redis.files_overwritten",
  "redis.files_unchecked",
  "redis.data_replaced",
  "redis.data_mismatched",
  "redis.writes_kept",
  "redis.rdb_sent",
  "redis.rdb_unsent",
  "storage.sync_mode",
  "storage.sync_delayed",
  "storage.slow",
  "storage.fast",
  "node.warming",
  "node.warmed",
  "node.loading",
  "image.saved",
  "image.unsaved",
  "image.loaded",
  "image.unused",
  "storage.migrating",
  "storage.migrated",
  "storage.verified",
  "storage.unverified",
  "memory.full",
  "memory.available",
  "memory.differs",
  "memory.insufficient",
  "replication.paused",
  "group.founded",
  "group.duplicate",
  "quorum.changed",
  "quorum.pending",
  "takeover.waits",
  "takeover.defers",
  "leader.leads",
  "clock.advanced",
  "clock.unconfirmed",
  "clock.stepped",
  "leader.deposed",
  "leader.handed_over",
  "leader.slow",
  "leader.prefers",
  "leader.gave_up",
  "leader.lost",
  "leader.missing",
  "leader.left",
  "leader.fenced",
  "leader.foreign",
  "peer.connected",
  "peer.outdated",
  "messages.missed",
  "notifications.dropped",
  "notifications.missed",
  "subscriber.dropped",
  "subscribers.isolated",
  "peer.missed",
  "forward.failed",
  "forward.recovered",
  "follower.connected",
  "follower.lost",
  "follower.unreachable",
  "follower.behind",
  "follower.paused",
  "follower.resumed",
  "config.reverted",
  "config.revert_delayed",
  "member.promoted",
  "member.demoted",
  "member.moved",
  "member.removed",
  "member.returned",
  "member.applying",
  "member.joined",
  "member.refused",
  "removal.ignored",
  "follower.stale",
  "follower.snapshot",
  "follower.image",
  "follower.admitted",
  "follower.rejected",
] as const;

const OF_WORKERS = [
  "controller.heard",
  "controller.lost",
  "controller.back",
  "controller.refuses",
] as const;

/**
 * The events that a controller shows in `/events` and on its page. The controller logs them as
 * `cluster.…`.
 */
export const CLUSTER_EVENTS = [
  "worker_joined",
  "worker_moved",
  "worker_restarted",
  "worker_stopping",
  "worker_down",
  "worker_back",
  "worker_draining",
  "worker_undrained",
  "worker_slow",
  "worker_fast",
  "placed",
  "takeover",
  "handover",
  "opened",
  "learning",
  "replaced",
  "lost",
  "found",
  "began_anew",
  "possible_loss",
] as const;

export type ClusterEventType = (typeof CLUSTER_EVENTS)[number];

const OF_CONTROLLERS = [
  "cluster.founded",
  "controller.elected",
  "controller.standby",
  "controller.deposed",
  "controller.moved",
  "etcd.failed",
  "etcd.recovered",
  "heartbeat.refused",
] as const;

export type LogEvent =
  | (typeof OF_ALL)[number]
  | (typeof OF_NODES_AND_WORKERS)[number]
  | (typeof OF_WORKERS)[number]
  | (typeof OF_CONTROLLERS)[number]
  | `cluster.${ClusterEventType}`;

export function eventsOf(source: EventSource): readonly LogEvent[] {
  const own: Record<EventSource, readonly LogEvent[]> = {
    node: OF_NODES_AND_WORKERS,
    worker: [...OF_NODES_AND_WORKERS, ...OF_WORKERS],
    controller: [...OF_CONTROLLERS, ...CLUSTER_EVENTS.map((type) => `cluster.${type}` as const)],
  };
  return [...new Set([...OF_ALL, ...own[source]])];
}
