/** Translates SQLite and system errors into messages that tell the operator what to do. */
import { SQLiteError } from "bun:sqlite";
import { dirname } from "node:path";
import { type Damage, StorageError } from "../../contracts/interfaces/storage.ts";
import { adviceFor } from "./refused-access.ts";
import { lacksInodes } from "./volume.ts";

/** The advice for a node's file that can't be trusted. */
export const RECOVERY_ADVICE =
  "move the directory away: the node then starts empty and gets its data from the rest of " +
  "its group (restore a copy of the directory only if no other member has the data)";

export function damageError(
  damage: Damage,
  problem: string,
  { advice = RECOVERY_ADVICE, ...options }: ErrorOptions & { readonly advice?: string } = {},
): StorageError {
  return new StorageError(`${problem}; ${advice}.`, { ...options, damage, problem });
}

/** A write has failed for lack of space. */
export class DiskFull extends StorageError {}

/** A row whose checksum does not match its contents. `message` identifies the row. */
export class DamagedRow extends Error {}

/** `IOERR` for SQLITE_IOERR_FSYNC, for example. It is empty unless the error is SQLite's. */
export function primaryCodeOf(error: unknown): string {
  return (error instanceof SQLiteError && error.code?.split("_")[1]) || "";
}

/** Whether the file is at fault, so that trying again would not help. */
export function isDamage(error: unknown): boolean {
  return error instanceof DamagedRow || primaryCodeOf(error) === "CORRUPT";
}

/** Throws unless the error comes from the system, from SQLite, or from a check of the files. */
export function throwIfBug(error: unknown): undefined {
  const isKnown = [SQLiteError, StorageError, DamagedRow].some((kind) => error instanceof kind);
  if (!isKnown && typeof (error as { syscall?: unknown } | null)?.syscall !== "string") throw error;
}

/**
 * Returns undefined after any error of the disk. Use it only if `onFailure` or another step reports
 * the failing disk, and name that step in ../ERRORS.md.
 */
export function despiteFailingDisk<T>(
  action: () => T,
  onFailure?: (error: unknown) => void,
): T | undefined {
  try {
    return action();
  } catch (error) {
    throwIfBug(error);
    onFailure?.(error);
    return undefined;
  }
}

/** Returns undefined if the contents of the database at `path` keep `read` from succeeding. */
export function unlessDamaged<T>(path: string, read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    const known = toOpeningError(error, path);
    if (!(known instanceof StorageError) || known.damage === undefined) throw error;
    return undefined;
  }
}

/**
 * Converts a disk error to a StorageError that mentions `path`. Any other error is a bug and is
 * returned unchanged.
 */
export function toStorageError(
  error: unknown,
  path: string,
  recoveryAdvice = RECOVERY_ADVICE,
): unknown {
  const problem = corruptionOf(error, path);
  if (problem) return damageError("corrupt", problem, { advice: recoveryAdvice, cause: error });
  const message = messageOf(error, path);
  if (message === undefined) return error;
  const isFull = primaryCodeOf(error) === "FULL" || isNoSpace((error as { code?: unknown }).code);
  return new (isFull ? DiskFull : StorageError)(message, { cause: error });
}

function isNoSpace(code: unknown): boolean {
  return code === "ENOSPC" || code === "EDQUOT";
}

/** Like `toStorageError`, but while opening a file, any unknown SQLite error means damage. */
export function toOpeningError(
  error: unknown,
  path: string,
  recoveryAdvice = RECOVERY_ADVICE,
): unknown {
  const known = toStorageError(error, path, recoveryAdvice);
  if (!(known instanceof SQLiteError)) return known;
  const problem = `${path} is damaged (${oneLine(known.message)})`;
  return damageError("corrupt", problem, { advice: recoveryAdvice, cause: error });
}

function corruptionOf(error: unknown, path: string): string | undefined {
  if (error instanceof DamagedRow) {
    return `${path} is damaged (${error.message} failed verification)`;
  }
  if (!(error instanceof SQLiteError)) return undefined;
  const problems: Record<string, string> = {
    CORRUPT: `${path} is damaged (${error.code}: ${oneLine(error.message)})`,
    NOTADB: `${path} is not a kvnode database, or its header is damaged`,
  };
  return problems[primaryCodeOf(error)];
}

function messageOf(error: unknown, path: string): string | undefined {
  if (!(error instanceof SQLiteError)) return systemMessageOf(error, path);
  const detail = `${error.code}: ${oneLine(error.message)}`;
  const unwritable = `${path} can't be written (${detail}); check its owner and mount options.`;
  const locked = `${path} is locked by another program (${detail}); stop that program.`;
  const messages: Record<string, string> = {
    FULL: `The disk that holds ${path} is full (${detail}); free some space.`,
    IOERR: `The disk that holds ${path} is failing (${detail}); check its health and quotas.`,
    READONLY: unwritable,
    PERM: unwritable,
    AUTH: unwritable,
    CANTOPEN:
      `${path} can't be opened (${detail}); check its owner and file type, and that its ` +
      "disk has free space and inodes.",
    NOMEM: `There is not enough memory to use ${path} (${detail}); free some, or raise the limit.`,
    BUSY: locked,
    LOCKED: locked,
  };
  return messages[primaryCodeOf(error)];
}

/** The message for a failed system call that kvnode made directly, not through SQLite. */
function systemMessageOf(error: unknown, path: string): string | undefined {
  const { code, syscall } = (error ?? {}) as { code?: unknown; syscall?: unknown };
  if (typeof code !== "string" || typeof syscall !== "string") return undefined;
  if (code === "ENOSPC" && syscall !== "write" && lacksInodes(dirname(path))) {
    return `The disk that holds ${path} is full: it has no free inodes; remove some files.`;
  }
  if (isNoSpace(code)) return `The disk that holds ${path} is full (${code}); free some space.`;
  const advice = adviceFor(code, dirname(path)) ?? "check its health and quotas";
  return `The disk that holds ${path} is failing (${code}); ${advice}.`;
}

/** Fits an SQLite message, which may quote bytes from a damaged file, on one printable line. */
export function oneLine(text: string): string {
  return text.replace(/[\s\p{C}]+/gu, " ").trim();
}
