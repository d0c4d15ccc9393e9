/** Writes files that running nodes read: they see the old text or the new one, never a part. */
import * as fs from "node:fs";
import { dirname, resolve } from "node:path";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { DraftFile } from "./draft-file.ts";
import { isDiskFull, writeError } from "./write-error.ts";

/** The file that a path leads to through symbolic links, whether it is there yet or not. */
export function targetOf(path: string): string {
  // Throws for links that lead in a circle.
  if (fs.statSync(path, { throwIfNoEntry: false })) return fs.realpathSync(path);
  if (!fs.lstatSync(path, { throwIfNoEntry: false })) return path;
  return targetOf(resolve(fs.realpathSync(dirname(path)), fs.readlinkSync(path)));
}

/** A file that is there keeps its mode, its owner and the links to it; a new one gets `mode`. */
export function replaceFile(path: string, text: string | Buffer, mode: number): void {
  const target = targetOf(path);
  const before = fs.statSync(target, { throwIfNoEntry: false });
  if (before?.isFile() === false) {
    throw new CommandError(`${path} is not a plain file: name another.`, EXIT.usage);
  }
  const draft = new DraftFile(target, mode);
  try {
    // A node that runs as the owner could no longer read a file that had changed hands.
    if (before !== undefined) fs.fchownSync(draft.fd, before.uid, before.gid);
    fs.writeFileSync(draft.fd, text);
    draft.commit();
  } finally {
    draft.discard();
  }
}

/** A refusal of the file system as a sentence; other errors as they are. */
export function explainFileError(error: unknown, path: string): unknown {
  const { code, syscall } = error as NodeJS.ErrnoException;
  if (syscall === undefined) return error;
  if (isDiskFull(error)) return new CommandError(writeError(path, error).message, EXIT.usage);
  return new CommandError(
    `${path} can't be used (${code}): check the path, and run this as the owner of it and of ` +
      "its directory.",
    EXIT.usage,
  );
}
