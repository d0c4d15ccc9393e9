/** Entries as files hold them, and what is wrong with a file: always with its name and a line. */
import { CommandError, EXIT } from "../../base/exit-code.ts";
import type { StoredEntry } from "./put-text.ts";

/** One entry as it is to be stored. */
export interface FileEntry extends StoredEntry {
  /** Where it begins in its file, from 1. */
  readonly line: number;
}

/** The end of a command for a file that can't be taken as it is. */
export function wrongFile(file: string, what: string, line?: number): CommandError {
  const place = line === undefined ? file : `${file}, line ${line}`;
  return new CommandError(`${place}: ${what}`, EXIT.usage);
}
