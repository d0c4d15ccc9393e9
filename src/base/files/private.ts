/**
 * Keeps stored data from the other users of the machine. The owner's group keeps its rights,
 * because backup jobs and Kubernetes's `fsGroup` rely on them.
 */

import { chmodSync, statSync, writeFileSync } from "node:fs";
import { DENIED, NO_ROOM, tolerating, UNREADABLE, UNSUPPORTED } from "../tolerate.ts";

const OTHERS = 0o007;
/** Marks a directory that all users share, such as /tmp. */
const STICKY = 0o1000;

/** The mode of a new file of data, before the umask is applied. */
export const PRIVATE_FILE = 0o640;

/** The mode for a new file that holds the same data as `path`. */
export function modeLike(path: string): number {
  return statSync(path).mode & 0o777 & ~OTHERS;
}

/**
 * Creates an empty file for SQLite, whose own files are readable by all. SQLite gives a database's
 * journal and WAL the mode of the database.
 */
export function createPrivate(path: string): void {
  writeFileSync(path, "", { flag: "wx", mode: PRIVATE_FILE });
}

/** Takes away the rights of others where possible. Some volumes have no modes or another owner. */
export function makePrivate(path: string): void {
  tolerating([...UNREADABLE, ...DENIED, ...UNSUPPORTED, ...NO_ROOM], () => {
    const { mode } = statSync(path);
    if (mode & OTHERS && !(mode & STICKY)) chmodSync(path, mode & 0o7777 & ~OTHERS);
  });
}
