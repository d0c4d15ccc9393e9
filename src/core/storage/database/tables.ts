/**
 * Reads and writes the rows of a node's database.
 *
 * Every row has a checksum. SQLite checks its own structure and its WAL frames, but not the bytes
 * of a row in the database file, so a value with a flipped bit would be served as if a client had
 * written it. The checksum is zlib's CRC-32, so any tool can recompute it.
 */

import type { Database, SQLQueryBindings, Statement } from "bun:sqlite";
import { crc32 } from "node:zlib";
import type { Version } from "../../entries/formats/version.ts";
import { DamagedRow } from "../disk/disk-error.ts";
import type { LogStart } from "../formats/log-record.ts";
import { type Milestone, readMilestone, writeMilestone } from "../formats/milestone.ts";
import { readPragma, setVersion, versionOf } from "../formats/schema.ts";
import { EntryTable } from "./entry-table.ts";
import { type ConnectionOptions, type TransactionOptions, Transactions } from "./transactions.ts";

type RecordColumns = [number, string, number];
type LogColumns = [number, number, number, number];

/**
 * The statements that put and remove single entries. The bulk deletion of unused rows is not among
 * them.
 */
export type RowStatements = Pick<EntryTable, "put" | "putUnlessNewer" | "remove">;

/** Writes to the tables, and repeats the writes in a copy of them (see rewrite.ts). */
export interface Mirror extends RowStatements {
  /** Whether another thread is syncing the copy. */
  readonly isSyncing: boolean;
  /** Called after a rollback, which the copy can't follow. */
  cancel(): void;
}

export class Tables {
  readonly #database: Database;
  readonly transactions: Transactions;
  // Created with `query`, so that closing the database finalizes them.
  readonly #putRecord: Statement<void, RecordColumns>;
  readonly #records: Statement<unknown, []>;
  readonly #putLog: Statement<void, LogColumns>;
  readonly #removeLog: Statement<void, []>;
  readonly #log: Statement<unknown, []>;
  #rows: EntryTable | undefined;
  /** Set while compaction copies the database to a new file, which must get each write too. */
  mirror: Mirror | undefined;
  onRollback = (): void => {};

  constructor(database: Database, options?: ConnectionOptions) {
    this.#database = database;
    this.transactions = new Transactions(database, options);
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

  /** Runs `work` atomically. With `options.synced`, its changes are durable on return. */
  transaction(work: () => void, options: TransactionOptions): void {
    try {
      this.transactions.run(work, options);
    } catch (error) {
      this.mirror?.cancel();
      this.onRollback();
      throw error;
    }
  }

  /** Prepared at the first use, because a migration may have to create the table first. */
  get rows(): EntryTable {
    this.#rows ??= new EntryTable(this.#database);
    return this.#rows;
  }

  /**
   * The statements for writing entries. Unlike `rows`, they also reach the new file of a rewrite.
   */
  get writer(): RowStatements {
    return this.mirror ?? this.rows;
  }

  /** Searches in short steps for a row of this epoch with a higher sequence number. */
  *findingRowAfter(side: number, { epoch, sequence }: Version): Generator<undefined, boolean> {
    using step = this.#database.prepare(
      `SELECT max(id), max(is_later) FROM (
         SELECT rowid AS id, side = ?1 AND epoch = ?2 AND sequence > ?3 AS is_later
         FROM entries WHERE rowid > ?4 ORDER BY rowid LIMIT 1000)`,
    );
    for (let after = 0; ; yield) {
      const [[last, isLater]] = step.values(side, epoch, sequence, after) as [(number | null)[]];
      if (!last || isLater) return Boolean(isLater);
      after = last;
    }
  }

  /** All rows of a small table. */
  dump(table: string): SQLQueryBindings[][] {
    return this.#database.query(`SELECT * FROM ${table}`).values();
  }

  get version(): number {
    return versionOf(this.#database);
  }

  raiseVersion(version: number): void {
    if (version > this.version) setVersion(this.#database, version);
  }

  putRecord(group: number, text: string): void {
    this.#putRecord.run(group, text, crc32(text, group));
  }

  *records(): Generator<{ readonly group: number; readonly text: string }> {
    for (const [group, text, checksum] of this.#records.values() as RecordColumns[]) {
      if (crc32(text, group) !== checksum) {
        throw new DamagedRow(`the record of group ${group}`);
      }
      yield { group, text };
    }
  }

  recordOf(group: number): string | undefined {
    return this.records().find((record) => record.group === group)?.text;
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

  get milestone(): Milestone | undefined {
    return readMilestone(this.#database);
  }

  putMilestone(milestone: Milestone): void {
    writeMilestone(this.#database, milestone);
  }

  get bytes(): number {
    return this.#bytesOf("page_count");
  }

  get freeBytes(): number {
    return this.#bytesOf("freelist_count");
  }

  #bytesOf(pages: string): number {
    const read = (pragma: string) => Number(readPragma(this.#database, pragma));
    return read(pages) * read("page_size");
  }
}

function logChecksum({ salt, span, number }: LogStart): number {
  return crc32(`log ${salt} ${span} ${number}`);
}
