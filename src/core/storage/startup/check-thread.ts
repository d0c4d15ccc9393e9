/**
 * Checks a large database in another thread, because the node must answer health checks meanwhile.
 *
 * SQLite's full check spends most of its time looking up each row in the index. Loading the entries
 * makes the same comparison in the opposite direction (see entry-table.ts). So if all rows are
 * about to be loaded, two cheaper checks are enough: that the pages are intact, and that the index
 * has as many rows as the table.
 */
import { unlessAborted } from "#base/clock.ts";
import { SQLITE_FCNTL_NULL_IO } from "../database/database-files.ts";
import { rewriteWal, walBytes } from "../database/wal.ts";

/** The thread's code. As a string, it needs no entry point in the executable or the npm package. */
const PROGRAM = `
import { constants, Database } from "bun:sqlite";
self.onmessage = ({ data: { path, hasWal } }) => {
  const database = new Database(path, { readwrite: true, create: false });
  const ask = (sql) => database.query(sql).values()[0]?.join();
  const totals = (how) => ask("SELECT count(*), sum(side), sum(rowid) FROM entries " + how);
  let isSound;
  try {
    database.run("PRAGMA locking_mode = EXCLUSIVE");
    const loadsAll =
      ask("SELECT 1 FROM sqlite_master WHERE name = 'sqlite_autoindex_entries_1'") &&
      !ask("SELECT 1 FROM sides WHERE state != 'current'");
    isSound = loadsAll
      ? ask("PRAGMA quick_check(1)") === "ok" &&
        totals("NOT INDEXED") === totals("INDEXED BY sqlite_autoindex_entries_1")
      : ask("PRAGMA integrity_check(1)") === "ok";
  } finally {
    // As in closeUnchanged, because the node may still refuse the directory.
    if (hasWal) {
      database.fileControl(constants.SQLITE_FCNTL_PERSIST_WAL, 1);
      database.fileControl(${SQLITE_FCNTL_NULL_IO}, 0);
    }
    database.close(true);
  }
  postMessage(isSound);
};`;

/**
 * Resolves to false if the file is damaged or could not be checked; `openDatabase` then finds the
 * reason. No other connection to the file may be open. Rejects as soon as `signal` aborts.
 */
export async function passesCheck(path: string, signal: AbortSignal): Promise<boolean> {
  // Make the WAL durable first, because an SQLite that lacks SQLITE_FCNTL_NULL_IO copies it into
  // the database when the thread's connection closes.
  rewriteWal(path);
  const url = URL.createObjectURL(new Blob([PROGRAM], { type: "text/javascript" }));
  const thread = new Worker(url);
  const { promise, resolve } = Promise.withResolvers<boolean>();
  thread.addEventListener("message", ({ data }) => resolve(data === true));
  thread.addEventListener("error", () => resolve(false));
  thread.postMessage({ path, hasWal: walBytes(path) > 0 });
  try {
    return await unlessAborted(signal, promise);
  } finally {
    // The check can't be interrupted, so the process must be able to end without its thread.
    if (signal.aborted) thread.unref();
    else thread.terminate();
    URL.revokeObjectURL(url);
  }
}
