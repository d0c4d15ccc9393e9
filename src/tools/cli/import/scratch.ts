/** What an import must remember about a file of any size, in a temporary database. */
import { temporaryDatabase } from "../io/temporary-files.ts";

const SCHEMA = `
  CREATE TEMP TABLE blocks (items);
  CREATE TEMP TABLE keys (name, scope, place);
  CREATE TEMP TABLE members (name, scope, place)`;

/** A list's items move to the disk in blocks of about this size. */
const BLOCK_BYTES = 64 * 1024;
const LARGE_BLOCK_BYTES = 4 * 1024 * 1024;

/** A list in a `Scratch`. It is plain data, so it can be part of an item of another list. */
export interface List<Item> {
  length: number;
  readonly blocks: number[];
  /** The items after the last block, and their estimated size. */
  tail: Item[];
  tailBytes: number;
}

export function emptyList<Item>(): List<Item> {
  return { length: 0, blocks: [], tail: [], tailBytes: 0 };
}

/** A name that must be unique within its scope, and where it occurs. */
type Occurrence = [name: string, scope: number, place: number];
type Names = "keys" | "members";

export class Scratch implements Disposable {
  readonly #db = temporaryDatabase(SCHEMA, { cacheMiB: 16 });
  readonly #inserts;

  constructor() {
    this.#inserts = {
      blocks: this.#db.query("INSERT INTO blocks VALUES (?)"),
      keys: this.#db.query("INSERT INTO keys VALUES (?, ?, ?)"),
      members: this.#db.query("INSERT INTO members VALUES (?, ?, ?)"),
    };
  }

  /** The item must survive a round trip through JSON. `bytes` estimates its size. */
  push<Item>(list: List<Item>, item: Item, bytes: number): void {
    list.tail.push(item);
    list.length += 1;
    list.tailBytes += bytes;
    if (list.tailBytes < BLOCK_BYTES) return;
    const block = JSON.stringify(list.tail);
    collectAfter(block);
    list.blocks.push(Number(this.#inserts.blocks.run(block).lastInsertRowid));
    list.tail = [];
    list.tailBytes = 0;
  }

  *items<Item>({ blocks, tail }: List<Item>): Generator<Item> {
    for (const id of blocks) {
      const row = this.#db.query("SELECT items FROM blocks WHERE rowid = ?").get(id);
      const block = (row as { items: string }).items;
      collectAfter(block);
      yield* JSON.parse(block) as Item[];
    }
    yield* tail;
  }

  /** The name is a byte string. */
  addName(table: Names, ...occurrence: Occurrence): void {
    this.#inserts[table].run(...occurrence);
  }

  /**
   * Returns a repeated name with its first two places. One sort at the end is much faster than a
   * unique index, which would need a random read from the disk for each name.
   */
  findRepeat(table: Names) {
    const sql = `
      SELECT name, scope, place FROM ${table} WHERE (name, scope) = (
        SELECT name, scope FROM ${table} GROUP BY name, scope HAVING count(*) > 1
        ORDER BY max(rowid) LIMIT 1)
      ORDER BY rowid LIMIT 2`;
    const [first, second] = this.#db.query(sql).values() as Occurrence[];
    if (first === undefined || second === undefined) return undefined;
    const [name, scope, place] = first;
    return { name, scope, first: place, second: second[2] };
  }

  [Symbol.dispose](): void {
    this.#db.close();
  }
}

/** A large value is copied several times, and the runtime would let the copies of many pile up. */
function collectAfter(block: string): void {
  if (block.length > LARGE_BLOCK_BYTES) Bun.gc(true);
}
