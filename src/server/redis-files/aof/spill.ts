/** A list of items for each key, in a temporary SQLite file that disappears with the process. */
import { Database } from "bun:sqlite";
import { randomUUID } from "node:crypto";
import { closeSync, openSync, rmSync } from "node:fs";
import { join } from "node:path";
import { databaseOf } from "#core/entries/keys/databases.ts";

/** Keys and items are JSON, which can hold any string. The index keeps each key's items in order. */
const SCHEMA = `
  PRAGMA journal_mode = OFF;
  PRAGMA synchronous = OFF;
  PRAGMA locking_mode = EXCLUSIVE;
  PRAGMA cache_size = -16384;
  CREATE TABLE items (db, key, item);
  CREATE INDEX by_key ON items (db, key);
  BEGIN`;

/** Windows can't remove a file while it is open. */
const REMOVES_OPEN_FILES = process.platform !== "win32";

export class Spill<Item> {
  readonly #path: string;
  readonly #db: Database;

  constructor(directory: string) {
    this.#path = join(directory, `kvnode-replay-${randomUUID()}`);
    closeSync(openSync(this.#path, "wx", 0o600));
    try {
      this.#db = new Database(this.#path);
      this.#db.run(SCHEMA);
    } finally {
      if (REMOVES_OPEN_FILES) rmSync(this.#path);
    }
  }

  add(key: string, item: Item): void {
    const insert = this.#db.query("INSERT INTO items VALUES (?, ?, ?)");
    insert.run(databaseOf(key), JSON.stringify(key), JSON.stringify(item));
  }

  /** Yields the key's items, and then removes them. */
  *take(key: string): Generator<Item> {
    const where = [databaseOf(key), JSON.stringify(key)];
    const select = "SELECT item FROM items WHERE db = ? AND key = ? ORDER BY rowid";
    let isFound = false;
    for (const { item } of this.#db.query<{ item: string }, typeof where>(select).iterate(...where)) {
      isFound = true;
      yield JSON.parse(item);
    }
    if (isFound) this.#db.query("DELETE FROM items WHERE db = ? AND key = ?").run(...where);
  }

  flush(database: number): void {
    this.#db.query("DELETE FROM items WHERE db = ?").run(database);
  }

  *all(): Generator<{ readonly key: string; readonly item: Item }> {
    const select = "SELECT key, item FROM items ORDER BY db, key, rowid";
    using rows = this.#db.prepare<{ key: string; item: string }, []>(select);
    for (const { key, item } of rows.iterate()) {
      yield { key: JSON.parse(key), item: JSON.parse(item) };
    }
  }

  close(): void {
    this.#db.close();
    rmSync(this.#path, { force: true });
  }
}
