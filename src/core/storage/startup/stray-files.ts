/**
 * Decides whether the WAL and the commit log belong to the database, or are *stray*: left by
 * another run, as after a restore. It compares their stamps (see ../formats/stamp.ts). This must
 * precede any connection to the database, because SQLite would apply the WAL.
 */

import { constants, Database } from "bun:sqlite";
import { renameSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { pathToFileURL } from "node:url";
import { attempt } from "#base/attempt.ts";
import { FLUSHES_DRIVE, syncDirectory } from "#base/files/drive.ts";
import { isPresent, statIfPresent } from "#base/tolerate.ts";
import { FILES_GROUP } from "../../contracts/interfaces/storage.ts";
import type { BlockFile } from "../../contracts/protocol/group-record.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import { QUORUM_KEY, quorumOf } from "../../entries/group/quorum-entry.ts";
import { blockDirectory, blockFilePathOf } from "../block-files/block-directory.ts";
import { checkLengths, readBlockFile } from "../block-files/file-format.ts";
import { blockFilesIn, logPathsOf, readPart } from "../database/data-directory.ts";
import type { DirectoryOptions } from "../database/database.ts";
import { EntryTable } from "../database/entry-table.ts";
import { walOf } from "../database/wal.ts";
import { scanWal, type WalScan } from "../database/wal-scan.ts";
import { DamagedRow, damageError, RECOVERY_ADVICE, unlessDamaged } from "../disk/disk-error.ts";
import { mismatchUnlessTorn, setTornFlag } from "../disk/torn-flag.ts";
import { filesIn, recordFromJson } from "../formats/record-json.ts";
import { readPragma } from "../formats/schema.ts";
import { hasTable, NO_STAMP, readStamp, type Stamp, stampInPage } from "../formats/stamp.ts";
import { stampedSalts } from "../log/read-log.ts";
import { hasBodies } from "../migrations/sealed-rows.ts";

/**
 * The files that a running node has beside its database. The WAL is moved last, so that after an
 * interrupted move, the next start still detects the stray files by it.
 */
const runFilesOf = (path: string) => [...logPathsOf(path), walOf(path)];
/** The name of a file that is set aside. It is fixed, so only the latest set of files is kept. */
const asideOf = (file: string) => `${file}.stray`;

export function asidePathsOf(databasePath: string): string[] {
  return runFilesOf(databasePath).map(asideOf);
}

/** Ensures that the database may be opened, or throws. The directory must be locked. */
export function setStrayFilesAside(
  path: string,
  { schema, onStrayFiles }: Pick<DirectoryOptions, "schema" | "onStrayFiles">,
): void {
  const hasLogs = hasStrayFiles(path, schema?.recoveryAdvice);
  const logs = hasLogs ? runFilesOf(path).filter(isPresent) : [];
  if (hasLogs && (!onStrayFiles || withoutWal(path, (it) => hasPeers(it, dirname(path))))) {
    const problem = `${path} was restored over the files of another run (${logs.join(", ")})`;
    const advice =
      "if another member has the data, move the directory away, and the node gets the data from " +
      "its group; otherwise remove those files to start with the restored data";
    throw damageError("mismatch", problem, { advice });
  }
  if (onStrayFiles === undefined) return;
  const files = [...strayBlockFiles(path, hasLogs), ...logs];
  if (files.length === 0) return;
  for (const file of files) renameSync(file, asideOf(file));
  syncDirectory(dirname(path));
  onStrayFiles(files.map(asideOf));
}

/**
 * Returns the block files of a database that this one has replaced. They may be the only copy of
 * its data. A single node leaves an unnamed file of its own only in a crash, which also leaves a
 * WAL or a log. A member may have been stopped while it received one.
 */
export function strayBlockFiles(path: string, hasStrayLogs = false): string[] {
  const directory = dirname(path);
  const paths = blockFilesIn(directory);
  if (paths.length === 0 || (!hasStrayLogs && statIfPresent(walOf(path))?.size)) return [];
  function unnamed(database: Database): string[] {
    if (needsLog(database) || !hasTable(database, "groups")) return [];
    const files = namedFiles(database);
    checkLengths(files, blockDirectory(directory));
    const named = files.map(({ name }) => blockFilePathOf(directory, name));
    const others = paths.filter((each) => !named.includes(each));
    return others.length === 0 || hasPeers(database, directory) ? [] : others;
  }
  // The rest of the start refuses a damaged database, before it removes any block file.
  return unlessDamaged(path, () => withoutWal(path, unnamed)) ?? [];
}

/**
 * Whether the database is complete by itself, and the WAL or the log beside it is another run's.
 * Throws if the files do not match in any other way.
 */
export function hasStrayFiles(path: string, advice = RECOVERY_ADVICE): boolean {
  const wal = scanWal(path);
  if (wal.isTorn) setTornFlag(dirname(path));
  return isWalStray(path, wal, advice) || isLogStray(path, wal, advice);
}

function isWalStray(path: string, wal: WalScan, advice: string): boolean {
  const [first] = wal.stamps;
  if (first === undefined) return false;
  const stamp = stampUnder(wal, path);
  const problem = differentTimes(walOf(path), path);
  if (continues(wal, stamp)) {
    if (hasLaterPages(path, wal)) throw mismatchUnlessTorn(dirname(path), problem, advice);
    return false;
  }
  const isSameRun = wal.stamps.some(({ run }) => run === stamp.run);
  if (!isSameRun && !withoutWal(path, needsLog)) return true;
  // A stamp's `count` grows with each new stamp, so a WAL whose first count is higher than the
  // database's is too new for this database. Report a mismatch even if the WAL is torn: a tear
  // loses only the WAL's end, and can't explain a wrong start.
  if (stamp.count < first.count) throw damageError("mismatch", problem, { advice });
  throw mismatchUnlessTorn(dirname(path), problem, advice);
}

/**
 * Whether the commit log belongs to another run (connection) than the database's last one. A log's
 * salt is the ID of the run that began the log. Call this only after checking that the WAL matches
 * the database.
 */
function isLogStray(path: string, wal: WalScan, advice: string): boolean {
  for (const [file, salt] of stampedSalts(path)) {
    // Without its WAL, the database may be unreadable if an earlier release was killed during a WAL
    // checkpoint.
    const stamp = wal.stamps.at(-1) ?? unlessDamaged(path, () => withoutWal(path, checkedStamp));
    if (stamp === undefined || stamp.log.salt === salt) continue;
    if (stamp.run !== salt && wal.databaseBytes === 0 && !withoutWal(path, needsLog)) return true;
    throw mismatchUnlessTorn(dirname(path), differentTimes(file, path), advice);
  }
  return false;
}

function differentTimes(file: string, path: string): string {
  return `${file} and ${path} are from different points in time`;
}

/**
 * Reads the stamp. If there is none, it checks the file, so that damage which hides the stamp's
 * table does not pass for a file of an earlier release.
 */
function checkedStamp(database: Database): Stamp {
  const stamp = readStamp(database);
  if (stamp !== NO_STAMP || readPragma(database, "quick_check(1)") === "ok") return stamp;
  throw new DamagedRow("the stamp");
}

/**
 * Reads the stamp in the database file itself, ignoring the WAL. It tries the raw page first,
 * because SQLite can't read a file whose WAL checkpoint was cut short.
 */
function stampUnder({ stamps, stampPage }: WalScan, path: string): Stamp {
  const stamp = stampInPage(readPart(path, stampPage));
  if (stamp !== undefined) return stamp;
  if (stamps[0]?.previousRun !== NO_STAMP.run) return withoutWal(path, checkedStamp);
  return unlessDamaged(path, () => withoutWal(path, readStamp)) ?? NO_STAMP;
}

/**
 * Whether the WAL continues a database with this stamp: either the WAL began right after the stamp,
 * or the stamp is one of the WAL's own, which a checkpoint has copied.
 */
function continues({ stamps }: WalScan, { run, count }: Stamp): boolean {
  if (stamps[0]?.previousRun === run && stamps[0].count === count + 1) return true;
  return stamps.some((stamp) => stamp.run === run && stamp.count === count);
}

/**
 * Whether the database file is larger than its WAL says, and so is newer than the WAL. This proves
 * nothing on macOS, whose SQLite may preallocate.
 */
function hasLaterPages(path: string, wal: WalScan): boolean {
  return !FLUSHES_DRIVE && statSync(path).size > wal.databaseBytes;
}

function withoutWal<T>(path: string, read: (database: Database) => T): T {
  const flags = constants.SQLITE_OPEN_READONLY | constants.SQLITE_OPEN_URI;
  using database = new Database(`${pathToFileURL(path)}?immutable=1`, flags);
  return read(database);
}

function needsLog(database: Database): boolean {
  return hasTable(database, "log") && database.query("SELECT 1 FROM log").values().length > 0;
}

/**
 * Whether the stored group has other members. The settings can't tell, because a node that began
 * alone may have gained members since.
 */
function hasPeers(database: Database, directory: string): boolean {
  if (!hasTable(database, "groups")) return false;
  // A group whose entries went straight into a block file has no current side.
  const sql = `SELECT record, iif(state = 'current', side, -1)
    FROM groups JOIN sides USING (group_id) WHERE state IN ('current', 'removed') ORDER BY state`;
  const [row] = database.query(sql).values() as [record: string, side: number][];
  if (row === undefined) return false;
  const [record, side] = row;
  const quorum = hasBodies(database) ? quorumEntry(database, side, directory) : undefined;
  const membership = quorum && quorumOf(quorum, 0).membership;
  const group = membership ?? attempt(() => recordFromJson(record).identity);
  return group !== undefined && group.members.length > 1;
}

/** Looks in the rows, and then in the block file, which they override. */
function quorumEntry(database: Database, side: number, directory: string): Entry | undefined {
  // The quorum entry has the lowest key.
  const [first] = new EntryTable(database).page(side, null, 1);
  if (first?.key === QUORUM_KEY) return first;
  const [file] = namedFiles(database);
  if (file === undefined) return undefined;
  return readBlockFile(file, blockDirectory(directory)).find(({ key }) => key === QUORUM_KEY);
}

function namedFiles(database: Database): readonly BlockFile[] {
  const sql = "SELECT record FROM groups WHERE group_id = ?";
  const [row] = database.query(sql).values(FILES_GROUP) as [record: string][];
  return filesIn(row?.[0]);
}
