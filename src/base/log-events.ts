/**
 * Every event that a line of the log can name, with what it means and what to do. The log takes no
 * other name, `/metrics` counts each of them from the start on, and docs/events.md is made of them.
 */

/** The kind of process that logs: a leader or follower, a worker, or a controller. */
export type EventSource = "node" | "worker" | "controller";

const OF_ALL = {
  "node.started": "It listens, with these settings.",
  "node.stopping": "It was told to stop and finishes what is under way.",
  "node.stopped": "It has ended in good order.",
  "settings.ignored": "A setting was given that means nothing in this role: leave it out.",
  "address.misleading":
    "The address that a node tells others leads them to another one: `reason` says where to set " +
    "it.",
  "settings.differ":
    "A setting differs from what the group or cluster has stored, which holds: `reason` says how " +
    "to change that.",
  "storage.failed":
    "Its disk is full or fails: nothing is acknowledged until that is mended, which it notices.",
  "storage.recovered": "Its disk works again.",
  "connections.crowded": "More connections than MAX_CONNECTIONS: idle ones were closed.",
  "access.open": "Its settings leave a way in to strangers: `reason` says how to close it.",
  "access.denied":
    "A wrong token or proof came from this address, for the `tries`-th time in a row.",
  audit:
    "Members, leader, tokens, quorum or a drain were to be changed: by `who`, `from` where, " +
    "`what`, and the `outcome`. Written at every LOG_LEVEL but silent.",
  "tokens.unusable": "TOKENS_FILE can't be used: `reason` says why, and what holds meanwhile.",
  "certificate.renewed": "The files of TLS have changed, and new connections use them.",
  "certificate.unusable":
    "The files of TLS have changed and can't be used: the old ones hold, and `reason` says why.",
  "certificate.expiring": "Its certificate ends soon, or has: replace TLS_CERT and TLS_KEY.",
  "peer.untrusted":
    "TLS or the secret does not fit between this node and one that it dials: `reason` says what " +
    "to do.",
  "http.failed": "A fault in kvnode itself ended a request: please report it, with `stack`.",
} as const;

/** At a worker each of them concerns one partition, and is a detail unless something is wrong. */
const OF_NODES_AND_WORKERS = {
  "possible.loss":
    "More nodes were lost than the write quorum covers, or somebody forced it: `reason` says " +
    "whose writes may be gone.",
  "redis.failed":
    "A fault in kvnode itself ended a Redis connection: please report it, with `stack`.",
  "node.warming": "It writes to a scratch group for WARM_UP, and opens its ports after that.",
  "node.warmed": "The warm-up is over, after so many `writes`.",
  "group.founded": "A new group begins here, without data.",
  "takeover.waits": "It wants to lead and can't yet: `reason` says who has to come back.",
  "leader.leads": "It leads now, in this epoch.",
  "leader.deposed": "It led, and another one leads in a later epoch: it follows that one.",
  "leader.handed_over": "It has handed the lead over, as planned.",
  "leader.gave_up":
    "It led and heard too few followers for FAILOVER_TIMEOUT, or its disk failed for so long: " +
    "another one may lead.",
  "leader.lost": "The link to its leader broke: it goes on answering local reads.",
  "leader.missing":
    "No leader has reached it since it started: what it answers may be old; `reason` says where " +
    "it is looked for.",
  "leader.left": "Its leader said that it leads it no more.",
  "leader.fenced": "A leader whose epoch is over was told so.",
  "leader.foreign": "A leader of another group came: one of the two has the wrong data directory.",
  "peer.connected": "Another node has opened a link to this one.",
  "follower.connected": "The link to a follower stands.",
  "follower.lost": "The link to a follower broke; it is dialled again.",
  "follower.unreachable": "A follower can't be reached: start it, or check its address.",
  "follower.behind": "More was under way to a follower than LINK_QUEUE_BYTES: it catches up.",
  "follower.admitted": "A follower that held nothing is brought up to date.",
  "follower.rejected": "A follower does not belong here: `reason` says why.",
} as const;

const OF_WORKERS = {
  "controller.heard": "The controller has taken this worker in.",
  "controller.lost": "The controller does not answer: reads and writes go on without it.",
  "controller.back": "The controller answers again.",
  "controller.refuses": "The controller refuses this worker: `reason` says what to do.",
} as const;

/** What a controller tells people (`/events`, the page); the log names each as `cluster.…`. */
export const CLUSTER_EVENTS = {
  worker_joined: "A new worker has registered.",
  worker_moved: "A worker has another address.",
  worker_restarted: "A worker's process is a new one.",
  worker_stopping: "A worker was told to stop: others take over what it leads.",
  worker_down: "A worker was silent for HEARTBEAT_TIMEOUT: others take its place.",
  worker_back: "A worker that was down is heard again.",
  worker_draining: "A worker is being emptied.",
  worker_undrained: "A worker gets its share again.",
  placed: "The partitions were given to workers for the first time.",
  takeover: "A worker is to take over partitions whose primary is gone.",
  handover: "A worker is to be handed partitions by their primary.",
  opened: "A worker serves partitions as their new primary.",
  learning: "A worker is being brought up to date on partitions.",
  replaced: "A worker is up to date on partitions and counts for them.",
  lost: "Partitions can't be served until workers come back: the message names them.",
  found: "Partitions that could not be served are served again.",
  began_anew: "Partitions began without data: every member had lost what it held.",
  possible_loss: "Partitions go on although acknowledged writes may be lost.",
} as const;

/** The type of an event that a controller tells people. */
export type ClusterEventType = keyof typeof CLUSTER_EVENTS;

const OF_CONTROLLERS = {
  "cluster.founded": "A new cluster begins, with these numbers for good.",
  "heartbeat.refused": "A worker does not fit in: `reason` says what to do.",
} as const;

/** The name of an event in the log. */
export type LogEvent =
  | keyof typeof OF_ALL
  | keyof typeof OF_NODES_AND_WORKERS
  | keyof typeof OF_WORKERS
  | keyof typeof OF_CONTROLLERS
  | `cluster.${ClusterEventType}`;

/** What the log of such a process can name, each with what it means, in the order for people. */
export function eventsOf(source: EventSource): ReadonlyMap<LogEvent, string> {
  const cluster = Object.entries(CLUSTER_EVENTS).map(([type, means]) => [`cluster.${type}`, means]);
  const own = {
    node: OF_NODES_AND_WORKERS,
    worker: { ...OF_NODES_AND_WORKERS, ...OF_WORKERS },
    controller: { ...OF_CONTROLLERS, ...Object.fromEntries(cluster) },
  };
  return new Map(Object.entries({ ...OF_ALL, ...own[source] }) as [LogEvent, string][]);
}

/** The table of docs/events.md. */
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
      return [`## ${title}`, "", "| event | it means |", "|---|---|", ...rows].join("\n");
    })
    .join("\n\n");
}

function isControllers([event]: [LogEvent, string]): boolean {
  return !(event in OF_ALL);
}
