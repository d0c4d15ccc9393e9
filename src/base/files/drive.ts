/**
 * Makes files durable, for nodes, saves and the CLI. Apart from SQLite, nothing else syncs a file.
 *
 * - On macOS, fsync leaves data in the drive's cache, and Apple's SQLite treats `fullfsync` as a
 *   barrier that orders writes without waiting for them. So kvnode flushes that cache itself.
 * - Windows syncs only a file that is open for writing.
 * - Windows and some shared folders can't sync a directory. There kvnode relies on the journal of
 *   the file system, as SQLite and Redis do.
 */

import { dlopen } from "bun:ffi";
import {
  closeSync,
  constants,
  fdatasync,
  fdatasyncSync,
  fstatSync,
  fsyncSync,
  writeSync,
} from "node:fs";
import { type FileHandle, open, stat } from "node:fs/promises";
import { openFile } from "../net/open-files.ts";
import { type Codes, hasCode, tolerating, UNSUPPORTED } from "../tolerate.ts";
import { madeProgress, STEP_BYTES } from "../work/progress.ts";

/** Whether this system needs an extra call to flush the drive's cache, because fsync does not. */
export const FLUSHES_DRIVE = process.platform === "darwin";

const F_FULLFSYNC = 51;
/** The error codes by which a system reports that it can't sync this kind of file. */
const NO_SYNC: Codes = [...UNSUPPORTED, "EBADF", "EPERM", "EISDIR"];
/**
 * Large writes are split into pieces of this size, with progress reported after each, so that a
 * busy disk does not look stuck.
 */
const PIECE_BYTES = 4 * 1024 * 1024;

const system = FLUSHES_DRIVE
  ? dlopen("libSystem.B.dylib", { fcntl: { args: ["i32", "i32"], returns: "i32" } }).symbols
  : undefined;
/**
 * The devices on which F_FULLFSYNC has worked. On these devices, a later failure is an I/O error.
 * On any other device, a failure means that only fsync is supported, as on network drives.
 */
const flushedDevices = new Set<number>();

/** Syncs the file and the drive's cache. Returns false if the system has no such call for it. */
function flushDrive(handle: number): boolean {
  if (system === undefined) return false;
  const file = fstatSync(handle);
  if (system.fcntl(handle, F_FULLFSYNC) === 0) {
    flushedDevices.add(file.dev);
    return true;
  }
  if (!file.isFile() || !flushedDevices.has(file.dev)) return false;
  throw Object.assign(new Error("F_FULLFSYNC failed"), { code: "EIO", syscall: "fcntl" });
}

/** Returns once everything written to this file is durable. */
export function syncFile(handle: number): void {
  if (!flushDrive(handle)) fsyncSync(handle);
}

/** Like `syncFile`, but leaves out the metadata that reading the file does not need. */
export function syncData(handle: number): void {
  if (!flushDrive(handle)) fdatasyncSync(handle);
}

/** Syncs a descriptor, unless it is of a kind that has no sync, such as a pipe. */
export function syncIfPossible(handle: number): void {
  tolerating(NO_SYNC, () => syncFile(handle));
}

/** Opens the file at this path, which must be writable, syncs it and closes it. */
export function syncPath(path: string): void {
  syncAndClose(openFile(path, "r+"), syncFile);
}

/** Makes the creation, renaming and removal of a directory's files durable. */
export function syncDirectory(path: string): void {
  if (process.platform !== "win32") syncAndClose(openFile(path, "r"), syncIfPossible);
}

/** Like `syncDirectory`, on another thread and without flushing the drive on macOS. */
export function syncDirectoryInBackground(path: string, done: (isSynced: boolean) => void): void {
  if (process.platform === "win32") done(true);
  else {
    const handle = openFile(path, "r");
    own.syncData(handle, (error) => {
      closeSync(handle);
      done(error === null || hasCode(error, NO_SYNC));
    });
  }
}

/**
 * Syncs a file or directory on another thread. On macOS, the calling thread then flushes the
 * drive's cache, as it does for each commit.
 */
export async function syncInBackground(path: string): Promise<void> {
  const found = await stat(path);
  const isWindows = process.platform === "win32";
  if (isWindows && (found.isDirectory() || (found.mode & constants.S_IWUSR) === 0)) return;
  await using file = await open(path, isWindows ? "r+" : "r");
  try {
    await file.sync();
    flushDrive(file.fd);
  } catch (error) {
    if (!found.isDirectory() || !hasCode(error, NO_SYNC)) throw error;
  }
}

/** Sends a file's data to the drive on another thread, so that its final sync has little to do. */
export function writeBack(file: FileHandle): Promise<void> {
  return file.datasync();
}

function syncAndClose(handle: number, sync: (handle: number) => void): void {
  try {
    sync(handle);
  } finally {
    closeSync(handle);
  }
}

/**
 * Performs kvnode's own writes to a data directory; SQLite's writes do not pass through here. The
 * functions are in an object so that tests can substitute a failing disk.
 */
export const own = {
  /** Writes all the bytes, starting at `position`. */
  write(handle: number, bytes: Uint8Array, position: number): void {
    let written = 0;
    // A nearly full disk does a partial write, and reports the error on the next call.
    while (written < bytes.length) {
      const length = Math.min(PIECE_BYTES, bytes.length - written);
      written += writeSync(handle, bytes, written, length, position + written);
      madeProgress(Math.floor(length / STEP_BYTES));
    }
  },
  /** Syncs on another thread, without flushing the drive on macOS. The file must stay open. */
  syncData(handle: number, done: (error: Error | null) => void): void {
    fdatasync(handle, done);
  },
};
