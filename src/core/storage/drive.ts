/**
 * The writes and syncs that kvnode performs directly. On macOS, fsync leaves data in the drive's
 * cache, and Apple's SQLite treats `fullfsync` as a barrier that orders writes without waiting for
 * them. So on macOS kvnode flushes the drive's cache itself, also after each SQLite commit.
 */

import { dlopen } from "bun:ffi";
import { closeSync, fsyncSync, writeSync } from "node:fs";
import { openFile } from "#base/net/open-files.ts";
import { madeProgress, STEP_BYTES } from "#base/progress.ts";

/** Whether fsync alone is not enough on this system. */
export const FLUSHES_DRIVE = process.platform === "darwin";

const F_FULLFSYNC = 51;
/** A large write is split, so that a disk that is busy with it does not look stuck. */
const PIECE_BYTES = 4 * 1024 * 1024;

const system = FLUSHES_DRIVE
  ? dlopen("libSystem.B.dylib", { fcntl: { args: ["i32", "i32"], returns: "i32" } }).symbols
  : undefined;
/** Whether F_FULLFSYNC has ever worked. Network drives, for example, support only fsync. */
let flushed = false;

/** Returns once everything written to this file is durable. */
export function syncFile(handle: number): void {
  if (system?.fcntl(handle, F_FULLFSYNC) === 0) {
    flushed = true;
  } else if (flushed) {
    throw Object.assign(new Error("F_FULLFSYNC failed"), { code: "EIO", syscall: "fcntl" });
  } else {
    fsyncSync(handle);
  }
}

/** Syncs a file that is not open here. Windows syncs only what is open for writing. */
export function syncPath(path: string): void {
  syncAndClose(openFile(path, "r+"));
}

/**
 * Makes the creation and renaming of a directory's files durable. Windows can't sync a directory,
 * so there kvnode relies on the journal of NTFS, as SQLite does.
 */
export function syncDirectory(path: string): void {
  if (process.platform !== "win32") syncAndClose(openFile(path, "r"));
}

function syncAndClose(handle: number): void {
  try {
    syncFile(handle);
  } finally {
    closeSync(handle);
  }
}

/**
 * Performs kvnode's own writes to a data directory; SQLite does not use it. It is an object so that
 * tests can substitute a failing disk.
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
};
