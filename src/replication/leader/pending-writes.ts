/**
 * The writes that a leader has accepted and that are not committed yet.
 *
 * A write is committed once the leader's own storage has it and `required` followers have
 * acknowledged it. Acknowledgements come in any order and more than once (a follower that
 * reconnects repeats what it holds), so each write keeps a bit for every holder and counts each
 * holder once.
 *
 * A write whose client was told `indeterminate` stays here, without a waiter, until it is
 * committed: the commit watermark must pass it in the end.
 *
 * Cost: one small object for each write and one look-up for each acknowledgement. All waiting
 * writes are scanned only when a follower is lost or comes back without its memory.
 */
import { SequenceWindow } from "./sequence-window.ts";

/**
 * Holders are bits of a 32-bit integer: bit 0 is the leader's own storage, bit i + 1 follower i.
 */
export const FOLLOWERS_MAX = 30;

const OWN_STORAGE = 1;

/** `Waiter` is whatever the shell wants back when the write settles. */
export interface PendingWrite<Waiter> {
  readonly sequence: number;
  /** How many followers must acknowledge it. */
  required: number;
  readonly acceptedAtMs: number;
  /** About how many bytes it takes up. */
  readonly bytes: number;
  /** How many followers have acknowledged it so far. */
  acks: number;
  /** Who holds it: one bit for each holder. */
  holders: number;
  /** Undefined once the client was told that the outcome is not known. */
  waiter: Waiter | undefined;
}

/** A write whose client is to be told that the outcome is not known; it stays pending. */
export interface ReleasedWrite<Waiter> {
  readonly write: PendingWrite<Waiter>;
  readonly waiter: Waiter;
}

export class PendingWrites<Waiter> {
  /** In the order of acceptance, which is the order of sequences and of deadlines. */
  readonly #writes: SequenceWindow<PendingWrite<Waiter>>;
  /** Nobody waits for writes up to here, so that those that are stuck are not looked at again. */
  #releasedUpTo: number;
  #persistedUpTo: number;
  #bytes = 0;
  /** Writes that a lowered quorum has committed, until `persisted` returns them. */
  #lowered: PendingWrite<Waiter>[] = [];

  /** Everything up to `sequence` is committed and in the leader's storage to begin with. */
  constructor(sequence: number) {
    this.#writes = new SequenceWindow(sequence);
    this.#persistedUpTo = sequence;
    this.#releasedUpTo = sequence;
  }

  /** How many accepted writes are not committed. */
  get count(): number {
    return this.#writes.size;
  }

  /** The sequence up to which every write is committed. */
  get commitWatermark(): number {
    return this.#writes.first - 1;
  }

  isCommitted(sequence: number): boolean {
    return this.#writes.get(sequence) === undefined;
  }

  /** About how many bytes all of them take up. */
  get bytes(): number {
    return this.#bytes;
  }

  add(write: Omit<PendingWrite<Waiter>, "acks" | "holders">): void {
    const { sequence, required, acceptedAtMs, bytes, waiter } = write;
    this.#bytes += bytes;
    // Named one by one: a spread is a call of the runtime, and its copy grows for more fields.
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
   * From now on this many followers are enough for all of them. Otherwise a raise that can't be
   * reached and was taken back would hold the commit watermark for ever. `persisted` returns the
   * writes that this commits.
   */
  lower(required: number): void {
    for (const write of this.#writes.values()) {
      if (write.required > required) {
        write.required = required;
        this.#commitIfComplete(write, this.#lowered);
      }
    }
  }

  /** The leader's own storage has everything up to `sequence`. Returns the writes now committed. */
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
   * Follower `follower` (0 …) holds every sequence in (after, upTo] and those in `above`. Returns
   * the writes that this commits.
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
    // A catch-up may raise a watermark by millions that were committed long ago.
    const first = Math.max(after + 1, this.#writes.first);
    for (let sequence = first; sequence <= upTo; sequence++) {
      this.#hold(sequence, bit, committed);
    }
    for (const sequence of above) {
      this.#hold(sequence, bit, committed);
    }
    return committed;
  }

  /** This follower has lost its memory: what it acknowledged before counts no more. */
  forget(follower: number): void {
    const bit = 2 << follower;
    for (const write of this.#writes.values()) {
      if ((write.holders & bit) !== 0) {
        write.holders &= ~bit;
        write.acks -= 1;
      }
    }
  }

  /** Takes the waiters of the writes accepted at or before this time, which is over for them. */
  expired(acceptedAtMs: number): ReleasedWrite<Waiter>[] {
    const released: ReleasedWrite<Waiter>[] = [];
    let sequence = Math.max(this.#releasedUpTo, this.commitWatermark);
    for (; sequence < this.#writes.newest; sequence++) {
      const write = this.#writes.get(sequence + 1);
      if (write !== undefined && write.acceptedAtMs > acceptedAtMs) {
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
   * Takes the waiters of the writes that can't reach their quorum even if every follower in
   * `reachable` (bits as in `holders`) acknowledges them.
   */
  unreachable(reachable: number): ReleasedWrite<Waiter>[] {
    const released: ReleasedWrite<Waiter>[] = [];
    for (const write of this.#writes.values()) {
      if (countBits((write.holders | reachable) & ~OWN_STORAGE) < write.required) {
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
    if (bit !== OWN_STORAGE) {
      write.acks += 1;
    }
    this.#commitIfComplete(write, committed);
  }

  #commitIfComplete(write: PendingWrite<Waiter>, committed: PendingWrite<Waiter>[]): void {
    if (write.acks >= write.required && (write.holders & OWN_STORAGE) !== 0) {
      this.#writes.delete(write.sequence);
      this.#bytes -= write.bytes;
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
