/**
 * Every change that this folder makes to the disk. The calls run on other threads, so no client
 * waits for them. They are in an object so that tests can observe each step.
 */
import { constants, readdirSync, statSync, writeFileSync } from "node:fs";
import { copyFile, mkdir, open, rename, rm, truncate, writeFile } from "node:fs/promises";
import { own, syncData, syncInBackground } from "#base/files/drive.ts";

export const disk = {
  create: (path: string) => open(path, "w"),
  write: (path: string, text: string) => writeFile(path, text),
  /** It needs no free space, unless the file grows or the file system copies on write. */
  overwrite: (path: string, text: string) => writeFile(path, text, { flag: "r+" }),
  /** It is synchronous, so that a client's write can't get between a check and its mark. */
  mark: (path: string) => writeFileSync(path, ""),
  /** It is synchronous too, because a commit must wait for it. */
  writeSynced(fd: number, bytes: Buffer, position: number): void {
    own.write(fd, bytes, position);
    syncData(fd);
  },
  truncate: (path: string, bytes: number) => truncate(path, bytes),
  /** A link would not do, because Redis appends to its files, and `cp` overwrites them in place. */
  copy: (from: string, to: string) => copyFile(from, to, constants.COPYFILE_FICLONE),
  makeDirectory: (path: string) => mkdir(path, { recursive: true }),
  rename: (from: string, to: string) => rename(from, to),
  remove: (path: string) => rm(path, { recursive: true, force: true }),
  /** For a file or directory. */
  sync: syncInBackground,
};

export function isDiskFull(error: unknown): boolean {
  const { code, cause } = error as NodeJS.ErrnoException;
  if (code === "ENOSPC" || code === "EDQUOT" || code === "SQLITE_FULL") return true;
  return cause instanceof Error && isDiskFull(cause);
}

/** Handles the failure of a step that a node on a full disk can start without. */
export function ignoreFullDisk(error: unknown): undefined {
  if (!isDiskFull(error)) throw error;
}

/** The names in a directory. A missing one has none. */
export function namesIn(directory: string): string[] {
  return statSync(directory, { throwIfNoEntry: false })?.isDirectory()
    ? readdirSync(directory)
    : [];
}

/** A name that ends with the present time. */
export function stamped(prefix: string): string {
  return prefix + new Date().toISOString().replace(/[-:]/g, "");
}
