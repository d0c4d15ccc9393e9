/**
 * Goes on after the errors of the file system that the caller names. An error that is mistaken for
 * a missing file can start an empty node over real data, so every other one is thrown.
 * src/core/storage/ERRORS.md lists the places.
 */
import { type Stats, statSync, unlinkSync } from "node:fs";

/** Codes of the system or of SQLite. `SQLITE_IOERR` includes `SQLITE_IOERR_FSYNC` and the like. */
export type Codes = readonly (`E${string}` | `SQLITE_${string}`)[];

export const MISSING: Codes = ["ENOENT"];
export const NO_ROOM: Codes = ["ENOSPC", "EDQUOT", "SQLITE_FULL"];
/** The file belongs to another user, is in use on Windows, or is on a read-only volume. */
export const DENIED: Codes = ["EACCES", "EPERM", "EROFS"];
/** The file system lacks the operation. */
export const UNSUPPORTED: Codes = ["EINVAL", "ENOTSUP", "EOPNOTSUPP", "ENOSYS"];
/** The path leads to no file that this process may read, or its volume is gone. */
export const UNREADABLE: Codes = [
  ...(["ENOENT", "ENOTDIR", "EISDIR", "ELOOP", "ENAMETOOLONG", "EACCES", "EPERM"] as const),
  ...(["ESTALE", "ENOTCONN", "ENODEV", "ENXIO"] as const),
];
/** A copy-on-write file system needs room even to remove a file. */
export const UNREMOVABLE: Codes = [...UNREADABLE, ...DENIED, ...NO_ROOM, "EBUSY"];

export function hasCode(error: unknown, codes: Codes): boolean {
  const { code } = (error ?? {}) as { code?: unknown };
  if (typeof code !== "string") return false;
  return codes.some((named) => code === named || code.startsWith(`${named}_`));
}

/** Returns undefined if `action` fails with one of these codes. */
export function tolerating<T>(codes: Codes, action: () => T): T | undefined {
  try {
    return action();
  } catch (error) {
    return tolerate(codes)(error);
  }
}

/** Like `tolerating`, for a promise: `stat(path).catch(tolerate(MISSING))`. */
export function tolerate(codes: Codes): (error: unknown) => undefined {
  return (error) => {
    if (!hasCode(error, codes)) throw error;
  };
}

export function statIfPresent(path: string): Stats | undefined {
  return tolerating(MISSING, () => statSync(path));
}

/** Unlike `existsSync`, it throws if it can't tell. Nothing can be below a file (ENOTDIR). */
export function isPresent(path: string): boolean {
  return tolerating(["ENOENT", "ENOTDIR"], () => statSync(path)) !== undefined;
}

export function removeIfPresent(path: string): void {
  tolerating(MISSING, () => unlinkSync(path));
}

/** For a file that costs only disk space if it stays. */
export function removeIfPossible(path: string): void {
  tolerating(UNREMOVABLE, () => unlinkSync(path));
}
