/** Replaces files atomically, so that a running node never reads a partial file. */
import * as fs from "node:fs";
import { dirname, resolve } from "node:path";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { DraftFile } from "./draft-file.ts";
import { isDiskFull, writeError } from "./write-error.ts";

/** Resolves symbolic links, even if the final file does not exist yet. */
export function targetOf(path: string): string {
  // This throws if the links form a loop.
  if (fs.statSync(path, { throwIfNoEntry: false })) return fs.realpathSync(path);
  if (!fs.lstatSync(path, { throwIfNoEntry: false })) return path;
  return targetOf(resolve(fs.realpathSync(dirname(path)), fs.readlinkSync(path)));
}

/**
 * An existing file keeps its mode, its owner and the symbolic links to it. A new one gets `mode`.
 */
export function replaceFile(path: string, text: string | Buffer, mode: number): void {
  const target = targetOf(path);
  const before = fs.statSync(target, { throwIfNoEntry: false });
  if (before?.isFile() === false) {
    throw new CommandError(`${path} is not a regular file: choose another path.`, EXIT.usage);
  }
  const draft = new DraftFile(target, mode);
  try {
    // If the owner changed, a node that runs as the old owner could no longer read the file.
    if (before !== undefined) fs.fchownSync(draft.fd, before.uid, before.gid);
    fs.writeFileSync(draft.fd, text);
    draft.commit();
  } finally {
    draft.discard();
  }
}

/** Converts a file system error to a CommandError, and returns other errors unchanged. */
export function explainFileError(error: unknown, path: string): unknown {
  const { code, syscall } = error as NodeJS.ErrnoException;
  if (syscall === undefined) return error;
  if (isDiskFull(error)) return new CommandError(writeError(path, error).message, EXIT.usage);
  return new CommandError(
    `Can't access ${path} (${code}): check the path, and run this command as the owner of ` +
      "the file and its directory.",
    EXIT.usage,
  );
}
