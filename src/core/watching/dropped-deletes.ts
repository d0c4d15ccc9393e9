/**
 * The deletes whose tombstones were dropped before a backup's scan reached them. A scan may take
 * minutes, in which a queue deletes far more members than a replica remembers (see Removals).
 *
 * They are sent with the next page, ahead of their turn. That is safe because the replica no longer
 * has an earlier entry of such a key, and a later one is sent afterward.
 */
import type { Entry } from "../entries/formats/entry.ts";

/** A reader that lets more than this pile up has stalled, and starts again. */
const KEPT_MAX = 200_000;

export class DroppedDeletes {
  /** Oldest first. Undefined if some may be missing. */
  #entries: Entry[] | undefined;

  get isComplete(): boolean {
    return this.#entries !== undefined;
  }

  /** Starts collecting, with those that were dropped so far. */
  begin(entries: Entry[]): void {
    this.#entries = entries;
  }

  abandon(): void {
    this.#entries = undefined;
  }

  add(tombstone: Entry): void {
    if ((this.#entries?.push(tombstone) ?? 0) > KEPT_MAX) this.abandon();
  }

  /** Removes and returns those up to this sequence number. */
  take(upTo: number): Entry[] {
    const all = this.#entries;
    if (all === undefined) return [];
    this.#entries = all.filter(({ sequence }) => sequence > upTo);
    return all.filter(({ sequence }) => sequence <= upTo);
  }
}
