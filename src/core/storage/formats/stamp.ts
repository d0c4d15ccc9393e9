/**
 * The stamp is one row that ties a database to its WAL and its commit log; see DESIGN.md. SQLite
 * has no such tie, and applies any WAL that it finds. A file has no stamp until its first
 * transaction.
 */
import type { Database } from "bun:sqlite";
import { randomInt } from "node:crypto";
import { crc32 } from "node:zlib";
import { DamagedRow } from "../disk/disk-error.ts";

/**
 * What the tables need from a commit log: they are consistent only together with the records before
 * `number` of the log that has this `salt`.
 */
export interface LogNeed {
  readonly salt: number;
  readonly number: number;
}

export interface Stamp {
  /** The random ID of the connection that wrote this stamp. */
  readonly run: number;
  /** The `run` of the previous stamp. */
  readonly previousRun: number;
  /** Increases by one with each stamp. */
  readonly count: number;
  /** The log records that the tables depend on. Names the last log even after its removal. */
  readonly log: LogNeed;
}

/** Stands for the stamp of a file that has none. */
export const NO_STAMP: Stamp = { run: 0, previousRun: 0, count: 0, log: { salt: 0, number: 0 } };

const STAMP_BYTES = 32;
/** In SQLite's file format, the type of a table's leaf page. */
const LEAF_PAGE = 13;
/** What precedes a stamp in its cell: the row's size, its ID, and the header for one blob. */
const CELL_START = Buffer.of(STAMP_BYTES + 2, 0, 2, 2 * STAMP_BYTES + 12);

export function newRun(): number {
  return randomInt(1, 2 ** 32);
}

export function hasTable(database: Database, name: string): boolean {
  using statement = database.prepare("SELECT 1 FROM pragma_table_info(?)");
  return statement.values(name).length > 0;
}

export function readStamp(database: Database): Stamp {
  if (!hasTable(database, "stamp")) return NO_STAMP;
  using statement = database.prepare("SELECT bytes FROM stamp");
  const bytes = statement.values()[0]?.[0];
  const stamp = bytes instanceof Uint8Array ? decode(Buffer.from(bytes)) : undefined;
  if (stamp === undefined) throw new DamagedRow("the stamp");
  return stamp;
}

export function createStampTable(database: Database): void {
  database.run("CREATE TABLE IF NOT EXISTS stamp (bytes BLOB)");
}

/** Writes the successor of `previous` within the current transaction, and returns it. */
export function writeStamp(
  database: Database,
  previous: Stamp,
  { run, log }: Pick<Stamp, "run" | "log">,
): Stamp {
  const stamp = { run, previousRun: previous.run, count: previous.count + 1, log };
  if (previous === NO_STAMP) createStampTable(database);
  database.run("REPLACE INTO stamp (rowid, bytes) VALUES (0, ?)", [encode(stamp)]);
  return stamp;
}

/** Reads a page without SQLite. Returns undefined unless it is the intact page of a stamp. */
export function stampInPage(page: Buffer): Stamp | undefined {
  if (page[0] !== LEAF_PAGE) return undefined;
  const cell = page.subarray(page.readUInt16BE(8));
  if (!CELL_START.equals(cell.subarray(0, CELL_START.length))) return undefined;
  return decode(cell.subarray(CELL_START.length, CELL_START.length + STAMP_BYTES));
}

function encode({ run, previousRun, count, log }: Stamp): Buffer {
  const bytes = Buffer.alloc(STAMP_BYTES);
  bytes.writeUInt32LE(run, 4);
  bytes.writeUInt32LE(previousRun, 8);
  bytes.writeDoubleLE(count, 12);
  bytes.writeUInt32LE(log.salt, 20);
  bytes.writeDoubleLE(log.number, 24);
  bytes.writeUInt32LE(crc32(bytes.subarray(4)), 0);
  return bytes;
}

function decode(bytes: Buffer): Stamp | undefined {
  if (bytes.length !== STAMP_BYTES) return undefined;
  if (bytes.readUInt32LE(0) !== crc32(bytes.subarray(4))) return undefined;
  return {
    run: bytes.readUInt32LE(4),
    previousRun: bytes.readUInt32LE(8),
    count: bytes.readDoubleLE(12),
    log: { salt: bytes.readUInt32LE(20), number: bytes.readDoubleLE(24) },
  };
}
