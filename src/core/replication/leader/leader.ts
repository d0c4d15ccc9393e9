/**
 * The leader's state machine. It assigns versions, counts acknowledgements, and tracks what each
 * follower is missing (progress.ts).
 *
 * It does no I/O and reads no clock. Its shell, group-leader.ts, passes in the events of a turn and
 * acts on the results: which writes are committed and which catch-up page to send next.
 *
 * Only synced followers count toward a quorum. A *learner* never does; it is catching up in order
 * to become a member later.
 *
 * Acknowledgements count per *incarnation*, not per address, because an address may point to
 * another node for a while. Each follower is identified by the incarnation that last replied at its
 * address, and no incarnation counts as two followers.
 *
 * The epoch, the sequence number and the commit watermark never decrease. Neither does a follower's
 * watermark within one incarnation.
 */

import { invariant } from "#base/invariant.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type {
  Acknowledgement,
  CatchUpPage,
  Compared,
  Comparison,
} from "../../contracts/protocol/replica-state.ts";
import { type Entry, toEntry, type Write } from "../../entries/formats/entry.ts";
import {
  decisionAt,
  decisionOf,
  isStable,
  jointQuorum,
  QUORUM_KEY,
  type QuorumState,
  type QuorumTerms,
  quorumToValue,
  stableQuorum,
} from "../../entries/group/quorum-entry.ts";
import type { Replica } from "../../entries/replica.ts";
import type { Victims } from "../../entries/victims.ts";
import { assertRule } from "../assert-rule.ts";
import {
  FOLLOWERS_MAX,
  type OutgoingVoters,
  type PendingWrite,
  PendingWrites,
  type ReleasedWrite,
} from "./pending-writes.ts";
import { type HeldState, type LinkRoom, Progress } from "./progress.ts";

export interface InitialState {
  readonly epoch: number;
  readonly replica: Replica;
  /** The last sequence number that the group has used; 0 in a new group. */
  readonly sequence: number;
  /**
   * How many of the last sequence numbers were uncommitted when this leader took over. Some of
   * those numbers may have no entry.
   */
  readonly inherited: number;
  readonly quorum: QuorumState;
}

export interface LeaderOptions extends InitialState {
  /** The number of members besides the leader. Learners get the indexes after them. */
  readonly followerCount: number;
  /**
   * Set if a later epoch may have different members. A linearizable read must then be confirmed by
   * C nodes of this epoch (the write quorum plus the leader), because any later leader needs the
   * vote of at least one of them.
   */
  readonly assigned?: boolean;
  /** Approximate size of one catch-up page, in UTF-16 code units. */
  readonly pageBudget: number;
}

export interface WantedQuorum extends QuorumTerms {
  readonly target: number;
  readonly force: boolean;
  /** Set for a temporary change and for its end, which leave the lasting quorum as it is. */
  readonly temporary?: boolean;
}

/** When a quorum entry is accepted, and whether it is a new decision on the lasting quorum. */
interface QuorumStep {
  readonly nowMs: number;
  readonly decides: boolean;
}

/**
 * `Waiter` is a value that the caller attaches to a write, and gets back when the write completes.
 */
export class Leader<Waiter> {
  readonly epoch: number;
  /** Whether a controller assigns the members, so that a later epoch may have different ones. */
  readonly assigned: boolean;
  /** The other members in order, followed by the learners. Indexes never change. */
  readonly followers: readonly Readonly<Progress>[];
  /** The sequence number of the newest write. */
  sequence: number;
  quorum: QuorumState;
  readonly #followers: Progress[];
  readonly #replica: Replica;
  readonly #pending: PendingWrites<Waiter>;
  readonly #pageBudget: number;
  /** The sequence number of the last entry that changed the quorum; 0 if there is none. */
  #quorumSequence: number;
  /**
   * The write quorum that a candidate assumes if it has missed a change that this leader started.
   */
  #assumed: number;
  /** The arguments of the last `setVoters` as a string, to skip a call that changes nothing. */
  #voters = "";
  #outgoing: OutgoingVoters | undefined;

  constructor(options: LeaderOptions) {
    const { sequence, inherited, replica } = options;
    assertRule(replica.newest <= sequence, "a new leader reuses no sequence number");
    assertRule(inherited >= 0 && inherited <= sequence, "only numbers in use are committed");
    this.epoch = options.epoch;
    this.#replica = replica;
    this.sequence = sequence;
    this.#pageBudget = options.pageBudget;
    this.quorum = options.quorum;
    this.#quorumSequence = replica.get(QUORUM_KEY)?.sequence ?? 0;
    this.#assumed = options.quorum.writes;
    this.assigned = options.assigned ?? false;
    const { followerCount: length } = options;
    this.#followers = Array.from({ length }, (_, lane) => new Progress({ learner: false, lane }));
    this.followers = this.#followers;
    this.#pending = this.#inherit(sequence - inherited, sequence);
  }

  get commitWatermark(): number {
    return this.#pending.commitWatermark;
  }

  /** How many accepted writes are uncommitted. */
  get pendingCount(): number {
    return this.#pending.count;
  }

  /** Approximate size of the uncommitted writes in bytes. */
  get pendingBytes(): number {
    return this.#pending.bytes;
  }

  /**
   * The size of the one large pending write, if any, that does not count toward the limit on
   * pending bytes, so that a single large request does not look like an overload.
   */
  get exemptBytes(): number {
    return this.#pending.largest.bytes;
  }

  /** How many followers must acknowledge a write that is accepted now. */
  get writeQuorum(): number {
    return this.quorum.writes;
  }

  /** How many followers could acknowledge a write that is accepted now. */
  get availableCount(): number {
    let count = 0;
    for (const follower of this.#followers) {
      if (follower.isPresent && !follower.behind) {
        count += 1;
      }
    }
    return count;
  }

  /** Like `availableCount`, but includes followers that are paused because their queue is full. */
  get presentCount(): number {
    return this.#followers.filter(({ isPresent }) => isPresent).length;
  }

  /** Every follower has everything up to this sequence number, and nothing older is in flight. */
  get stableWatermark(): number {
    if (INJECTED_BUG === "tombstone-at-quorum") return this.commitWatermark;
    return this.#lowest("watermark");
  }

  /**
   * Like `stableWatermark`, but by the commit watermarks that the followers have stored on disk.
   */
  get storedWatermark(): number {
    return this.#lowest("storedCommit");
  }

  /** Adds a learner at the next index. */
  addLearner(): void {
    const isFree = (lane: number) =>
      this.#followers.every((each) => each.removed || each.lane !== lane);
    const lane = Array.from({ length: FOLLOWERS_MAX }, (_, at) => at).find(isFree) ?? -1;
    this.#followers.push(new Progress({ learner: true, lane }));
  }

  /** Makes the followers with these indexes the voters, and all others learners. */
  setVoters(voters: readonly number[], outgoing: OutgoingVoters | undefined): void {
    const { revision } = this.quorum.membership ?? {};
    const description = JSON.stringify([voters, this.#followers.length, revision, outgoing]);
    if (description === this.#voters) {
      return;
    }
    this.#voters = description;
    this.#outgoing = outgoing;
    this.#followers.forEach((follower, index) => {
      const isOutgoing = outgoing?.followers.includes(index) ?? false;
      follower.setRole({ learner: !voters.includes(index), outgoing: isOutgoing });
    });
    const lanesOf = (indexes: readonly number[]) => indexes.map((at) => this.#progress(at).lane);
    const previous = outgoing && { ...outgoing, followers: lanesOf(outgoing.followers) };
    const counted = INJECTED_BUG === "joining-counts" ? [...this.#followers.keys()] : voters;
    this.#pending.setVoters(lanesOf(counted), this.quorum.writes, previous);
  }

  /** Accepts a step of a membership change. The caller must call `setVoters` in the same turn. */
  changeMembers(quorum: QuorumState, nowMs: number): Entry {
    this.#assumed = quorum.writes;
    return this.#acceptEntry(quorum, { nowMs, decides: quorum.target !== this.quorum.target });
  }

  /**
   * Whether the write quorum is the default, which follows the number of voters. `firstIsDefault`
   * says whether the group was created with the default.
   */
  hasDefaultQuorum(firstIsDefault = false): boolean {
    const { membership, defaultQuorum = false } = this.quorum;
    return membership?.defaultQuorum ?? (this.#quorumSequence > 0 ? defaultQuorum : firstIsDefault);
  }

  /** Whether everything up to the last quorum entry is committed. */
  get quorumCommitted(): boolean {
    return this.commitWatermark >= this.#quorumSequence;
  }

  /** Whether a write quorum of the voters has everything up to the last quorum entry. */
  get quorumHeld(): boolean {
    const holders = this.#followers.filter(
      ({ learner, synced, watermark }) => !learner && synced && watermark >= this.#quorumSequence,
    );
    return holders.length >= this.quorum.writes;
  }

  /** Removes a follower. Its index is not reused. */
  removeFollower(index: number): void {
    this.#forget(index).remove();
  }

  /** Returns how many connected, synced voters have everything up to this sequence number. */
  holdersOf(sequence: number, only?: (index: number) => boolean): number {
    let count = 0;
    for (let index = 0; index < this.#followers.length; index++) {
      const { isPresent, watermark } = this.#progress(index);
      if (isPresent && watermark >= sequence && (only?.(index) ?? true)) count += 1;
    }
    return count;
  }

  isCommitted(sequence: number): boolean {
    return this.#pending.isCommitted(sequence);
  }

  /**
   * Accepts a batch: writes to different keys that get the next version, and are sent and stored
   * together, so that a replica has either all of them or none. The caller has already checked that
   * enough followers are available and that the keys and values are valid.
   */
  accept(writes: readonly Write[], nowMs: number, waiter?: Waiter): readonly Entry[] {
    invariant(writes.length > 0, "a batch has at least one entry");
    this.sequence += 1;
    const { sequence } = this;
    const entries: Entry[] = [];
    let bytes = 0;
    for (const write of writes) {
      const entry = toEntry(write, this.epoch, sequence);
      invariant(
        this.#replica.apply(entry, true),
        "a leader's new entry is newer than all it holds",
      );
      entries.push(entry);
      bytes += write.key.length + (write.value?.length ?? 0);
    }
    const required = this.quorum.writes;
    this.#pending.add({ sequence, required, acceptedAtMs: nowMs, bytes, waiter });
    return entries;
  }

  /** Like `accept` for deletes that leave no entry, and so can't be sent to a follower. */
  acceptDiscard(victims: Victims, nowMs: number): void {
    assertRule(
      this.#followers.every(({ removed }) => removed),
      "only a single node discards keys",
    );
    this.sequence += 1;
    const { sequence } = this;
    this.#replica.discard(victims, sequence);
    const required = this.quorum.writes;
    this.#pending.add({ sequence, required, acceptedAtMs: nowMs, bytes: 0, waiter: undefined });
  }

  /**
   * Accepts the entry that starts a quorum change (see quorum-entry.ts). With `force`, accepts the
   * final entry right away, even though an election may then miss writes.
   */
  changeQuorum(change: WantedQuorum & { readonly nowMs: number }): Entry {
    const { target, force, nowMs, temporary = false, ...terms } = change;
    const step = { nowMs, decides: !temporary };
    invariant(
      target >= 0 && target <= this.#voterCount,
      "the quorum does not exceed the number of followers",
    );
    if (force || INJECTED_BUG === "quorum-early") {
      return this.#completeChangeTo(target, terms, step);
    }
    return this.#acceptQuorum({ ...this.quorumTowards(target), ...terms }, step);
  }

  /** Returns the joint quorum that would apply during a change to this target. */
  quorumTowards(target: number): QuorumState {
    return jointQuorum(this.quorum, target, this.#assumed);
  }

  /** Accepts and returns the final entry of a quorum change, if it is safe to do so now. */
  completeQuorumChange(nowMs: number): Entry | undefined {
    const isDue = !isStable(this.quorum) && this.quorumCommitted && this.quorumHeld;
    if (!isDue) return undefined;
    const { target, revert } = this.quorum;
    const defaultQuorum = this.hasDefaultQuorum() || undefined;
    return this.#completeChangeTo(target, { revert, defaultQuorum }, { nowMs, decides: false });
  }

  /**
   * Records that the leader has stored everything up to `sequence`. Returns the writes that this
   * commits.
   */
  persisted(sequence: number): PendingWrite<Waiter>[] {
    return this.#pending.persisted(sequence);
  }

  /** Handles a follower's acknowledgement. Returns the writes that this commits. */
  acknowledged(follower: number, ack: Acknowledgement): PendingWrite<Waiter>[] {
    const progress = this.#progress(follower);
    const claimed = Math.max(ack.watermark, ack.pagedTo);
    if (!progress.connected || claimed > this.sequence) {
      return [];
    }
    const counted = progress.acknowledge(ack);
    if (counted === undefined) return [];
    assertRule(progress.synced, "only a synced follower's acknowledgement counts");
    assertRule(!progress.learner || progress.outgoing, "a learner's acknowledgement never counts");
    return this.#pending.acknowledged(progress.lane, counted, ack.watermark, ack.above);
  }

  /** Returns the index at which this incarnation last replied, or -1. */
  indexOf(incarnation: string): number {
    return this.#followers.findIndex((follower) => follower.incarnation === incarnation);
  }

  /**
   * Records that this incarnation now replies at this follower index. That discards the
   * acknowledgements of the index's previous incarnation, and those that this incarnation sent at
   * another index. The follower then acknowledges its entries again, and so is counted only once.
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

  /** Starts catch-up for a follower that has connected and reported its state. */
  joined(follower: number, held: HeldState): void {
    const progress = this.#progress(follower);
    progress.join(held, this.sequence);
    assertRule(progress.watermark <= this.sequence, "no follower is ahead of its leader");
    if (!progress.synced && progress.lane >= 0) {
      this.#pending.forget(progress.lane);
    }
  }

  /** Handles a lost connection. Returns the writes that can no longer reach their quorum. */
  left(follower: number): ReleasedWrite<Waiter>[] {
    const progress = this.#progress(follower);
    progress.leave();
    if (progress.learner) {
      return [];
    }
    let reachable = 0;
    for (const other of this.#followers) {
      if (other.connected && !other.learner) {
        reachable |= 2 << other.lane;
      }
    }
    return this.#pending.unreachable(reachable);
  }

  /** Pauses replication to this follower because too much data is in flight to it. */
  fellBehind(follower: number): void {
    this.#progress(follower).fallBehind();
  }

  /** Resumes replication once the follower's queue has drained. Catch-up fills the gap. */
  resume(follower: number): void {
    this.#progress(follower).catchUp(this.sequence);
  }

  /**
   * Returns the next catch-up page to send to this follower, if any. Each page is returned once. A
   * follower that cannot keep up is not sent new writes as they happen, and gets them in pages too.
   * Its pages must then outpace the new writes, so each may grow to `budgetMax`.
   */
  nextPage(
    follower: number,
    budgetMax = 0,
    room?: LinkRoom,
    stepBudget = this.#pageBudget,
  ): CatchUpPage | undefined {
    const progress = this.#progress(follower);
    const range = progress.nextRange(this.sequence, room);
    if (range === undefined) {
      return undefined;
    }
    const { from, until, reset } = range;
    const owed = progress.behind ? progress.quota.take(this.#replica) : 0;
    const quota = { entries: owed, budget: budgetMax };
    const budget = Math.min(stepBudget, this.#pageBudget);
    let entries = this.#replica.above(from, until, budget, quota);
    if (INJECTED_BUG === "batch-split") entries = entries.slice(0, 4);
    const newest = entries[entries.length - 1]?.sequence ?? until;
    const last = this.#replica.firstAbove(newest, until) === undefined;
    const upTo = last ? until : newest;
    assertRule(from <= upTo && upTo <= this.sequence, "a page covers only numbers in use");
    progress.pageSent(upTo);
    const { horizon } = this.#replica;
    const { commitWatermark } = this;
    return { entries, from, upTo, reset, last, needs: this.sequence, horizon, commitWatermark };
  }

  /**
   * Returns the leader's entries for a follower's divergent keys, or for as many as fit in a page.
   */
  compare({ from, keys }: Comparison): Compared {
    const entries: Entry[] = [];
    const absent: string[] = [];
    let left = this.#pageBudget;
    for (const key of keys) {
      if (left <= 0) {
        break;
      }
      const entry = this.#replica.getStored(key);
      if (entry === undefined) {
        absent.push(key);
      } else {
        entries.push(entry);
        left -= key.length + (entry.value?.length ?? 0);
      }
    }
    const upTo = from + entries.length + absent.length;
    return { from, upTo, entries, absent, horizon: this.#replica.horizon };
  }

  /** Removes and returns the waiters of the writes accepted at or before this time. */
  expired(acceptedAtMs: number): ReleasedWrite<Waiter>[] {
    return this.#pending.expired(acceptedAtMs);
  }

  /**
   * Returns how many nodes, including this one, have answered this heartbeat round or a later one.
   * Only synced voters count, because they remember their votes. In a joint configuration, the
   * result is 0 until a write quorum of the previous voters has answered.
   */
  confirmations(round: number): number {
    const outgoing = INJECTED_BUG === "read-by-one-half" ? undefined : this.#outgoing;
    const hasAnswered = (index: number) => {
      const follower = this.#progress(index);
      return follower.connected && follower.synced && follower.round >= round;
    };
    if (outgoing && outgoing.followers.filter(hasAnswered).length < outgoing.required) {
      return 0;
    }
    return 1 + this.#followers.filter((each) => each.isPresent && each.round >= round).length;
  }

  /**
   * How many nodes, including this one, must answer a heartbeat to confirm this leader. An answer
   * from C nodes (the holders of a write) proves that no other leader was elected. An answer from R
   * nodes (the voters of an election) proves that no other leader has committed a write. The result
   * is the smaller of the two, or always C if the members can change.
   */
  get confirmationsNeeded(): number {
    const { writes, elections } = this.quorum;
    const canChange = this.assigned || this.quorum.membership !== undefined;
    if (canChange && INJECTED_BUG !== "read-by-min") {
      return writes + 1;
    }
    return Math.min(writes + 1, this.#voterCount + 1 - elections);
  }

  /** Whether no other leader can commit a write without this node, so that reads need no proof. */
  get confirmsAlone(): boolean {
    return this.#outgoing === undefined && this.confirmationsNeeded === 1;
  }

  /** Whether this leader and this one follower are enough to confirm a read. */
  confirmsWith(follower: number): boolean {
    const isEnough = this.#outgoing === undefined && this.confirmationsNeeded <= 2;
    return isEnough && this.#progress(follower).isPresent;
  }

  /** The number of followers that vote. It allocates nothing, because each GET asks for it. */
  get #voterCount(): number {
    let count = 0;
    for (let index = 0; index < this.#followers.length; index++) {
      if (!this.#progress(index).learner) count += 1;
    }
    return count;
  }

  #lowest(held: "watermark" | "storedCommit"): number {
    let lowest = this.commitWatermark;
    for (const follower of this.#followers) {
      // A disconnected follower counts as 0, so the result is above 0 only if all followers are
      // connected. Connected followers are distinct nodes, so no node is then overlooked.
      if (!follower.removed) {
        lowest = Math.min(lowest, follower.connected && follower.synced ? follower[held] : 0);
      }
    }
    return lowest;
  }

  #completeChangeTo(target: number, terms: QuorumTerms, step: QuorumStep): Entry {
    this.#assumed = target;
    return this.#acceptQuorum({ ...stableQuorum(target), ...terms }, step);
  }

  #acceptQuorum(quorum: QuorumState, step: QuorumStep): Entry {
    const { membership } = this.quorum;
    // Only a forced quorum change can happen during a joint configuration. It ends the joint
    // configuration, because the old voters may be gone.
    const ended = membership?.outgoing && {
      outgoing: undefined,
      revision: membership.revision + 1,
    };
    const { defaultQuorum = false } = quorum;
    const members = membership && { membership: { ...membership, ...ended, defaultQuorum } };
    const entry = this.#acceptEntry({ ...quorum, ...members }, step);
    // Lower the quorum of the pending writes too. What is enough for a new write is also enough for
    // earlier ones.
    this.#pending.lower(quorum.writes);
    return entry;
  }

  #acceptEntry(quorum: QuorumState, { nowMs, decides }: QuorumStep): Entry {
    assertRule(quorum.elections <= quorum.writes, "elections assume no more than writes need");
    assertRule(quorum.writes >= this.#assumed, "writes need what any candidate may assume");
    this.quorum = quorum;
    const decision = decides
      ? decisionAt({ epoch: this.epoch, sequence: this.sequence + 1 })
      : decisionOf(this.#replica.get(QUORUM_KEY));
    const value = quorumToValue(quorum, decision);
    const entry = this.accept([{ key: QUORUM_KEY, value }], nowMs)[0] as Entry;
    this.#quorumSequence = entry.sequence;
    return entry;
  }

  /**
   * Returns the pending writes for the inherited entries, which are committed like any other write,
   * except that no client waits for them.
   *
   * The sequence numbers before the first such entry are not tracked individually, because there
   * may be trillions: a partition that restarts empty skips ahead (see `firstSequence`). A
   * follower's acknowledgements count only once it is synced, and it then holds all of those
   * numbers.
   */
  #inherit(committed: number, newest: number): PendingWrites<Waiter> {
    const first = this.#replica.firstAbove(committed, newest) ?? Math.max(committed + 1, newest);
    const pending = new PendingWrites<Waiter>(first - 1, committed);
    if (this.quorum.membership?.outgoing !== undefined) {
      // Block all commits until `setVoters` names the old and the new voters. Otherwise the entries
      // would commit at once if the new voters need no follower.
      pending.setVoters([], this.quorum.writes, { followers: [], required: 1 });
    }
    for (let sequence = first; sequence <= newest; sequence++) {
      const acceptedAtMs = Number.NEGATIVE_INFINITY;
      const required = this.quorum.writes;
      pending.add({ sequence, required, acceptedAtMs, bytes: 0, waiter: undefined });
    }
    pending.persisted(newest);
    return pending;
  }

  /** Resets everything known about this follower. */
  #forget(follower: number): Progress {
    const { learner, outgoing, lane, removed } = this.#progress(follower);
    const unknown = new Progress({ learner, lane });
    unknown.outgoing = outgoing;
    if (removed) {
      // Leave the pending writes alone: a removed follower's lane (its bit in each write's holders)
      // may belong to another follower by now.
      return unknown;
    }
    this.#followers[follower] = unknown;
    if (lane >= 0) {
      this.#pending.forget(lane);
    }
    return unknown;
  }

  #progress(follower: number): Progress {
    const progress = this.#followers[follower];
    invariant(progress !== undefined, "the index belongs to a follower of this group");
    return progress;
  }
}
