/**
 * Completes or fails what clients wait for at a leader: the batches that the engine proposes,
 * linearizable reads and quorum changes. One periodic check finds everything that has timed out, so
 * no request has a timer of its own.
 */

import type { Cancel } from "#base/clock.ts";
import type { KvError } from "#base/errors.ts";
import type { LongWork } from "#base/scheduling/long-work.ts";
import { named } from "#base/text/terms.ts";
import type { Engine } from "../../contracts/interfaces/engine.ts";
import type {
  ChangeObserver,
  Downtime,
  Proposer,
  Waiter,
} from "../../contracts/interfaces/proposer.ts";
import type { CommitTimes } from "../../contracts/protocol/disk.ts";
import type { Entry, Write } from "../../entries/formats/entry.ts";
import { isStable } from "../../entries/group/quorum-entry.ts";
import type { Replica } from "../../entries/replica.ts";
import type { Victims } from "../../entries/victims.ts";
import { assertRule } from "../assert-rule.ts";
import { Discards } from "./discards.ts";
import { GroupMemory } from "./group-memory.ts";
import { Handover } from "./handover.ts";
import { type IndeterminateReason, indeterminate } from "./indeterminate.ts";
import type { LevelCheck } from "./level-check.ts";
import type { PendingWrite } from "./pending-writes.ts";
import { QuorumChange } from "./quorum-change.ts";
import { Reads } from "./reads.ts";
import { handingOver, overloaded, storageFailed, tooFewForWrites } from "./refusals.ts";
import type { SendingParts } from "./sender.ts";

/** How often timeouts are checked while any request is waiting. */
const TIMEOUT_CHECK_MS = 20;
/** If a timeout check is this late, the process is assumed to have stalled. */
const STALL_MS = 100;

export class LeaderProposer implements Proposer {
  readonly replica: Replica;
  readonly epoch: number;
  readonly partition: number | undefined;
  readonly downtime: Downtime;
  readonly reads: Reads;
  readonly memory: GroupMemory;
  readonly discards: Discards;
  readonly engine: Engine;
  readonly quorumChange: QuorumChange;
  readonly handover: Handover;
  observer: ChangeObserver | undefined;
  readonly #parts: SendingParts;
  readonly #level: LevelCheck;
  /** The clock of all deadlines. */
  readonly #timeouts: LongWork["sharedClock"];
  /** How many batches are waiting for their outcome. */
  #writes = 0;
  #cancelTimeoutCheck: Cancel | undefined;

  constructor(parts: SendingParts, level: LevelCheck) {
    this.#parts = parts;
    this.#level = level;
    const { leader, clock, leadership } = parts;
    this.#timeouts = clock.longWork.sharedClock;
    this.replica = leadership.replica;
    this.epoch = leader.epoch;
    this.partition = leader.assigned ? parts.group : undefined;
    this.downtime = parts.leaderClock;
    this.reads = new Reads(parts, this);
    this.quorumChange = new QuorumChange(parts);
    this.handover = new Handover(clock, {
      busy: () => leader.pendingCount > 0,
      isAlone: () => this.#isAlone,
      areCrossing: () => parts.links.peers.some((peer) => peer.isDataCrossing),
    });
    this.memory = new GroupMemory(parts);
    this.discards = new Discards(parts, this);
    this.engine = parts.createEngine(this);
    this.memory.start(this.engine.evictor);
  }

  get busy(): boolean {
    return this.#writes > 0 || this.reads.busy || this.engine.busy;
  }

  get sequence(): number {
    return this.#parts.leader.sequence;
  }

  get commitWatermark(): number {
    return this.#parts.leader.commitWatermark;
  }

  get writeQuorum(): number {
    return this.#parts.leader.writeQuorum;
  }

  propose(writes: readonly Write[], waiter: Waiter | undefined): number {
    const { leader, clock, sender } = this.#parts;
    const nowMs = clock.nowMs();
    this.observer?.wrote(writes, waiter, this);
    const entries = leader.accept(writes, this.#timeouts.at(nowMs), waiter);
    if (waiter !== undefined) {
      this.#writes += 1;
      sender.trace(entries[0] as Entry, nowMs);
      this.#scheduleTimeoutCheck();
    }
    sender.send(entries, nowMs);
    return leader.sequence;
  }

  deferEviction(evict: () => void): boolean {
    return this.discards.defer(evict);
  }

  proposeEviction(victims: Victims): void {
    if (this.discards.discard(victims)) return;
    this.propose(victims.tombstones, undefined);
    this.memory.leftTombstones(victims.size);
  }

  isCommitted(sequence: number): boolean {
    return this.#parts.leader.isCommitted(sequence);
  }

  confirmLeadership(): Promise<void> {
    return this.reads.confirmed(this.deadlineMs());
  }

  readCommitted(key: string): Promise<Entry | undefined> {
    return this.reads.read(key, this.deadlineMs());
  }

  holdersOf(sequence: number, onDisk = false): number {
    const { leader, links } = this.#parts;
    if (!onDisk) return leader.holdersOf(sequence);
    return leader.holdersOf(sequence, (index) => links.peers[index]?.peer?.hasDisk === true);
  }

  isHeldByAll(sequence: number): boolean {
    return this.#parts.leader.followers.every(
      ({ removed, synced, watermark }) => removed || (synced && watermark >= sequence),
    );
  }

  dropFlushed(): boolean {
    return this.#parts.host.dropFlushed();
  }

  get featureLevel(): number {
    return this.#level.sent;
  }

  get workBytesMax(): number {
    return this.#parts.memory.workBytesMax;
  }

  get diskRoom(): Proposer["diskRoom"] {
    return this.#parts.disk.room;
  }

  get nextCommit(): CommitTimes {
    return this.#parts.disk.nextCommit;
  }

  monotonicMs(): number {
    return this.#parts.clock.nowMs();
  }

  clockMs(): number {
    return this.#parts.host.clock.read();
  }

  timeOfDayMs(): number {
    return this.#parts.clock.timeOfDayMs();
  }

  deadlineMs(): number {
    this.#scheduleTimeoutCheck();
    return this.#timeouts.nowMs() + this.#parts.replicationTimeoutMs;
  }

  after(delayMs: number, run: () => void): Cancel {
    return this.#parts.clock.after(delayMs, run);
  }

  get pacer(): Proposer["pacer"] {
    return this.#parts.clock.scheduler.pacer;
  }

  get isSingle(): boolean {
    return this.#isAlone && this.#hasNoPeer;
  }

  get showsUnstored(): boolean {
    const { host, readsOnFailedDisk = false } = this.#parts;
    if (host.storageFailure === undefined) return false;
    return readsOnFailedDisk && this.#needsNoFollower && this.#hasNoPeer;
  }

  get #hasNoPeer(): boolean {
    const { assigned, followers } = this.#parts.leader;
    return !assigned && followers.every(({ removed }) => removed);
  }

  get isBacklogged(): boolean {
    return this.#isAtPendingLimit && this.isSingle;
  }

  get #isAtPendingLimit(): boolean {
    const { leader, pendingBytes } = this.#parts;
    const excessBytes = leader.pendingBytes - pendingBytes;
    return excessBytes >= 0 && excessBytes >= leader.exemptBytes;
  }

  get refusal(): KvError | undefined {
    const { host, leader, links } = this.#parts;
    const failure = host.storageFailure;
    if (failure !== undefined) {
      return storageFailed(failure);
    }
    if (this.handover.underWay) {
      return handingOver();
    }
    if (leader.availableCount < leader.writeQuorum) {
      return this.memory.pausedRefusal ?? tooFewForWrites({ leader, links });
    }
    if (this.#isAtPendingLimit && !this.isSingle) {
      return overloaded("Too many writes are waiting for followers", named("PENDING_BYTES"));
    }
    return undefined;
  }

  /** Completes the writes that an acknowledgement or the leader's own disk has just committed. */
  committed(writes: readonly PendingWrite<Waiter>[]): void {
    for (const write of writes) {
      if (write.waiter !== undefined) {
        this.#writes -= 1;
        assertRule(this.#writes >= 0, "the outcome of a write is reported once");
        write.waiter.committed(write.acks, write.required);
      }
      this.reads.committed(write.sequence);
    }
    if (writes.length > 0) {
      this.engine.committed();
      this.#parts.host.committed();
      this.#parts.sender.committed();
    }
    if (!isStable(this.#parts.leader.quorum) || this.quorumChange.busy) {
      this.quorumChange.advance();
    }
    this.handover.check();
  }

  storageFailed(): void {
    this.discards.storageFailed();
    this.markIndeterminate("storage failed");
    if (!this.showsUnstored) return;
    this.reads.showUnstored();
    this.engine.showUnstored();
  }

  end(why: "stops" | "deposed"): void {
    this.#cancelTimeoutCheck?.();
    this.memory.end();
    this.reads.expire(Number.POSITIVE_INFINITY, why === "stops" ? "stopping" : "leader_changed");
    this.engine.end(handingOver);
    this.quorumChange.expire(Number.POSITIVE_INFINITY, "leader_changed");
    this.markIndeterminate(why);
  }

  /** Tells the clients of these writes, or of all, that the outcome is indeterminate, and why. */
  markIndeterminate(
    why: IndeterminateReason,
    released = this.#parts.leader.expired(Infinity),
  ): void {
    const { epoch } = this;
    this.#writes -= released.length;
    for (const { write, waiter } of released) {
      const timeoutMs = this.#parts.replicationTimeoutMs;
      waiter.indeterminate(indeterminate(why, { ...write, epoch }, timeoutMs));
    }
  }

  /**
   * Whether the pending writes need no follower, only this node's next disk commit. They do not
   * time out then.
   */
  get #isAlone(): boolean {
    return this.#needsNoFollower && this.#parts.host.storageFailure === undefined;
  }

  get #needsNoFollower(): boolean {
    const { writes, membership } = this.#parts.leader.quorum;
    return writes === 0 && membership?.outgoing === undefined;
  }

  #scheduleTimeoutCheck(): void {
    if (this.#cancelTimeoutCheck !== undefined) return;
    const dueMs = this.#timeouts.nowMs() + TIMEOUT_CHECK_MS;
    this.#cancelTimeoutCheck = this.#parts.clock.after(TIMEOUT_CHECK_MS, () =>
      this.#checkTimeouts(dueMs),
    );
  }

  #checkTimeouts(dueMs: number): void {
    this.#cancelTimeoutCheck = undefined;
    const { leader, replicationTimeoutMs } = this.#parts;
    const nowMs = this.#timeouts.nowMs();
    if (!this.#isAlone) {
      this.markIndeterminate("timed out", leader.expired(nowMs - replicationTimeoutMs));
      this.reads.expire(nowMs);
    }
    // If this check is late on a single node, the cause may be one slow commit. Do not time out the
    // engine's requests then, so that those that queued behind the commit get a chance to run.
    if (!this.#isAlone || nowMs - dueMs < STALL_MS) this.engine.expire(nowMs);
    this.quorumChange.expire(nowMs);
    if (this.busy || this.quorumChange.busy) {
      this.#scheduleTimeoutCheck();
    }
  }
}
