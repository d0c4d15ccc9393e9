/**
 * The changes in a log span that the tables lack: each key's last entry and each group's record.
 *
 * Small entries are packed, as in a replica. As objects they would take three times the memory,
 * and live long enough that only a full garbage collection frees them. A span that will probably go
 * into block files is kept as raw records instead, which are packed only if rows are needed.
 */
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import type { SpanChanges } from "../../contracts/interfaces/file-checkpoint.ts";
import { type Entry, ReceivedEntry } from "../../entries/formats/entry.ts";
import { entrySizeOf } from "../../entries/formats/packed-entry.ts";
import { EntryStore } from "../../entries/store/entry-store.ts";
import { NO_RECORD } from "../../entries/store/places.ts";
import { type Connected, putRecord, removeRow } from "../database/group-changes.ts";
import type { LoggedChange } from "../formats/log-record.ts";
import { RawRecords } from "./raw-records.ts";

/**
 * Entries up to this size are copied into the packed store. A larger entry is kept as an object,
 * because copying it would cost more than keeping the object.
 */
const PACKED_BYTES_MAX = 1_024;
/** An epoch that no real entry has. It marks the placeholder for a large entry or for a removal. */
const PLACEHOLDER = -1;

export class CheckpointBacklog {
  /** The groups whose entries have changed. */
  readonly changes = new Map<number, SpanChanges>();
  /** Group records as JSON, by group. */
  readonly records = new Map<number, string>();
  /** How many entries and removals were added, including those that later ones have replaced. */
  added = 0;
  readonly #rows = new Map<number, BacklogRows>();
  /** The records that are not in `#rows` yet. */
  #raw: RawRecords | undefined;

  constructor(raw?: RawRecords) {
    this.#raw = raw;
  }

  /** Whether there is nothing to checkpoint. */
  get empty(): boolean {
    return this.changes.size === 0 && this.records.size === 0;
  }

  get isRaw(): boolean {
    return this.#raw !== undefined;
  }

  /** The changed rows, by group. To avoid a long pause, run `packing` first. */
  get rows(): ReadonlyMap<number, BacklogRows> {
    if (this.isRaw) runAtOnce(this.packing());
    return this.#rows;
  }

  /** Returns the changed rows of all other groups. */
  without(groups: readonly number[]): Map<number, BacklogRows> {
    const others = this.changes.keys().filter((group) => !groups.includes(group));
    return new Map(others.map((group) => [group, this.rows.get(group) as BacklogRows]));
  }

  /** Adds a commit, whose record a raw backlog needs. Later changes replace earlier ones. */
  add(commit: readonly LoggedChange[], encoded?: Buffer): void {
    for (const { group, forgotten, entries, record } of commit) {
      if (record !== undefined) this.records.set(group, record);
      if (forgotten.length + entries.length === 0) continue;
      const changes = this.changes.getOrInsertComputed(group, noChanges);
      changes.firstSequence = Math.min(changes.firstSequence, entries[0]?.sequence ?? Infinity);
      changes.removals += forgotten.length;
      this.added += forgotten.length + entries.length;
    }
    if (this.#raw === undefined) this.#pack(commit);
    else this.#raw.add(encoded as Buffer);
  }

  /** Packs the raw records one by one, and yields the number of changes in each. */
  *packing(): Generator<number> {
    for (let commit = this.#raw?.take(); commit !== undefined; commit = this.#raw?.take()) {
      yield this.#pack(commit);
    }
    this.#raw = undefined;
  }

  /** Returns a raw backlog for the next span. */
  nextRaw(): CheckpointBacklog {
    return new CheckpointBacklog(this.#raw?.next() ?? new RawRecords());
  }

  /** Frees the memory of a span that went into block files. */
  free(): void {
    this.#raw?.free();
  }

  has(group: number, key: string): boolean {
    return (this.rows.get(group)?.store.find(key) ?? NO_RECORD) !== NO_RECORD;
  }

  /** Writes the latest changes of these keys to the tables. */
  write(connected: Connected, group: number, keys: readonly string[]): void {
    const rows = this.rows.get(group) as BacklogRows;
    const side = connected.sides.current(group);
    for (const key of keys) {
      const entry = rows.entryAt(rows.store.find(key));
      if (entry === undefined) removeRow(connected, group, key);
      else connected.tables.writer.put(side, key, entry);
    }
  }

  writeRecords(connected: Connected): void {
    for (const [group, text] of this.records) putRecord(connected, group, text);
  }

  #pack(commit: readonly LoggedChange[]): number {
    let count = 0;
    for (const { group, forgotten, entries } of commit) {
      if (forgotten.length + entries.length === 0) continue;
      const rows = this.#rows.getOrInsertComputed(group, () => new BacklogRows());
      for (const key of forgotten) rows.remove(key);
      for (const entry of entries) rows.put(entry);
      count += forgotten.length + entries.length;
    }
    return count;
  }
}

function noChanges(): SpanChanges {
  return { firstSequence: Number.POSITIVE_INFINITY, removals: 0 };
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
