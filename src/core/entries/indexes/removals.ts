/**
 * The most recent deletes whose tombstones were dropped. Replicas no longer need them, but a
 * watcher that was briefly disconnected does.
 */
import { isMemberKey } from "../collections/member-entry.ts";
import type { Entry } from "../formats/entry.ts";
import { isInternal, isLibraryKey } from "../keys/internal-keys.ts";

/** The limits on the number of deletes and the UTF-16 units of their keys: about 1 MiB in all. */
const KEPT = 10_000;
const KEPT_UNITS = 256 * 1024;
/** The oldest are dropped in batches, because each drop shifts the whole array. */
const DROPPED = 1_000;

export class RemovalHistory {
  readonly keys = new Removals();
  /** Separate, so that a busy queue does not make watchers of keys start again. */
  readonly #members = new Removals();
  /** They get each delete that is added. */
  readonly listeners = new Set<(tombstone: Entry) => void>();

  /** Like `keys.floor`, including the deletes of members. */
  get floor(): number {
    return Math.max(this.keys.floor, this.#members.floor);
  }

  /** Like `keys.between`, followed by the deletes of members. */
  between(after: number, upTo: number): Entry[] {
    return [...this.keys.between(after, upTo), ...this.#members.between(after, upTo)];
  }

  /** Returns false for an internal key that no backup has, which is not kept. */
  add(tombstone: Entry): boolean {
    if (isMemberKey(tombstone.key)) this.#members.add(tombstone);
    else if (isInternal(tombstone.key) && !isLibraryKey(tombstone.key)) return false;
    else this.keys.add(tombstone);
    for (const listener of this.listeners) listener(tombstone);
    return true;
  }
}

class Removals {
  /** Oldest first. */
  #entries: Entry[] = [];
  #units = 0;
  #floor = 0;
  #raisedTo = 0;

  /** Deletes up to this sequence number may be missing. Later ones are here or have a tombstone. */
  get floor(): number {
    return this.#floor;
  }

  /** Records that deletes up to this sequence number may be missing. */
  raise(floor: number): void {
    this.#floor = Math.max(this.#floor, floor);
    this.#raisedTo = Math.max(this.#raisedTo, floor);
  }

  /** Like `floor`, but only for deletes that may never have been added. */
  get raisedTo(): number {
    return this.#raisedTo;
  }

  /** Adds a tombstone that is being dropped. They are dropped in sequence order. */
  add(tombstone: Entry): void {
    this.#entries.push(tombstone);
    this.#units += tombstone.key.length;
    while (this.#entries.length > KEPT + DROPPED || this.#units > KEPT_UNITS) {
      for (const forgotten of this.#entries.splice(0, DROPPED)) {
        this.#units -= forgotten.key.length;
        this.#floor = Math.max(this.#floor, forgotten.sequence);
      }
    }
  }

  /** The deletes with after < sequence ≤ upTo, oldest first. */
  between(after: number, upTo: number): Entry[] {
    return this.#entries.filter(({ sequence }) => sequence > after && sequence <= upTo);
  }
}
