/** Reads and writes the rows of a node's database. */
import type { Database, Statement } from "bun:sqlite";
import { sealedRows, withSealedRows } from "../compat/sealed-rows.ts";
import { BODY_ROWS } from "./body-rows.ts";
import { logChecksum, recordChecksum } from "./checksum.ts";
import { DamagedRow } from "./disk-error.ts";
import { type EntryRows, EntryTable } from "./entry-table.ts";
import type { LogStart } from "./log-record.ts";
import { BODY_VERSION, NODE_SCHEMA, raise, versionOf } from "./schema.ts";
import { Transactions } from "./transactions.ts";

type RecordColumns = [number, string, number];
type LogColumns = [number, number, number, number];

export class Tables {
  readonly #database: Database;
  readonly transactions: Transactions;
  // Created with `query`, so that closing the database finalizes them.
  readonly #putRecord: Statement<void, RecordColumns>;
  readonly #records: Statement<unknown, []>;
  readonly #putLog: Statement<void, LogColumns>;
  readonly #removeLog: Statement<void, []>;
  readonly #log: Statement<unknown, []>;
  // These two are read when needed, and forgotten whenever the schema may have changed.
  #version: number | undefined;
  #rows: EntryRows | undefined;

  /** See `DatabaseOptions` for `checkpointPages`. */
  constructor(database: Database, checkpointPages?: number) {
    this.#database = database;
    this.transactions = new Transactions(database, checkpointPages);
    this.#putRecord = database.query(
      "REPLACE INTO groups (group_id, record, checksum) VALUES (?1, ?2, ?3)",
    );
    this.#records = database.query(
      "SELECT group_id, record, checksum FROM groups ORDER BY group_id",
    );
    this.#putLog = database.query(
      "REPLACE INTO log (id, salt, span, number, checksum) VALUES (0, ?1, ?2, ?3, ?4)",
    );
    this.#removeLog = database.query("DELETE FROM log");
    this.#log = database.query("SELECT salt, span, number, checksum FROM log");
  }

  /** See `Transactions.run`. */
  transaction(work: () => void, options: { readonly synced: boolean }): void {
    try {
      this.transactions.run(work, options);
    } catch (error) {
      this.#forgetSchema();
      throw error;
    }
  }

  /** The file's format version. */
  get version(): number {
    this.#version ??= versionOf(this.#database);
    return this.#version;
  }

  /** Migrates the file to that version within the current transaction. */
  raise(version: number): void {
    this.#forgetSchema();
    raise(this.#database, NODE_SCHEMA, version);
  }

  /** The entries, in the format of the file's version. */
  get rows(): EntryRows {
    const database = this.#database;
    this.#rows ??=
      this.version < BODY_VERSION
        ? sealedRows(database)
        : withSealedRows(database, new EntryTable(database, BODY_ROWS));
    return this.#rows;
  }

  #forgetSchema(): void {
    this.#version = undefined;
    this.#rows = undefined;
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
