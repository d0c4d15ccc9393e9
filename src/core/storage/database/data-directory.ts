/**
 * Creates and locks the data directory, and checks that it is either new or has a usable database.
 * A missing, empty or foreign file aborts startup, because starting empty would silently lose data
 * that the operator believes is stored.
 */

import { Database } from "bun:sqlite";
import {
  close,
  closeSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  renameSync,
  statSync,
} from "node:fs";
import { dirname, join, resolve } from "node:path";
import { syncDirectory } from "#base/files/drive.ts";
import { createPrivate, makePrivate } from "#base/files/private.ts";
import { DATABASE_FILE } from "#base/process/data-names.ts";
import { named } from "#base/text/terms.ts";
import {
  DENIED,
  isPresent,
  MISSING,
  removeIfPossible,
  removeIfPresent,
  statIfPresent,
  tolerating,
  UNREADABLE,
} from "#base/tolerate.ts";
import { StorageError } from "../../contracts/interfaces/storage.ts";
import { type DirectoryLock, lockDirectory } from "../disk/directory-lock.ts";
import { damageError, despiteFailingDisk, toOpeningError } from "../disk/disk-error.ts";
import { checkAccess, withAdvice } from "../disk/refused-access.ts";
import { refuseBrokenLink, refuseLinkedDatabase } from "../disk/symbolic-links.ts";
import { createTables, NODE_SCHEMA, type Schema } from "../formats/schema.ts";
import { removeWal } from "./wal.ts";

export const BLOCK_FILE_PREFIX = "kvnode.snapshot-";
/** Exactly the names that a node gives block files and images. Others may be an operator's. */
const BLOCK_FILE_NAME = /^kvnode\.snapshot-(image-)?[1-9]\d*$/;
const OWN_NAME = /^kvnode\.((db(\.new)?|lock)(-wal|-shm|-journal)?|log-[01]|image|torn)$/;
/** Also matches the files that a node leaves for its operator, and no longer uses. */
const DATA_NAME = /^(kvnode\.(db|lock|log-|image|torn|snapshot-|milestone-)|lost-writes-)/;

export function blockFilesIn(directory: string): string[] {
  const names = tolerating(MISSING, () => readdirSync(directory)) ?? [];
  return names.flatMap((name) => (BLOCK_FILE_NAME.test(name) ? join(directory, name) : []));
}

/** The paths of a database's commit log files (see commit-log.ts). */
export function logPathsOf(databasePath: string): string[] {
  return [0, 1].map((half) => databasePath.replace(/\.db$/, `.log-${half}`));
}

export function imagePathOf(databasePath: string): string {
  return databasePath.replace(/\.db$/, ".image");
}

/**
 * Removes the memory image that a clean stop has left. One that stays costs only disk space,
 * because an image is never used once the database has changed.
 */
export function removeImage(databasePath: string): void {
  discard(imagePathOf(databasePath));
}

export function discard(path: string): void {
  freeingInBackground(path, () => removeIfPossible(path));
}

/** Reads a part of a file. Whatever lies beyond the end of the file reads as zeros. */
export function readPart(path: string, { position = 0, length = 0 }): Buffer {
  const bytes = Buffer.alloc(length);
  const handle = openSync(path, "r");
  try {
    readSync(handle, bytes, 0, length, position);
    return bytes;
  } finally {
    closeSync(handle);
  }
}

/** Estimates the size of all files that hold data. It is 0 if they can't be examined. */
export function storedBytes(directory: string): number {
  const path = join(directory, DATABASE_FILE);
  const measure = () => {
    const files = [path, `${path}-wal`, ...logPathsOf(path), ...blockFilesIn(directory)];
    return files.reduce((sum, file) => sum + (statIfPresent(file)?.size ?? 0), 0);
  };
  return despiteFailingDisk(measure) ?? 0;
}

/**
 * Creates and locks the directory, and ensures that it contains a database with this schema.
 * `makeRoom` gets the database's path, under the lock and before anything is written.
 */
export function openDataDirectory(
  directory: string,
  nodeId: string,
  { schema = NODE_SCHEMA, makeRoom }: { schema?: Schema; makeRoom?: (path: string) => void },
): { readonly lock: DirectoryLock; readonly path: string } {
  const run = <T>(what: string, step: () => T) => withAdvice(step, { directory, what });
  checkLinks(directory);
  run(`The directory ${directory} can't be created`, () => makeDirectory(directory));
  checkAccess(directory, isOwn);
  const path = join(directory, DATABASE_FILE);
  const lock = lockDirectory(directory, nodeId, () => makeRoom?.(path));
  try {
    run(`${directory} can't be closed to other users`, () => keepFromOthers(directory));
    if (run(`${path} can't be read`, () => isPresent(path))) {
      run(`${path} can't be read`, () => checkFile(path, schema));
      // A crash may have left a part of a rewrite.
      run(`${unfinishedPathOf(path)} can't be removed`, () => removeUnfinished(path));
    } else {
      run(`${directory} can't be read`, () => checkNoRemains(path, schema));
      run(`${path} can't be created`, () => createDatabase(path, schema));
    }
    return { lock, path };
  } catch (error) {
    lock.release();
    throw error;
  }
}

function isOwn(name: string): boolean {
  return OWN_NAME.test(name) || BLOCK_FILE_NAME.test(name);
}

/**
 * Throws StorageError for a symbolic link that the node can't use. The directory may be missing,
 * and `checkAccess` reports one that is closed to this user.
 */
export function checkLinks(directory: string): void {
  const check = () => {
    for (let path = resolve(directory); path !== dirname(path); path = dirname(path)) {
      refuseBrokenLink(path);
    }
    const names = tolerating(["ENOENT", "ENOTDIR"], () => readdirSync(directory)) ?? [];
    for (const name of names.filter(isOwn)) refuseBrokenLink(join(directory, name));
    refuseLinkedDatabase(join(directory, DATABASE_FILE));
  };
  const what = `The directory ${directory} can't be read`;
  withAdvice(() => tolerating(DENIED, check), { directory, what });
}

function makeDirectory(directory: string): void {
  const first = mkdirSync(directory, { recursive: true });
  if (first === undefined) return;
  // A new directory survives a power failure only if its parent has been synced.
  for (let made = directory; made.length >= first.length; made = dirname(made)) {
    syncDirectory(dirname(made));
  }
}

/**
 * Closes the data to other users. A directory that holds anything else, such as a home directory,
 * is not the node's own, and keeps its mode.
 */
function keepFromOthers(directory: string): void {
  const names = readdirSync(directory);
  for (const name of names) if (DATA_NAME.test(name)) makePrivate(join(directory, name));
  if (names.every((name) => DATA_NAME.test(name) || name === "lost+found")) makePrivate(directory);
}

function checkFile(path: string, schema: Schema): void {
  const found = statSync(path);
  if (!found.isFile()) {
    throw new StorageError(
      `${path} is not a file; move it away, or choose another ${named("DATA_DIR")}.`,
    );
  }
  if (found.size > 0) return;
  const problem = `${path} is empty, so it was truncated or replaced`;
  throw damageError("corrupt", problem, { advice: schema.recoveryAdvice });
}

/** A WAL or log without a database means that the database was lost. They are useless alone. */
function checkNoRemains(path: string, schema: Schema): void {
  const candidates = [`${path}-wal`, `${path}-journal`, ...logPathsOf(path)];
  const remains = candidates.find(isPresent) ?? blockFilesIn(dirname(path))[0];
  if (remains === undefined) return;
  const problem = `${remains} exists, but ${path} is missing`;
  throw damageError("mismatch", problem, { advice: schema.recoveryAdvice });
}

/**
 * Builds the database under a temporary name, so that a crash can't leave a file that looks like a
 * database that lost its data. The directory lock rules out concurrent attempts.
 */
function createDatabase(path: string, schema: Schema): void {
  const unfinished = unfinishedPathOf(path);
  try {
    removeUnfinished(path);
    createPrivate(unfinished);
    const database = new Database(unfinished, { create: true, readwrite: true });
    try {
      database.transaction(() => createTables(database, schema))();
    } finally {
      database.close(true);
    }
    renameSync(unfinished, path);
    syncDirectory(dirname(path));
  } catch (error) {
    throw toOpeningError(error, path, schema.recoveryAdvice);
  }
}

/** Where a new database is built before it gets its name. */
export function unfinishedPathOf(path: string): string {
  return `${path}.new`;
}

export function removeUnfinished(path: string): void {
  for (const suffix of ["", "-journal", "-wal"]) {
    const file = `${unfinishedPathOf(path)}${suffix}`;
    if (isPresent(file)) freeingInBackground(file, () => removeIfPresent(file));
  }
}

/**
 * Replaces a closed database, whose WAL was emptied, with the finished new database. Both must have
 * the same contents, because a power failure may undo the replacement until the directory is next
 * synced.
 */
export function replaceDatabase(path: string): void {
  removeWal(path);
  // The old WAL must never reappear beside the new file.
  syncDirectory(dirname(path));
  freeingInBackground(path, () => renameSync(unfinishedPathOf(path), path));
}

/**
 * Runs `unlink` while the file is open, and closes it on another thread. The system frees the
 * blocks at the last close, which can take seconds for a large file.
 */
function freeingInBackground(path: string, unlink: () => void): void {
  const hold = () => tolerating([...UNREADABLE, "EMFILE", "ENFILE"], () => openSync(path, "r"));
  // Windows can't replace an open file.
  const handle = process.platform === "win32" ? undefined : hold();
  try {
    unlink();
  } finally {
    if (handle !== undefined) close(handle, () => {});
  }
}
