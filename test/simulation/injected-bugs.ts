/** What each injected bug does. Their hooks in src compare `INJECTED_BUG` with these names. */
import type { InjectedBug } from "#core/contracts/injected-bug.ts";
import { BUG_EFFECTS } from "#playground/course/bug-effects.ts";

type Descriptions = Partial<Record<InjectedBug, string>>;

/**
 * Each loses acknowledged writes, revives deleted values, breaks a read guarantee, or disrupts a
 * stable leader.
 */
const GROUP_BUGS = {
  "r-minus-1": BUG_EFFECTS["r-minus-1"],
  "most-advanced": BUG_EFFECTS["most-advanced"],
  "merge-all": BUG_EFFECTS["merge-all"],
  "ack-unsynced": "a follower acknowledges before it is synced",
  "no-fence": BUG_EFFECTS["no-fence"],
  "blank-votes": BUG_EFFECTS["blank-votes"],
  "forget-promise": BUG_EFFECTS["forget-promise"],
  "tombstone-at-quorum": BUG_EFFECTS["tombstone-at-quorum"],
  "no-notes": "an empty node is admitted without recording its new incarnation",
  "notes-ignored": "an election ignores records of a voter's newer incarnation",
  "again-c-minus-1": "the previous leader is re-elected with C − 1 votes",
  "quorum-early": BUG_EFFECTS["quorum-early"],
  "ack-before-commit": "a follower acknowledges writes before they are on its disk",
  "jump-early": "the end of catch-up raises the watermark before all live entries have arrived",
  "by-address": "a node that moves to a new address counts as two nodes",
  "read-unconfirmed": BUG_EFFECTS["read-unconfirmed"],
  "stands-unasked": "a node starts an election although other nodes still have a leader",
  "timer-outlives-term": "a leader counts its time without a quorum from an earlier term",
  "first-start-stuck": "the empty nodes of an interrupted first start count as having lost data",
  "admission-forgotten": "a founder that is being refilled creates a group when its own is silent",
  "copy-leads": "a copy of a single node's directory leads although MEMBERS names another founder",
  "busy-unaware": "a node's own slow commands hide a silent leader, and go on during an election",
  "laggard-leads": "a node that lags far behind campaigns although an up-to-date one could",
  "successor-unnamed": "a leader that stops names no successor",
  "priority-flaps": "a leader keeps handing over to a preferred node that can't take over",
  "arrival-order": BUG_EFFECTS["arrival-order"],
  "cancel-at-quorum": BUG_EFFECTS["cancel-at-quorum"],
  "counts-itself": BUG_EFFECTS["counts-itself"],
} satisfies Descriptions;

/** Bugs in the handling of a member that lacks purged tombstones. */
const HORIZON_BUGS = {
  "stale-caught-up": "a stale follower catches up without a snapshot",
  "stale-merged": "a stale candidate keeps its entries below the horizon",
  "stale-excluded": "a stale candidate drops its entries above the horizon",
  "stale-wiped": "a stale follower drops its data before its snapshot is complete",
  "horizon-forgotten": "a replica that was built from a snapshot does not inherit its horizon",
} satisfies Descriptions;

/** Bugs in membership changes. */
const MEMBERSHIP_BUGS = {
  "two-changes": "a change of members starts before the previous one is complete",
  "joining-counts": "a new member counts toward the quorum before it has caught up",
  "joint-skipped": "the quorum is computed from the new members alone as soon as they are proposed",
  "joint-left-early": "a change completes before a quorum of the new voters holds all writes",
  "removed-gets-votes": "members vote for a node that was removed",
  "read-by-one-half": "during a change of members, only the new voters confirm a read",
  "return-unadmitted": "a removed node drops its data when a leader dials it for another member",
  "return-unsaved": "a removed node that is added again drops writes that its group has lost",
  "return-founds": "a removed node drops its data before it stores that it was added again",
  "removed-rejoins": "a process that has joined by itself asks again after its removal",
} satisfies Descriptions;

/** Bugs that only a careless operator brings out. A search for one of them runs that operator. */
export const CARELESS_BUGS = {
  "removed-counts": "the old data of a removed node shows that the live nodes were rolled back",
  "removal-unheard": "a leader goes on after another node has reported its removal",
  "unlisted-believed": "a node believes a report of its removal from an unlisted address",
  "restart-unadvised": "a node that has heard of its removal only advises to join the reporter",
  "joins-undecided": "AUTO_JOIN replaces the data of a node that has led since its removal",
  "founds-unasked": "with AUTO_JOIN, empty nodes create a group while a node in MEMBERS is silent",
  "stranger-stops": "a leaderless node that a running group does not list stops that group",
  "doubt-unsaved": "a node that can't tell which of its writes are lost drops its data unsaved",
  "advice-unsaved": "the advice to empty a directory does not begin with a backup",
} satisfies Descriptions;

/** Bugs in preconditions, batches, TTLs, idempotency keys and watches. */
const TRANSACTION_BUGS = {
  "decided-on-uncommitted": "preconditions and batches are evaluated against uncommitted writes",
  "read-in-batch": "a batch is answered before the values it read are committed",
  "batch-split": "a catch-up or election page ends in the middle of a batch",
  "shown-half-way": "a follower serves reads from an incomplete catch-up",
  "half-inherited": "a follower votes with the uncommitted entries of an incomplete catch-up",
  "repair-skipped": "the winner of an election that loses writes does not repair its collections",
  "tombstones-early": "a follower deletes a chunk during catch-up before its replacement arrives",
  "lives-anew": "TTLs restart after an election",
  "once-forgotten": "a new leader forgets uncommitted idempotency keys",
  "removal-unseen": "a key whose tombstone was removed counts as never written",
  "watch-uncommitted": "a watcher is sent uncommitted writes",
  "watch-overtaken": "a watcher is sent a batch without the entries that later writes replaced",
  "gap-unannounced": "a watcher is sent merged writes or a reset without a catching-up event",
} satisfies Descriptions;

/** Bugs in the read barrier, which make a fresh read at a follower stale. */
const BARRIER_BUGS = {
  "barrier-at-commit": "a read barrier is the commit watermark instead of the newest write",
  "barrier-reused": "a read shares a barrier that was sent before the read arrived",
  "barrier-unawaited": "a follower serves a read before it has the writes up to its barrier",
  "barrier-own-clock": "a fresh read judges expiry by the follower's clock",
  "barrier-unconfirmed": "a leader answers a read barrier without proof that it still leads",
  "lease-unawaited": "a new leader does not wait for the end of its predecessor's read lease",
} satisfies Descriptions;

/** Bugs in shared batches, counters and the replicated clock. */
const ENGINE_BUGS = {
  "round-split": "requests that read each other's writes get separate sequence numbers",
  "version-shared": "a later writer shares the batch of a request that returns its version",
  "blind-overtakes": "a write that reads nothing overtakes the requests that wait for its key",
  "answered-in-batch": "a request that only read its batch's writes is answered before they commit",
  "checked-in-batch": "a precondition is checked against the writes of an open batch",
  "clock-uncommitted": "a TTL rests on a clock that is not committed yet",
  "clock-old": "a TTL rests on a clock that was committed long ago",
  "cutoff-apart": "request records are deleted in a different batch than their cutoff",
  "evicted-uncommitted": "a key is evicted because of a TTL that is not committed yet",
  "undeclared-unchecked": "a script uses an undeclared key whose value is not committed yet",
} satisfies Descriptions;

/** Bugs in collections. */
const COLLECTION_BUGS = {
  "collection-id-reused": "a new collection gets the ID of a deleted one, and with it its members",
  "chunk-apart": "a chunk of a list or stream is written in another batch than its key",
  "cleaned-early": "the members of a collection are deleted before its deletion is committed",
  "flush-unhidden": "requests see the keys of a large flush until the sweep has deleted them",
  "flush-uncommitted": "requests run while a flush entry is uncommitted",
  "flush-ended-early": "a flush entry is deleted before its sweep is committed",
  "flush-ended-at-quorum": "a flush entry is deleted while a member lacks its sweep",
  "fields-removed-early": "expired fields are removed while their hash has an uncommitted write",
  "pop-unconfirmed": "a command that removes a member is answered before it is committed",
  "delivery-unconfirmed": "a blocked XREADGROUP is answered before its delivery is committed",
  "claim-keeps-owner": "a claimed entry also stays pending for its previous consumer",
  "receipt-outdated": "the receipt for an earlier pop releases the reply of a later one",
  "release-overwrites": "the delayed release of a pop's reply replaces the record of a later pop",
  "release-deletes": "a receipt deletes the record of a pop, so that a late attempt pops again",
  "read-with-gaps": "a follower reads a collection although it lacks an earlier command",
  "command-split": "a follower reads a collection between the catch-up pages of one command",
} satisfies Descriptions;

/** Bugs in the retries of forwarded writes. */
const FORWARDING_BUGS = {
  "record-ignored": "a leader runs a retry without looking for the record of an earlier attempt",
  "record-apart": "a forwarded write and its record are in separate batches",
  "record-uncommitted": "a retry is answered from a record that is not committed yet",
  "record-after-conditions": "the preconditions of a retry are checked before its record",
  "failure-unrecorded": "a retry that fails leaves no record, so a late attempt applies",
  "no-op-unrecorded": "a retry that writes nothing leaves no record, so a late attempt applies",
  "serial-outdated": "an attempt runs although its retry ID has the record of a later request",
  "refused-in-doubt": "a client gets an unrecorded refusal after an attempt was lost",
  "id-freed-in-doubt": "a retry ID is reused while its request is still being retried",
  "probe-skipped":
    "shared writes are sent again alone although their lost attempt may have applied",
} satisfies Descriptions;

/** Bugs that only clients with connections notice. */
const CONNECTION_BUGS = {
  "outlives-client": "a node that was frozen, cut off or leaderless runs writes whose client left",
  "draws-clients": "a node that cannot serve sends Sentinel clients to itself, and keeps them",
  "invalidation-overtakes": "an invalidation may reach a client before the reply that it outdates",
  "silence-unflushed": "a node that no longer hears from a leader lets clients keep their caches",
  "lost-write-counted": "WAIT counts the followers of a leader that has lost the client's write",
  "own-wall-clock": "the client's node decides by its own clock that a Unix time has passed",
} satisfies Descriptions;

/** Bugs in how the group clock counts the time for which the whole group was down. */
const DOWNTIME_BUGS = {
  "one-report": "the group clock advances after a restart although only one node reports the time",
  "largest-report": "the group clock advances to the largest report instead of the smallest",
  "stale-report": "a node that missed an election reports the time of an earlier leader's clock",
  "downtime-shown": "a restarted node shows keys that expired while it was down",
  "downtime-ages-records": "downtime counts toward the retention of idempotency keys",
} satisfies Descriptions;

/** Bugs in the handling of rolled-back data directories. */
const ROLLBACK_BUGS = {
  "rollback-unnoticed": "a node ignores that it had confirmed more than it holds",
  "rollback-by-watermark": "a node compares what it acknowledged with its stored watermark",
  "lost-unsaved": "a returning node silently drops committed writes that its group has lost",
} satisfies Descriptions;

const FILE_BUGS = {
  "file-unsynced": "a follower counts before its block file is synced",
  "file-revives": "a deleted key returns from a block file once its tombstone is purged",
  "walk-ascends": "a checkpoint's file misses the records that compaction renumbers meanwhile",
  "checkpoint-survives": "a checkpoint into files goes on after a snapshot has replaced its state",
  "released-in-checkpoint": "the row writer releases a file while a checkpoint writes the next one",
} satisfies Descriptions;

/** Bugs that need an archive. */
export const ARCHIVE_BUGS = {
  "position-reused": "an archive resumes at a position that a rolled-back group has used again",
  "members-overtaken": "an archive gets no members of a collection that a later write has replaced",
  "part-kept": "an archive is not told to discard a part of a list that it already has",
  "flush-dropped": "a reader that falls behind loses a queued flush, and gets no deletes instead",
  "mark-unconfirmed": "a replaced leader goes on marking its state as current",
} satisfies Descriptions;

/** Bugs that need a cluster with a controller. */
export const CLUSTER_BUGS = {
  "earlier-forgotten": "an election asks only the members of the newest generation",
  "learner-counts": "a learner's acknowledgement counts toward the quorum",
  "read-by-min": "during a membership change, min(C, R) members confirm a read",
  "open-too-early": "a primary reports that it is open before its members have its initial state",
  "old-copy-kept": "data that a worker kept from an earlier replica of a partition counts",
  "tombstones-not-kept": "tombstones are removed although an offline member may return",
  "generation-reissued": "the controller responds before it has stored its decision",
} satisfies Descriptions;

export const INJECTED_BUGS = {
  ...GROUP_BUGS,
  ...HORIZON_BUGS,
  ...MEMBERSHIP_BUGS,
  ...CARELESS_BUGS,
  ...TRANSACTION_BUGS,
  ...BARRIER_BUGS,
  ...ENGINE_BUGS,
  ...COLLECTION_BUGS,
  ...FORWARDING_BUGS,
  ...CONNECTION_BUGS,
  ...DOWNTIME_BUGS,
  ...ROLLBACK_BUGS,
  ...FILE_BUGS,
  ...ARCHIVE_BUGS,
  ...CLUSTER_BUGS,
} satisfies Record<InjectedBug, string>;
