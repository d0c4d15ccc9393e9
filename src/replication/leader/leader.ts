/**
 * The rules by which a node leads a group: it gives versions, counts acknowledgements, and knows
 * what each follower still lacks (progress.ts).
 *
 * It does no I/O and knows no time but what it is told. Its shell, group-leader.ts, calls it with
 * what a turn of the event loop brought and carries out what comes back: which writes have settled,
 * which page of catch-up a follower wants next.
 *
 * Only a synced follower counts towards a quorum, and never a *learner*: that one is brought up to
 * date to become a member later.
 *
 * What counts is a *memory*, wherever it answers: addresses may lead to another node for a while.
 * So each follower is known by the memory that answered there last, and none is two of them.
 *
 * Only grow: epoch, sequence, commit watermark, and a follower's watermark as long as it lives.
 */
import { INJECTED_BUG } from "../../api/injected-bug.ts";
import { invariant } from "../../base/invariant.ts";
import type { Entry } from "../../entries/entry.ts";
import {
  isStable,
  jointQuorum,
  QUORUM_KEY,
  type QuorumState,
  quorumToValue,
  stableQuorum,
} from "../../entries/quorum-entry.ts";
import type { Replica } from "../../entries/replica.ts";
import type { Compared, Comparison } from "../follower/holding.ts";
import { type PendingWrite, PendingWrites, type ReleasedWrite } from "./pending-writes.ts";
import { type Acknowledgement, type CatchUpPage, type Held, Progress } from "./progress.ts";

export interface LeaderOptions {
  readonly epoch: number;
  readonly replica: Replica;
  /** The last sequence that the group has used; 0 in a new group. */
  readonly sequence: number;
  /** How many of the last sequences come from a takeover and are not committed, used or not. */
  readonly inherited: number;
  /** How many members there are beside the leader; learners may come after them. */
  readonly followerCount: number;
  /**
   * The members may be others in a later epoch. A linearizable read is then confirmed by C nodes
   * of this one: what a later leader needs of these members always includes one of them.
   */
  readonly assigned?: boolean;
  readonly quorum: QuorumState;
  /** About how many UTF-16 units of text one page of catch-up holds. */
  readonly pageBudget: number;
}

/** `Waiter` is whatever the shell wants back when a write settles. */
export class Leader<Waiter> {
  readonly epoch: number;
  /** See LeaderOptions. */
  readonly assigned: boolean;
  readonly #followers: Progress[];
  readonly #replica: Replica;
  readonly #pending: PendingWrites<Waiter>;
  readonly #pageBudget: number;
  #sequence: number;
  #quorum: QuorumState;
  /** The sequence of the last entry that changed the quorum; 0 where none did. */
  #quorumSequence: number;
  /** The quorum that a takeover assumes which has not heard of a change that began here. */
  #assumed: number;
  /** Somebody who is away may come back: what was removed since must not come back with it. */
  keepsTombstones = false;

  constructor(options: LeaderOptions) {
    this.epoch = options.epoch;
    this.#replica = options.replica;
    this.#sequence = options.sequence;
    const committed = options.sequence - options.inherited;
    this.#pending = new PendingWrites<Waiter>(committed);
    this.#pageBudget = options.pageBudget;
    this.#quorum = options.quorum;
    this.#quorumSequence = options.replica.get(QUORUM_KEY)?.sequence ?? 0;
    this.#assumed = options.quorum.writes;
    this.assigned = options.assigned ?? false;
    const { followerCount: length } = options;
    this.#followers = Array.from({ length }, () => new Progress({ learner: false }));
    this.#inherit(committed, options.sequence);
  }

  /** The members but this one, in their order, then learners. Nobody's index ever changes. */
  get followers(): readonly Readonly<Progress>[] {
    return this.#followers;
  }

  /** The sequence of the newest write. */
  get sequence(): number {
    return this.#sequence;
  }

  get commitWatermark(): number {
    return this.#pending.commitWatermark;
  }

  /** How many accepted writes are not committed. */
  get pendingCount(): number {
    return this.#pending.count;
  }

  /** About how many bytes the writes take up that are not committed. */
  get pendingBytes(): number {
    return this.#pending.bytes;
  }

  /** How many followers must acknowledge a write that is accepted now. */
  get writeQuorum(): number {
    return this.#quorum.writes;
  }

  get quorum(): QuorumState {
    return this.#quorum;
  }

  /** How many followers could acknowledge a write that is accepted now. */
  get availableCount(): number {
    let count = 0;
    for (const follower of this.#followers) {
      if (isPresent(follower) && !follower.behind) {
        count += 1;
      }
    }
    return count;
  }

  /** As `availableCount`, with those who must first take in what is under way to them. */
  get presentCount(): number {
    return this.#followers.filter(isPresent).length;
  }

  /**
   * Every follower holds everything up to here, and nothing older is under way to any of them:
   * tombstones up to here may go.
   */
  get stableWatermark(): number {
    let stable = this.commitWatermark;
    if (INJECTED_BUG === "tombstone-at-quorum") {
      return stable;
    }
    if (this.keepsTombstones && INJECTED_BUG !== "tombstones-not-kept") {
      return 0;
    }
    for (const follower of this.#followers) {
      // Those that are connected are different nodes, so none is missing where all are there.
      if (!follower.removed) {
        const { connected, synced, watermark } = follower;
        stable = Math.min(stable, connected && synced ? watermark : 0);
      }
    }
    return stable;
  }

  /** Begins to bring one more node up to date, which gets the next index. */
  addLearner(): void {
    this.#followers.push(new Progress({ learner: true }));
  }

  /** Ends that for this learner; its index stays. */
  removeLearner(index: number): void {
    invariant(this.#progress(index).learner, "a learner");
    this.#forget(index).remove();
  }

  /** How many followers that count hold everything up to this sequence. */
  holdersOf(sequence: number): number {
    return this.#followers.filter((each) => isPresent(each) && each.watermark >= sequence).length;
  }

  isCommitted(entry: Entry): boolean {
    return this.#pending.isCommitted(entry.sequence);
  }

  /**
   * Accepts a write: gives it the next version, applies it and waits for its quorum. The caller has
   * made sure that enough followers are available, and that key and value are in order.
   */
  accept(write: {
    key: string;
    value: string | undefined;
    nowMs: number;
    waiter: Waiter | undefined;
  }): Entry {
    this.#sequence += 1;
    const entry: Entry = {
      key: write.key,
      value: write.value,
      epoch: this.epoch,
      sequence: this.#sequence,
    };
    const applied = this.#replica.apply(entry);
    invariant(applied, "a leader's new entry is newer than all it holds");
    this.#pending.add({
      sequence: entry.sequence,
      required: this.#quorum.writes,
      acceptedAtMs: write.nowMs,
      bytes: write.key.length + (write.value?.length ?? 0),
      waiter: write.waiter,
    });
    return entry;
  }

  /**
   * Accepts a batch: entries of different keys that are one write, under one version. Who holds one
   * of them holds all, since they travel and are stored together.
   */
  acceptBatch(batch: {
    writes: ReadonlyMap<string, string | undefined>;
    nowMs: number;
    waiter: Waiter | undefined;
  }): readonly Entry[] {
    this.#sequence += 1;
    const { epoch } = this;
    const sequence = this.#sequence;
    let bytes = 0;
    const entries = [...batch.writes].map(([key, value]): Entry => {
      bytes += key.length + (value?.length ?? 0);
      return { key, value, epoch, sequence };
    });
    invariant(entries.length > 0, "a batch writes something");
    for (const entry of entries) {
      invariant(this.#replica.apply(entry), "a leader's new entry is newer than all it holds");
    }
    const { nowMs: acceptedAtMs, waiter } = batch;
    const required = this.#quorum.writes;
    this.#pending.add({ sequence, required, acceptedAtMs, bytes, waiter });
    return entries;
  }

  /**
   * Accepts the entry that begins a change of the quorum (see quorum-entry.ts). With `force` it
   * accepts the entry that ends the change at once, whatever a takeover may then miss.
   */
  changeQuorum(change: { target: number; force: boolean; nowMs: number }): Entry {
    const { target, force, nowMs } = change;
    const members = this.#followers.filter(({ learner }) => !learner).length;
    invariant(target >= 0 && target <= members, "quorum within the group");
    if (force || INJECTED_BUG === "quorum-early") {
      return this.#completeChangeTo(target, nowMs);
    }
    return this.#acceptQuorum(this.quorumTowards(target), nowMs);
  }

  /** What would hold while the quorum is changed to this target. */
  quorumTowards(target: number): QuorumState {
    return jointQuorum(this.#quorum, target, this.#assumed);
  }

  /** Accepts the entry that ends a change of the quorum, if it is time; else undefined. */
  completeQuorumChange(nowMs: number): Entry | undefined {
    const { writes, target } = this.#quorum;
    if (isStable(this.#quorum) || this.commitWatermark < this.#quorumSequence) {
      return undefined;
    }
    const holders = this.#followers.filter(
      ({ learner, synced, watermark }) => !learner && synced && watermark >= this.#quorumSequence,
    ).length;
    return holders < writes ? undefined : this.#completeChangeTo(target, nowMs);
  }

  /** The leader's own storage has everything up to `sequence`. Returns the writes now committed. */
  persisted(sequence: number): PendingWrite<Waiter>[] {
    return this.#pending.persisted(sequence);
  }

  /** A follower says what it holds. Returns the writes now committed. */
  acknowledged(follower: number, ack: Acknowledgement): PendingWrite<Waiter>[] {
    const progress = this.#progress(follower);
    const claimed = Math.max(ack.watermark, ack.pagedTo);
    if (!progress.connected || claimed > this.#sequence) {
      return [];
    }
    const counted = progress.acknowledge(ack);
    return counted === undefined
      ? []
      : this.#pending.acknowledged(follower, counted, ack.watermark, ack.above);
  }

  /** The index of the follower as which this memory answered last; -1 none. */
  indexOf(incarnation: string): number {
    return this.#followers.findIndex((follower) => follower.incarnation === incarnation);
  }

  /**
   * This memory answers as this follower from now on. What another one has confirmed in its place
   * counts no more, and neither does what this one has confirmed as another follower: it says anew
   * what it holds, and is counted once.
   */
  answeredBy(follower: number, incarnation: string): void {
    const before = this.indexOf(incarnation);
    if (before === follower) {
      return;
    }
    if (before >= 0) {
      this.#forget(before);
    }
    this.#forget(follower).incarnation = incarnation;
  }

  /** A follower has connected and said what it holds; pages bring the rest from here on. */
  joined(follower: number, held: Held): void {
    const progress = this.#progress(follower);
    progress.join(held, this.#sequence);
    if (!progress.synced && !progress.learner) {
      this.#pending.forget(follower);
    }
  }

  /** A follower's connection is gone. Returns the writes that can't reach their quorum any more. */
  left(follower: number): ReleasedWrite<Waiter>[] {
    const progress = this.#progress(follower);
    progress.leave();
    if (progress.learner) {
      return [];
    }
    let reachable = 0;
    this.#followers.forEach((other, index) => {
      if (other.connected && !other.learner) {
        reachable |= 2 << index;
      }
    });
    return this.#pending.unreachable(reachable);
  }

  /** Too much is under way to this follower: nothing new may be sent to it. */
  fellBehind(follower: number): void {
    this.#progress(follower).fallBehind();
  }

  /** What was under way has arrived: new entries flow again, and catch-up fills in. */
  resume(follower: number): void {
    this.#progress(follower).catchUp(this.#sequence);
  }

  /** The page that this follower should be sent now, if any; each page is given out once. */
  nextPage(follower: number): CatchUpPage | undefined {
    const progress = this.#progress(follower);
    const range = progress.nextRange(this.#sequence);
    if (range === undefined) {
      return undefined;
    }
    const { from, until, reset } = range;
    const page = this.#replica.above(from, until, this.#pageBudget);
    const entries = INJECTED_BUG === "batch-split" ? page.slice(0, 4) : page;
    const newest = entries[entries.length - 1]?.sequence ?? until;
    const last = this.#replica.above(newest, until, 1).length === 0;
    const upTo = last ? until : newest;
    progress.pageSent(upTo);
    return { entries, from, upTo, reset, last, needs: this.#sequence };
  }

  /** What stands here at a follower's doubtful keys, or at as many of them as fill a page. */
  compare({ from, keys }: Comparison): Compared {
    const entries: Entry[] = [];
    const absent: string[] = [];
    let left = this.#pageBudget;
    for (const key of keys) {
      if (left <= 0) {
        break;
      }
      const entry = this.#replica.get(key);
      if (entry === undefined) {
        absent.push(key);
      } else {
        entries.push(entry);
        left -= key.length + (entry.value?.length ?? 0);
      }
    }
    return { from, upTo: from + entries.length + absent.length, entries, absent };
  }

  /** Takes the waiters of writes accepted at or before this time. */
  expired(acceptedAtMs: number): ReleasedWrite<Waiter>[] {
    return this.#pending.expired(acceptedAtMs);
  }

  /**
   * How many nodes, this one included, have answered this beat or a later one, and remember what
   * they promised.
   */
  confirmations(round: number): number {
    return 1 + this.#followers.filter((each) => isPresent(each) && each.round >= round).length;
  }

  /**
   * How many nodes, this one included, must answer before this leader knows that no other could
   * have taken over, or that none could have acknowledged a write: min(C, R), or C where the
   * members are appointed.
   */
  get confirmationsNeeded(): number {
    const { writes, elections } = this.#quorum;
    if (this.assigned && INJECTED_BUG !== "read-by-min") {
      return writes + 1;
    }
    const members = this.#followers.filter(({ learner }) => !learner).length;
    return Math.min(writes + 1, members + 1 - elections);
  }

  #completeChangeTo(target: number, nowMs: number): Entry {
    this.#assumed = target;
    return this.#acceptQuorum(stableQuorum(target), nowMs);
  }

  #acceptQuorum(quorum: QuorumState, nowMs: number): Entry {
    this.#quorum = quorum;
    const value = quorumToValue(quorum);
    const entry = this.accept({ key: QUORUM_KEY, value, nowMs, waiter: undefined });
    // What suffices for a write that is accepted now suffices for one that was accepted before.
    this.#pending.lower(quorum.writes);
    this.#quorumSequence = entry.sequence;
    return entry;
  }

  /** What a takeover brought is committed as anything else is, only that nobody waits for it. */
  #inherit(committed: number, newest: number): void {
    for (let sequence = committed + 1; sequence <= newest; sequence++) {
      const acceptedAtMs = Number.NEGATIVE_INFINITY;
      const required = this.#quorum.writes;
      this.#pending.add({ sequence, required, acceptedAtMs, bytes: 0, waiter: undefined });
    }
    this.#pending.persisted(newest);
  }

  /** From now on nothing is known of this follower. */
  #forget(follower: number): Progress {
    const { learner } = this.#progress(follower);
    const unknown = new Progress({ learner });
    this.#followers[follower] = unknown;
    if (!learner) {
      this.#pending.forget(follower);
    }
    return unknown;
  }

  #progress(follower: number): Progress {
    const progress = this.#followers[follower];
    invariant(progress !== undefined, "a follower of this group");
    return progress;
  }
}

/** It is a member that can confirm a write, now or when it has taken in what is under way. */
function isPresent(follower: Progress): boolean {
  return !follower.learner && follower.connected && follower.synced;
}
