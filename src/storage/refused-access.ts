/** What a person can do where the system lets nobody, or not this user, at a path of a DATA_DIR. */
import { accessSync, constants, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { StorageError } from "../api/storage.ts";

const ELSEWHERE = "or choose another DATA_DIR";
const GONE = `what is mounted there is gone: mount it again, ${ELSEWHERE}`;

const ADVICE: Readonly<Record<string, string>> = {
  EROFS: `it is mounted read-only: mount it for writing, ${ELSEWHERE}`,
  EEXIST: "there is a file of that name: choose another DATA_DIR",
  ENOTDIR: "a part of the path is a file: choose another DATA_DIR",
  ENOENT: `a part of the path is missing: is its disk mounted? Mount it, ${ELSEWHERE}`,
  ENOSPC: "the disk is full: make room on it",
  EDQUOT: "the quota is used up: make room, or raise it",
  ENOTCONN: GONE,
  ESTALE: GONE,
  ENODEV: GONE,
  ENXIO: GONE,
};

/** Undefined for a code that says nothing about the path. */
export function adviceFor(code: string, directory: string): string | undefined {
  return code === "EACCES" || code === "EPERM" ? rightsFor(directory) : ADVICE[code];
}

/** In a container the number is all there is of a user, and the directory is the host's. */
function rightsFor(directory: string): string {
  const user = process.getuid?.();
  if (user === undefined) return `give the user that kvnode runs as the right to it, ${ELSEWHERE}`;
  const owner = ownerOf(directory);
  const command = owner === user ? "chmod -R u+rwX" : `chown -R ${user}`;
  const [whose, make] =
    owner === undefined ? ["", `mkdir -p ${directory}; `] : [`, and it is user ${owner}'s`, ""];
  return (
    `kvnode runs as user ${user}${whose}: give that user the right to it (${make}${command} ` +
    `${directory}; for a container, the directory that is mounted), ${ELSEWHERE}`
  );
}

/** Undefined where there is no such directory. */
function ownerOf(directory: string): number | undefined {
  try {
    return statSync(directory).uid;
  } catch {
    return undefined;
  }
}

/**
 * Throws StorageError unless this process may read and write the directory and all that is in it.
 */
export function checkAccess(directory: string): void {
  const { R_OK, W_OK, X_OK } = constants;
  check(directory, R_OK | W_OK | X_OK, directory);
  for (const name of attempt(directory, directory, () => readdirSync(directory))) {
    if (name.startsWith("kvnode.")) check(join(directory, name), R_OK | W_OK, directory);
  }
}

function check(path: string, mode: number, directory: string): void {
  attempt(path, directory, () => accessSync(path, mode));
}

function attempt<T>(path: string, directory: string, access: () => T): T {
  try {
    return access();
  } catch (error) {
    const code = String((error as { code?: unknown }).code);
    const advice = adviceFor(code, directory) ?? `look at its disk, ${ELSEWHERE}`;
    throw new StorageError(`${path} can't be read and written (${code}); ${advice}.`, {
      cause: error,
    });
  }
}
