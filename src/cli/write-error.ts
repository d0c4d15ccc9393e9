/** One sentence for each way in which writing a file or a pipe fails. */
import { CommandError, EXIT } from "../base/exit-code.ts";

const DENIED = "permission denied; check the permissions of the file and its directory";

const REASONS: Readonly<Record<string, string>> = {
  ENOSPC: "the disk is full; free some space or write elsewhere",
  EDQUOT: "the disk quota is used up; free some space or write elsewhere",
  EFBIG: "the file size limit was reached; raise it or write elsewhere",
  EPIPE: "the reader closed the pipe early, so its copy is incomplete",
  EACCES: DENIED,
  EPERM: DENIED,
  EROFS: "the file system is read-only; write elsewhere",
  ENOENT: "the directory does not exist; create it first",
  ENOTDIR: "part of the path is not a directory; check the path",
  EISDIR: "it is a directory; name a file",
  ELOOP: "its symbolic links form a loop; check the path",
  ENAMETOOLONG: "the name is too long; use a shorter one",
  EBUSY: "it is a mount point and can't be replaced; mount its directory instead",
};

/** The error that ends a command which could not write to `target`. */
export function writeError(target: string, error: unknown): CommandError {
  const { code = "", message } = error as NodeJS.ErrnoException;
  return new CommandError(`Can't write to ${target}: ${REASONS[code] ?? message}.`, EXIT.no);
}

/** Whether a write failed for lack of space. */
export function isDiskFull(error: unknown): boolean {
  return /^(ENOSPC|EDQUOT|EFBIG)$/.test((error as NodeJS.ErrnoException).code ?? "");
}
