/** Locks a node's data directory, checks and converts its database, and opens the storage. */

import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { openDataDirectory } from "./database/data-directory.ts";
import { toOpeningError } from "./disk/disk-error.ts";
import { type MigrationOptions, migrating } from "./migrations/node-file.ts";
import { type SqliteOptions, SqliteStorage } from "./sqlite-storage.ts";
import { passesCheck } from "./startup/check-thread.ts";
import { unsharing } from "./startup/hard-links.ts";
import { removeLeftovers } from "./startup/leftovers.ts";
import { setStrayFilesAside } from "./startup/stray-files.ts";

type Options = SqliteOptions & MigrationOptions;

/**
 * Opens the directory's storage, or creates it if there is none. Throws a StorageError that says
 * what to do if the directory is locked, or if its file is damaged, foreign or too new. It never
 * replaces such a file with an empty one.
 */
export function openSqliteStorage({ directory, nodeId, ...options }: Options): SqliteStorage {
  const { lock, path } = openDataDirectory(directory, nodeId, { makeRoom: removeLeftovers });
  let storage: SqliteStorage | undefined;
  try {
    setStrayFilesAside(path, options);
    runAtOnce(unsharing(path, options.logger));
    const checked = runAtOnce(migrating(path, options)) || options.checked === true;
    storage = new SqliteStorage({ path, lock, options: { ...options, checked } });
    runAtOnce(storage.replay());
    return storage;
  } catch (error) {
    if (storage === undefined) lock.release();
    else storage.close();
    throw toOpeningError(error, path);
  }
}

/** Controls the slow parts of opening a storage. */
export interface Opening {
  /** Aborts the integrity check. */
  readonly signal: AbortSignal;
  /** Runs the steps that copy a database with another hard link. */
  unshare(steps: Iterable<unknown>): Promise<void>;
  /** Runs under the lock, before the database is opened. Resolves to true if it used an image. */
  loadImage?(): Promise<boolean>;
  /** Runs the steps of a migration, each of which yields how many bytes it has read. */
  migrate(steps: Iterable<number | undefined>): Promise<void>;
  /** Runs the steps that replay the log. If it rejects, the storage is closed. */
  replay(steps: Iterable<unknown>): Promise<void>;
}

/** Like `openSqliteStorage`, without blocking the event loop for long. */
export async function openSqliteStorageInSteps(
  { directory, nodeId, ...options }: Options,
  opening: Opening,
): Promise<SqliteStorage> {
  const { lock, path } = openDataDirectory(directory, nodeId, { makeRoom: removeLeftovers });
  let storage: SqliteStorage | undefined;
  try {
    setStrayFilesAside(path, options);
    await opening.unshare(unsharing(path, options.logger));
    const hasImage = await opening.loadImage?.();
    const checked = hasImage || (await passesCheck(path, opening.signal));
    await opening.migrate(migrating(path, { ...options, checked }));
    storage = new SqliteStorage({ path, lock, options: { ...options, checked } });
    await opening.replay(storage.replay());
    return storage;
  } catch (error) {
    if (storage === undefined) lock.release();
    else storage.close();
    throw toOpeningError(error, path);
  }
}
