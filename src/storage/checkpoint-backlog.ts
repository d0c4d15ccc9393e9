/**
 * The changes in a log span that the tables lack: each key's last entry and each group's record.
 * Packed entries stay packed. The messages that they keep alive are about as large as the span.
 */
import type { Entry } from "../entries/entry.ts";
import type { LoggedChange } from "./log-record.ts";

/** Entries by key. Undefined means that the key was removed. */
export type Rows = Map<string, Entry | undefined>;

export class CheckpointBacklog {
  /** By side. */
  readonly rows = new Map<number, Rows>();
  /** Group records as JSON, by group. */
  readonly records = new Map<number, string>();

  /** Whether there is nothing to checkpoint. */
  get empty(): boolean {
    return this.rows.size === 0 && this.records.size === 0;
  }

  /** Adds a change. Later changes replace earlier ones. */
  add({ group, side, forgotten, entries, record }: LoggedChange): void {
    if (forgotten.length + entries.length > 0) {
      const rows = this.#rowsOf(side);
      for (const key of forgotten) rows.set(key, undefined);
      for (const entry of entries) rows.set(entry.key, entry);
    }
    if (record !== undefined) this.records.set(group, record);
  }

  #rowsOf(side: number): Rows {
    let rows = this.rows.get(side);
    if (rows === undefined) {
      rows = new Map();
      this.rows.set(side, rows);
    }
    return rows;
  }
}
