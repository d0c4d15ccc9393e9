/**
 * The `/status` responses of group members, workers and controllers. Unless its description says
 * otherwise, an optional field is always sent. It is optional because `kvnode status` and the
 * overview also show a node at which someone has started an old release by mistake.
 */
import { CLUSTER_EVENTS } from "#base/logging/log-events.ts";
import { CLUSTER_IDENTITY } from "../protocol/assignment.ts";
import { DISK } from "../protocol/disk.ts";
import {
  about,
  choice,
  type Fields,
  flag,
  list,
  object,
  optional,
  orNull,
  rare,
  real,
  type TypeOf,
  text,
  texts,
  textsByName,
  time,
  whole,
} from "../schema.ts";
import { DISK_ROOM } from "./disk-room.ts";
import { MEMORY } from "./memory.ts";
import { CATCH_UP, TRAFFIC } from "./overview.ts";

const LEADER_URL = "http://127.0.0.1:5000";
const FOLLOWER_URL = "http://127.0.0.1:5001";
const WORKER_URL = "http://worker1:8001";

const WALL_CLOCK = optional(about(time(), "The time on the node's wall clock."));

const STALLS = object(
  {
    count: whole(1),
    totalMs: real(130),
    longestMs: real(0, "The longest stall that ended in the last minute, or 0."),
    memoryShortage: rare(
      text("The container has only 64MiB of memory, …", "A warning, if it has less than 128 MiB."),
    ),
  },
  "How often and how long the process has answered nobody for 100 ms or longer.",
);
export type StallStatus = TypeOf<typeof STALLS>;
export type ReadStalls = () => StallStatus;

/** A replica's tombstones and recovery state. A worker also reports them for all its replicas. */
const UPKEEP = {
  tombstones: optional(whole(0)),
  tombstoneBytes: optional(whole(0)),
  catchingUp: optional(flag(false, "It lacks more than the writes in flight.")),
  rebuilding: optional(flag(false, "It is catching up by receiving a snapshot.")),
  rolledBack: optional(
    flag(false, "It was started from an outdated copy, and counts as empty until it is rebuilt."),
  ),
  repairedKeys: optional(whole(0, "Keys that it repaired after elections that lost writes.")),
};
export type ReplicaUpkeep = {
  readonly [F in keyof typeof UPKEEP]: NonNullable<TypeOf<(typeof UPKEEP)[F]>>;
};

/** A replica's replication progress, and the size of its data. */
const POSITION = {
  synced: flag(true, "It has all that its leader has, except for writes in flight."),
  blank: flag(false, "It has never been synced, or has lost its data."),
  watermark: whole(42, "It has every write up to this sequence number."),
  commitWatermark: whole(42),
  keys: whole(1, "Live keys."),
  ...UPKEEP,
};

/** The progress of a rolling upgrade, in terms of feature levels. */
const LEVEL = {
  upgraded: optional(flag(true, "The level is this node's highest: the upgrade is complete.")),
  featureLevel: optional(whole(8, "The feature level in use.")),
  featureLevelMax: optional(whole(8, "The highest feature level that this node supports.")),
};
export type LevelStatus = Fields<typeof LEVEL>;

/** The status fields that both group members and workers report. */
const PROCESS = {
  durable: flag(true, "Whether the node's data survives a restart."),
  disk: optional(DISK),
  diskRoom: rare(DISK_ROOM),
  memory: optional(MEMORY),
  possibleLoss: texts([], "Describes any writes that may have been lost. Normally empty."),
  unreachable: optional(textsByName({}, "By address, why this node can't connect to another.")),
  uptimeMs: optional(whole(60_000, "The time since the node loaded its data.")),
  ...LEVEL,
};

const FULL = optional(flag(false, "It has reached its MAX_MEMORY."));
const REPORTED_DISK = optional(
  orNull(DISK, "The speed of its disk; null until it has reported it."),
);

export type CatchUp = TypeOf<typeof CATCH_UP>;

const FOLLOWER = object({
  node: text("follower1"),
  address: text(FOLLOWER_URL),
  learner: rare(flag(true, "Present if it is joining or read-only, and so does not vote.")),
  connected: flag(true, "If it is not, the other fields may be out of date."),
  synced: POSITION.synced,
  watermark: POSITION.watermark,
  lagEntries: whole(0, "The number of writes that it has not acknowledged."),
  lagMs: real(0, "The age of the oldest of those writes."),
  queueBytes: whole(0, "The unacknowledged bytes in flight to it."),
  disk: REPORTED_DISK,
  full: FULL,
  catchUp: rare(CATCH_UP),
});
export type FollowerStatus = TypeOf<typeof FOLLOWER>;

export const MEMBER_STATUS = {
  node: text("leader"),
  role: choice(["leader", "follower", "candidate"], "A candidate is requesting votes."),
  leader: orNull(text(LEADER_URL, "Null while no leader is known.")),
  epoch: whole(1),
  promised: whole(1, "The highest epoch that the node has voted for or followed."),
  ...POSITION,
  writeQuorum: orNull(whole(3, "On a follower, the last one that a leader has sent, if any.")),
  pendingQuorum: rare(whole(2, "The node's changed WRITE_QUORUM, until it applies.")),
  followers: list(FOLLOWER, "Empty on a follower."),
  members: texts([LEADER_URL, FOLLOWER_URL], "The voters. Empty until the node joins a group."),
  learners: optional(texts([], "The members that are joining or read-only, and do not vote.")),
  readOnly: optional(texts([], "The read-only members.")),
  waiting: optional(texts([], "On the leader, the empty nodes that wait to be added.")),
  cannotJoin: rare(
    textsByName({}, "On the leader, by address, why a waiting node can't be added."),
  ),
  savedFiles: rare(texts([], "The files of lost writes in the node's directory.")),
  removed: optional(flag(false, "Whether the node was removed from its group.")),
  ignoredReports: rare(
    textsByName({}, "By address, a warning about each non-member that reports removals."),
  ),
  names: optional(
    textsByName({ [FOLLOWER_URL]: "follower1" }, "The other members' names, if known."),
  ),
  refusals: optional(
    textsByName({}, "By address, the mismatch that has just kept this node from linking to it."),
  ),
  groupId: optional(orNull(text("5f0c1d2e3a4b5c6d", "Null until the node joins a group."))),
  electionQuorum: optional(
    orNull(whole(3, "The quorum that elections assume. It is lower while a change is pending.")),
  ),
  ledLast: optional(flag(true, "Whether the node's state comes from an epoch that it led itself.")),
  automaticFailover: optional(flag(false, "Whether FAILOVER_TIMEOUT is set.")),
  leaderPriority: rare(whole(1, "The node's LEADER_PRIORITY, if it has FAILOVER_TIMEOUT.")),
  storageFailed: optional(flag(false, "Whether the node's disk is full or failing.")),
  ...PROCESS,
};

/**
 * The status that a group member reports about itself. A worker can report one too, without the
 * fields that describe a group.
 */
export interface NodeStatus extends Omit<Fields<typeof MEMBER_STATUS>, "role">, Delays {
  readonly role: "leader" | "follower" | "candidate" | "worker";
}

export const GENERATION = {
  partition: whole(7),
  generation: whole(1, "The generation of the controller's assignment, as this worker knows it."),
};
export type PartitionGeneration = Fields<typeof GENERATION>;

const REPLICA = object({
  ...GENERATION,
  role: choice(
    ["primary", "candidate", "replica", "learner", "away"],
    "A candidate is becoming primary. An `away` replica was replaced, and may return.",
  ),
  primary: orNull(text(WORKER_URL, "The URL of the partition's primary, as last assigned.")),
  ...POSITION,
  followers: list(
    object({
      worker: text("w2"),
      connected: flag(true),
      synced: flag(true),
      lagEntries: whole(0),
      full: FULL,
      catchUp: rare(CATCH_UP),
    }),
    "Only reported by the primary.",
  ),
});
export type ReplicaStatus = TypeOf<typeof REPLICA>;

export const WORKER_STATUS = {
  node: text("w1"),
  role: choice(["worker"]),
  controller: text("http://controller:8000", "The controller that gets its heartbeats."),
  controllerState: choice(
    ["heard", "none", "lost", "refused"],
    "`none` means no response yet. Reads and writes continue in every state.",
  ),
  controllerReason: orNull(text(null, "Why the state is `lost` or `refused`.")),
  cluster: orNull(CLUSTER_IDENTITY, "Null until the worker has registered with a controller."),
  keys: whole(1, "The live keys of all its replicas."),
  ...UPKEEP,
  primaries: whole(1, "How many partitions it leads."),
  partitions: list(REPLICA, "Its replicas, in partition order."),
  ...PROCESS,
};
export interface WorkerStatus extends Fields<typeof WORKER_STATUS>, Delays {}

export interface Delays {
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
}

const REDIS = object({
  address: orNull(text("db1:6379", "Where Sentinel clients are sent. Null without REDIS_PORT.")),
  settings: textsByName({ SENTINEL_NAME: "mymaster" }, "Those that all nodes should share."),
});

const CAUSE = object(
  {
    summary: rare(text("No leader is known.", "`reason` without its advice to run a command.")),
    joinAt: rare(text(LEADER_URL, "The leader that can add this node to its group.")),
    waitsFor: rare(texts([FOLLOWER_URL], "The nodes that keep this candidate from winning.")),
    backUp: rare(text(FOLLOWER_URL, "The node whose data to save first, with `backup --stale`.")),
    empty: rare(
      text(FOLLOWER_URL, "The node to restart with an empty directory, as a last resort."),
    ),
    members: rare(
      texts([LEADER_URL, FOLLOWER_URL], "The group that a second group's nodes can join."),
    ),
    reporter: rare(text(LEADER_URL, "The node from which this one has heard of its removal.")),
    otherSide: rare(texts([LEADER_URL], "The nodes to switch off to keep this node's data.")),
    mustChoose: rare(flag(true, "It has gone on since its removal, so a person must choose.")),
    cannotForward: rare(flag(true, "It hears its leader, but can't connect to it.")),
    behind: rare(flag(true, "The only problem is that some replicas are not up to date.")),
  },
  "Parts of `reason`, for programs.",
);
export type Cause = TypeOf<typeof CAUSE>;

const RELEASE = optional(text("1.0.0-rc.4", "The version of kvnode that the process runs."));

/** What the HTTP layer adds to the status of a member or a worker. */
export const SERVER_STATUS = {
  release: RELEASE,
  address: orNull(text(LEADER_URL, "The address at which other nodes reach this node.")),
  minDelay: text("0.1ms", "The simulated network delay."),
  maxDelay: text("1ms"),
  ready: flag(true, "As in `/ready`."),
  reason: orNull(text(null, "Why the node is not ready.")),
  cause: rare(CAUSE),
  time: WALL_CLOCK,
  stalls: optional(STALLS),
  traffic: optional(TRAFFIC),
  redis: optional(REDIS),
};

export type StatusAnswer<Status extends Delays = NodeStatus> = Omit<Status, keyof Delays> &
  Fields<typeof SERVER_STATUS>;

const WORKER_FIELDS = {
  id: text("w1"),
  address: text(WORKER_URL),
  slot: whole(0, "Assigned once and never reused."),
  status: choice(["up", "down", "draining"]),
  heartbeatAgeMs: orNull(real(312, "Null if none has arrived since the controller started.")),
  partitions: whole(48, "The number of partitions with a replica on this worker."),
  primaries: whole(16, "The number of partitions whose primary is this worker."),
  disk: REPORTED_DISK,
};
/**
 * A worker as the controller reports it. `disk` is optional in the type, but this release always
 * sends it, so the OpenAPI document lists all fields as required.
 */
export const WORKER_VIEW = object(WORKER_FIELDS, { required: Object.keys(WORKER_FIELDS) });
export type WorkerView = TypeOf<typeof WORKER_VIEW>;

export const PLACED_REPLICA = {
  id: text("w1"),
  address: text(WORKER_URL),
  role: choice(
    ["primary", "replica", "learner", "away"],
    "A learner is catching up and does not count yet. An `away` member may return.",
  ),
  state: choice(["synced", "catching up", "down", "unknown"]),
};

const MEMBER_VIEW = object({
  ...PLACED_REPLICA,
  lagEntries: orNull(whole(0, "As the primary has reported it, if it has.")),
});
export type MemberView = TypeOf<typeof MEMBER_VIEW>;

export const PARTITION_STATES = [
  "ok",
  "unplaced",
  "taking over",
  "under-replicated",
  "catching up",
  "moving",
  "lost",
] as const;
export type PartitionState = (typeof PARTITION_STATES)[number];

const PARTITION_VIEW = object({
  partition: whole(0),
  generation: whole(1, "The number of the current assignment, or 0 before the first."),
  epoch: orNull(whole(1, "As the primary has reported it, if it has.")),
  primary: orNull(text("w1", "The worker's ID. Null before the first placement.")),
  members: list(MEMBER_VIEW),
  state: choice(
    PARTITION_STATES,
    "`unplaced`: waiting for enough workers. `taking over`: an election is in progress. " +
      "`under-replicated`: members are missing, and no worker can replace them. `catching up`: " +
      "a required member is catching up. `moving`: a replica is moving to balance the cluster. " +
      "`lost`: no primary can be elected until missing members return.",
  ),
  missing: texts([], "The IDs of the members that are down or have lost their data."),
  needed: whole(0, "How many of them must return before it accepts writes."),
});
export type PartitionView = TypeOf<typeof PARTITION_VIEW>;

const MOVE = object({
  partition: whole(3),
  worker: text("w2", "The worker that receives the replica."),
  since: time(),
});
export type MoveView = TypeOf<typeof MOVE>;

const REFUSAL = object({
  id: text("w1"),
  address: text("http://worker5:8005"),
  error: text("id_taken"),
  message: text(`The ID w1 belongs to the worker at ${WORKER_URL}: give this one another NODE_ID.`),
  at: time(),
});
export type RefusalView = TypeOf<typeof REFUSAL>;

export const CLUSTER_EVENT = object({
  number: whole(42, "Counts up from 1 over the lifetime of the cluster."),
  at: time(),
  type: text("worker_down", { enum: CLUSTER_EVENTS }),
  message: text("w2 has sent no heartbeat for 6s.", "A one-sentence description."),
  worker: optional(text("w2", "Present if the event concerns a worker.")),
  partition: rare(whole(7, "Present if the event concerns a partition.")),
});
export type EventView = TypeOf<typeof CLUSTER_EVENT>;

const CONTROLLER_NAME = object({ id: text("c1"), address: text("http://controller1:8000") });
export type ControllerName = TypeOf<typeof CONTROLLER_NAME>;

const ELECTION = object({
  leads: flag(true),
  leader: orNull(CONTROLLER_NAME, "Null if no leader is known."),
  standbys: optional(list(CONTROLLER_NAME, "In `/status`, the controllers that can take over.")),
  etcd: object({
    endpoints: texts(["etcd1:2379"]),
    problem: orNull(text(null, "Why etcd can't be used.")),
  }),
});
export type ElectionStatus = TypeOf<typeof ELECTION>;

export const CONTROLLER_STATUS = object({
  node: text("controller"),
  role: choice(["controller"]),
  release: RELEASE,
  cluster: orNull(CLUSTER_IDENTITY, "Null until the first worker registers."),
  mapVersion: whole(7),
  uptimeMs: real(60_000),
  time: WALL_CLOCK,
  workers: list(WORKER_VIEW),
  partitions: list(PARTITION_VIEW),
  moving: list(MOVE, "The replicas that are catching up."),
  refused: list(REFUSAL, "Recently rejected heartbeats."),
  events: list(CLUSTER_EVENT, "The most recent events, oldest first."),
  problem: orNull(text(null, "Why the controller can't make decisions.")),
  advice: orNull(text(null, "Which workers to start so that all partitions accept writes.")),
  ...LEVEL,
  upgradeWaitsFor: optional(
    texts([], "Until it is upgraded, the workers that run an earlier release or are not up."),
  ),
  election: rare(ELECTION, "With CONTROLLER_STORE, the leading controller and the state of etcd."),
});
export type ControllerStatus = TypeOf<typeof CONTROLLER_STATUS>;
