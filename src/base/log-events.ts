/**
 * Every log event, with its meaning and what to do about it. The logger accepts no other names,
 * `/metrics` has a counter for each from startup, and docs/reference/events.md lists them.
 */

/** The kind of process that logs: a leader or follower, a worker, or a controller. */
export type EventSource = "node" | "worker" | "controller";

const OF_ALL = {
  "node.started": "The node is listening, with these settings.",
  "node.stopping": "The node was asked to stop and is finishing the requests in progress.",
  "node.stopped": "The node shut down cleanly.",
  "node.stalled":
    "The process answered nobody for `durationMs`. It is logged at most once a minute, and as a " +
    "warning from 1 s. Check the machine's CPU, swap and disk.",
  "settings.ignored":
    "A setting has no effect in this role, or its name looks misspelled. Remove or correct it.",
  "address.misleading":
    "Other nodes can't reach a node at the address it advertises. `reason` says where to set it.",
  "settings.differ":
    "A setting differs from the value stored in the group or cluster, and the stored value " +
    "applies. `reason` says how to change it.",
  "storage.failed":
    "The disk is full or failing. The node acknowledges nothing until the disk is fixed, " +
    "then recovers automatically.",
  "storage.recovered": "The disk works again.",
  "storage.compacted": "The database was rewritten without its unused space.",
  "storage.uncompacted":
    "The database could not be made smaller. Nothing is lost, its unused space is reused, and " +
    "the node tries again.",
  "upgrade.complete":
    "Every node of the group or cluster runs this release, also if it is new. From now on the " +
    "node uses the current file format and rejects releases that lack its `featureLevel`.",
  "connections.crowded":
    "The number of connections exceeded MAX_CONNECTIONS, so idle ones were closed.",
  "access.open": "The settings leave a security gap. `reason` says how to close it.",
  "access.denied":
    "This address sent an invalid token or peer secret proof. `tries` counts the " +
    "consecutive failures.",
  audit:
    "A request tried to change the leader, the tokens, the quorum or a drain, or to delete a " +
    "prefix or a database. The fields are `who`, `from`, `what` and `outcome`. It is logged at " +
    "every LOG_LEVEL except silent.",
  "tokens.unusable":
    "TOKENS_FILE can't be used. `reason` says why, and which tokens apply in the meantime.",
  "certificate.renewed": "The TLS files changed, and new connections use them.",
  "certificate.unusable":
    "The TLS files changed but can't be used, so the old ones stay in effect. `reason` says why.",
  "certificate.expiring":
    "The node's certificate expires soon or has expired. Replace TLS_CERT and TLS_KEY.",
  "peer.untrusted":
    "The TLS settings or peer secret of this node do not match those of a node it connects " +
    "to. `reason` says what to do.",
  "http.failed":
    "A request failed because of a bug in kvnode. Please report it and include `stack`.",
} as const;

/**
 * On a worker, each of these concerns one partition and is a debug event unless it is a problem.
 */
const OF_NODES_AND_WORKERS = {
  "script.stopped":
    "The script with this `sha` exceeded its `budget`, so it was stopped and applied nothing. " +
    "Do less in it, or raise SCRIPT_TIMEOUT or SCRIPT_MEMORY.",
  "script.log": "A script called `redis.log`. Levels below `LOG_NOTICE` are logged as debug.",
  "possible.loss":
    "More nodes were lost or rolled back than the write quorum tolerates, or an operator " +
    "forced an election. `reason` says which writes may be lost, and names the file if they " +
    "were saved.",
  "lost_writes.unsaved":
    "The node holds writes that its group has lost, and can't save them to a file. It keeps " +
    "them and does not catch up until it can.",
  "replica.rolled_back":
    "The node's data is older than what it had confirmed. It counts as empty until a leader " +
    "has rebuilt it.",
  "call.failed":
    "A request forwarded by another node failed because of a bug in kvnode. Please report it " +
    "and include `stack`.",
  "redis.failed":
    "A Redis connection was closed because of a bug in kvnode. Please report it and include " +
    "`stack`.",
  "storage.slow":
    "Commits have taken 100 ms or longer on average for a sustained time. `reason` says " +
    "whether leadership moves away from the node.",
  "storage.fast": "A disk that was slow is fast again.",
  "node.warming":
    "The node is writing to a scratch group for WARM_UP, and opens its ports afterward.",
  "node.warmed": "The warm-up finished after this many `writes`.",
  "node.loading":
    "The node is loading a large data directory of this many `bytes`, and answers only " +
    "`/health` until it has started.",
  "memory.full":
    "The node has reached MAX_MEMORY, or has started with more data than fits. Delete keys or " +
    "raise the limit.",
  "memory.available": "The node is well below MAX_MEMORY again.",
  "memory.differs": "Another node has a different MAX_MEMORY. Use the same value on all nodes.",
  "replication.paused":
    "The leader sends this node no data, because it would exceed MAX_MEMORY. `reason` says how " +
    "much it needs.",
  "group.founded": "This node created a new, empty group.",
  "quorum.changed": "The leader accepted a request to change the write quorum (`from`, `to`).",
  "takeover.waits":
    "The node is a candidate but can't win the election yet. `reason` says which nodes must " +
    "come back.",
  "takeover.defers":
    "The node could win the election, but lets a better candidate go first. `reason` says why.",
  "leader.leads": "The node became leader in this epoch.",
  "clock.advanced":
    "After a restart, the group clock advanced by `downtimeMs`, the smallest of the nodes' " +
    "reports. If `largestMs` is much larger, check the nodes' wall clocks.",
  "clock.unconfirmed":
    "Too few nodes reported the time after a restart, so the downtime does not count and keys " +
    "expire that much later.",
  "leader.deposed": "The node stepped down and follows the leader of a later epoch.",
  "leader.handed_over": "The node completed a planned handover of leadership.",
  "leader.slow":
    "The leader is handing over because its disk is slow and that of `follower` is much faster.",
  "leader.gave_up":
    "The leader stepped down because it reached too few followers, or its disk failed, for " +
    "FAILOVER_TIMEOUT. Another node can be elected.",
  "leader.lost": "The link to the leader broke. The node still serves local reads.",
  "leader.missing":
    "No leader has contacted the node since it started, so its reads may be stale. `reason` " +
    "says where the leader is expected.",
  "leader.left": "The leader reported that it no longer leads this node.",
  "leader.fenced": "The node rejected a leader from an earlier epoch.",
  "leader.foreign":
    "A leader of another group connected. One of the two nodes has the wrong data directory.",
  "peer.connected": "Another node opened a link to this one.",
  "peer.outdated": "A node was rejected because it is too old. `reason` says which to upgrade.",
  "subscriber.dropped":
    "A subscriber was disconnected because it did not read its messages fast enough.",
  "peer.missed":
    "Pub/sub messages or scripts may not have reached the node at `address`. `reason` says why.",
  "follower.connected": "The link to a follower is up.",
  "follower.lost": "The link to a follower broke, and the leader is reconnecting.",
  "follower.unreachable": "A follower is unreachable. Start it, or check its address.",
  "follower.behind":
    "The data in flight to a follower exceeded LINK_QUEUE_BYTES, so it switched to catch-up.",
  "follower.paused":
    "A follower is sent no data, because it would exceed its MAX_MEMORY. Raise that to at least " +
    "`neededBytes`, or delete keys.",
  "follower.resumed": "The data fits in a paused follower again, and it is catching up.",
  "config.reverted":
    "A temporary write quorum or delay has ended. The fields are the restored values and `cause`.",
  "config.revert_delayed":
    "A temporary write quorum has ended, but too few followers can confirm the lower one. The " +
    "leader keeps trying, and `reason` says what to do.",
  "member.promoted": "A new member has caught up and becomes a voter.",
  "member.demoted": "A member that is being removed stops being a voter.",
  "member.moved": "A member has returned at another address.",
  "member.removed": "This node was removed from its group, and can be stopped.",
  "follower.stale":
    "This follower missed deletes whose tombstones are purged, so it is rebuilt from a snapshot.",
  "follower.admitted": "An empty follower was admitted and is being brought up to date.",
  "follower.rejected": "A follower does not belong to this group. `reason` says why.",
} as const;

const OF_WORKERS = {
  "controller.heard": "The controller accepted this worker.",
  "controller.lost": "The controller is not responding. Reads and writes continue without it.",
  "controller.back": "The controller is responding again.",
  "controller.refuses": "The controller rejects this worker. `reason` says what to do.",
} as const;

/** The events that a controller shows in `/events` and on its page. It logs them as `cluster.…`. */
export const CLUSTER_EVENTS = {
  worker_joined: "A new worker registered.",
  worker_moved: "A worker's address changed.",
  worker_restarted: "A worker restarted.",
  worker_stopping:
    "A worker is shutting down. Other workers become the primaries of its partitions.",
  worker_down: "A worker sent no heartbeat for HEARTBEAT_TIMEOUT. Other workers replace it.",
  worker_back: "A worker that was down is sending heartbeats again.",
  worker_draining: "A worker is being drained of its partitions.",
  worker_undrained: "A worker is no longer drained and gets its share of partitions again.",
  worker_slow: "A worker's disk is slow. Workers with faster disks become the primaries.",
  worker_fast: "A worker's disk is no longer slow, and it can be a primary again.",
  placed: "The partitions were assigned to workers for the first time.",
  takeover: "A worker was chosen as the new primary of partitions that lost theirs.",
  handover: "A worker was chosen to receive partitions from their primary in a handover.",
  opened: "A worker started serving partitions as their new primary.",
  learning: "A worker is catching up on partitions as a learner.",
  replaced: "A worker caught up on partitions and now counts toward their quorum.",
  lost: "Partitions are unavailable until the workers named in the message come back.",
  found: "Partitions that were unavailable are being served again.",
  began_anew: "Partitions restarted empty, because every member had lost its data.",
  possible_loss: "Partitions are being served although acknowledged writes may be lost.",
} as const;

export type ClusterEventType = keyof typeof CLUSTER_EVENTS;

const OF_CONTROLLERS = {
  "cluster.founded": "A new cluster was created with these parameters, which can't be changed.",
  "controller.elected": "This controller took the lead in etcd, and now makes the decisions.",
  "controller.standby": "Another controller leads, and this one forwards requests to it.",
  "controller.deposed": "This controller no longer leads. `reason` says why.",
  "controller.moved": "The controller's data directory was moved into etcd.",
  "etcd.failed":
    "The controller can't use etcd, and `reason` says what to do. Reads and writes continue, " +
    "but failed workers are not replaced.",
  "etcd.recovered": "The controller can use etcd again.",
  "heartbeat.refused": "The controller rejected a worker. `reason` says what to do.",
} as const;

export type LogEvent =
  | keyof typeof OF_ALL
  | keyof typeof OF_NODES_AND_WORKERS
  | keyof typeof OF_WORKERS
  | keyof typeof OF_CONTROLLERS
  | `cluster.${ClusterEventType}`;

/**
 * The events that this kind of process can log, with their descriptions, in documentation order.
 */
export function eventsOf(source: EventSource): ReadonlyMap<LogEvent, string> {
  const cluster = Object.entries(CLUSTER_EVENTS).map(([type, means]) => [`cluster.${type}`, means]);
  const own = {
    node: OF_NODES_AND_WORKERS,
    worker: { ...OF_NODES_AND_WORKERS, ...OF_WORKERS },
    controller: { ...OF_CONTROLLERS, ...Object.fromEntries(cluster) },
  };
  return new Map(Object.entries({ ...OF_ALL, ...own[source] }) as [LogEvent, string][]);
}

/** Renders the tables in docs/reference/events.md as Markdown. */
export function eventsTable(): string {
  const sections = [
    ["Every process", OF_ALL],
    ["Nodes of a group, and workers", OF_NODES_AND_WORKERS],
    ["Workers", OF_WORKERS],
    ["Controllers", Object.fromEntries([...eventsOf("controller")].filter(isControllers))],
  ] as const;
  return sections
    .map(([title, events]) => {
      const rows = Object.entries(events).map(([event, means]) => `| \`${event}\` | ${means} |`);
      return [`## ${title}`, "", "| event | meaning |", "|---|---|", ...rows].join("\n");
    })
    .join("\n\n");
}

function isControllers([event]: [LogEvent, string]): boolean {
  return !(event in OF_ALL);
}
