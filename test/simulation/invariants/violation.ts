/** The invariants, and the record of a violation. */

/** The invariants that every run must satisfy. */
export const RULES = {
  formed: "a new group forms when there are no faults",
  crash: "no node throws an unexpected error or returns an internal error",
  version: "no two entries have the same version",
  invented: "every visible value was written by a client",
  refused: "no refused write is ever visible",
  backwards: "a key on a node never reverts to before an acknowledged write",
  held: "an acknowledged write is held by the leader and the required number of followers",
  leaders: "at most one leader is elected, and acknowledges writes, in an epoch",
  bounds: "memory use stays within its limits",
  timers: "a node that has stopped has no timer, and neither has a replica that was dropped",
  grows: "monotonic counters never decrease",
  level: "the feature level never falls, and rises when all members support it, but no earlier",
  loss: "a node warns of possible loss only after faults beyond the guarantees that can cause it",
  lost: "no acknowledged write is lost",
  image: "a replica that counts as stored has exactly the entries of its disk",
  file: "a block file and the rows load as exactly the entries that were committed",
  released: "after the faults heal, every block file and image is removed",
  room: "no faster path fills a disk that is large enough for the slow one",
  rollback: "a node is treated as rolled back if another knows that it was, and never otherwise",
  saved: "an acknowledged write that a rollback has lost is reported and saved",
  only: "neither a node nor its advice destroys the only copy of an acknowledged write",
  founding: "with AUTO_JOIN, no group is created while a node in MEMBERS holds data",
  bystander:
    "a removed, leaderless or split-off outsider neither stops a group nor replaces its data",
  resumes: "a group that was serving does so again, with its data, once the other side is off",
  decided: "only a person replaces the data of a node that has confirmed writes since its removal",
  sides: "nodes of a group that are in contact have one leader, unless both sides may go on",
  advice: "following the nodes' advice ends in a group that takes writes",
  linearizable: "writes, deletes and linearizable reads are linearizable",
  fresh: "a fresh read sees every acknowledged write, and expiry as its leader does",
  batch: "a batch is never partially visible",
  sum: "a counter includes every acknowledged increment once, and no refused one",
  order: "requests for a hot key or collection take effect exactly, and in order of arrival",
  collection: "a node shows a collection only as a leader had it, and as its metadata describes it",
  confirmed: "an election that loses writes keeps the confirmed elements, and repeats none",
  orphans: "after the faults heal, all replicas have the same members, and each belongs to a key",
  blocked: "a blocked client is served, and no element is given out twice or taken for nobody",
  pending: "a delivered entry is pending for exactly one consumer until it is acknowledged",
  names: "a version never names two values of a key",
  clock: "a TTL rests on a recent clock that is committed or in the same batch",
  once: "a request with an idempotency key is applied at most once, and never after it is voided",
  forwarded: "a forwarded write is applied at most once, and gets the reply of that application",
  deadline: "while a link goes down and up, every node responds within the guaranteed time",
  abandoned: "a write does not outlive its client at a node that was frozen, cut off or leaderless",
  served: "while a quorum is connected, every client that keeps trying is served",
  cached:
    "a tracked read is fresh, and an invalidation, a flush or a close follows its next change",
  counted: "WAIT and WAITAOF count only followers that have every write of the connection",
  absolute: "only the leader's wall clock decides when a key with a Unix time is gone",
  expiry: "a key or field with a TTL expires on time and never early, even across elections",
  downtime: "TTLs run while the group is down, and one wrong wall clock expires nothing early",
  evicted: "a leader removes only flushed keys, and committed ones that are expired or evictable",
  flush: "a flush deletes each earlier transaction whole and for good, and no later one",
  functions: "every partition runs the last library that was loaded, or one that is in doubt",
  lock: "SET NX gives a lock to one client, and WATCH detects a key that was created and deleted",
  watch: "a watch delivers only committed writes, and ends with the state of the store",
  archive: "each mark of an archive is a state that the group had committed at the mark's time",
  undo: "an undo puts back the keys of its window, and never overwrites a later write",
  equal: "all replicas converge after the faults heal",
  progress: "writes succeed after the faults heal",
  members: "every change of members completes, all members agree, and removed nodes know it",
  returned: "a removed node drops its data only after a leader has committed its new admission",
  rejoined: "a process that was removed does not join by itself",
  one: "after an operator's mistake is corrected, one group has every acknowledged write",
  calm: "a node that reconnects does not depose a leader that has its quorum",
  settled: "elections stop once the faults do, and a leader gives up only after FAILOVER_TIMEOUT",
  busy: "a busy node notices a failure in time, and is not replaced while it reports progress",
  large: "a large value on slow links causes no election, and is sent once to each follower",
  prefers: "an election prefers an up-to-date node to one that lags far behind",
  priority: "leadership settles on a healthy voter with the highest priority, and stays there",
  slow: "leadership leaves a slow disk for a much faster one, and otherwise stays",
  generation: "no generation is assigned twice or announced before it is stored",
  dropped: "a dropped replica is deleted in the transaction that records the drop",
  directory: "a worker refuses to start with the replicas of another worker",
  placement: "after the faults heal, every partition is on its preferred workers and no others",
  moves: "no write fails because of a planned partition move",
  alone: "reads and writes continue without the controller",
} as const;

export type Rule = keyof typeof RULES;

export interface Violation {
  readonly rule: Rule;
  /** A readable description of what was observed. */
  readonly message: string;
  /** The affected key, if there is one. */
  readonly key?: string | undefined;
  readonly atMs: number;
}
