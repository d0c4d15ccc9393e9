/**
 * What one node knows of its group, whatever part it plays there: its record and its entries, what
 * of them is still to be stored, and what waits for that. Everybody who follows, promises, wants to
 * lead or leads works on this one object.
 */

import type { Assignment, ClusterIdentity } from "../api/assignment.ts";
import { blankRecord, type GroupRecord, type IncarnationRecord } from "../api/group-record.ts";
import { INJECTED_BUG } from "../api/injected-bug.ts";
import type { GroupChange, StoredGroup } from "../api/storage.ts";
import type { Clock } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import { type Random, randomId } from "../base/random.ts";
import { GroupClock } from "../entries/group-clock.ts";
import { METADATA_KEY, metadataOf } from "../entries/group-metadata.ts";
import { QUORUM_KEY, type QuorumState, quorumOf, stableQuorum } from "../entries/quorum-entry.ts";
import { Replica } from "../entries/replica.ts";
import type { VoteState } from "./election/vote-count.ts";
import { withIncarnationRecords } from "./election/votes.ts";
import type { Shown } from "./follower/before.ts";
import { GroupFollower } from "./follower/group-follower.ts";
import type { Holding } from "./follower/holding.ts";
import type { Journal, Participant } from "./journal.ts";
import type { GroupLeader } from "./leader/group-leader.ts";
import type { LabSettings } from "./leader/leadership.ts";
import type { LinkPool } from "./links/link-pool.ts";
import type { HelloMessage } from "./messages.ts";
import type { Pace } from "./pace.ts";
import { PossibleLosses } from "./possible-losses.ts";
import { type Change, RecordKeeper } from "./record-keeper.ts";

export interface GroupOptions {
  readonly group: number;
  /** URL of this node. */
  readonly address: string;
  /** The copy number of this replica, see Copy; 0 where nobody appoints. */
  readonly copy: number;
  /** Set where this node is to begin the group; members: all URLs, its own first. */
  readonly bootstrap:
    | { readonly members: readonly string[]; readonly writeQuorum: number }
    | undefined;
  readonly stored: StoredGroup | undefined;
  /** What the storage has of this group belongs to an older copy number, and counts for nothing. */
  readonly discards?: boolean;
  /** What this node stores survives its process. */
  readonly durable: boolean;
  readonly lab: LabSettings;
  readonly replicationTimeoutMs: number;
  /** After how long without a leader a follower stands by itself; undefined: a person promotes. */
  readonly failoverMs?: number | undefined;
  readonly linkQueueBytes: number;
  /** In the place of THRIFT_AFTER_TURNS, for the simulator, whose loads are short. */
  readonly thriftAfterTurns?: number;
  readonly pendingBytes: number;
  readonly hello: HelloMessage;
  readonly pool: LinkPool;
  readonly pace: Pace;
  /** Called when this node begins or ceases to lead, and when a follower is synced or lost. */
  changed(): void;
  readonly journal: Journal;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** What the controller has decided for a group, as one of its workers knows it. */
export interface GroupAssignment {
  readonly assignment: Assignment;
  /** How many followers must acknowledge a write. */
  readonly writeQuorum: number;
  /** The life of the group, see GroupIdentity. */
  readonly groupId: string;
}

export class GroupState {
  readonly options: GroupOptions;
  /** Set while this node leads. */
  leader: GroupLeader | undefined;
  readonly #participant: Participant;
  readonly #keeper: RecordKeeper;
  readonly #clock = new GroupClock();
  #follower: GroupFollower;
  #assigned: GroupAssignment | undefined;
  #afterwards: (() => void)[] = [];
  readonly losses = new PossibleLosses();

  /** `participant`: the group, which the journal calls at the end of each turn. */
  constructor(options: GroupOptions, participant: Participant) {
    this.options = options;
    this.#participant = participant;
    const { stored, random, copy } = options;
    const blank = blankRecord(randomId(random), copy);
    const kept = stored === undefined ? blank : { ...blank, ...stored.record };
    const known = INJECTED_BUG === "old-copy-kept" ? { ...kept, copy } : kept;
    const remembers = known.synced > 0 && known.copy === copy;
    this.#keeper = new RecordKeeper(remembers ? known : blank);
    const holding = remembers && stored ? holdingOf(stored) : undefined;
    this.#follower = new GroupFollower(options.group, holding);
    if (options.discards === true || (stored !== undefined && known.copy !== copy)) {
      this.#keeper.stage({ clearIncoming: true, adopt: true });
    }
  }

  get record(): GroupRecord {
    return this.#keeper.record;
  }

  /** The newest decision of the controller; undefined where nobody appoints. */
  get assigned(): GroupAssignment | undefined {
    return this.#assigned;
  }

  assign(assignment: Assignment, cluster: ClusterIdentity): void {
    const groupId = `${cluster.id}/${assignment.partition}`;
    this.#assigned = { assignment, writeQuorum: cluster.writeQuorum - 1, groupId };
  }

  /** What it holds as a follower; unused while it leads. */
  get follower(): GroupFollower {
    return this.#follower;
  }

  get holding(): Holding {
    return this.leader?.holding ?? this.#follower.core.holding;
  }

  get replica(): Replica {
    return this.leader?.replica ?? this.#follower.core.replica;
  }

  /** The same as readers see it, see Follower. */
  get shown(): Shown {
    return this.leader?.replica ?? this.#follower.core.shown;
  }

  /** It has never been synced, or has lost what it held. */
  get blank(): boolean {
    return this.holding.epoch === 0;
  }

  /** As far as this node has heard. */
  get quorum(): QuorumState {
    const { identity } = this.record;
    if (this.#assigned !== undefined) {
      return stableQuorum(this.#assigned.writeQuorum);
    }
    if (identity === undefined) {
      return stableQuorum(this.options.bootstrap?.writeQuorum ?? 0);
    }
    return this.leader?.quorum ?? quorumOf(this.replica.get(QUORUM_KEY), identity.firstQuorum);
  }

  /** What this node says of itself with a promise. */
  get voteState(): VoteState {
    const { epoch, replica, watermark, commitWatermark } = this.holding;
    const { incarnation, before, led, incarnationRecords, forcedEpoch } = this.record;
    return {
      blank: epoch === 0,
      incarnation,
      before,
      led,
      synced: epoch,
      watermark,
      commitWatermark,
      sequence: Math.max(replica.newest, watermark),
      forcedEpoch,
      quorum: this.quorum,
      incarnationRecords,
    };
  }

  /** Why the disk takes nothing at the moment, if that is so. */
  get storageFailure(): Error | undefined {
    return this.options.journal.failure;
  }

  /** Has the journal end this turn: store what has changed, then say so. */
  schedule(): void {
    this.options.journal.schedule(this.#participant);
  }

  /** As `schedule`, and the turn goes on for a moment if more is gathered. */
  gather(): void {
    this.options.journal.gather(this.#participant);
  }

  /** The record from now on; stored with this turn if something is new in it. */
  update(record: GroupRecord): void {
    this.#keeper.update(record);
    this.losses.onIncarnationRecords(this.record.incarnationRecords);
  }

  /** To be stored with this turn. */
  stage(change: Change | undefined): void {
    this.#keeper.stage(change);
  }

  /** Stores all that was updated and staged by now, then calls back. */
  afterwards(call: () => void): void {
    this.#afterwards.push(call);
    this.schedule();
  }

  /** Resolves when all that this turn has brought is stored. */
  stored(): Promise<void> {
    return new Promise((resolve) => this.afterwards(resolve));
  }

  /**
   * Called now and then: hears the group's clock, which the leader stores. Where nobody has stored
   * one, `first` is its time; only a leader may say so.
   */
  syncClock(first = 0): void {
    const stored = INJECTED_BUG === "lives-anew" ? undefined : this.replica.get(METADATA_KEY);
    const clockMs = Math.max(first, metadataOf(stored).clockMs);
    const nowMs = this.options.clock.nowMs();
    if (clockMs > 0) {
      this.#clock.observe({ clockMs, epoch: stored?.epoch ?? 0 }, nowMs);
    }
    if (this.leader !== undefined) {
      this.#clock.lead(this.leader.epoch, nowMs);
    }
  }

  /** The group's time in ms, as far as this node knows. */
  clockMs(): number {
    if (!this.#clock.started) {
      this.syncClock();
    }
    return this.#clock.read(this.options.clock.nowMs());
  }

  get incarnationRecords(): readonly IncarnationRecord[] {
    return this.record.incarnationRecords;
  }

  /** Keeps a note with the next transaction and calls back when that is done. */
  recordIncarnation(incarnationRecord: IncarnationRecord, kept: () => void): void {
    this.update(withIncarnationRecords(this.record, [incarnationRecord]));
    this.afterwards(kept);
  }

  /** Keeps the notes of a leader whose state this node has just taken over. */
  adoptIncarnationRecords(incarnationRecords: readonly IncarnationRecord[]): void {
    // First, as a blank record takes no notes.
    this.#keeper.describe(this.holding);
    this.update(withIncarnationRecords(this.record, incarnationRecords));
  }

  /** From now on this node is a follower that holds this, without a leader. */
  resetFollower(holding: Holding): void {
    this.#follower = new GroupFollower(this.options.group, holding);
  }

  /** Called when more may be held or committed than before. */
  committed: () => void = () => {};

  changed(): void {
    this.options.changed();
  }

  /** Warns that acknowledged writes may be lost; see PossibleLosses.raise. */
  possibleLoss(sentence: string, absent?: readonly number[]): void {
    this.options.logger.error("possible.loss", { reason: sentence });
    this.losses.raise(sentence, absent);
  }

  foundForeignData(slot: number): void {
    this.losses.onForeignData(slot);
  }

  /** The end of a turn: what is to be stored. */
  takeChanges(): readonly GroupChange[] {
    const led = this.leader?.takeChange();
    if (this.options.durable) {
      this.stage(led ?? this.#follower.core.takeChange());
    } else {
      this.#follower.core.dropChange();
    }
    this.#keeper.describe(this.holding);
    return this.#keeper.take(this.options.group, this.options.clock);
  }

  /** All of that is stored: whoever waited for it is called. */
  persisted(): void {
    const afterwards = this.#afterwards;
    if (afterwards.length === 0) {
      return;
    }
    this.#afterwards = [];
    for (const call of afterwards) {
      call();
    }
  }
}

function holdingOf({ record, entries }: StoredGroup): Holding {
  const replica = new Replica();
  for (const entry of entries) {
    replica.apply(entry);
  }
  const { synced: epoch, watermark, commitWatermark, half = false } = record;
  replica.mayLack(watermark);
  return { epoch, replica, watermark, commitWatermark, half };
}
