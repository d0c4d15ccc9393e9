/**
 * A replica's newest entries, which are not in its store yet.
 *
 * An entry that is newer than all others always wins, so it can be buffered without a lookup. A
 * turn's entries are stored together, after its messages are sent and before the next read. That
 * keeps the store off the latency path, and loads its code and data into the cache only once.
 */
import type { Entry } from "./entry.ts";
import { sizeOf } from "./packed-entry.ts";

/** About 500 entries of 100 bytes. A turn with more flushes whenever the buffer fills. */
const FULL_BYTES = 256 * 1024;
/** The size counted for an entry on top of its key and value. */
const ENTRY_BYTES = 400;

export class WriteBuffer {
  #entries: Entry[] = [];
  #bytes = 0;

  get empty(): boolean {
    return this.#bytes === 0;
  }

  /** Returns true if the buffer is now full. */
  add(entry: Entry): boolean {
    this.#entries.push(entry);
    this.#bytes += ENTRY_BYTES + sizeOf(entry);
    return this.#bytes >= FULL_BYTES;
  }

  /** Empties the buffer and returns its entries, oldest first. */
  take(): readonly Entry[] {
    const entries = this.#entries;
    this.#entries = [];
    this.#bytes = 0;
    return entries;
  }
}
