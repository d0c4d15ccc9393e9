/** Advice for the operator when a path in DATA_DIR is inaccessible. */

import { accessSync, constants, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { named } from "#base/text/terms.ts";
import { tolerating, UNREADABLE } from "#base/tolerate.ts";
import { StorageError } from "../../contracts/interfaces/storage.ts";

const elsewhere = () => `or choose another ${named("DATA_DIR")}`;

/** Returns advice for an error code, or undefined if the code is unrelated to the path. */
export function adviceFor(code: string, directory: string): string | undefined {
  if (code === "EACCES" || code === "EPERM") return permissionAdvice(directory);
  const gone = `the volume mounted there is gone: mount it again, ${elsewhere()}`;
  const advice: Readonly<Record<string, string>> = {
    EROFS: `it is mounted read-only: mount it read-write, ${elsewhere()}`,
    EEXIST: `a file with that name exists: choose another ${named("DATA_DIR")}`,
    ENOTDIR: `part of the path is a file: choose another ${named("DATA_DIR")}`,
    ELOOP: `its symbolic links form a loop: correct them, ${elsewhere()}`,
    ENOENT: `part of the path is missing: check that its disk is mounted, ${elsewhere()}`,
    ENOSPC: "the disk is full: free some space",
    EDQUOT: "the disk quota is exceeded: free some space, or raise the quota",
    ENOTCONN: gone,
    ESTALE: gone,
    ENODEV: gone,
    ENXIO: gone,
  };
  return advice[code];
}

/**
 * Returns advice on fixing the directory's permissions. It names users by numeric ID, because a
 * container's user may have no name, and the directory belongs to the host.
 */
function permissionAdvice(directory: string): string {
  const user = process.getuid?.();
  if (user === undefined) return `grant access to the user that kvnode runs as, ${elsewhere()}`;
  const owner = tolerating([...UNREADABLE, "EIO"], () => statSync(directory).uid);
  const command = owner === user ? "chmod -R u+rwX" : `chown -R ${user}`;
  const [whose, make] =
    owner === undefined
      ? ["", `mkdir -p ${directory}; `]
      : [`, but user ${owner} owns the directory`, ""];
  return (
    `kvnode runs as user ${user}${whose}: grant user ${user} access (${make}${command} ` +
    `${directory}; for a container, use the mounted host directory), ${elsewhere()}`
  );
}

/** Throws StorageError unless this process can read and write the directory and kvnode's files. */
export function checkAccess(directory: string, isOwn: (name: string) => boolean): void {
  const { R_OK, W_OK, X_OK } = constants;
  const check = <T>(path: string, access: () => T) =>
    withAdvice(access, {
      directory,
      what: `${path} is not readable and writable`,
      otherwise: `check its disk, ${elsewhere()}`,
    });
  check(directory, () => accessSync(directory, R_OK | W_OK | X_OK));
  for (const name of check(directory, () => readdirSync(directory))) {
    const path = join(directory, name);
    if (isOwn(name)) check(path, () => accessSync(path, R_OK | W_OK));
  }
}

/** Runs `step`, and turns a file system error into a StorageError that says what to do. */
export function withAdvice<T>(
  step: () => T,
  failure: { readonly directory: string; readonly what: string; readonly otherwise?: string },
): T {
  try {
    return step();
  } catch (error) {
    const { directory, what } = failure;
    const otherwise = failure.otherwise ?? `check the path in ${named("DATA_DIR")} and the disk`;
    const code = (error as { code?: unknown } | null)?.code;
    if (error instanceof StorageError || typeof code !== "string") throw error;
    const advice = adviceFor(code, directory) ?? otherwise;
    throw new StorageError(`${what} (${code}); ${advice}.`, { cause: error });
  }
}
