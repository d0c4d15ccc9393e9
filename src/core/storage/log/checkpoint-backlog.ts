/**
 * The changes in a log span that the tables lack: each key's last entry and each group's record.
 *
 * Small entries are packed, as in a replica. As objects they would take three times the memory,
 * and live long enough that only a full garbage collection frees them.
 */
import { type Entry, ReceivedEntry } from "../../entries/formats/entry.ts";
import { entrySizeOf } from "../../entries/formats/packed-entry.ts";
import { EntryStore } from "../../entries/store/entry-store.ts";
import { NO_RECORD } from "../../entries/store/places.ts";
import type { RowStatements } from "../database/tables.ts";
import type { LoggedChange } from "../formats/log-record.ts";

/**
 * Entries up to this size are copied into the packed store. A larger entry is kept as an object,
 * because copying it would cost more than keeping the object.
 */
const PACKED_BYTES_MAX = 1_024;
/** An epoch that no real entry has. It marks the placeholder for a large entry or for a removal. */
const PLACEHOLDER = -1;

export class CheckpointBacklog {
  /** The changed rows, by side (the numbered set of a group's entries that they belong to). */
  readonly rows = new Map<number, BacklogRows>();
  /** Group records as JSON, by group. */
  readonly records = new Map<number, string>();

  /** Whether there is nothing to checkpoint. */
  get empty(): boolean {
    return this.rows.size === 0 && this.records.size === 0;
  }

  /**
   * Returns a copy without the rows of these sides. The other rows are shared with the original.
   */
  without(sides: readonly number[]): CheckpointBacklog {
    const copy = new CheckpointBacklog();
    for (const [side, rows] of this.rows) if (!sides.includes(side)) copy.rows.set(side, rows);
    for (const [group, text] of this.records) copy.records.set(group, text);
    return copy;
  }

  /** Adds a change. Later changes replace earlier ones. */
  add({ group, side, forgotten, entries, record }: LoggedChange): void {
    if (forgotten.length + entries.length > 0) {
      const rows = this.rows.getOrInsertComputed(side, () => new BacklogRows());
      for (const key of forgotten) rows.remove(key);
      for (const entry of entries) rows.put(entry);
    }
    if (record !== undefined) this.records.set(group, record);
  }

  has(side: number, key: string): boolean {
    return (this.rows.get(side)?.store.find(key) ?? NO_RECORD) !== NO_RECORD;
  }

  /** Writes the latest changes of these keys to the tables. */
  write(writer: RowStatements, side: number, keys: readonly string[]): void {
    const rows = this.rows.get(side) as BacklogRows;
    for (const key of keys) {
      const entry = rows.entryAt(rows.store.find(key));
      if (entry === undefined) writer.remove(side, key);
      else writer.put(side, key, entry);
    }
  }
}

export class BacklogRows {
  /** The packed entries. Their record numbers run from 1 to the store's size. */
  readonly store = new EntryStore();
  /** The total length of the keys. */
  keyBytes = 0;
  /** The entries that are too large to pack, by the record number of their placeholder. */
  readonly #large = new Map<number, Entry>();

  constructor() {
    // This setting keeps the store from maintaining a sorted index of keys. Sorting them once, for
    // the checkpoint, costs less.
    this.store.loadOrder = "random";
  }

  put(entry: Entry): void {
    // The buffers of a received value are freed after this commit.
    if (entrySizeOf(entry) <= PACKED_BYTES_MAX || entry instanceof ReceivedEntry) this.#pack(entry);
    else this.#large.set(this.#pack(placeholderFor(entry.key)), entry);
  }

  remove(key: string): void {
    this.#pack(placeholderFor(key));
  }

  /** Undefined if the key was removed. The entry is valid until the next change. */
  entryAt(number: number): Entry | undefined {
    const { records } = this.store;
    return records.epoch(number) === PLACEHOLDER ? this.#large.get(number) : records.packed(number);
  }

  #pack(entry: Entry): number {
    const { store } = this;
    const current = store.findFor(entry);
    const number = store.put(entry, current);
    if (current === NO_RECORD) this.keyBytes += store.records.keyBytes(number);
    else this.#large.delete(number);
    return number;
  }
}

function placeholderFor(key: string): Entry {
  return { key, value: undefined, epoch: PLACEHOLDER, sequence: 0 };
}
