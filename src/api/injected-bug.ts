/**
 * The mistakes that the simulator can switch on, to show that it would find them. Which one is on
 * is fixed when a program is started or bundled: `--define KVNODE_SHORTCUT='"no-fence"'`.
 * Everywhere else none is, and what is built for people does not hold their code
 * (scripts/program.ts).
 */

/**
 * Each loses acknowledged writes, brings dead values back, breaks a read's promise, or leaves a
 * group in unrest.
 */
const GROUP_BUGS = {
  "r-minus-1": "a takeover is content with one promise less than R",
  "most-advanced": "a takeover takes the state of the most advanced node instead of merging all",
  "merge-all": "a takeover merges nodes of every synced epoch, and a returning one merges back",
  "ack-unsynced": "a follower acknowledges before it is synced",
  "no-fence": "a node takes messages of an epoch below its promise, and nobody steps down",
  "blank-votes": "a node that lost its memory counts among the promises",
  "forget-promise": "a promise is not stored before it is given",
  "tombstone-at-quorum": "a tombstone goes once the quorum holds it",
  "no-notes": "a blank node is admitted without its new memory being noted",
  "notes-ignored": "a takeover ignores that others know another memory of a node",
  "again-c-minus-1": "the last leader leads again with one promise less than C",
  "quorum-early": "a lowered quorum is used before it is committed",
  "ack-before-commit": "a follower acknowledges what is not on its disk yet",
  "jump-early": "a catch-up's end raises the watermark before all live entries are there",
  "by-address": "who is found at two addresses, one after the other, counts as two nodes",
  "read-unconfirmed": "a linearizable read does not ask whether this leader still leads",
  "stands-unasked": "a node stands for the lead although others hear a leader",
} as const;

/** What conditions, batches, times to live, idempotency keys and watchers rest on. */
export const TRANSACTION_BUGS = {
  "decided-on-uncommitted": "conditions and batches are decided on writes that are not committed",
  "read-in-batch": "a batch is answered before what it has read is committed",
  "batch-split": "a page of catch-up or of a takeover ends within a batch",
  "shown-half-way": "a follower shows what catch-up has brought before all of it is there",
  "lives-anew": "a time to live starts anew at a takeover",
  "once-forgotten": "a takeover forgets the idempotency keys that it finds uncommitted",
  "removal-unseen": "a key whose tombstone is gone counts as never written",
  "watch-uncommitted": "who watches is shown writes that are not committed",
  "watch-overtaken": "a watcher is shown a batch without the entries that later writes replaced",
  "gap-unannounced": "a watcher is sent merged writes or a reset without a catching-up event",
} as const;

/** Those that only a cluster with a controller can make. */
export const CLUSTER_BUGS = {
  "earlier-forgotten": "a takeover asks the members of the newest generation alone",
  "learner-counts": "a learner's acknowledgement counts",
  "read-by-min": "where members change, a read is confirmed by min(C, R) of them",
  "open-too-early": "a primary says that it is open before its members hold what it began with",
  "old-copy-kept": "what a worker still holds of an older order of its copy counts",
  "tombstones-not-kept": "tombstones go although somebody who is away may come back",
  "generation-reissued": "the controller answers before it has stored what it decided",
} as const;

export const INJECTED_BUGS = { ...GROUP_BUGS, ...TRANSACTION_BUGS, ...CLUSTER_BUGS } as const;

export type InjectedBug = keyof typeof INJECTED_BUGS;

declare const KVNODE_SHORTCUT: InjectedBug | undefined;

/** The one that is on in this program; undefined in all but the simulator's test builds. */
export const INJECTED_BUG: InjectedBug | undefined =
  typeof KVNODE_SHORTCUT === "undefined" ? undefined : KVNODE_SHORTCUT;
