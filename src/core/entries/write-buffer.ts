/**
 * A replica's newest entries, which are not in its store yet.
 *
 * An entry that is newer than all others replaces whatever is stored for its key, so it can be
 * buffered without looking the key up. The entries of one event loop turn are stored together,
 * after that turn's messages are sent and before the next read. The messages thus do not wait for
 * the store, and the store's code and data are loaded into the CPU cache only once.
 */
import { type Entry, ReceivedEntry } from "./formats/entry.ts";
import { entrySizeOf } from "./formats/packed-entry.ts";
import { IndexedStore } from "./indexed-store.ts";

/**
 * The size at which the buffer is emptied into the store, even within a turn. It is about 500
 * entries of 100 bytes.
 */
const FULL_BYTES = 256 * 1024;
/** The size counted for an entry on top of its key and value. */
const ENTRY_BYTES = 400;

export class WriteBuffer {
  /** How often `keepOnly` has replaced the store. */
  replacements = 0;
  #data = new IndexedStore();
  #entries: Entry[] = [];
  #bytes = 0;
  #hasExpiry = false;

  /**
   * The store, after the buffer was emptied into it. This is the only way to reach the store, so
   * that no reader can miss a buffered entry.
   */
  get data(): IndexedStore {
    if (this.#bytes > 0) this.#moveToStore();
    return this.#data;
  }

  /** Whether a watcher or a walk must see each entry as it arrives. */
  get isObserved(): boolean {
    return this.#data.recent !== undefined || this.#data.walks.size > 0;
  }

  /**
   * How many client keys have a TTL. Every write asks, so the buffer is emptied only if the answer
   * may be above 0.
   */
  get expiringKeys(): number {
    if (!this.#hasExpiry && this.#data.live.expiringKeys === 0) return 0;
    return this.data.live.expiringKeys;
  }

  add(entry: Entry): void {
    this.#entries.push(entry);
    this.#hasExpiry ||= entry.expiresAtMs !== undefined;
    this.#bytes += ENTRY_BYTES + entrySizeOf(entry);
    // A received value is in the CPU cache now, and may be freed before this buffer is emptied.
    if (this.#bytes >= FULL_BYTES || entry instanceof ReceivedEntry) this.#moveToStore();
  }

  /**
   * Replaces the store with one that has only the entries that have survived a flush of databases.
   */
  keepOnly(survivors: readonly Entry[]): void {
    this.#data = this.data.withOnly(survivors);
    this.replacements += 1;
  }

  prefetch(entries: readonly Entry[]): void {
    this.#data.store.prefetch(entries);
  }

  #moveToStore(): void {
    const entries = this.#entries;
    this.#entries = [];
    this.#hasExpiry = false;
    this.#bytes = 0;
    if (entries.length > 1) this.prefetch(entries);
    for (const entry of entries) this.#data.put(entry);
  }
}
