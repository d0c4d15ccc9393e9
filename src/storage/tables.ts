/** Reads and writes the rows of a node's database. */
import type { Database, Statement } from "bun:sqlite";
import type { Entry } from "../entries/entry.ts";
import { entryChecksum, logChecksum, recordChecksum } from "./checksum.ts";
import { DamagedRow } from "./disk-error.ts";
import type { LogStart } from "./log-record.ts";
import { Transactions } from "./transactions.ts";

/** How many entries are read at once: few queries, but no second copy of everything in memory. */
const PAGE_ENTRIES = 1_000;

type EntryBindings = [number, string, string | null, number, number, number];
type EntryColumns = [string, string | null, number, number, number];
type RecordColumns = [number, string, number];
type LogColumns = [number, number, number, number];

export class Tables {
  readonly #database: Database;
  readonly transactions: Transactions;
  // Created with `query`, so that closing the database finalizes them.
  readonly #put: Statement<void, EntryBindings>;
  readonly #putUnlessNewer: Statement<void, EntryBindings>;
  readonly #remove: Statement<void, [number, string]>;
  readonly #putRecord: Statement<void, RecordColumns>;
  readonly #records: Statement<unknown, []>;
  readonly #page: Statement<unknown, [number, string, number]>;
  readonly #putLog: Statement<void, LogColumns>;
  readonly #removeLog: Statement<void, []>;
  readonly #log: Statement<unknown, []>;

  /** See `DatabaseOptions` for `checkpointPages`. */
  constructor(database: Database, checkpointPages?: number) {
    this.#database = database;
    this.transactions = new Transactions(database, checkpointPages);
    // One statement per entry is faster than multi-row inserts or having SQLite unpack JSON.
    const entry = "INTO entries (side, key, value, epoch, sequence, checksum)";
    this.#put = database.query(`REPLACE ${entry} VALUES (?1, ?2, ?3, ?4, ?5, ?6)`);
    this.#putUnlessNewer = database.query(
      `INSERT ${entry} VALUES (?1, ?2, ?3, ?4, ?5, ?6)
       ON CONFLICT DO UPDATE SET value = excluded.value, epoch = excluded.epoch,
         sequence = excluded.sequence, checksum = excluded.checksum
       WHERE (excluded.epoch, excluded.sequence) >= (entries.epoch, entries.sequence)`,
    );
    this.#remove = database.query("DELETE FROM entries WHERE side = ?1 AND key = ?2");
    this.#putRecord = database.query(
      "REPLACE INTO groups (group_id, record, checksum) VALUES (?1, ?2, ?3)",
    );
    this.#records = database.query(
      "SELECT group_id, record, checksum FROM groups ORDER BY group_id",
    );
    this.#page = database.query(
      `SELECT key, value, epoch, sequence, checksum FROM entries
       WHERE side = ?1 AND key >= ?2 ORDER BY key LIMIT ${PAGE_ENTRIES} OFFSET ?3`,
    );
    this.#putLog = database.query(
      "REPLACE INTO log (id, salt, span, number, checksum) VALUES (0, ?1, ?2, ?3, ?4)",
    );
    this.#removeLog = database.query("DELETE FROM log");
    this.#log = database.query("SELECT salt, span, number, checksum FROM log");
  }

  /** See `Transactions.run`. */
  transaction(work: () => void, options: { readonly synced: boolean }): void {
    this.transactions.run(work, options);
  }

  /** Stores an entry on a side, replacing any existing one. */
  put(side: number, entry: Entry): void {
    const { key, value, epoch, sequence } = entry;
    this.#put.run(side, key, value ?? null, epoch, sequence, entryChecksum(side, entry));
  }

  /** Stores an entry on a side, unless a newer one is already there. */
  putUnlessNewer(side: number, entry: Entry): void {
    const { key, value, epoch, sequence } = entry;
    const checksum = entryChecksum(side, entry);
    this.#putUnlessNewer.run(side, key, value ?? null, epoch, sequence, checksum);
  }

  remove(side: number, key: string): void {
    this.#remove.run(side, key);
  }

  /** Stores a group record's JSON. */
  putRecord(group: number, text: string): void {
    this.#putRecord.run(group, text, recordChecksum(group, text));
  }

  *records(): Generator<{ readonly group: number; readonly text: string }> {
    for (const [group, text, checksum] of this.#records.values() as RecordColumns[]) {
      if (recordChecksum(group, text) !== checksum) {
        throw new DamagedRow(`the record of group ${group}`);
      }
      yield { group, text };
    }
  }

  /** Yields all entries on a side. */
  *entries(side: number): Generator<Entry> {
    let after = "";
    let skipped = 0;
    for (;;) {
      const page = this.#page.values(side, after, skipped) as EntryColumns[];
      for (const [key, text, epoch, sequence, checksum] of page) {
        const entry: Entry = { key, value: text ?? undefined, epoch, sequence };
        if (entryChecksum(side, entry) !== checksum) {
          throw new DamagedRow(`the entry for the key ${JSON.stringify(key)}`);
        }
        yield entry;
        after = key;
      }
      if (page.length < PAGE_ENTRIES) return;
      skipped = 1;
    }
  }

  /** Where the part of the log that is not checkpointed starts. Undefined if there is no log. */
  get log(): LogStart | undefined {
    const row = this.#log.values()[0] as LogColumns | undefined;
    if (row === undefined) return undefined;
    const [salt, span, number, checksum] = row;
    const start = { salt, span, number };
    if (logChecksum(start) !== checksum) throw new DamagedRow("the row in the log table");
    return start;
  }

  set log(start: LogStart | undefined) {
    if (start === undefined) {
      this.#removeLog.run();
    } else {
      this.#putLog.run(start.salt, start.span, start.number, logChecksum(start));
    }
  }

  /** The size of the database file in bytes. */
  get bytes(): number {
    const [[bytes]] = this.#database
      .query("SELECT page_count * page_size FROM pragma_page_count, pragma_page_size")
      .values() as [[number]];
    return bytes;
  }
}
