/**
 * Where commands keep what does not fit in memory. Each file is private and has no name, so it
 * disappears with the process, however that ends.
 */
import { Database, SQLiteError } from "bun:sqlite";
import { randomUUID } from "node:crypto";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CommandError } from "#base/process/exit-code.ts";

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: "it does not exist",
  ENOTDIR: "it is not a directory",
  EACCES: "permission is denied",
  EROFS: "it is read-only",
  ENOSPC: "it is full",
  SQLITE_FULL: "it is full",
};

const RESERVED_ROW_BYTES = 1024 * 1024;

/** Without TMPDIR, /var/tmp comes first, because /tmp is often in memory. */
export function temporaryDirectory(): string {
  if (process.env.TMPDIR) return process.env.TMPDIR;
  return ["/var/tmp", tmpdir(), process.cwd()].find((it) => !accessError(it)) ?? tmpdir();
}

/**
 * Opens a database for `CREATE TEMP TABLE`, which gets a file only once its cache overflows. Pass
 * its errors to `explainTemporary`.
 */
export function temporaryDatabase(schema: string, { cacheMiB }: { cacheMiB: number }): Database {
  const directory = temporaryDirectory();
  const error = accessError(directory);
  // SQLite would put the data into another directory than the one that the user has chosen.
  if (error && process.env.TMPDIR) throw unusable(error);
  const db = new Database(":memory:");
  // This overrides SQLITE_TMPDIR, and also applies to the files in which SQLite sorts.
  if (!error) db.run(`PRAGMA temp_store_directory = '${directory.replaceAll("'", "''")}'`);
  db.run(`
    PRAGMA temp_store = FILE;
    PRAGMA temp.journal_mode = OFF;
    PRAGMA temp.cache_size = -${cacheMiB * 1024};
    ${schema};
    BEGIN`);
  return db;
}

/**
 * Takes the room now that a temporary database needs to be read, and to grow by `bytes`. Even a
 * read may otherwise find the disk full, when it pushes a changed page out of the cache.
 */
export function reserveRoom(db: Database, bytes = 0): void {
  db.run("CREATE TEMP TABLE reserved (zeros)");
  for (let left = bytes; left > 0; left -= RESERVED_ROW_BYTES) {
    db.run("INSERT INTO reserved VALUES (zeroblob(?))", [Math.min(left, RESERVED_ROW_BYTES)]);
  }
  // The table's pages stay in the file, and are used again.
  db.run("DROP TABLE reserved");
  // A commit writes the changed pages of temporary tables only if they fill a quarter of the cache.
  const cacheSize = db.query("PRAGMA temp.cache_size").values()[0]?.[0];
  db.run(`PRAGMA temp.cache_size = 1; COMMIT; PRAGMA temp.cache_size = ${cacheSize}; BEGIN`);
}

/** Appends to a temporary file, which it creates if `fd` is undefined. Returns its `fd`. */
export function appendTemporary(fd: number | undefined, bytes: Uint8Array): number {
  try {
    const path = join(temporaryDirectory(), `kvnode-input-${randomUUID()}`);
    const opened = fd ?? fs.openSync(path, "wx+", 0o600);
    if (fd === undefined) fs.unlinkSync(path);
    fs.writeFileSync(opened, bytes);
    return opened;
  } catch (error) {
    throw unusable(error as Error);
  }
}

/** Converts the error of a temporary database to a CommandError, and returns others unchanged. */
export function explainTemporary(error: unknown): unknown {
  if (!(error instanceof SQLiteError)) return error;
  return unusable(accessError(temporaryDirectory()) ?? error);
}

function accessError(directory: string): Error | undefined {
  try {
    // The dot makes this fail for a file.
    fs.accessSync(`${directory}/.`, fs.constants.W_OK | fs.constants.X_OK);
    return undefined;
  } catch (error) {
    return error as Error;
  }
}

function unusable({ code = "", message }: { code?: string | undefined; message: string }) {
  return new CommandError(
    `Can't keep temporary files in ${temporaryDirectory()} (${REASONS[code] ?? message}): set ` +
      "TMPDIR to a writable directory with enough room.",
  );
}
