/**
 * Scripted schedules: event orders that random faults rarely or never produce. Most expose one
 * injected bug. Some runs start with one of them before their random faults.
 */

import type { InjectedBug } from "#core/contracts/injected-bug.ts";
import type { Parameters } from "../parameters.ts";
import * as caches from "./caches.ts";
import * as careful from "./careful.ts";
import * as collections from "./collections.ts";
import { FLAPPING, lateProbe, lateRetry } from "./deadlines.ts";
import * as elections from "./elections.ts";
import * as files from "./files.ts";
import * as flushes from "./flushes.ts";
import * as forwarded from "./forwarded.ts";
import * as gray from "./gray-failures.ts";
import * as handovers from "./handovers.ts";
import * as losses from "./losses.ts";
import * as members from "./members.ts";
import * as outages from "./outages.ts";
import * as replicas from "./replicas.ts";
import type { Stage } from "./stage.ts";
import * as stale from "./stale-members.ts";
import * as transactions from "./transactions.ts";

export interface Schedule {
  /** The injected bug that this schedule detects. Undefined for a regression schedule. */
  readonly finds: InjectedBug | undefined;
  /** The parameters that the schedule requires. All others are drawn from the seed. */
  readonly needs: Pick<Parameters, "nodes" | "writeQuorum"> & Partial<Parameters>;
  readonly play: (stage: Stage) => void;
}

const CLIENTS = {
  count: 2,
  keys: 4,
  thinkMs: 100,
  valueLength: 0,
  readShare: 0.2,
  removeShare: 0.1,
  wrongNodeShare: 0,
};
const THREE = { nodes: 3, writeQuorum: 1, clients: CLIENTS };
/** Adds a transaction client, which also enables the check for partially visible batches. */
const WITH_TRANSACTIONS = { ...THREE, transactions: { clients: 1, thinkMs: 100 } };
const ASYNCHRONOUS = { ...THREE, writeQuorum: 0 };
const SLOW_REPLICATION = { minDelayMs: 40, maxDelayMs: 60 };
/** Three of these values fill a catch-up page. */
const LARGE_VALUES = { ...CLIENTS, valueLength: 100_000 };
const AUTOMATIC = { ...THREE, failoverMs: 2_000 };
const FIVE_AUTOMATIC = { ...AUTOMATIC, nodes: 5, writeQuorum: 2 };
const PREFERS_1 = { ...AUTOMATIC, priorities: [1, 2, 1] };
/** Node 0 stays the leader until it stops, and then names node 1. */
const FIVE_NAME_1 = { ...FIVE_AUTOMATIC, priorities: [3, 2] };
const NO_TOMBSTONES = { ...THREE, limits: { tombstoneMaxBytes: 0 } };
/** Each batch fills a catch-up page. */
const SMALL_PAGES = { ...THREE, limits: { catchUpBytes: 0, catchUpFits: true } };
const SHARING = {
  ...THREE,
  forwarded: { clients: 2, thinkMs: 100, breakShare: 0.05, turnsPerSecond: 4, shareAfterMs: 0 },
};
const CHANGING = { ...THREE, membership: { spares: 1, defaultQuorum: false } };
/** For a schedule that leaves clock records, files or identities, which the epilogue then tests. */
const EPILOGUE = { needsEpilogue: true };

export const SCHEDULES = {
  "own-promise-alone": { finds: "r-minus-1", needs: THREE, play: elections.ownVoteOnly },
  overtaken: {
    finds: "most-advanced",
    needs: { ...THREE, minDelayMs: 0, maxDelayMs: 50 },
    play: elections.overtaken,
  },
  "dead-value": { finds: "merge-all", needs: THREE, play: elections.deadValue },
  "half-way-there": {
    finds: "ack-unsynced",
    needs: { ...THREE, clients: LARGE_VALUES },
    play: replicas.halfWayThere,
  },
  "unfenced-leader": { finds: "no-fence", needs: THREE, play: elections.unfencedLeader },
  "blank-promise": { finds: "blank-votes", needs: THREE, play: elections.emptyVoter },
  "promise-under-way": { finds: "forget-promise", needs: THREE, play: elections.voteInFlight },
  "forgotten-tombstone": {
    finds: "tombstone-at-quorum",
    needs: THREE,
    play: replicas.forgottenTombstone,
  },
  "unnoted-memory": {
    finds: "no-notes",
    needs: { nodes: 6, writeQuorum: 3 },
    play: elections.unrecordedIncarnation,
  },
  "forgotten-promise": {
    finds: "notes-ignored",
    needs: { nodes: 6, writeQuorum: 3 },
    play: elections.forgottenVote,
  },
  "voters-vanish": {
    finds: undefined,
    needs: { nodes: 6, writeQuorum: 3 },
    play: elections.votersVanish,
  },
  "led-since": {
    finds: "again-c-minus-1",
    needs: { nodes: 5, writeQuorum: 2 },
    play: elections.ledSince,
  },
  "quorum-unheard": {
    finds: "quorum-early",
    needs: { nodes: 5, writeQuorum: 3 },
    play: elections.quorumUnheard,
  },
  "full-disk": { finds: "ack-before-commit", needs: THREE, play: replicas.fullDisk },
  "overwritten-in-catch-up": {
    finds: "jump-early",
    needs: { ...THREE, clients: LARGE_VALUES, minDelayMs: 40, maxDelayMs: 60 },
    play: replicas.overwrittenInCatchUp,
  },
  "two-names": {
    finds: "by-address",
    needs: { nodes: 4, writeQuorum: 2, clients: CLIENTS },
    play: replicas.twoNames,
  },
  "read-of-the-deposed": {
    finds: "read-unconfirmed",
    needs: THREE,
    play: elections.readOfTheDeposed,
  },
  "read-under-lease": {
    finds: "lease-unawaited",
    needs: THREE,
    play: elections.readUnderLease,
  },
  "barrier-of-the-deposed": {
    finds: "barrier-unconfirmed",
    needs: { nodes: 5, writeQuorum: 2 },
    play: elections.barrierOfTheDeposed,
  },
  "comes-and-goes": {
    finds: "stands-unasked",
    needs: { ...THREE, failoverMs: 1_000 },
    play: elections.comesAndGoes,
  },
  "leader-with-one-ear": {
    finds: undefined,
    needs: { nodes: 5, writeQuorum: 2, clients: CLIENTS, failoverMs: 1_000 },
    play: elections.leaderWithOneFollower,
  },
  "all-at-once": {
    finds: undefined,
    needs: { ...THREE, failoverMs: 1_000 },
    play: elections.allAtOnce,
  },
  "busy-followers": { finds: "busy-unaware", needs: AUTOMATIC, play: gray.busyFollowers },
  "laggard-first": { finds: "laggard-leads", needs: FIVE_AUTOMATIC, play: gray.laggardFirst },
  "elected-again": { finds: "timer-outlives-term", needs: AUTOMATIC, play: gray.electedAgain },
  "slow-leader": { finds: undefined, needs: AUTOMATIC, play: gray.slowLeader },
  "slow-stays-follower": {
    finds: undefined,
    needs: FIVE_AUTOMATIC,
    play: gray.slowNodeStaysFollower,
  },
  "slow-follower": { finds: undefined, needs: AUTOMATIC, play: gray.slowFollower },
  "idle-disk-recovers": { finds: undefined, needs: AUTOMATIC, play: gray.idleDiskRecovers },
  "all-disks-slow": { finds: undefined, needs: AUTOMATIC, play: gray.allDisksSlow },
  "distant-follower": {
    finds: "successor-unnamed",
    needs: AUTOMATIC,
    play: handovers.stopBesideDistantNode,
  },
  "successor-dies": { finds: undefined, needs: FIVE_NAME_1, play: handovers.successorDies },
  "successor-late": { finds: undefined, needs: FIVE_NAME_1, play: handovers.successorComesLate },
  "promotion-drains": { finds: undefined, needs: AUTOMATIC, play: handovers.promotionUnderLoad },
  "promotion-drains-late": {
    finds: undefined,
    needs: AUTOMATIC,
    play: handovers.promotionBesideDeadNode,
  },
  "preferred-leads": { finds: undefined, needs: PREFERS_1, play: handovers.preferredLeads },
  "preferred-crashes": {
    finds: undefined,
    needs: PREFERS_1,
    play: handovers.preferredKeepsCrashing,
  },
  "preferred-cannot-dial": {
    finds: "priority-flaps",
    needs: PREFERS_1,
    play: handovers.preferredCannotDial,
  },
  "preferred-is-slow": { finds: undefined, needs: PREFERS_1, play: handovers.preferredIsSlow },
  "election-prefers": {
    finds: undefined,
    needs: { ...AUTOMATIC, priorities: [3, 1, 2] },
    play: handovers.electionPrefers,
  },
  "stale-follower": { finds: "stale-caught-up", needs: NO_TOMBSTONES, play: stale.staleFollower },
  "stale-and-full": {
    finds: undefined,
    needs: { ...THREE, limits: { tombstoneMaxBytes: 0, catchUpBytes: 0 } },
    play: stale.staleFollower,
  },
  "stale-candidate": { finds: "stale-merged", needs: NO_TOMBSTONES, play: stale.staleCandidate },
  "stale-holder-leads": {
    finds: "stale-excluded",
    needs: NO_TOMBSTONES,
    play: stale.staleHolderLeads,
  },
  "stale-holder-votes": {
    finds: "stale-wiped",
    needs: NO_TOMBSTONES,
    play: stale.staleHolderVotes,
  },
  "rebuilt-leader": {
    finds: "horizon-forgotten",
    needs: { ...NO_TOMBSTONES, nodes: 5, writeQuorum: 2 },
    play: stale.rebuiltLeader,
  },
  "decided-too-early": {
    finds: "decided-on-uncommitted",
    needs: { ...WITH_TRANSACTIONS, ...SLOW_REPLICATION },
    play: transactions.decidedTooEarly,
  },
  "read-too-early": {
    finds: "read-in-batch",
    needs: { ...WITH_TRANSACTIONS, ...SLOW_REPLICATION },
    play: transactions.readTooEarly,
  },
  "script-too-early": {
    finds: "undeclared-unchecked",
    needs: { ...WITH_TRANSACTIONS, ...SLOW_REPLICATION },
    play: transactions.scriptTooEarly,
  },
  "half-a-batch": {
    finds: "shown-half-way",
    needs: { ...WITH_TRANSACTIONS, clients: LARGE_VALUES },
    play: transactions.halfABatch,
  },
  "half-on-disk": {
    finds: undefined,
    needs: { ...WITH_TRANSACTIONS, clients: LARGE_VALUES },
    play: transactions.halfOnDisk,
  },
  "half-elected": {
    finds: "half-inherited",
    needs: { ...WITH_TRANSACTIONS, clients: LARGE_VALUES },
    play: transactions.halfElected,
  },
  "half-restarted": {
    finds: undefined,
    needs: { ...WITH_TRANSACTIONS, clients: LARGE_VALUES },
    play: transactions.halfRestarted,
  },
  "dies-inheriting": { finds: undefined, needs: THREE, play: elections.crashWhileMerging },
  "only-report": {
    finds: "one-report",
    needs: { ...ASYNCHRONOUS, ...EPILOGUE },
    play: outages.onlyReport,
  },
  "missed-outage": {
    finds: "stale-report",
    needs: { ...ASYNCHRONOUS, ...EPILOGUE },
    play: outages.missedOutage,
  },
  "only-voter": {
    finds: undefined,
    needs: { ...CHANGING, ...EPILOGUE, nodes: 2, writeQuorum: 0 },
    play: outages.onlyVoter,
  },
  "replaced-at-once": { finds: "two-changes", needs: CHANGING, play: members.replacedAtOnce },
  "learner-confirms": {
    finds: "joining-counts",
    needs: { ...CHANGING, clients: LARGE_VALUES },
    play: members.learnerConfirms,
  },
  "joint-unheard": { finds: "joint-skipped", needs: CHANGING, play: members.jointUnheard },
  "refill-interrupted": {
    finds: "admission-forgotten",
    needs: THREE,
    play: members.refillInterrupted,
  },
  "volume-copied": {
    finds: "copy-leads",
    needs: { ...CHANGING, ...EPILOGUE, nodes: 1, writeQuorum: 0 },
    play: members.volumeCopied,
  },
  "holder-leaves": {
    finds: "joint-left-early",
    needs: { ...CHANGING, ...SLOW_REPLICATION },
    play: members.holderLeaves,
  },
  "removed-campaigns": {
    finds: "removed-gets-votes",
    needs: CHANGING,
    play: members.removedCampaigns,
  },
  "read-in-joint": { finds: "read-by-one-half", needs: CHANGING, play: members.readInJoint },
  "removed-misdialed": {
    finds: "return-unadmitted",
    needs: CHANGING,
    play: members.removedMisdialed,
  },
  "return-interrupted": {
    finds: "return-founds",
    needs: CHANGING,
    play: members.returnInterrupted,
  },
  "return-repeated": {
    finds: "return-unsaved",
    needs: { ...THREE, ...EPILOGUE, membership: { ...CHANGING.membership, endsWithReturn: true } },
    play: members.returnRepeated,
  },
  "scaled-twice": {
    finds: "removed-rejoins",
    needs: { ...AUTOMATIC, membership: { spares: 2, defaultQuorum: false } },
    play: members.scaledTwice,
  },
  "slot-given-twice": {
    finds: undefined,
    needs: { ...CHANGING, ...EPILOGUE, membership: { spares: 2, defaultQuorum: false } },
    play: members.slotGivenTwice,
  },
  "popped-twice": { finds: "pop-unconfirmed", needs: THREE, play: collections.poppedTwice },
  "late-receipt": { finds: "receipt-outdated", needs: THREE, play: collections.lateReceipt },
  "retry-id-reused": { finds: "release-overwrites", needs: THREE, play: collections.retryIdReused },
  "late-attempt": { finds: "release-deletes", needs: THREE, play: collections.lateAttempt },
  "field-lost": { finds: "fields-removed-early", needs: THREE, play: collections.fieldLost },
  "deletion-lost": { finds: "cleaned-early", needs: THREE, play: collections.deletionLost },
  "written-in-sweep": { finds: "flush-unhidden", needs: THREE, play: flushes.writtenInSweep },
  "flush-entry-lost": { finds: "flush-uncommitted", needs: THREE, play: flushes.flushEntryLost },
  "sweep-lost": { finds: "flush-ended-early", needs: THREE, play: flushes.sweepLost },
  "sweep-overtaken": {
    finds: "flush-ended-at-quorum",
    needs: THREE,
    play: flushes.sweepOvertaken,
  },
  "cleanup-overtakes": {
    finds: "read-with-gaps",
    needs: THREE,
    play: collections.cleanupOvertakes,
  },
  "half-a-command": {
    finds: "command-split",
    needs: { ...THREE, clients: LARGE_VALUES },
    play: collections.halfACommand,
  },
  "half-a-command-elected": {
    finds: undefined,
    needs: { ...THREE, clients: LARGE_VALUES },
    play: collections.halfACommandElected,
  },
  "applied-twice": { finds: "record-ignored", needs: THREE, play: forwarded.appliedTwice },
  "record-left-behind": { finds: "record-apart", needs: THREE, play: forwarded.recordLeftBehind },
  "replayed-too-early": {
    finds: "record-uncommitted",
    needs: THREE,
    play: forwarded.replayedTooEarly,
  },
  "own-lock": { finds: "record-after-conditions", needs: THREE, play: forwarded.ownLock },
  "late-after-failure": {
    finds: "failure-unrecorded",
    needs: THREE,
    play: forwarded.lateLock("lock"),
  },
  "late-after-no-op": {
    finds: "no-op-unrecorded",
    needs: THREE,
    play: forwarded.lateLock("try-lock"),
  },
  "late-under-reused-id": {
    finds: "serial-outdated",
    needs: THREE,
    play: forwarded.lateUnderReusedId,
  },
  "leaderless-retry": { finds: "refused-in-doubt", needs: THREE, play: forwarded.leaderlessRetry },
  "between-attempts": {
    finds: "id-freed-in-doubt",
    needs: THREE,
    play: forwarded.betweenAttempts,
  },
  "pushes-lost": { finds: "repair-skipped", needs: SMALL_PAGES, play: losses.pushesLost },
  "removals-lost": { finds: "tombstones-early", needs: SMALL_PAGES, play: losses.removalsLost },
  "old-leader-promoted": {
    finds: undefined,
    needs: { ...ASYNCHRONOUS, nodes: 2 },
    play: losses.oldLeaderPromoted,
  },
  "shared-reply-lost": { finds: "probe-skipped", needs: SHARING, play: forwarded.sharedReplyLost },
  "shared-overtaken": { finds: undefined, needs: SHARING, play: forwarded.sharedOvertaken },
  "chunk-left-behind": { finds: "chunk-apart", needs: THREE, play: collections.chunkLeftBehind },
  "invalidated-in-flight": {
    finds: "invalidation-overtakes",
    needs: { ...THREE, nodes: 5, writeQuorum: 2 },
    play: caches.invalidatedInFlight,
  },
  "cache-cut-off": { finds: "silence-unflushed", needs: THREE, play: caches.cacheCutOff },
  "opted-out": { finds: undefined, needs: THREE, play: caches.optedOut },
  "wait-after-loss": {
    finds: "lost-write-counted",
    needs: { ...ASYNCHRONOUS, ...SLOW_REPLICATION },
    play: careful.waitAfterLoss,
  },
  "clocks-apart": {
    finds: "own-wall-clock",
    needs: { ...THREE, ...EPILOGUE },
    play: careful.clocksApart,
  },
  "power-fails": {
    finds: "file-unsynced",
    needs: { ...SMALL_PAGES, ...EPILOGUE },
    play: files.powerFails,
  },
  "purged-from-file": {
    finds: "file-revives",
    needs: { ...THREE, ...EPILOGUE, limits: { ...SMALL_PAGES.limits, ...NO_TOMBSTONES.limits } },
    play: files.purgedFromFile,
  },
  "older-arrives-last": { finds: "arrival-order", needs: THREE, play: replicas.olderArrivesLast },
  "cancelled-sends": { finds: "cancel-at-quorum", needs: THREE, play: replicas.unequalDelays },
  "leader-counts-itself": {
    finds: "counts-itself",
    needs: { ...THREE, writeQuorum: 2 },
    play: replicas.oneFollowerShort,
  },
  "late-probe": {
    finds: undefined,
    needs: { ...THREE, ...FLAPPING },
    play: (stage) => lateProbe(stage, 0, 1),
  },
  "late-retry": {
    finds: undefined,
    needs: { ...THREE, ...FLAPPING },
    play: (stage) => lateRetry(stage, 0),
  },
  "successor-delayed": {
    finds: undefined,
    needs: { ...AUTOMATIC, writeQuorum: 0, priorities: [3, 2] },
    play: handovers.successorBehindDelay,
  },
  "renumbered-in-walk": {
    finds: "walk-ascends",
    needs: { ...NO_TOMBSTONES, clients: { ...CLIENTS, keys: 32 } },
    play: files.renumberedInWalk,
  },
  "flush-in-checkpoint": {
    finds: "checkpoint-survives",
    needs: { ...ASYNCHRONOUS, nodes: 1 },
    play: files.flushInCheckpoint,
  },
  "rows-in-checkpoint": {
    finds: "released-in-checkpoint",
    needs: THREE,
    play: files.rowsInCheckpoint,
  },
} as const satisfies Record<string, Schedule>;

export type ScheduleName = keyof typeof SCHEDULES;
