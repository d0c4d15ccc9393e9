/** The error messages for Redis's files that can't be read or written. */
import { CommandError } from "#base/process/exit-code.ts";
import { StorageError } from "#core/contracts/interfaces/storage.ts";
import type { FileSettings } from "../file-settings.ts";

/** A save has failed for a reason other than a disk error. */
export class SaveError extends Error {}

/** A save would use the disk reserve. */
export class NoRoomError extends SaveError {}

const FULL = "the disk is full or out of inodes, so free some space";
const ADVICE: Readonly<Record<string, string>> = {
  ENOSPC: FULL,
  EDQUOT: FULL,
  EROFS: "it is mounted read-only, so mount it read-write",
  EBUSY: "it is a mount point, which can't be replaced, so mount only its parent directory",
  EISDIR: "it is a directory, so move it away",
  ELOOP: "its symbolic links form a loop, so correct them",
};

/**
 * Returns the message for a failed file operation. Rethrows an unexpected error, which is a bug.
 */
export function explain(error: unknown, { directory }: FileSettings): string {
  if ([SaveError, StorageError, CommandError].some((kind) => error instanceof kind)) {
    return (error as Error).message;
  }
  const { code, syscall, dest, path = directory } = error as NodeJS.ErrnoException & Renaming;
  if (code === undefined || syscall === undefined) throw error;
  const user = process.getuid?.();
  const advice = /^(EACCES|EPERM)$/.test(code)
    ? `kvnode runs as user ${user}, so grant that user access (chown -R ${user} ${directory}; ` +
      `chmod -R u+rwX ${directory})`
    : (ADVICE[code] ?? "check the path and its disk");
  return `${dest ?? path} can't be used (${syscall}: ${code}); ${advice}.`;
}

interface Renaming {
  readonly dest?: string;
}
