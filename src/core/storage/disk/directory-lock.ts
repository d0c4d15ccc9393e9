/**
 * Ensures that only one node uses a directory. The lock is an open SQLite transaction on a small
 * separate file. The system releases it when the process exits, even on kill -9, and a node that is
 * locked out can still read the holder's name from the file.
 */

import { Database, SQLiteError } from "bun:sqlite";
import { randomUUID } from "node:crypto";
import { dirname, join } from "node:path";
import { adviceOnUpdates, named } from "#base/text/terms.ts";
import { removeIfPresent } from "#base/tolerate.ts";
import { StorageError } from "../../contracts/interfaces/storage.ts";
import { despiteFailingDisk, primaryCodeOf, throwIfBug, toOpeningError } from "./disk-error.ts";

const LOCK_FILE = "kvnode.lock";

export interface DirectoryLock {
  release(): void;
}

/**
 * Locks the directory for this node, or throws a StorageError that names the holder if known.
 * `makeRoom` runs under the lock before the holder's name is written, which needs disk space.
 */
export function lockDirectory(
  directory: string,
  nodeId: string,
  makeRoom: () => void,
): DirectoryLock {
  const path = join(directory, LOCK_FILE);
  let database: Database | undefined;
  try {
    database = new Database(path, { create: true, readwrite: true });
    database.run("BEGIN IMMEDIATE");
    makeRoom();
    database.run("CREATE TABLE IF NOT EXISTS holder (node TEXT, process INTEGER)");
    database.run("DELETE FROM holder");
    database.run("INSERT INTO holder VALUES (?1, ?2)", [nodeId, process.pid]);
    database.run("COMMIT");
    // Another node may get in between these two statements. It then wins, and this one fails.
    database.run("BEGIN IMMEDIATE");
  } catch (error) {
    const refusal = refusalOf(error, path, database);
    database?.close(true);
    throw refusal;
  }
  const held = database;
  return { release: () => held.close(true) };
}

function refusalOf(error: unknown, path: string, database: Database | undefined): unknown {
  const code = primaryCodeOf(error);
  const holder = holderIn(database);
  if (isLockFailure(error) && holder === "" && lacksLocks(path)) {
    return new StorageError(
      `The volume that holds ${dirname(path)} does not support file locks, which kvnode needs; ` +
        "enable them (for NFS, start its lock service), or use another volume.",
    );
  }
  if (code === "BUSY") {
    const problem = `The directory ${dirname(path)} is in use${holder}`;
    // During a deployment update, do not suggest another directory: the new pod would then start
    // without the data.
    const advice = adviceOnUpdates();
    return new StorageError(
      advice === undefined
        ? `${problem}; stop that node, or give this one its own ${named("DATA_DIR")}.`
        : `${problem}; stop that node first. ${advice}`,
    );
  }
  if (code === "NOTADB" || code === "CORRUPT") {
    return new StorageError(`${path} is not a kvnode lock file; remove it.`, { cause: error });
  }
  return toOpeningError(error, path);
}

function isLockFailure(error: unknown): boolean {
  return error instanceof SQLiteError && /^SQLITE_(BUSY|IOERR_\w*LOCK)$/.test(error.code ?? "");
}

/**
 * Whether the volume lacks file locks. SQLite reports that (ENOLCK) like a lock that is taken, so
 * this tries to lock a new file that no other process knows.
 */
function lacksLocks(lockPath: string): boolean {
  const path = `${lockPath}-${randomUUID()}`;
  try {
    using probe = new Database(path, { create: true, readwrite: true });
    probe.run("PRAGMA user_version");
    return false;
  } catch (error) {
    throwIfBug(error);
    return isLockFailure(error);
  } finally {
    despiteFailingDisk(() => removeIfPresent(path));
  }
}

/** Names the lock's holder for a message. Empty if the holder is still writing its name. */
function holderIn(database: Database | undefined): string {
  const read = () => database?.prepare("SELECT node, process FROM holder").values()[0];
  const holder = despiteFailingDisk(read);
  return holder === undefined ? "" : ` by the node ${holder[0]} (process ${holder[1]})`;
}
