/** Opens the database file and checks its owner, version and integrity. */

import { Database } from "bun:sqlite";
import { dirname } from "node:path";
import { FLUSHES_DRIVE, syncDirectory } from "#base/files/drive.ts";
import type { Logger } from "#base/logging/log.ts";
import { named, wayBack } from "#base/text/terms.ts";
import { StorageError } from "../../contracts/interfaces/storage.ts";
import { damageError, despiteFailingDisk, oneLine, toOpeningError } from "../disk/disk-error.ts";
import { NODE_SCHEMA, readPragma, SCHEMAS, type Schema, versionOf } from "../formats/schema.ts";
import { abandon } from "./database-files.ts";
import { CHECKPOINT_PAGES } from "./transactions.ts";
import { rewriteWal, walBytes } from "./wal.ts";

/** A WAL that one large transaction has grown beyond this size is truncated to it. */
const WAL_BYTES_MAX = 16 * 1024 * 1024;

export interface DatabaseOptions {
  readonly schema?: Schema;
  /** Limits the file's size, so that tests can simulate a full disk. */
  readonly pagesMax?: number;
  /** Overrides CHECKPOINT_PAGES in tests. */
  readonly checkpointPages?: number;
  /** Whether this process has already checked the file. If so, the slow check is skipped. */
  readonly checked?: boolean;
  /** A version that is accepted although it exceeds the schema's; see ../migrations. */
  readonly unfinishedVersion?: number;
  readonly logger?: Pick<Logger, "info" | "warn">;
}

export interface DirectoryOptions extends DatabaseOptions {
  /** Created if it does not exist. */
  readonly directory: string;
  /** Named in the error that another node gets when it tries to use the same directory. */
  readonly nodeId: string;
  /**
   * If set, a WAL or commit log that does not belong to the database is moved aside, and this
   * function receives the new paths. If not set, a database that was restored next to such files is
   * refused.
   */
  readonly onStrayFiles?: ((paths: readonly string[]) => void) | undefined;
}

/**
 * Opens and checks the database, or throws a StorageError that says what to do. On
 * return, the database's contents are durable, even after an earlier failure.
 */
export function openDatabase(path: string, options: DatabaseOptions = {}): Database {
  const { pagesMax, schema = NODE_SCHEMA, checked = false } = options;
  let database: Database | undefined;
  try {
    rewriteWal(path);
    database = new Database(path, { readwrite: true, create: false });
    // This must come first. With an exclusive connection, SQLite keeps the WAL index in memory and
    // needs no lock per transaction, and no other process can write to the file.
    database.run("PRAGMA locking_mode = EXCLUSIVE");
    checkOwner(database, path, schema);
    if (versionOf(database) !== options.unfinishedVersion) checkVersion(database, path, schema);
    if (!checked) checkIntegrity(database, path, schema);
    database.run("PRAGMA journal_mode = WAL");
    // Sync every commit. Otherwise a power failure could lose the last ones.
    database.run("PRAGMA synchronous = FULL");
    // macOS does not preserve write order without this. It has no effect on other systems.
    database.run("PRAGMA fullfsync = ON");
    // Except on macOS, transactions.ts checkpoints the WAL, so that it sees any failure.
    database.run(`PRAGMA wal_autocheckpoint = ${FLUSHES_DRIVE ? CHECKPOINT_PAGES : 0}`);
    database.run(`PRAGMA journal_size_limit = ${WAL_BYTES_MAX}`);
    if (pagesMax !== undefined) database.run(`PRAGMA max_page_count = ${pagesMax}`);
    // A read creates the WAL file. Make it durable; SQLite also tries this, but ignores a failure.
    versionOf(database);
    syncDirectory(dirname(path));
    return database;
  } catch (error) {
    if (database !== undefined) closeUnchanged(database);
    throw toOpeningError(error, path, schema.recoveryAdvice);
  }
}

/**
 * Closes a connection that has written nothing, and leaves the files as they are. SQLite would
 * otherwise copy the WAL of a crash into the database.
 */
export function closeUnchanged(database: Database): void {
  if (despiteFailingDisk(() => walBytes(database.filename)) !== 0) abandon(database);
  database.close(true);
}

function checkOwner(database: Database, path: string, schema: Schema): void {
  const applicationId = Number(readPragma(database, "application_id"));
  const other = SCHEMAS.find((one) => one.applicationId === applicationId);
  if (other !== undefined && other !== schema) {
    throw new StorageError(
      `${path} is the database of ${other.owner}, but this is ${schema.owner}; choose another ` +
        `${named("DATA_DIR")}.`,
    );
  }
  if (other === undefined) {
    const problem = `${path} is the database of another program, or its header is damaged`;
    throw damageError("corrupt", problem, {
      advice: `move it away, or choose another ${named("DATA_DIR")}`,
    });
  }
}

function checkVersion(database: Database, path: string, { versionMax }: Schema): void {
  const version = versionOf(database);
  if (version > versionMax) {
    throw new StorageError(
      `${path} was written by a newer kvnode (its format is version ${version}, and this ` +
        `kvnode supports up to ${versionMax}); use the newer kvnode. ` +
        `To go back, ${wayBack()}.`,
    );
  }
}

/** Runs the full check. Unlike the quick check, it compares the index of keys with its table. */
function checkIntegrity(database: Database, path: string, schema: Schema): void {
  const verdict = readPragma(database, "integrity_check(1)");
  if (verdict === "ok") return;
  const problem = `${path} is damaged (${oneLine(verdict)})`;
  throw damageError("corrupt", problem, { advice: schema.recoveryAdvice });
}
