/**
 * The recent writes, above a sequence number called the *floor*, with the entries they replaced, so
 * that a replica's state can be reconstructed at any sequence number from the floor on. The replica
 * itself has only the newest entry of each key, committed or not.
 *
 * Writes are kept in a ring indexed by sequence number. While there are watchers, every write
 * passes through here briefly, and a `Map` would leave a table as garbage each time it rehashed. A
 * lookup by key scans the ring, which holds only the writes that are being committed.
 */
import type { Entry } from "../formats/entry.ts";
import { compareVersions } from "../formats/version.ts";

/** One entry of a write. A batch has several with the same sequence number. */
interface Put {
  readonly entry: Entry;
  /** The key's previous entry, if any. */
  replaced: Entry | undefined;
  /** The next entry of the same write. */
  next: Put | undefined;
  /** The write's last entry. Set only in the first entry of a write that has several. */
  last: Put | undefined;
  /**
   * The write's entries by key. Set only in a write's first entry, at the first lookup by key,
   * because a write may have a million entries.
   */
  byKey?: Map<string, Put>;
}

/** The initial size of the ring of writes. Its size is always a power of two. */
const CELLS_MIN = 64;
/** A ring larger than this is released when it becomes empty. */
const CELLS_KEPT_MAX = 4_096;
/**
 * The ring does not grow across a longer gap in the sequence numbers. A partition that restarts
 * empty skips trillions of them (see `firstSequence`), and each would need a cell.
 */
const GAP_MAX = 65_536;

export class Recent {
  /** Called with each tombstone of a key or collection member that the replica drops. */
  onDropped: ((tombstone: Entry) => void) | undefined;
  /** The lowest sequence number whose state can be reconstructed. */
  #floor: number;
  #newest: number;
  #cells: (Put | undefined)[] = empty(CELLS_MIN);
  #incomplete = false;
  /** The cached last result of `changedSince`, which every page of every scan asks for. */
  #changed: { readonly sequence: number; readonly entries: readonly Entry[] } | undefined;

  /** Starts recording writes. The replica's current state counts as the state at `floor`. */
  constructor(floor: number) {
    this.#floor = floor;
    this.#newest = floor;
  }

  /** Whether a write was too far ahead to be recorded, so that no state can be reconstructed. */
  get incomplete(): boolean {
    return this.#incomplete;
  }

  /** Records that an entry replaced another. Entries may arrive out of order. */
  put(entry: Entry, replaced: Entry | undefined): void {
    const { sequence } = entry;
    this.#changed = undefined;
    if (sequence <= this.#floor) {
      return;
    }
    if (sequence - this.#newest > GAP_MAX) {
      this.#incomplete = true;
      return;
    }
    this.#reach(sequence);
    const put: Put = { entry, replaced, next: undefined, last: undefined };
    const first = this.#cells[sequence & (this.#cells.length - 1)];
    if (first === undefined) {
      this.#cells[sequence & (this.#cells.length - 1)] = put;
    } else {
      (first.last ?? first).next = put;
      first.last = put;
      first.byKey?.set(entry.key, put);
    }
  }

  /**
   * Records an entry that the replica rejected because a later write to its key arrived first.
   * Without it the entry's batch would be incomplete, and the key's earlier states wrong.
   */
  putOvertaken(entry: Entry): void {
    const later = this.#firstAbove(entry.sequence, entry.key);
    const replaced = later?.replaced;
    if (later !== undefined && (replaced === undefined || compareVersions(replaced, entry) < 0)) {
      later.replaced = entry;
      this.put(entry, replaced);
    }
  }

  /** The entries of the write with this sequence number, or undefined if it has not arrived. */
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

  /** The key's entry as of this sequence number, given its `current` one. */
  at(key: string, sequence: number, current: Entry | undefined): Entry | undefined {
    const later = this.#firstAbove(sequence, key);
    return later === undefined ? current : later.replaced;
  }

  /**
   * Returns the entries that the keys had at this sequence number, for all keys that have changed
   * since.
   */
  changedSince(sequence: number): readonly Entry[] {
    if (this.#changed?.sequence !== sequence) {
      const oldest = new Map<string, Entry | undefined>();
      for (let at = Math.max(sequence, this.#floor) + 1; at <= this.#newest; at++) {
        for (let put = this.#at(at); put !== undefined; put = put.next) {
          if (!oldest.has(put.entry.key)) oldest.set(put.entry.key, put.replaced);
        }
      }
      this.#changed = { sequence, entries: [...oldest.values()].filter((it) => it !== undefined) };
    }
    return this.#changed.entries;
  }

  /** Raises the floor, discarding the writes up to it. */
  raise(floor: number): void {
    this.#changed = undefined;
    const mask = this.#cells.length - 1;
    const last = Math.min(floor, this.#newest);
    for (let sequence = this.#floor + 1; sequence <= last; sequence++) {
      this.#cells[sequence & mask] = undefined;
    }
    this.#floor = Math.max(this.#floor, floor);
    if (this.#newest <= this.#floor) {
      this.#newest = this.#floor;
      if (this.#cells.length > CELLS_KEPT_MAX) {
        this.#cells = empty(CELLS_MIN);
      }
    }
  }

  #at(sequence: number): Put | undefined {
    return sequence <= this.#floor || sequence > this.#newest
      ? undefined
      : this.#cells[sequence & (this.#cells.length - 1)];
  }

  /** The key's oldest entry above this sequence number. */
  #firstAbove(sequence: number, key: string): Put | undefined {
    for (let at = Math.max(sequence, this.#floor) + 1; at <= this.#newest; at++) {
      const first = this.#at(at);
      const found = first && findIn(first, key);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  /** Grows the ring to fit this sequence number. */
  #reach(sequence: number): void {
    let { length } = this.#cells;
    while (sequence - this.#floor > length) {
      length *= 2;
    }
    if (length > this.#cells.length) {
      const larger = empty(length);
      for (let at = this.#floor + 1; at <= this.#newest; at++) {
        larger[at & (length - 1)] = this.#at(at);
      }
      this.#cells = larger;
    }
    this.#newest = Math.max(this.#newest, sequence);
  }
}

function findIn(first: Put, key: string): Put | undefined {
  if (first.entry.key === key) return first;
  if (first.next !== undefined && first.byKey === undefined) {
    first.byKey = new Map();
    for (let put: Put | undefined = first.next; put !== undefined; put = put.next) {
      first.byKey.set(put.entry.key, put);
    }
  }
  return first.byKey?.get(key);
}

function empty(cells: number): (Put | undefined)[] {
  return new Array<Put | undefined>(cells).fill(undefined);
}
