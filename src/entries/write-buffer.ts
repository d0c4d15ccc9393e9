/**
 * The newest entries of a replica, which are not in its store yet.
 *
 * An entry that is newer than all others wins at its key whatever stands there, so to hold it takes
 * no look-up. Those of a turn are put in together, after its messages have left and before the next
 * read. Nobody waits for the store then, and its code and data are fetched into the cache once.
 */
import type { Entry } from "./entry.ts";
import { textSizeOf } from "./packed-entry.ts";

/** Some 500 entries of 100 bytes; a turn that brings more puts them in as they come. */
const FULL_BYTES = 256 * 1024;
/** What an entry counts beside its texts. */
const ENTRY_BYTES = 400;

export class WriteBuffer {
  #entries: Entry[] = [];
  #bytes = 0;

  get empty(): boolean {
    return this.#bytes === 0;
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
