/**
 * The disk writes of this folder. Most run on other threads, so that they do not block clients.
 * They are methods of one object so that tests can observe each step.
 */

import { constants, readdirSync, writeFileSync } from "node:fs";
import { copyFile, mkdir, open, rename, rm, truncate, writeFile } from "node:fs/promises";
import { own, syncData, syncInBackground } from "#base/files/drive.ts";
import { hasCode, MISSING, NO_ROOM, statIfPresent, tolerate } from "#base/tolerate.ts";

export const disk = {
  create: (path: string) => open(path, "w"),
  write: (path: string, text: string) => writeFile(path, text),
  /** Writes in place, which needs no free space unless the file grows or is copy-on-write. */
  overwrite: (path: string, text: string) => writeFile(path, text, { flag: "r+" }),
  /**
   * Creates an empty flag file. It is synchronous, so that no client can write between the caller's
   * check and the flag that records its result.
   */
  createEmpty: (path: string) => writeFileSync(path, ""),
  /** Writes and syncs. It blocks, because the commit that follows must wait for these bytes. */
  writeSynced(fd: number, bytes: Buffer, position: number): void {
    own.write(fd, bytes, position);
    syncData(fd);
  },
  truncate: (path: string, bytes: number) => truncate(path, bytes),
  /**
   * Makes a real copy. A hard link would be no backup, because Redis and `cp` both change files in
   * place.
   */
  copy: (from: string, to: string) => copyFile(from, to, constants.COPYFILE_FICLONE),
  makeDirectory: (path: string) => mkdir(path, { recursive: true }),
  rename: (from: string, to: string) => rename(from, to),
  remove: (path: string) => rm(path, { recursive: true }).catch(tolerate(MISSING)),
  /** Syncs a file or directory. */
  sync: syncInBackground,
};

export function isDiskFull(error: unknown): boolean {
  const { cause } = error as Error;
  return hasCode(error, NO_ROOM) || (cause instanceof Error && isDiskFull(cause));
}

/** Rethrows any error but a full disk. For optional steps, which a start may skip. */
export function ignoreFullDisk(error: unknown): undefined {
  if (!isDiskFull(error)) throw error;
}

/** The names in a directory. A missing one has none. */
export function namesIn(directory: string): string[] {
  return statIfPresent(directory)?.isDirectory() ? readdirSync(directory) : [];
}

/** Appends the current UTC time to `prefix`. */
export function stamped(prefix: string): string {
  return prefix + new Date().toISOString().replace(/[-:]/g, "");
}
