/** The statements on the table of entries. */
import type { Database, Statement } from "bun:sqlite";
import { packKey, readKey } from "#base/encoding/packed-keys.ts";
import type { TextBytes } from "#base/encoding/utf8.ts";
import { madeProgress } from "#base/work/progress.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import { entrySizeOf } from "../../entries/formats/packed-entry.ts";
import { compareKeys } from "../../entries/keys/key-order.ts";
import { DamagedRow } from "../disk/disk-error.ts";
import { decodeRow, encodeRow, type Row } from "./body-rows.ts";

/** How much is read at once: few queries, but no second copy of everything in memory. */
const PAGE_BYTES = 256 * 1024;
/** The size counted for a row on top of its key and value. */
export const ROW_BYTES = 64;
const INDEX = "the index of keys";

/**
 * A key as an SQL parameter. The driver converts strings as UTF-8, so a binary key, which is not
 * well-formed Unicode, is passed as bytes. It is still stored as text, because SQLite sorts all
 * blobs after all texts.
 */
type BoundKey = string | Uint8Array;
const KEY_IN = "CAST(?2 AS TEXT)";
const KEY_OUT = "iif(instr(CAST(key AS BLOB), x'ff'), CAST(key AS BLOB), key) AS bound";

function toBound(key: string): BoundKey {
  return key.isWellFormed() ? key : packKey(key);
}

function fromBound(key: BoundKey): string {
  return typeof key === "string" ? key : readKey(Buffer.from(key) as TextBytes, 0, key.length);
}

type PutColumns = [number, BoundKey, Uint8Array, number, number, number];

/** The entries in a node's database, by key and *side*: a numbered set of one group's entries. */
export class EntryTable {
  // Created with `query`, so that closing the database finalizes them.
  readonly #put: Statement<void, PutColumns>;
  readonly #putUnlessNewer: Statement<void, PutColumns>;
  readonly #remove: Statement<void, [number, BoundKey]>;
  readonly #page: Statement<Row & { bound: BoundKey }, [number, BoundKey]>;
  readonly #firstKeys: Statement<{ bound: BoundKey; bytes: number }, [number, number]>;
  readonly #sweepTo: Statement<void, [number, BoundKey]>;
  readonly #sweepAll: Statement<void, [number]>;
  readonly #sideAfter: Statement<{ side: number }, [number]>;

  constructor(database: Database) {
    // One statement per entry is faster than multi-row inserts or having SQLite unpack JSON.
    // Unlike REPLACE, an update leaves the index and the row's position alone.
    const put = `INSERT INTO entries (side, key, body, epoch, sequence, checksum)
       VALUES (?1, ${KEY_IN}, ?3, ?4, ?5, ?6)
       ON CONFLICT DO UPDATE SET body = excluded.body, epoch = excluded.epoch,
         sequence = excluded.sequence, checksum = excluded.checksum`;
    this.#put = database.query(put);
    this.#putUnlessNewer = database.query(
      `${put} WHERE (excluded.epoch, excluded.sequence) >= (entries.epoch, entries.sequence)`,
    );
    const onSide = "FROM entries WHERE side = ?1";
    this.#remove = database.query(`DELETE ${onSide} AND key = ${KEY_IN}`);
    // Read side and key from the index, and the rest from the table. If the table's row has another
    // side or key, the join finds nothing, and the checksum fails.
    this.#page = database.query(
      `SELECT ${KEY_OUT}, body, epoch, sequence, checksum FROM (
         SELECT i.side, i.key, ifnull(r.body, x'') AS body, r.epoch, r.sequence, r.checksum
         FROM entries i LEFT JOIN entries r NOT INDEXED
         ON r.rowid = i.rowid AND +r.side = i.side AND +r.key = i.key)
       WHERE side = ?1 AND key >= ${KEY_IN} ORDER BY key`,
    );
    this.#firstKeys = database.query(
      `SELECT ${KEY_OUT}, length(body) AS bytes ${onSide} ORDER BY key LIMIT ?2`,
    );
    this.#sweepTo = database.query(`DELETE ${onSide} AND key <= ${KEY_IN}`);
    this.#sweepAll = database.query(`DELETE ${onSide}`);
    this.#sideAfter = database.query(
      "SELECT side FROM entries WHERE side > ?1 ORDER BY side LIMIT 1",
    );
  }

  put(side: number, key: string, entry: Entry): void {
    madeProgress();
    const { body, checksum } = encodeRow(side, key, entry);
    this.#put.run(side, toBound(key), body, entry.epoch, entry.sequence, checksum);
  }

  /** Stores an entry, unless a newer one is already there. */
  putUnlessNewer(side: number, key: string, entry: Entry): void {
    madeProgress();
    const { body, checksum } = encodeRow(side, key, entry);
    this.#putUnlessNewer.run(side, toBound(key), body, entry.epoch, entry.sequence, checksum);
  }

  remove(side: number, key: string): void {
    madeProgress();
    this.#remove.run(side, toBound(key));
  }

  get(side: number, key: string): Entry | undefined {
    const row = this.#page.get(side, toBound(key));
    return row !== null && fromBound(row.bound) === key ? decodeRow(side, key, row) : undefined;
  }

  /** Yields all entries on a side. Throws DamagedRow if one fails its checksum. */
  *entries(side: number): Generator<Entry> {
    for (let after: string | null = null; ;) {
      const page = this.page(side, after, PAGE_BYTES, true);
      const last = page.at(-1);
      if (last === undefined) return;
      yield* page;
      after = last.key;
    }
  }

  /**
   * Returns about `bytesMax` bytes of a side's entries that follow the key `after`, in key order.
   * If `after` is null, it starts at the beginning. The result is empty only at the end. The caller
   * may commit between two pages.
   *
   * Set `exists` if the key `after` is known to exist. DamagedRow is then thrown if the search
   * misses that key, because a damaged index could skip rows.
   */
  page(side: number, after: string | null, bytesMax: number, exists = false): Entry[] {
    let last: string | undefined;
    let isLost = exists && after !== null;
    const page: Entry[] = [];
    let bytes = 0;
    for (const row of this.#page.iterate(side, toBound(after ?? ""))) {
      const key = fromBound(row.bound);
      if (last !== undefined && compareKeys(last, key) >= 0) throw new DamagedRow(INDEX);
      last = key;
      if (key === after) {
        isLost = false;
        continue;
      }
      const entry = decodeRow(side, key, row);
      page.push(entry);
      bytes += entrySizeOf(entry) + ROW_BYTES;
      if (bytes >= bytesMax) break;
    }
    if (isLost) throw new DamagedRow(INDEX);
    return page;
  }

  isEmpty(side: number): boolean {
    return this.#sideAfter.get(side - 1)?.side !== side;
  }

  /** Deletes about `entriesMax` entries, or fewer large ones. Returns true if none is left. */
  sweep(side: number, entriesMax: number): boolean {
    let bytes = 0;
    const last = this.#firstKeys.all(side, entriesMax).find((row, index) => {
      bytes += row.bytes;
      return bytes >= PAGE_BYTES || index === entriesMax - 1;
    });
    if (last === undefined) this.#sweepAll.run(side);
    else this.#sweepTo.run(side, last.bound);
    return last === undefined;
  }

  /** Yields every side that has entries, with one query for each. */
  *sides(): Generator<number> {
    let found = this.#sideAfter.get(Number.MIN_SAFE_INTEGER);
    for (; found !== null; found = this.#sideAfter.get(found.side)) yield found.side;
  }
}
