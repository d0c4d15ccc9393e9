/** Reads a file, with a clear message if that fails. */
import { CommandError, EXIT } from "../../base/exit-code.ts";

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: "there is no such file",
  EISDIR: "it is a directory",
  EACCES: "permission denied",
};

export async function readBytes(file: string): Promise<Uint8Array> {
  try {
    return await Bun.file(file).bytes();
  } catch (error) {
    throw unreadable(file, error);
  }
}

/** The error for a file that cannot be read. */
export function unreadable(file: string, error: unknown): CommandError {
  const { code, message } = error as NodeJS.ErrnoException;
  return new CommandError(`${file} can't be read: ${REASONS[code ?? ""] ?? message}.`, EXIT.usage);
}
