/**
 * A *moment* shows a replica as it was when the moment was created, while the replica changes.
 *
 * It copies an entry just before that is replaced or removed. A new key costs nothing, because its
 * sequence number shows that it is new. The exception is a *late* entry, whose number is not above
 * all those of the moment. The moment then notes that the key was absent.
 *
 * A moment has the flushes of its own time. The replica may have a later flush, or may have
 * dropped a flush entry before all of its keys. An entry that the moment's flushes hide is never
 * copied.
 *
 * The subclasses walk a moment in different orders, and each copies only what its walk needs.
 */
import type { Flushes } from "../flush-entry.ts";
import type { Entry } from "../formats/entry.ts";
import { isTombstone } from "../formats/packed-entry.ts";
import type { Version } from "../formats/version.ts";
import type { Replica } from "../replica.ts";
import { EntryStore } from "../store/entry-store.ts";
import { NO_RECORD } from "../store/places.ts";

/** The memory per entry of an EntryStore's lookup by key. */
const LOOKUP_BYTES = 20;

export class Moment implements Disposable {
  protected readonly replica: Replica;
  /** The replica's store. */
  protected readonly live: EntryStore;
  /** The earlier entries of keys that have changed, in no order. */
  protected readonly kept = new EntryStore();
  protected readonly flushes: Flushes | undefined;
  readonly #stopListening: () => void;
  #newest: number;
  #hasLateEntries = false;

  constructor(replica: Replica) {
    this.replica = replica;
    this.flushes = replica.flushes;
    this.#newest = replica.newest;
    this.kept.loadOrder = "random";
    const { store, end } = replica.listen({ changing: (at, next) => this.changing(at, next) });
    this.live = store;
    this.#stopListening = end;
  }

  /** The memory of the copies, in the unit of `Replica.bytes`. The moment's owner must bound it. */
  get keptBytes(): number {
    return memoryOf(this.kept);
  }

  /**
   * Like `Replica.get`, for a key that `copyOf` keeps whole. A tombstone may be missing once the
   * replica has dropped it.
   */
  get(key: string): Entry | undefined {
    const entry = this.stored(key);
    return this.flushes?.hides(entry) ? undefined : entry;
  }

  /**
   * Stops copying. From then on, the moment shows later writes too. If it hid them, a listing in
   * progress would miss the keys that they overwrite.
   */
  [Symbol.dispose](): void {
    this.#stopListening();
    this.#newest = Number.POSITIVE_INFINITY;
  }

  /** Like `get`, but may return an entry that a flush hides. */
  protected stored(key: string): Entry | undefined {
    const entry = this.earlier(this.replica.getStored(key) ?? absent(key));
    return entry.epoch === 0 && entry.value === undefined ? undefined : entry;
  }

  /** Returns the moment's entry for a key whose entry in the replica is `current`. */
  protected earlier(current: Entry, values = true): Entry {
    const { key } = current;
    const number = this.kept.find(key);
    if (number === NO_RECORD) return this.isNew(current) ? absent(key) : current;
    const { records } = this.kept;
    return values ? records.entry(number, key) : records.withoutValue(number, key);
  }

  /** Whether the moment has this entry of the replica, and no flush hides it. */
  protected shows(current: Entry): boolean {
    if (this.isNew(current) || this.flushes?.hides(current)) return false;
    return !this.#hasLateEntries || this.kept.findFor(current) === NO_RECORD;
  }

  /**
   * Returns what to keep of the entry in the replica's record with this number, or undefined if the
   * walk does not need it.
   */
  protected copyOf(entry: Entry, _number: number): Entry | undefined {
    return entry;
  }

  /** Stores the first copy of a key, and returns its record number. Ignores any later copy. */
  protected keep(copy: Entry): number | undefined {
    return this.kept.findFor(copy) === NO_RECORD ? this.kept.put(copy, NO_RECORD) : undefined;
  }

  /** See ChangeListener. */
  protected changing(number: number, next: Entry | undefined): void {
    if (number !== NO_RECORD) {
      const current = this.live.records.packed(number);
      const isDropped = next === undefined && isTombstone(current);
      const copy = !isDropped && this.shows(current) ? this.copyOf(current, number) : undefined;
      if (copy !== undefined) this.keep(copy);
    }
    if (next === undefined || this.isNew(next)) return;
    this.#hasLateEntries = true;
    this.keep(absent(next.key));
  }

  /** A manually inserted entry has no place in the sequence, and so is always late. */
  protected isNew({ epoch, sequence }: Version): boolean {
    return epoch > 0 && sequence > this.#newest;
  }
}

export function absent(key: string): Entry {
  return { key, value: undefined, epoch: 0, sequence: 0 };
}

/** Returns an entry which only says that the key has a value. */
export function nameOnly(key: string): Entry {
  return { key, value: "0", epoch: 0, sequence: 0 };
}

export function memoryOf(store: EntryStore): number {
  return store.liveBytes + LOOKUP_BYTES * store.size;
}
