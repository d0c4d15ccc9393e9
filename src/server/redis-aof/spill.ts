/**
 * The spill: a temporary SQLite file for the keys of a replay that do not fit in memory. It has
 * each key's records and deferred commands, in order, and disappears with the process.
 */

import { Database, SQLiteError } from "bun:sqlite";
import { randomUUID } from "node:crypto";
import { closeSync, openSync, rmSync } from "node:fs";
import { join } from "node:path";
import { removeIfPresent } from "#base/tolerate.ts";
import { databaseOf } from "#core/entries/keys/databases.ts";
import { KeyFilter } from "./key-filter.ts";

/** Keys and items are JSON, which can hold any string. */
const SCHEMA = `
  PRAGMA journal_mode = OFF;
  PRAGMA synchronous = OFF;
  PRAGMA locking_mode = EXCLUSIVE;
  PRAGMA cache_size = -16384;
  CREATE TABLE items (db, key, deferred, item);
  CREATE INDEX by_key ON items (db, key);
  BEGIN`;

/** Garbage is collected after this many bytes of rows, or the runtime would keep a million rows. */
const GARBAGE_BYTES_MAX = 16 * 1024 * 1024;
const NAME_PREFIX = "kvnode-replay-";
/** Windows can't remove a file while it is open. */
const REMOVES_OPEN_FILES = process.platform !== "win32";

interface Row {
  readonly rowid: number;
  readonly key: string;
  readonly item: string;
}

export function isSpillError(error: unknown): error is Error {
  if (error instanceof SQLiteError) return true;
  return error instanceof Error && "path" in error && String(error.path).includes(NAME_PREFIX);
}

export class Spill<Item> {
  readonly #path: string;
  readonly #db: Database;
  readonly #keys = new KeyFilter();

  constructor(directory: string) {
    this.#path = join(directory, NAME_PREFIX + randomUUID());
    closeSync(openSync(this.#path, "wx", 0o600));
    try {
      this.#db = new Database(this.#path);
      this.#db.run(SCHEMA);
    } finally {
      if (REMOVES_OPEN_FILES) rmSync(this.#path);
    }
  }

  mayHave(key: string): boolean {
    return this.#keys.has(key);
  }

  add(key: string, item: Item, isDeferred = false): void {
    this.#keys.add(key);
    const insert = this.#db.query("INSERT INTO items VALUES (?, ?, ?, ?)");
    insert.run(databaseOf(key), JSON.stringify(key), isDeferred, JSON.stringify(item));
  }

  /** Yields the key's items, and then removes them. */
  *take(key: string): Generator<Item> {
    const select = "SELECT item FROM items WHERE db = ? AND key = ? ORDER BY rowid";
    const where = [databaseOf(key), JSON.stringify(key)];
    for (const { item } of this.#db.query<Row, typeof where>(select).iterate(...where)) {
      yield JSON.parse(item);
    }
    this.#db.query("DELETE FROM items WHERE db = ? AND key = ?").run(...where);
  }

  /**
   * Yields the keys with deferred commands. The caller must `take` each key, and may meanwhile add
   * items that are not deferred.
   */
  *deferredKeys(): Generator<string> {
    const select =
      "SELECT rowid, key FROM items WHERE deferred AND rowid > ? ORDER BY rowid LIMIT 1";
    const after = this.#db.query<Row, [number]>(select);
    for (let row = after.get(0); row !== null; row = after.get(row.rowid)) {
      yield JSON.parse(row.key);
    }
  }

  flush(database: number): void {
    this.#db.query("DELETE FROM items WHERE db = ?").run(database);
  }

  /** Yields all items in the order in which they were added. */
  *items(): Generator<Item> {
    using rows = this.#db.prepare<Row, []>("SELECT item FROM items ORDER BY rowid");
    let garbageBytes = 0;
    for (const { item } of rows.iterate()) {
      yield JSON.parse(item);
      garbageBytes += item.length;
      if (garbageBytes < GARBAGE_BYTES_MAX) continue;
      garbageBytes = 0;
      Bun.gc(true);
    }
  }

  close(): void {
    this.#db.close();
    removeIfPresent(this.#path);
  }
}
