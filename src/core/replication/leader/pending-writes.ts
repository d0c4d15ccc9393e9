/**
 * The writes that a leader has accepted but not yet committed.
 *
 * A write is committed once the leader has stored it and `required` followers have acknowledged it.
 * Acknowledgements arrive in any order and can repeat (a follower that reconnects acknowledges
 * everything again), so each write has one bit per holder and counts each holder once.
 *
 * A write whose client was told `indeterminate` stays here without a waiter until it commits,
 * because the commit watermark must eventually pass it.
 *
 * The cost is one small object per write and one lookup per acknowledgement. All pending writes are
 * scanned only when a follower is lost or returns empty.
 */
import { LargestItem } from "#base/memory/largest-item.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import { assertRule } from "../assert-rule.ts";
import { SequenceWindow } from "./sequence-window.ts";

/**
 * Holders are bits of a 32-bit integer: bit 0 is the leader's storage, and the others are
 * followers. Leader gives each follower a *lane* from 0 to 29, and lane i is bit i + 1.
 */
export const FOLLOWERS_MAX = 30;

const OWN_STORAGE = 1;

/** `Waiter` is a value that the caller attaches to the write, and gets back when it completes. */
export interface PendingWrite<Waiter> {
  readonly sequence: number;
  /** How many followers must acknowledge the write. */
  required: number;
  readonly acceptedAtMs: number;
  /** Approximate size in bytes. */
  readonly bytes: number;
  /** How many followers have acknowledged the write so far. */
  acks: number;
  /** One bit for each node that has stored the write. */
  holders: number;
  /** The waiting client; undefined once it has been told that the outcome is indeterminate. */
  waiter: Waiter | undefined;
}

/** A write whose client must be told that the outcome is indeterminate. It remains pending. */
export interface ReleasedWrite<Waiter> {
  readonly write: PendingWrite<Waiter>;
  readonly waiter: Waiter;
}

/** The previous voters of a joint configuration, apart from the leader. */
export interface OutgoingVoters {
  readonly followers: readonly number[];
  /** How many of `followers` must acknowledge a write. */
  readonly required: number;
}

export class PendingWrites<Waiter> {
  /** Approximate size of all pending writes in bytes. */
  bytes = 0;
  readonly largest = new LargestItem();
  /** The pending writes in order of acceptance, and so also of sequence numbers and deadlines. */
  readonly #writes: Readonly<SequenceWindow<PendingWrite<Waiter>>>;
  readonly #start: number;
  readonly #committedAtStart: number;
  /**
   * No client waits for the writes up to this sequence number. Searches for waiting clients start
   * above it, so they do not scan stuck writes repeatedly.
   */
  #releasedUpTo: number;
  #persistedUpTo: number;
  /** The bits of the followers that count toward `acks`. */
  #voters = ~OWN_STORAGE;
  /** In a joint configuration, the bits of the previous voters and how many of them are needed. */
  #outgoing: { readonly voters: number; readonly required: number } | undefined;
  /** Writes committed by lowering the quorum, held until `persisted` returns them. */
  #lowered: PendingWrite<Waiter>[] = [];

  /**
   * Initially, the leader has stored everything up to `sequence`, and everything up to `committed`
   * is committed. The sequence numbers between the two have no entry. They commit together with the
   * first write that is added.
   */
  constructor(sequence: number, committed = sequence) {
    this.#start = sequence;
    this.#committedAtStart = committed;
    this.#writes = new SequenceWindow(sequence);
    this.#persistedUpTo = sequence;
    this.#releasedUpTo = sequence;
  }

  /** How many accepted writes are uncommitted. */
  get count(): number {
    return this.#writes.size;
  }

  /** The sequence number up to which every write is committed. */
  get commitWatermark(): number {
    const upTo = this.#writes.first - 1;
    return upTo > this.#start ? upTo : this.#committedAtStart;
  }

  isCommitted(sequence: number): boolean {
    return this.#writes.get(sequence) === undefined;
  }

  add(write: Omit<PendingWrite<Waiter>, "acks" | "holders">): void {
    const { sequence, required, acceptedAtMs, bytes, waiter } = write;
    this.bytes += bytes;
    this.largest.offer(bytes, sequence);
    // List the fields explicitly: a spread calls into the runtime, and its result must grow for the
    // extra fields.
    this.#writes.add(sequence, {
      sequence,
      required,
      acceptedAtMs,
      bytes,
      waiter,
      acks: 0,
      holders: 0,
    });
  }

  /**
   * Lowers the quorum of all pending writes. Suppose the quorum was raised beyond reach and then
   * lowered again: the writes accepted in between would otherwise block the commit watermark
   * forever. Any writes that commit as a result are returned by the next call of `persisted`.
   */
  lower(required: number): void {
    for (const write of this.#writes.values()) {
      if (write.required > required) {
        write.required = required;
        this.#commitIfComplete(write, this.#lowered);
      }
    }
  }

  /**
   * Sets which followers' acknowledgements count, for both new and pending writes. Any writes that
   * commit as a result are returned by the next call of `persisted`.
   */
  setVoters(
    voters: readonly number[],
    required: number,
    outgoing: OutgoingVoters | undefined,
  ): void {
    const bitsOf = (lanes: readonly number[]) =>
      lanes.reduce((bits, lane) => bits | (2 << lane), 0);
    this.#voters = bitsOf(voters);
    this.#outgoing = outgoing && {
      voters: bitsOf(outgoing.followers),
      required: outgoing.required,
    };
    for (const write of this.#writes.values()) {
      write.required = required;
      write.acks = countBits(write.holders & this.#voters);
      this.#commitIfComplete(write, this.#lowered);
    }
  }

  /**
   * Records that the leader has stored everything up to `sequence`. Returns the writes that this
   * commits.
   */
  persisted(sequence: number): PendingWrite<Waiter>[] {
    const committed = this.#lowered;
    this.#lowered = [];
    while (this.#persistedUpTo < sequence) {
      this.#persistedUpTo += 1;
      this.#hold(this.#persistedUpTo, OWN_STORAGE, committed);
    }
    return committed;
  }

  /**
   * Records that the follower in this lane has every sequence number in (after, upTo] and in
   * `above`. Returns the writes that this commits.
   */
  acknowledged(
    follower: number,
    after: number,
    upTo: number,
    above: readonly number[],
  ): PendingWrite<Waiter>[] {
    const committed: PendingWrite<Waiter>[] = [];
    if (this.#writes.size === 0) {
      return committed;
    }
    const bit = 2 << follower;
    // Start at the first pending write. Catch-up may raise a watermark past millions of writes that
    // were committed long ago.
    const first = Math.max(after + 1, this.#writes.first);
    for (let sequence = first; sequence <= upTo; sequence++) {
      this.#hold(sequence, bit, committed);
    }
    for (const sequence of above) {
      this.#hold(sequence, bit, committed);
    }
    return committed;
  }

  /** Discards this follower's acknowledgements because it has lost its data. */
  forget(follower: number): void {
    const bit = 2 << follower;
    for (const write of this.#writes.values()) {
      write.holders &= ~bit;
      write.acks = countBits(write.holders & this.#voters);
    }
  }

  /** Removes and returns the waiters of the writes accepted at or before this time. */
  expired(acceptedAtMs: number): ReleasedWrite<Waiter>[] {
    const released: ReleasedWrite<Waiter>[] = [];
    let sequence = Math.max(this.#releasedUpTo, this.commitWatermark);
    for (; sequence < this.#writes.newest; sequence++) {
      const write = this.#writes.get(sequence + 1);
      if (write?.waiter !== undefined && write.acceptedAtMs > acceptedAtMs) {
        break;
      }
      if (write !== undefined) {
        this.#release(write, released);
      }
    }
    this.#releasedUpTo = sequence;
    return released;
  }

  /**
   * Removes and returns the waiters of the writes that cannot reach their quorum even if every
   * follower in `reachable` (a bit set like `holders`) acknowledges them.
   */
  unreachable(reachable: number): ReleasedWrite<Waiter>[] {
    const released: ReleasedWrite<Waiter>[] = [];
    for (const write of this.#writes.values()) {
      if (countBits((write.holders | reachable) & this.#voters) < write.required) {
        this.#release(write, released);
      }
    }
    return released;
  }

  #release(write: PendingWrite<Waiter>, released: ReleasedWrite<Waiter>[]): void {
    if (write.waiter !== undefined) {
      released.push({ write, waiter: write.waiter });
      write.waiter = undefined;
    }
  }

  #hold(sequence: number, bit: number, committed: PendingWrite<Waiter>[]): void {
    const write = this.#writes.get(sequence);
    if (write === undefined || (write.holders & bit) !== 0) {
      return;
    }
    write.holders |= bit;
    if ((bit & this.#voters) !== 0) {
      write.acks += 1;
    }
    this.#commitIfComplete(write, committed);
  }

  #commitIfComplete(write: PendingWrite<Waiter>, committed: PendingWrite<Waiter>[]): void {
    const acks = INJECTED_BUG === "counts-itself" ? write.acks + 1 : write.acks;
    if (acks < write.required || (write.holders & OWN_STORAGE) === 0) {
      return;
    }
    const outgoing = this.#outgoing;
    if (outgoing === undefined || countBits(write.holders & outgoing.voters) >= outgoing.required) {
      const holders = countBits(write.holders & this.#voters);
      assertRule(holders >= write.required, "a write commits only when enough voters hold it");
      assertRule(write.sequence <= this.#persistedUpTo, "a leader commits only what it has stored");
      this.#writes.delete(write.sequence);
      this.bytes -= write.bytes;
      if (write.sequence === this.largest.position) this.largest.clear();
      committed.push(write);
    }
  }
}

function countBits(bits: number): number {
  let left = bits;
  let count = 0;
  while (left !== 0) {
    left &= left - 1;
    count += 1;
  }
  return count;
}
