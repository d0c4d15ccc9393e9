/**
 * Copies a database's live rows into a new file, a few at a time, while commits continue.
 *
 * Rows are copied in order of side and key. A write to a row that the copy has passed goes to both
 * files; any other is picked up later. So the copy ends however fast the node writes. The new file
 * is not trusted until it is complete and synced. It has no journal, and any failure discards it.
 */

import { Database } from "bun:sqlite";
import { chmodSync } from "node:fs";
import { syncPath } from "#base/files/drive.ts";
import { createPrivate, modeLike } from "#base/files/private.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import { entrySizeOf } from "../../entries/formats/packed-entry.ts";
import { compareKeys } from "../../entries/keys/key-order.ts";
import { removeUnfinished, unfinishedPathOf } from "../database/data-directory.ts";
import { EntryTable, ROW_BYTES } from "../database/entry-table.ts";
import type { Mirror, Tables } from "../database/tables.ts";
import { CachedFile } from "../disk/cached-file.ts";
import type { Deferral } from "../disk/deferral.ts";
import { despiteFailingDisk, throwIfBug } from "../disk/disk-error.ts";
import { writeMilestone } from "../formats/milestone.ts";
import { createTables, NODE_SCHEMA, setVersion } from "../formats/schema.ts";
import { createStampTable, newRun, writeStamp } from "../formats/stamp.ts";

/** How much one step copies, which takes a few tenths of a millisecond. */
const STEP_BYTES = 8 * 1024;
/**
 * The new file is synced whenever this many bytes have been copied, so that each sync is short.
 * Commits that are mirrored to the new file do not count toward this limit. If they did, every step
 * under load would be a sync, and no step would copy rows.
 */
const SYNC_EVERY_BYTES = 256 * 1024;
/** The tables other than the entries, which are small enough to copy in the last step. */
const SMALL_TABLES = ["groups", "sides", "log"];

export class Rewrite implements Mirror {
  readonly #source: Tables;
  readonly #sourcePath: string;
  readonly #deferral: Deferral;
  /** Syncs the new file in place of SQLite, if syncs were deferred when the rewrite began. */
  #file: CachedFile | undefined;
  /** Undefined once the rewrite has ended. */
  #target: { readonly database: Database; readonly rows: EntryTable } | undefined;
  /** The last row copied. Null stands for the start of the side. */
  #side = 0;
  #key: string | null = null;
  #unsyncedBytes = 0;
  /** The error with which a mirrored write or a sync of the new file has failed. */
  #failure: unknown;

  constructor(source: Tables, sourcePath: string, deferral: Deferral) {
    this.#deferral = deferral;
    this.#source = source;
    this.#sourcePath = sourcePath;
    removeUnfinished(sourcePath);
    createPrivate(unfinishedPathOf(sourcePath));
    const database = new Database(unfinishedPathOf(sourcePath), { create: true, readwrite: true });
    try {
      chmodSync(database.filename, modeLike(sourcePath));
      database.run("PRAGMA locking_mode = EXCLUSIVE");
      database.run("PRAGMA journal_mode = OFF");
      database.run(`PRAGMA synchronous = ${deferral.isOn() ? "OFF" : "FULL"}`);
      if (deferral.isOn()) this.#file = new CachedFile(database.filename);
      database.run("BEGIN");
      createTables(database, NODE_SCHEMA);
      // Create the stamp's table first, near the start of the file. A tool that copies the file in
      // use then reads the stamp before any rows that change later.
      createStampTable(database);
      this.#target = { database, rows: new EntryTable(database) };
    } catch (error) {
      database.close(true);
      this.#file?.close();
      removeUnfinished(sourcePath);
      throw error;
    }
    source.mirror = this;
  }

  get isSyncing(): boolean {
    return this.#file?.isSyncing === true;
  }

  /** Whether the rewrite can continue. Throws the error that ended it, if the new file failed. */
  isActive(): boolean {
    if (this.#failure !== undefined) throw this.#failure;
    return this.#target !== undefined;
  }

  /** Copies a few rows of these sides, in ascending order. Returns false when none are left. */
  step(sides: readonly number[]): boolean {
    const side = sides.find((each) => each >= this.#side);
    if (this.#target === undefined) return false;
    const { database, rows } = this.#target;
    if (side !== this.#side) this.#startSide(side ?? Number.POSITIVE_INFINITY);
    if (side === undefined) return false;
    if (this.#unsyncedBytes >= SYNC_EVERY_BYTES) {
      database.run("COMMIT; BEGIN");
      this.#file?.syncInBackground((error) => {
        if (error) this.#failure ??= error;
        this.#deferral.syncEnded();
      });
      this.#unsyncedBytes = 0;
      return true;
    }
    const page = this.#source.rows.page(side, this.#key, STEP_BYTES);
    for (const entry of page) {
      rows.put(side, entry.key, entry);
      this.#key = entry.key;
      this.#unsyncedBytes += entrySizeOf(entry) + ROW_BYTES;
    }
    if (page.length === 0) this.#startSide(side + 1);
    return true;
  }

  /**
   * Completes the new file and makes it durable. Until the next transaction, the file equals the
   * database, except that it lacks the rows of replaced or abandoned snapshots.
   */
  finish(): void {
    if (this.#target === undefined) return;
    const { database } = this.#target;
    for (const table of SMALL_TABLES) {
      for (const row of this.#source.dump(table)) {
        database.query(`INSERT INTO ${table} VALUES (${row.map(() => "?")})`).run(...row);
      }
    }
    const { milestone, version } = this.#source;
    setVersion(database, version);
    if (milestone !== undefined) writeMilestone(database, milestone);
    // Give the new file a new run ID, so that the old file's WAL is never applied to it. The pages
    // of the two files differ.
    const { stamp } = this.#source.transactions;
    writeStamp(database, stamp, { run: newRun(), log: stamp.log });
    database.run("COMMIT");
    this.#file?.syncNow();
    // Switch to WAL mode before the rename. Doing it afterward would need a rollback journal under
    // the database's own name.
    database.run("PRAGMA journal_mode = WAL");
    this.#end();
    syncPath(unfinishedPathOf(this.#sourcePath));
  }

  /** Removes the new file, unless it has been renamed. It throws no error of the disk. */
  cancel(): void {
    // The next rewrite or start removes the file, or reports why it can't.
    despiteFailingDisk(() => {
      this.#end();
      removeUnfinished(this.#sourcePath);
    });
  }

  put(side: number, key: string, entry: Entry): void {
    this.#source.rows.put(side, key, entry);
    this.#repeat(side, key, (rows) => rows.put(side, key, entry));
  }

  putUnlessNewer(side: number, key: string, entry: Entry): void {
    this.#source.rows.putUnlessNewer(side, key, entry);
    this.#repeat(side, key, (rows) => rows.putUnlessNewer(side, key, entry));
  }

  remove(side: number, key: string): void {
    this.#source.rows.remove(side, key);
    this.#repeat(side, key, (rows) => rows.remove(side, key));
  }

  /**
   * Repeats a write in the new file if its row has already been copied. A failure in the new file
   * must not fail the commit, so it is kept for `isActive` to report later.
   */
  #repeat(side: number, key: string, write: (rows: EntryTable) => void): void {
    const isPassed =
      side === this.#side
        ? this.#key !== null && compareKeys(key, this.#key) <= 0
        : side < this.#side;
    if (!isPassed || this.#target === undefined) return;
    try {
      write(this.#target.rows);
    } catch (error) {
      throwIfBug(error);
      this.#failure = error;
      this.cancel();
    }
  }

  #startSide(side: number): void {
    this.#side = side;
    this.#key = null;
  }

  #end(): void {
    const target = this.#target;
    if (target === undefined) return;
    this.#target = undefined;
    this.#source.mirror = undefined;
    this.#file?.close();
    target.database.close(true);
  }
}
