/**
 * The rows of format versions 2 and 3 (releases 0.1 and 0.2), which hold *sealed* values: one text
 * that also encodes the entry's TTL, type and version. Versions 4 to 8 keep that table as
 * `sealed_entries`, beside a new `entries`. A key is in only one of the two.
 */
import type { Database } from "bun:sqlite";
import { crc32 } from "node:zlib";
import type { Entry } from "../../entries/formats/entry.ts";
import { ROW_BYTES } from "../database/entry-table.ts";
import { DamagedRow } from "../disk/disk-error.ts";
import { ENTRIES_TABLE, setVersion, versionOf } from "../formats/schema.ts";
import { fromSealed, type SealedEntry } from "./sealed-value.ts";
import { bytesOf, type OldFile, portionsOf, type Steps } from "./steps.ts";

/** The first and the last version that have both tables. */
const BOTH_TABLES = { first: 4, last: 8 };
const COLUMNS = "side, key, value, epoch, sequence, checksum";

interface SealedRow extends Omit<SealedEntry, "value"> {
  readonly side: number;
  readonly value: string | null;
  readonly checksum: number;
}

/** Whether the table `entries` has today's columns. */
export function hasBodies(database: Database): boolean {
  return versionOf(database) >= BOTH_TABLES.first;
}

export function hasSealedRows(database: Database): boolean {
  return versionOf(database) <= BOTH_TABLES.last;
}

/**
 * Verifies the sealed rows, except those of abandoned or replaced snapshots. Returns an upper bound
 * on the bytes by which their conversion grows the file, whose new index repeats each key.
 */
export function* verifyingSealedRows({ database, sides }: OldFile): Steps<number> {
  using rows = database.prepare<SealedRow, []>(
    `SELECT ${COLUMNS} FROM ${hasBodies(database) ? "sealed_entries" : "entries"}
     WHERE side NOT IN (SELECT side FROM sides WHERE state != 'current')`,
  );
  const kept = new Set(sides.kept);
  const entries = Iterator.from(rows.iterate()).map((row) => {
    if (!kept.has(row.side)) throw new DamagedRow(`an entry on side ${row.side}`);
    return decode(row);
  });
  let growthBytes = 0;
  for (const portion of portionsOf(entries)) {
    for (const { key } of portion) growthBytes += 2 * Buffer.byteLength(key) + ROW_BYTES;
    yield bytesOf(portion);
  }
  return growthBytes;
}

/**
 * Moves the sealed rows of all live states to `entries`. Each transaction frees about as many pages
 * as it takes, and leaves a valid file of a version that has both tables.
 */
export function* unsealing({ database, tables, sides }: OldFile): Steps {
  if (!hasBodies(database)) tables.transaction(() => addEntriesTable(database), { synced: false });
  const onSide = "FROM sealed_entries WHERE side = ?1";
  for (const side of sides.kept) {
    for (;;) {
      using rows = database.prepare<SealedRow, [number]>(
        `SELECT ${COLUMNS} ${onSide} ORDER BY key`,
      );
      const [portion = []] = portionsOf(Iterator.from(rows.iterate(side)).map(decode));
      const last = portion.at(-1);
      if (last === undefined) break;
      const move = () => {
        const { changes } = database.query(`DELETE ${onSide} AND key <= ?2`).run(side, last.key);
        if (changes !== portion.length) throw new DamagedRow("the order of keys");
        for (const entry of portion) tables.rows.put(side, entry.key, entry);
      };
      tables.transaction(move, { synced: false });
      yield bytesOf(portion);
    }
  }
}

function addEntriesTable(database: Database): void {
  database.run(`ALTER TABLE entries RENAME TO sealed_entries; ${ENTRIES_TABLE}`);
  setVersion(database, BOTH_TABLES.last);
}

const numbers = new Float64Array(3);
const numberBytes = new Uint8Array(numbers.buffer);

/** The checksum covers side, epoch and sequence as little-endian doubles, then key and value. */
function decode({ side, key, value, epoch, sequence, checksum }: SealedRow): Entry {
  numbers.set([side, epoch, sequence]);
  const ofKey = crc32(key, crc32(numberBytes));
  // A tombstone does not have the checksum of a value that was truncated to nothing.
  if (checksum !== (value === null ? ofKey ^ 1 : crc32(value, ofKey))) {
    throw new DamagedRow(`the entry for the key ${JSON.stringify(key)}`);
  }
  return fromSealed({ key, value: value ?? undefined, epoch, sequence });
}
