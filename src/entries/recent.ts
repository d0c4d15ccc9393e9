/**
 * The writes above a floor, with what they replaced: what a replica held at any sequence from there
 * on. A replica itself has only the newest entry of each key, committed or not.
 *
 * They stand in a ring by their sequences, since each write comes here while anybody watches, and
 * goes soon: a `Map` would leave a table behind each time it is tidied. Who asks for a key looks
 * through the ring, which holds no more than what is being committed.
 */
import type { Entry } from "./entry.ts";
import { compareVersions } from "./version.ts";

/** One entry of a write; a batch has several under one sequence. */
interface Put {
  readonly entry: Entry;
  /** What stood there before; undefined: nothing. */
  replaced: Entry | undefined;
  /** Of the same write. */
  next: Put | undefined;
}

/** Every number of slots is a power of two. */
const SLOTS_MIN = 64;
/** A larger ring is given back when all that it held is settled. */
const SLOTS_KEPT_MAX = 4_096;

export class Recent {
  #floor: number;
  #newest: number;
  #slots: (Put | undefined)[] = empty(SLOTS_MIN);

  /** Knows what is written from now on; up to `floor` the replica is as it is. */
  constructor(floor: number) {
    this.#floor = floor;
    this.#newest = floor;
  }

  /** The sequence from which on it knows the past. */
  get floor(): number {
    return this.#floor;
  }

  /** An entry has come in the place of another one; copies may overtake one another. */
  put(entry: Entry, replaced: Entry | undefined): void {
    const { sequence } = entry;
    if (sequence <= this.#floor) {
      return;
    }
    this.#reach(sequence);
    const put: Put = { entry, replaced, next: undefined };
    const first = this.#slots[sequence & (this.#slots.length - 1)];
    if (first === undefined) {
      this.#slots[sequence & (this.#slots.length - 1)] = put;
    } else {
      lastOf(first).next = put;
    }
  }

  /**
   * Records an entry that the replica rejected because a later write to its key arrived first.
   * Without it the entry's batch would be incomplete, and the key's earlier states wrong.
   */
  putOvertaken(entry: Entry): void {
    for (const later of this.#above(entry.sequence)) {
      if (later.entry.key === entry.key) {
        const { replaced } = later;
        if (replaced === undefined || compareVersions(replaced, entry) < 0) {
          later.replaced = entry;
          this.put(entry, replaced);
        }
        return;
      }
    }
  }

  /** The entries of the write with this sequence; undefined where none has come. */
  write(sequence: number): readonly Entry[] | undefined {
    const first = this.#at(sequence);
    if (first === undefined) {
      return undefined;
    }
    const entries = [first.entry];
    for (let put = first.next; put !== undefined; put = put.next) {
      entries.push(put.entry);
    }
    return entries;
  }

  /** What stood at the key at this sequence, where `standing` stands now. */
  at(key: string, sequence: number, standing: Entry | undefined): Entry | undefined {
    for (const { entry, replaced } of this.#above(sequence)) {
      if (entry.key === key) {
        return replaced;
      }
    }
    return standing;
  }

  /** What stood at this sequence at the keys that have changed since. */
  *changedSince(sequence: number): Generator<Entry> {
    const seen = new Set<string>();
    for (const { entry, replaced } of this.#above(sequence)) {
      if (!seen.has(entry.key)) {
        seen.add(entry.key);
        if (replaced !== undefined) {
          yield replaced;
        }
      }
    }
  }

  /** Nobody asks for anything older than this sequence any more. */
  raise(floor: number): void {
    const mask = this.#slots.length - 1;
    const last = Math.min(floor, this.#newest);
    for (let sequence = this.#floor + 1; sequence <= last; sequence++) {
      this.#slots[sequence & mask] = undefined;
    }
    this.#floor = Math.max(this.#floor, floor);
    if (this.#newest <= this.#floor) {
      this.#newest = this.#floor;
      if (this.#slots.length > SLOTS_KEPT_MAX) {
        this.#slots = empty(SLOTS_MIN);
      }
    }
  }

  #at(sequence: number): Put | undefined {
    return sequence <= this.#floor || sequence > this.#newest
      ? undefined
      : this.#slots[sequence & (this.#slots.length - 1)];
  }

  /** All above this sequence, oldest first. */
  *#above(sequence: number): Generator<Put> {
    for (let at = Math.max(sequence, this.#floor) + 1; at <= this.#newest; at++) {
      for (let put = this.#at(at); put !== undefined; put = put.next) {
        yield put;
      }
    }
  }

  /** Makes the ring long enough for this sequence. */
  #reach(sequence: number): void {
    let { length } = this.#slots;
    while (sequence - this.#floor > length) {
      length *= 2;
    }
    if (length > this.#slots.length) {
      const larger = empty(length);
      for (let at = this.#floor + 1; at <= this.#newest; at++) {
        larger[at & (length - 1)] = this.#at(at);
      }
      this.#slots = larger;
    }
    this.#newest = Math.max(this.#newest, sequence);
  }
}

function lastOf(first: Put): Put {
  let last = first;
  while (last.next !== undefined) {
    last = last.next;
  }
  return last;
}

function empty(slots: number): (Put | undefined)[] {
  return new Array<Put | undefined>(slots).fill(undefined);
}
