/** The programs in submissions/, with each of their variants and the checks that it must fail. */

export const REQUIRED = [
  "writes",
  "leader-only",
  "delivery",
  "quorum",
  "early-answer",
  "concurrency",
] as const;
export const CHECKS = [...REQUIRED, "convergence", "catch-up", "keys"] as const;

export type CheckName = (typeof CHECKS)[number];

export interface Expected {
  readonly fails?: readonly CheckName[];
  /** The checks that the bug leaves without evidence. All others must pass. */
  readonly undecided?: readonly CheckName[];
}

export interface Submission extends Expected {
  readonly program: "node" | "flask" | "fastapi" | "kvnode";
  /** The file in submissions/node of a design other than that of server.mjs. */
  readonly design?: `${string}.mjs`;
  /** The routes of the Node program; see submissions/node/apis.mjs. */
  readonly api?: "kv" | "set" | "write" | "keys" | "path" | "unusual";
  /**
   * Sends are dropped or reordered, and hidden writes visibly overlap, only if the delay exceeds
   * the stalls of a busy machine. A folder gets 300 ms.
   */
  readonly delayMs?: number;
}

/** A program gets the name in VARIANT, and is correct unless it knows a bug by that name. */
export const SUBMISSIONS = {
  kvnode: { program: "kvnode" },
  flask: { program: "flask" },
  fastapi: { program: "fastapi" },
  node: { program: "node", api: "write" },
  forwards: { program: "node", api: "keys" },
  "delays-on-followers": { program: "node", api: "kv" },
  "value-in-path": { program: "node", api: "path" },
  "send-deadline": { program: "node", api: "kv", delayMs: 200 },
  "two-phase": { program: "node", design: "two-phase.mjs", api: "write", delayMs: 300 },
  "key-locks": { program: "node", design: "key-locks.mjs", api: "kv", delayMs: 300 },
  heartbeats: { program: "node", design: "heartbeats.mjs", api: "set", delayMs: 300 },
  piggyback: { program: "node", design: "piggyback.mjs", api: "kv", delayMs: 300 },
  "long-polling": { program: "node", design: "long-polling.mjs", api: "keys" },
  "group-commit": { program: "node", design: "group-commit.mjs", api: "set", delayMs: 300 },
  "read-index": { program: "node", design: "read-index.mjs", api: "kv", delayMs: 300 },
  "circuit-breaker": { program: "node", design: "circuit-breaker.mjs", api: "keys" },

  "answers-500": {
    program: "node",
    api: "set",
    fails: ["writes"],
    undecided: ["quorum", "early-answer", "concurrency", "catch-up", "keys"],
  },
  "short-timeout": {
    program: "node",
    api: "kv",
    delayMs: 500,
    fails: ["writes"],
    undecided: ["quorum", "early-answer", "concurrency", "catch-up", "keys"],
  },
  "followers-accept": { program: "node", api: "keys", fails: ["leader-only"] },
  "cancels-sends": { program: "fastapi", delayMs: 500, fails: ["delivery", "convergence"] },
  "abandons-sends": {
    program: "node",
    api: "set",
    delayMs: 500,
    fails: ["delivery", "convergence"],
  },
  "returns-at-quorum-1": { program: "node", api: "kv", fails: ["delivery", "quorum"] },
  "counts-leader": { program: "node", api: "write", fails: ["quorum"] },
  "counts-failures": { program: "node", api: "kv", fails: ["quorum"] },
  // Its sends have no timeout, so a paused follower never makes one fail.
  "counts-dead-followers": { program: "node", api: "set", fails: ["quorum"] },
  "counts-slow-failures": { program: "node", api: "set", fails: ["quorum"] },
  "takes-first-results": { program: "node", api: "keys", fails: ["quorum"] },
  "ignores-quorum": { program: "node", api: "set", fails: ["quorum"] },
  // A stopped follower outside the quorum holds up its writes.
  "needs-one-more": { program: "node", api: "keys", fails: ["quorum", "early-answer"] },
  "waits-for-all": { program: "node", api: "write", fails: ["early-answer"] },
  "small-pool": { program: "flask", fails: ["early-answer"] },
  "global-lock": { program: "node", api: "kv", fails: ["concurrency"] },
  "arrival-order": { program: "node", api: "keys", delayMs: 500, fails: ["convergence"] },
  "no-catch-up": { program: "node", api: "write", fails: ["catch-up"] },
  // Its only send still arrives if the follower returns within five seconds.
  "pending-send": { program: "node", api: "kv", fails: ["catch-up"] },
  "loses-slashes": { program: "node", api: "set", fails: ["keys"] },
  "followers-lose-slashes": { program: "node", api: "kv", fails: ["keys"] },
} as const satisfies Record<string, Submission>;

export type SubmissionName = keyof typeof SUBMISSIONS;
