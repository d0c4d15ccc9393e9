/**
 * Creates and locks the data directory, and checks that it is either new or has a usable database.
 * A missing, empty or foreign file aborts startup, because starting empty would silently lose data
 * that the operator believes is stored.
 */
import { Database } from "bun:sqlite";
import {
  close,
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  renameSync,
  rmSync,
  statSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { StorageError } from "../api/storage.ts";
import { type DirectoryLock, lockDirectory } from "./directory-lock.ts";
import { toOpeningError } from "./disk-error.ts";
import { syncFile } from "./drive.ts";
import { adviceFor, checkAccess } from "./refused-access.ts";
import { migrate, NODE_SCHEMA, type Schema } from "./schema.ts";
import { removeWal } from "./wal.ts";

/** The database's name in a node's directory. */
export const DATABASE_FILE = "kvnode.db";

/** The paths of a database's commit log files (see commit-log.ts). */
export function logPathsOf(databasePath: string): string[] {
  return [0, 1].map((half) => databasePath.replace(/\.db$/, `.log-${half}`));
}

/** The size of the database with its WAL and log. Files that can't be read count as empty. */
export function storedBytes(directory: string): number {
  const path = join(directory, DATABASE_FILE);
  return [path, `${path}-wal`, ...logPathsOf(path)].reduce((sum, file) => {
    return sum + (existsSync(file) ? statSync(file).size : 0);
  }, 0);
}

export interface DataDirectory {
  readonly lock: DirectoryLock;
  /** The path of the database, which exists. */
  readonly path: string;
}

/** Creates and locks the directory, and ensures that it contains a database with this schema. */
export function openDataDirectory(
  directory: string,
  nodeId: string,
  schema = NODE_SCHEMA,
): DataDirectory {
  makeDirectory(directory);
  checkAccess(directory);
  const lock = lockDirectory(directory, nodeId);
  try {
    const path = join(directory, DATABASE_FILE);
    if (existsSync(path)) {
      checkFile(path, schema);
      removeLeftovers(path);
    } else {
      checkNoRemains(path, schema);
      createDatabase(path, schema);
    }
    return { lock, path };
  } catch (error) {
    lock.release();
    throw error;
  }
}

function makeDirectory(directory: string): void {
  try {
    const first = mkdirSync(directory, { recursive: true });
    if (first === undefined) return;
    // A new directory survives a power failure only if its parent has been synced.
    for (let made = directory; made.length >= first.length; made = dirname(made)) {
      syncDirectory(dirname(made));
    }
  } catch (error) {
    throw fileError(error, directory, `The directory ${directory} can't be created`);
  }
}

function checkFile(path: string, schema: Schema): void {
  const { size } = stat(path);
  if (size > 0) return;
  throw new StorageError(
    `${path} is empty, so it was truncated or replaced; ${schema.recoveryAdvice}.`,
  );
}

function stat(path: string): { readonly size: number } {
  try {
    const found = statSync(path);
    if (found.isFile()) return found;
  } catch (error) {
    throw fileError(error, dirname(path), `${path} can't be read`);
  }
  throw new StorageError(`${path} is not a file; move it away, or choose another DATA_DIR.`);
}

/** A WAL or log without a database means that the database was lost. They are useless alone. */
function checkNoRemains(path: string, schema: Schema): void {
  const candidates = [`${path}-wal`, `${path}-journal`, ...logPathsOf(path)];
  const remains = candidates.find((file) => existsSync(file));
  if (remains === undefined) return;
  throw new StorageError(`${remains} exists, but ${path} is missing; ${schema.recoveryAdvice}.`);
}

/**
 * Builds the database under a temporary name, so that a crash can't leave a file that looks like a
 * database that lost its data. The directory lock rules out concurrent attempts.
 */
function createDatabase(path: string, schema: Schema): void {
  const unfinished = unfinishedPathOf(path);
  try {
    removeUnfinished(path);
    const database = new Database(unfinished, { create: true, readwrite: true });
    try {
      migrate(database, schema);
    } finally {
      database.close(true);
    }
    renameSync(unfinished, path);
    syncDirectory(dirname(path));
  } catch (error) {
    const known = toOpeningError(error, path, schema.recoveryAdvice);
    throw fileError(known, dirname(path), `${path} can't be created`);
  }
}

/** Where a new database is built before it gets its name. */
export function unfinishedPathOf(path: string): string {
  return `${path}.new`;
}

/** Removes a database that was being built. */
export function removeUnfinished(path: string): void {
  for (const suffix of ["", "-journal", "-wal"]) {
    const file = `${unfinishedPathOf(path)}${suffix}`;
    if (existsSync(file)) freeingInBackground(file, () => rmSync(file));
  }
}

/** Removes what a crash left of a rewrite. */
function removeLeftovers(path: string): void {
  try {
    removeUnfinished(path);
  } catch (error) {
    throw fileError(error, dirname(path), `${unfinishedPathOf(path)} can't be removed`);
  }
}

/**
 * Replaces a closed database, whose WAL was emptied, with the finished new one. The two must have
 * the same contents, because a power failure may undo this until the directory is next synced.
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
  // Windows can't replace an open file.
  const handle = process.platform === "win32" ? undefined : openSync(path, "r");
  try {
    unlink();
  } finally {
    if (handle !== undefined) close(handle, () => {});
  }
}

/** Makes the creation and renaming of files in the directory durable. */
export function syncDirectory(directory: string): void {
  const handle = openSync(directory, "r");
  try {
    syncFile(handle);
  } finally {
    closeSync(handle);
  }
}

/** Wraps a file system error in a StorageError with advice. Other errors are returned unchanged. */
function fileError(error: unknown, directory: string, what: string): unknown {
  const code = (error as { code?: unknown } | null)?.code;
  if (error instanceof StorageError || typeof code !== "string") return error;
  const advice = adviceFor(code, directory) ?? "check the path in DATA_DIR and the disk";
  return new StorageError(`${what} (${code}); ${advice}.`, { cause: error });
}
