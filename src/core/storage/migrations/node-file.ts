/** Converts a node's database of an earlier format version to today's, in place; see DESIGN.md. */
import { statSync } from "node:fs";
import { dirname } from "node:path";
import { roundBytes } from "#base/text/bytes.ts";
import { ROW_SPACE, reserveFor } from "../../contracts/interfaces/disk-space.ts";
import { FILES_GROUP } from "../../contracts/interfaces/storage.ts";
import { blockDirectory } from "../block-files/block-directory.ts";
import { readBlockFile } from "../block-files/file-format.ts";
import { readPart, removeImage, storedBytes } from "../database/data-directory.ts";
import { closeUnchanged, type DatabaseOptions, openDatabase } from "../database/database.ts";
import { Sides } from "../database/sides.ts";
import { Tables } from "../database/tables.ts";
import { DiskFull, toStorageError } from "../disk/disk-error.ts";
import { filesIn } from "../formats/record-json.ts";
import { NODE_SCHEMA, SIDES_TABLE, setVersion, versionOf } from "../formats/schema.ts";
import { LogSizing } from "../log/log-sizing.ts";
import { Replay } from "../log/replay.ts";
import {
  beginShift,
  measuringShift,
  mergingBlockFile,
  type OldClock,
  shifting,
} from "./clock-origin.ts";
import { hasBodies, hasSealedRows, unsealing, verifyingSealedRows } from "./sealed-rows.ts";
import { readSealedEntry } from "./sealed-value.ts";
import { bytesOf, type OldFile, portionsOf, type Steps } from "./steps.ts";

/**
 * The version of a file in which only some times are shifted (clock-origin.ts). It is far above the
 * real versions, so that every release that can't complete the shift refuses the file.
 */
export const SHIFTING_VERSION = 1_010;
/** The place of `user_version` in the header of SQLite's file. */
const VERSION_FIELD = { position: 60, length: 4 };

/** The disk is too full for a migration. The message names the room that is enough. */
export class NoRoomToMigrate extends DiskFull {}

export interface MigrationOptions extends DatabaseOptions {
  readonly isSingle?: boolean;
  /** Set if the node is a single `kvnode redis-server`, whose expiry times are Unix times. */
  readonly unixClock?: OldClock | undefined;
}

/**
 * Converts the database unless it has today's version. The directory must be locked, and have no
 * stray files. Returns whether the file's integrity was checked.
 */
export function* migrating(path: string, options: MigrationOptions): Steps<boolean> {
  const to = NODE_SCHEMA.version;
  // A WAL may have a later version than the header, but none that needs a migration.
  const inHeader = readPart(path, VERSION_FIELD).readUInt32BE();
  if (inHeader >= to && inHeader <= NODE_SCHEMA.versionMax) return false;
  const startedMs = performance.now();
  const database = openDatabase(path, { ...options, unfinishedVersion: SHIFTING_VERSION });
  let close = () => closeUnchanged(database);
  let growthBytes = 0;
  try {
    const from = versionOf(database);
    options.logger?.info("storage.migrating", { from, to });
    const tables = new Tables(database, options);
    const file = { database, tables, sides: new Sides(database, tables) };
    const replay = new Replay(file, path);
    if (from < to) growthBytes = yield* verifying(file, replay, options);
    close = () => tables.transactions.close();
    removeImage(path);
    // This fits the size of the WAL to the free space.
    new LogSizing(path).measure(tables);
    if (from < to) yield* converting(file, replay, options);
    const finish = () => setVersion(database, to);
    if (versionOf(database) === SHIFTING_VERSION) yield* shifting(file, finish);
    // Put the version into the header, where it also holds for a copy without the WAL.
    tables.transactions.emptyWal();
    tables.transactions.endRun();
    const elapsedMs = Math.round(performance.now() - startedMs);
    options.logger?.info("storage.migrated", { from, to, elapsedMs });
    return true;
  } catch (error) {
    throw toStorageError(error, path) instanceof DiskFull
      ? noRoom(path, growthBytes, error)
      : error;
  } finally {
    close();
  }
}

/**
 * Reads all data, so that a damaged directory is refused before it is changed. Returns how much the
 * sealed rows may grow.
 */
function* verifying(
  file: OldFile,
  replay: Replay,
  { isSingle = false }: MigrationOptions,
): Steps<number> {
  const { database, tables, sides } = file;
  yield* replay.reading(isSingle && hasBodies(database), readSealedEntry);
  const directory = blockDirectory(dirname(database.filename));
  for (const blockFile of filesIn(replay.recordOf(FILES_GROUP))) {
    yield* portionsOf(readBlockFile(blockFile, directory)).map(bytesOf);
  }
  yield* tables.records().map(({ text }) => text.length);
  if (hasBodies(database)) {
    sides.checkEntries();
    for (const side of sides.kept) yield* portionsOf(tables.rows.entries(side)).map(bytesOf);
  }
  return hasSealedRows(database) ? yield* verifyingSealedRows(file) : 0;
}

/** Until its last transaction, the file is a valid one of an earlier version. */
function* converting(file: OldFile, replay: Replay, { unixClock }: MigrationOptions): Steps {
  const { database, tables, sides } = file;
  if (hasSealedRows(database)) yield* unsealing(file);
  yield* replay.writing();
  const shiftMs = unixClock === undefined ? 0 : yield* measuringShift(file, unixClock);
  if (shiftMs > 0) yield* mergingBlockFile(file);
  const leaveOldFormat = () => {
    database.run("DROP TABLE IF EXISTS sealed_entries");
    database.run(`ALTER TABLE sides RENAME TO old_sides; ${SIDES_TABLE}`);
    database.run("INSERT INTO sides SELECT * FROM old_sides; DROP TABLE old_sides");
    for (const { group } of filesIn(tables.recordOf(FILES_GROUP))) sides.keepRemovals(group);
    if (shiftMs > 0) beginShift(database, shiftMs);
    setVersion(database, shiftMs > 0 ? SHIFTING_VERSION : NODE_SCHEMA.version);
  };
  tables.transaction(leaveOldFormat, { synced: true });
}

function noRoom(path: string, growthBytes: number, cause: unknown): DiskFull {
  const bytes = storedBytes(dirname(path));
  // The log and the block files may become rows.
  const rowBytes = ROW_SPACE * (bytes - statSync(path).size);
  const needed = roundBytes(growthBytes + rowBytes + reserveFor(bytes));
  return new NoRoomToMigrate(
    `The disk that holds ${path} has no room to convert the data of an earlier release; ` +
      `free ${needed} and start again, and the conversion continues without a loss.`,
    { cause },
  );
}
