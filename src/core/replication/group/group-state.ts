/**
 * A node's state for one group in any role: the group record, the entries, the changes that are not
 * stored yet, and the callbacks that wait for them. Each role sees only a part of it, through an
 * interface that the role declares, such as those in election/hosts.ts.
 */

import { printableKey } from "#base/encoding/binary-keys.ts";
import { randomId } from "#base/random.ts";
import type { Owner } from "#base/scheduling/owner.ts";
import type { Task } from "#base/work/tasks.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { GroupChange, ReplicaChange } from "../../contracts/interfaces/storage.ts";
import type { Assignment, ClusterIdentity } from "../../contracts/protocol/assignment.ts";
import {
  emptyRecord,
  type GroupRecord,
  type IncarnationRecord,
  type KnownPositions,
} from "../../contracts/protocol/group-record.ts";
import type { ReportUsageMessage } from "../../contracts/protocol/messages.ts";
import type { VoteState } from "../../contracts/protocol/replica-state.ts";
import { release } from "../../entries/formats/entry.ts";
import {
  QUORUM_KEY,
  type QuorumState,
  quorumOf,
  stableQuorum,
} from "../../entries/group/quorum-entry.ts";
import { clientKey, databaseOf } from "../../entries/keys/databases.ts";
import { Replica } from "../../entries/replica.ts";
import { assertRule } from "../assert-rule.ts";
import { ClockKeeper } from "../clock/clock-keeper.ts";
import { budgetOf, type CatchUpBudget } from "../follower/catch-up-budget.ts";
import { GroupFollower } from "../follower/group-follower.ts";
import type { Shown } from "../follower/own-state.ts";
import type { GroupLeader } from "../leader/group-leader.ts";
import { Roster } from "../membership/roster.ts";
import { Sightings } from "../membership/sightings.ts";
import type { GroupAssignment, GroupOptions } from "../options.ts";
import { PossibleLosses } from "../possible-losses.ts";
import { contentsOf, type ReplicaContents } from "../replica-contents.ts";
import type { Participant } from "../resources/journal.ts";
import type { Lineage } from "../rollback/history.ts";
import { LostWrites } from "../rollback/lost-writes.ts";
import { mergePositions } from "../rollback/positions.ts";
import { TombstoneLimits } from "../tombstone-limits.ts";
import { newestIncarnationRecords, see, withIncarnationRecords } from "../votes.ts";
import { RecordKeeper } from "./record-keeper.ts";

/** How many repaired keys the log names for one election. */
const REPAIRS_LOGGED = 1_000;
/**
 * The fraction of a turn's snapshot work that one background step does. Such a step takes about a
 * millisecond.
 */
const STAGING_STEP_SHARE = 1 / 16;

export class GroupState {
  readonly options: GroupOptions;
  readonly tombstoneLimits: TombstoneLimits;
  readonly clock: ClockKeeper;
  /** The controller's latest assignment; undefined without a controller. */
  assigned: GroupAssignment | undefined;
  /** Set while this node is the leader. Only this class changes the two roles. */
  leader: GroupLeader | undefined;
  /** The follower state, which is unused while this node is the leader. */
  follower: GroupFollower;
  readonly #participant: Participant;
  readonly #budget: CatchUpBudget;
  readonly #keeper: RecordKeeper;
  readonly #afterwards: (() => void)[] = [];
  /**
   * How many of the first callbacks in `#afterwards` wait for changes that were already handed to
   * the journal. Only those may run when a transaction succeeds. A failed transaction is retried on
   * a timer, so it may succeed without including the current turn's changes.
   */
  #journaled = 0;
  /**
   * Holds the replica that matched the disk's live state when that state was last loaded or
   * replaced. This is a WeakSet so that it does not keep an unloaded replica in memory.
   */
  #onDisk: WeakSet<Replica>;
  readonly #purge: Task;
  readonly #staging: Task;
  readonly sightings = new Sightings();
  readonly roster: Roster = new Roster(this);
  readonly losses = new PossibleLosses();
  readonly lostWrites: LostWrites = new LostWrites(this);

  /** `participant` is the group, which the journal calls at the end of each turn. */
  constructor(options: GroupOptions & { readonly clock: Owner }, participant: Participant) {
    this.options = options;
    this.#participant = participant;
    this.tombstoneLimits = new TombstoneLimits(options);
    this.#budget = budgetOf(options);
    this.#purge = options.clock.scheduler.pacer.task(options.clock, "adaptive", (step) => {
      (this.leader ?? this.follower.core).dropTombstones(step);
      // `takeChanges` wakes this task again at the end of the turn if tombstones are left.
      this.schedule();
      return false;
    });
    this.#staging = options.clock.scheduler.pacer.task(options.clock, "bulk", () => {
      this.follower.core.continueSnapshot(STAGING_STEP_SHARE);
      this.schedule();
      return false;
    });
    const { stored, random, copy, quorumSetting } = options;
    const empty = emptyRecord(randomId(random), copy);
    let known = stored === undefined ? empty : { ...empty, ...stored.record };
    if (INJECTED_BUG === "old-copy-kept") known = { ...known, copy };
    const remembers = (known.rolledBack ?? known).syncedEpoch > 0 && known.copy === copy;
    // A rolled-back node counts as empty, so it gets a new incarnation at each start.
    const { incarnation } = known.syncedEpoch > 0 ? known : empty;
    const { admittedTo, promised, before } = known;
    const admission = admittedTo && { admittedTo, promised, before };
    const fresh = { ...empty, ...admission, quorumSetting };
    const record = remembers ? { ...known, incarnation } : fresh;
    this.#keeper = new RecordKeeper(record, () => this.clock.toStore());
    const contents = remembers && stored ? contentsOf(stored) : undefined;
    this.follower = this.#createFollower(contents);
    this.#onDisk = new WeakSet(contents || stored === undefined ? [this.replica] : []);
    if (contents) contents.replica.isDirty = false;
    this.clock = new ClockKeeper(this);
    if (options.discards === true || (stored !== undefined && known.copy !== copy)) {
      this.#keeper.stage({ clearIncoming: true, adopt: true });
    }
  }

  get record(): GroupRecord {
    return this.#keeper.record;
  }

  assign(assignment: Assignment, cluster: ClusterIdentity): void {
    const groupId = `${cluster.id}/${assignment.partition}`;
    for (const { slot } of this.assigned?.assignment.members ?? []) {
      if (!assignment.members.some((member) => member.slot === slot)) this.losses.dismiss(slot);
    }
    this.assigned = { assignment, writeQuorum: cluster.writeQuorum - 1, groupId };
  }

  startLeading(leader: GroupLeader): void {
    const { epoch } = leader;
    const { led, syncedEpoch } = this.record;
    assertRule(this.leader === undefined, "a leader steps down before it leads again");
    assertRule(this.storedPromise === epoch, "a new leader has stored its vote, and no later one");
    assertRule(
      led === epoch && syncedEpoch === epoch,
      "a new leader has the state of its own epoch",
    );
    this.leader = leader;
    this.roster.led(undefined);
  }

  /** Turns this leader into a follower that keeps the same data and follows no leader yet. */
  stopLeading(): void {
    const { leader } = this;
    if (leader === undefined) return;
    this.stage(leader.takeChange());
    this.resetFollower(leader.contents);
    this.leader = undefined;
  }

  get contents(): ReplicaContents {
    return this.leader?.contents ?? this.follower.core.contents;
  }

  get replica(): Replica {
    return this.leader?.replica ?? this.follower.core.replica;
  }

  /** The replica as clients see it. During a catch-up, a follower shows its previous state. */
  get shown(): Shown {
    return this.leader?.replica ?? this.follower.core.view.shown;
  }

  /** Whether the node is empty: it has never been synced, or has lost its data. */
  get empty(): boolean {
    return this.contents.epoch === 0;
  }

  /**
   * The data that this node really has. It differs from `contents` only on a rolled-back node,
   * which `contents` describes as empty.
   */
  get kept(): ReplicaContents {
    const { contents, record } = this;
    if (record.rolledBack === undefined || contents.epoch > 0) {
      return contents;
    }
    const { syncedEpoch: epoch, watermark, commitWatermark } = record.rolledBack;
    return { ...contents, epoch, watermark, commitWatermark };
  }

  /** Whether this node counts as empty because it was rolled back. */
  get rolledBack(): boolean {
    return this.record.rolledBack !== undefined && this.empty;
  }

  /** The epoch and history of the data that this node has. */
  get lineage(): Lineage {
    const { history = [], forcedEpoch } = this.record;
    return { epoch: this.kept.epoch, history, forcedEpoch };
  }

  /**
   * Records the epoch and history of the new state that the follower is about to build. The history
   * is stored once that state is complete.
   */
  expect(successor: Lineage): void {
    this.#keeper.successor = successor;
  }

  /** The members' positions (how much each has confirmed), if they belong to this node's group. */
  get knownPositions(): KnownPositions | undefined {
    const { identity, positions } = this.record;
    return positions?.groupId === identity?.groupId ? positions : undefined;
  }

  /** Adds these positions to the next transaction. */
  learnPositions({ groupId, members: heard }: KnownPositions): void {
    const { record } = this;
    const known = record.positions?.groupId === groupId ? record.positions.members : [];
    // Limit the number of stored positions by the size of the newest known membership. A node
    // restored from an old copy knows fewer members. With too low a limit it could drop its own
    // position, and that position is what reveals the rollback.
    const newest = this.roster.newest?.members.length ?? 0;
    const size = Math.max(this.roster.members.length, newest, record.identity ? 0 : heard.length);
    const members = mergePositions(known, heard, 2 * size);
    if (members !== known) {
      this.update({ ...record, positions: { groupId, members } });
    }
  }

  /**
   * Marks this follower as rolled back. It then counts as an empty node with a new incarnation,
   * although its entries are not deleted.
   */
  markRolledBack(): void {
    assertRule(this.leader === undefined, "a leader that was rolled back steps down");
    const { epoch: syncedEpoch, replica, watermark, commitWatermark } = this.contents;
    const nothing = { watermark: 0, commitWatermark: 0 };
    this.stage(this.follower.core.takeChange());
    this.resetFollower({ epoch: 0, replica, ...nothing });
    this.update({
      // The node may have forgotten a vote in any generation up to the current one, so it must
      // reject the leaders of older generations.
      ...see(this.record, this.assigned?.assignment.generation ?? 0),
      ...nothing,
      syncedEpoch: 0,
      partlyApplied: false,
      incarnationRecords: [],
      incarnation: randomId(this.options.random),
      rolledBack: { syncedEpoch, watermark, commitWatermark },
    });
    this.schedule();
  }

  /** Makes this follower, which has no entries, an empty node. The node keeps its vote. */
  leaveGroup(): void {
    assertRule(this.replica.newest === 0, "only a node without entries leaves its group");
    this.#becomeEmpty(this.replica);
  }

  /**
   * Empties this removed node so that it can rejoin the group of these members. One transaction
   * drops the entries and stores `admittedTo`, so that no crash leaves an empty node that could
   * found a new group.
   */
  startOver(admittedTo: readonly string[]): void {
    assertRule(this.leader === undefined, "a leader keeps its data");
    this.stage(this.follower.core.takeChange());
    this.stage({ clearIncoming: true, adopt: true });
    this.#becomeEmpty(new Replica());
    if (INJECTED_BUG !== "return-founds") this.update({ ...this.record, admittedTo });
    this.roster.forgetRemoval();
  }

  #becomeEmpty(replica: Replica): void {
    const { promised, before } = this.record;
    this.resetFollower({ epoch: 0, replica, watermark: 0, commitWatermark: 0 });
    const { random, quorumSetting } = this.options;
    this.update({ ...emptyRecord(randomId(random)), promised, before, quorumSetting });
    this.schedule();
  }

  /** The latest quorum that this node knows. */
  get quorum(): QuorumState {
    const { identity } = this.record;
    if (this.assigned !== undefined) {
      return stableQuorum(this.assigned.writeQuorum);
    }
    if (identity === undefined) {
      return stableQuorum(this.options.bootstrap?.writeQuorum ?? 0);
    }
    return this.leader?.quorum ?? quorumOf(this.replica.get(QUORUM_KEY), identity.firstQuorum);
  }

  get voteState(): VoteState {
    const { epoch, replica, watermark, commitWatermark } = this.contents;
    const { incarnation, before, led, incarnationRecords, forcedEpoch } = this.record;
    const { slot, history = [], rolledBack } = this.record;
    const positions = this.knownPositions?.members ?? [];
    const { quorum } = this;
    const inherited = quorum.membership?.incarnationRecords;
    return {
      empty: epoch === 0,
      incarnation,
      before,
      led,
      syncedEpoch: epoch,
      watermark,
      commitWatermark,
      sequence: Math.max(replica.newest, watermark),
      forcedEpoch,
      horizon: replica.horizon,
      quorum,
      incarnationRecords:
        inherited === undefined
          ? incarnationRecords
          : newestIncarnationRecords([...incarnationRecords, ...inherited]),
      provenance: slot < 0 ? undefined : { slot, positions, history, rolledBack },
    };
  }

  /** The current disk error, if any. */
  get storageFailure(): Error | undefined {
    return this.options.journal.failure;
  }

  /** Schedules the end of this turn, when the journal stores the changes and replies are sent. */
  schedule(): void {
    this.options.journal.schedule(this.#participant);
  }

  /** Like `schedule`, but lets the turn continue briefly while more writes arrive. */
  gather(): void {
    this.options.journal.gather(this.#participant);
  }

  /** Replaces the group record. If it has changed, it is stored with this turn. */
  update(record: GroupRecord): void {
    this.#keeper.update(record);
    this.losses.onIncarnationRecords(this.record.incarnationRecords);
  }

  /**
   * Stores the watermarks of an idle follower that has tombstones, because the leader purges
   * tombstones only up to each follower's stored commit watermark.
   */
  refreshRecord(): void {
    if (this.options.durable && this.replica.tombstones > 0) {
      this.#keeper.refresh();
    }
  }

  /** The commit watermark that this node would have after a crash. */
  get storedCommit(): number {
    return this.options.durable ? this.#keeper.storedCommit : this.follower.core.commitWatermark;
  }

  /** The highest voted epoch (`promised`) in the last group record that went to the journal. */
  get storedPromise(): number {
    return this.#keeper.storedPromise;
  }

  /** Adds a change to this turn's storage transaction. */
  stage(change: ReplicaChange | undefined): void {
    this.#keeper.stage(change);
  }

  /**
   * Replaces a single node's state with the entries that survive a flush of its keys. Returns
   * false, and changes nothing, if that shortcut does not apply or the disk lacks space for those
   * entries.
   */
  dropFlushed(): boolean {
    const survivors = this.replica.survivorsOfFlush();
    if (survivors === undefined || !this.#budget.holdsRows(survivors.bytes)) return false;
    const incoming = survivors.entries;
    this.replica.keepOnly(incoming);
    if (this.options.durable) this.stage({ clearIncoming: true, incoming, adopt: true });
    this.countMemory();
    this.schedule();
    return true;
  }

  /** Calls back once everything updated and staged so far is stored. */
  afterwards(call: () => void): void {
    this.#afterwards.push(call);
    this.schedule();
  }

  /** Resolves when this turn's changes are stored. */
  stored(): Promise<void> {
    return new Promise((resolve) => this.afterwards(resolve));
  }

  /** Adds an incarnation record to the next transaction and calls back when it is stored. */
  recordIncarnation(incarnationRecord: IncarnationRecord, kept: () => void): void {
    this.update(withIncarnationRecords(this.record, [incarnationRecord]));
    this.afterwards(kept);
  }

  /** Stores the incarnation records of the leader that this node has just synced with. */
  adoptIncarnationRecords(incarnationRecords: readonly IncarnationRecord[]): void {
    // Update the synced epoch first, because an empty node stores no incarnation records.
    this.#keeper.describe(this.contents);
    this.update(withIncarnationRecords(this.record, incarnationRecords));
  }

  /** Replaces the follower with one that has this state and no leader. */
  resetFollower(contents: ReplicaContents): void {
    this.follower.core.retire();
    this.follower = this.#createFollower(contents);
  }

  #createFollower(contents: ReplicaContents | undefined): GroupFollower {
    const follower = new GroupFollower(this.options.group, contents, this.#budget);
    follower.core.mayChangeOver = (lookup) => {
      const { successor } = this.#keeper;
      return successor === undefined || this.lostWrites.mayDrop({ ...successor, lookup });
    };
    return follower;
  }

  /** Called when more entries may be held or committed. */
  committed: () => void = () => {};
  countMemory: () => void = () => {};
  usageReported: (address: string, message: ReportUsageMessage) => void = () => {};

  /** Warns that acknowledged writes may be lost; see PossibleLosses.raise. */
  possibleLoss(sentence: string, absent?: readonly number[]): void {
    this.options.logger.error("possible.loss", { reason: sentence });
    this.losses.raise(sentence, absent);
  }

  markForced(epoch: number): void {
    this.update({ ...this.record, forcedEpoch: epoch });
  }

  /** Reports the keys that an election has repaired, given by their stored names. */
  reportRepair(keys: readonly string[]): void {
    if (keys.length === 0) return;
    this.losses.repairedKeys += keys.length;
    const { logger } = this.options;
    logger.warn("keys.repaired", { count: keys.length });
    for (const key of keys.slice(0, REPAIRS_LOGGED)) {
      logger.warn("key.repaired", { key: printableKey(clientKey(key)), db: databaseOf(key) });
    }
  }

  /** Returns the changes to store at the end of a turn. */
  takeChanges(): readonly GroupChange[] {
    const { core } = this.follower;
    const isPaced = this.assigned !== undefined && core.rebuilding && this.#isAssignedLearner;
    const change = this.leader?.takeChange() ?? core.takeChange(isPaced);
    if (this.options.durable) {
      // While a follower syncs, mark its commits as urgent, which postpones the storage's
      // maintenance. A worker does not do this, because another partition's snapshot would then
      // have to do all the postponed maintenance in one long pause.
      const urgent = this.leader === undefined && !core.synced && this.assigned === undefined;
      this.stage(urgent && change ? { ...change, urgent } : change);
    } else release(change?.entries);
    if (this.leader === undefined && core.busy) {
      if (isPaced) this.#staging.wake();
      else this.schedule();
    }
    if ((this.leader ?? core).mayDropTombstones) this.#purge.wake();
    this.#keeper.describe(this.contents);
    this.#journaled = this.#afterwards.length;
    const { promised } = this.#keeper;
    const epoch = (this.leader ?? this.follower.leadership)?.epoch ?? promised;
    assertRule(epoch >= promised, "a node neither leads nor follows in an epoch below its vote");
    const changes = this.#keeper.take(this.options.group, this.options.clock);
    if (changes.some(({ adopt }) => adopt)) this.#onDisk = new WeakSet([this.replica]);
    this.replica.isDirty = false;
    return changes;
  }

  /**
   * Whether this replica is a learner on a worker. Such a replica builds its snapshot in the
   * background. No write waits for the snapshot, and building it at full speed would delay the
   * clients of the worker's other partitions.
   */
  get #isAssignedLearner(): boolean {
    const { node } = this.options.hello;
    return this.assigned?.assignment.learners.some(({ worker }) => worker === node) === true;
  }

  /**
   * Whether the replica in memory has exactly the entries that are stored on disk for this group,
   * not counting a snapshot that is still being staged there.
   */
  get isStored(): boolean {
    return this.isJournaled && this.options.journal.isCommitted;
  }

  /** Like `isStored`, but it counts the changes that the journal has taken as stored. */
  get isJournaled(): boolean {
    const { replica, follower } = this;
    return this.#onDisk.has(replica) && !follower.core.loading && !replica.isDirty;
  }

  /** Runs the callbacks that were waiting for the changes to be stored. */
  persisted(): void {
    if (this.#journaled === 0) {
      return;
    }
    const afterwards = this.#afterwards.splice(0, this.#journaled);
    this.#journaled = 0;
    for (const call of afterwards) {
      call();
    }
  }
}
