/**
 * The newest entries of a replica, which are not in its store yet.
 *
 * An entry that is newer than all others wins at its key whatever stands there, so to hold it takes
 * no look-up. Hundreds of them are put in at once, before the next read at the latest. That costs
 * less than one by one, where each finds the store's code and data out of the cache.
 */
import type { Entry } from "./entry.ts";
import { textSizeOf } from "./packed-entry.ts";

/** Some 250 entries of 100 bytes: to put them in takes about as long as a round to a follower. */
const RIPE_BYTES = 128 * 1024;
const FULL_BYTES = 2 * RIPE_BYTES;
/** What an entry counts beside its texts. */
const ENTRY_BYTES = 400;

export class WriteBuffer {
  #entries: Entry[] = [];
  #bytes = 0;

  get empty(): boolean {
    return this.#bytes === 0;
  }

  /** It is worth emptying, at a moment when nobody waits for that. */
  get ripe(): boolean {
    return this.#bytes >= RIPE_BYTES;
  }

  /** True where it is full now. */
  add(entry: Entry): boolean {
    this.#entries.push(entry);
    this.#bytes += ENTRY_BYTES + textSizeOf(entry);
    return this.#bytes >= FULL_BYTES;
  }

  /** All of them, oldest first; it is empty afterwards. */
  take(): readonly Entry[] {
    const entries = this.#entries;
    this.#entries = [];
    this.#bytes = 0;
    return entries;
  }
}
