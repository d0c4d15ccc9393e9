/** `GET /overview`: all nodes of a group or a partitioned cluster, as the console shows them. */
import {
  about,
  choice,
  flag,
  list,
  object,
  orNull,
  rare,
  real,
  type TypeOf,
  text,
  texts,
  whole,
} from "../schema.ts";

/** A statement about the health of the group or cluster. */
const FINDING = object({
  tone: choice(["warn", "ok", "bad"]),
  title: text("db2 is not connected."),
  sentence: text("A write waits for 1 of 2 followers.", "What it means or what to do, or empty."),
});
export type Finding = TypeOf<typeof FINDING>;

/** Something that needs attention, and what to do about it. */
const NOTE = object({
  message: text("Start db2. Replace or remove a member that is permanently lost."),
  commands: texts([], "To be run in this order, exactly as they are."),
});
export type Note = TypeOf<typeof NOTE>;

export const TRAFFIC = object(
  {
    requests: whole(1_200, "HTTP requests on keys, and Redis commands."),
    writes: whole(400),
    writeMs: real(212.5, "The total time that those writes took."),
    hits: whole(700, "Reads of a key that existed, as in Redis's `keyspace_hits`."),
    misses: whole(100, "Reads of a key that did not."),
  },
  "Counters since the node started. A request counts at the node that the client called.",
);
export type Traffic = TypeOf<typeof TRAFFIC>;

export const CATCH_UP = object(
  {
    progress: real(0.4, "The share of the missing data that has arrived, below 1."),
    stored: rare(real(0.2), "After a large snapshot has been sent, the share that is stored."),
    leftMs: orNull(
      whole(12_000, "An estimate of the time left for sending, and then for storing."),
    ),
  },
  "Present while it is catching up.",
);

const NODE = object({
  name: text("db1", "Its NODE_ID, or its host and port if that is unknown."),
  address: text("http://db1:5000"),
  role: orNull(
    choice([
      "leader",
      "follower",
      "candidate",
      "learner",
      "read-only",
      "controller",
      "standby",
      "worker",
    ]),
  ),
  state: choice(
    ["up", "catching up", "draining", "not ready", "down"],
    "A node is `down` if it does not respond, and no leader or controller hears from it.",
  ),
  epoch: orNull(whole(1)),
  lagEntries: orNull(whole(0, "How many writes it lacks, according to its leader or primaries.")),
  catchUp: rare(CATCH_UP),
  leaderPriority: rare(whole(10, "Its LEADER_PRIORITY, if any member's is not the default.")),
  keys: orNull(whole(100)),
  memory: orNull(object({ usedBytes: real(52_000_000), limitBytes: whole(268_435_456) })),
  evictedKeys: orNull(whole(0, "How many keys it has evicted since it started.")),
  partitions: orNull(object({ primaries: whole(16), replicas: whole(48) }, { example: null })),
  traffic: orNull(TRAFFIC),
});
export type OverviewNode = TypeOf<typeof NODE>;

const LINK = object({ from: text("db1"), to: text("db2"), up: flag(false) });

const PLACEMENT = object({
  partition: whole(0),
  primary: text("w1"),
  members: texts(["w1", "w2", "w3"], "The IDs of the workers whose replicas count."),
});

export const OVERVIEW = object({
  partitioned: flag(false),
  leader: orNull(text("db1", "The leader in the highest epoch, or the leading controller.")),
  writeQuorum: orNull(whole(1)),
  headline: about(FINDING, "The most serious condition."),
  warnings: list(NOTE, "Everything else that needs attention."),
  nodes: list(NODE, "In an order that a failover does not change."),
  links: list(LINK, "From a leader to its followers, or from the controller to the workers."),
  lastMap: rare(
    list(PLACEMENT, "At a worker while no controller leads, the last map it received."),
  ),
});
export type Overview = TypeOf<typeof OVERVIEW>;
