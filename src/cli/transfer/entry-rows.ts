/** Entries read from a file, and errors that point to the file and line. */
import { CommandError, EXIT } from "../../base/exit-code.ts";
import type { StoredEntry } from "./put-text.ts";

/** An entry that is ready to be stored. */
export interface FileEntry extends StoredEntry {
  /** The line on which it starts, from 1. */
  readonly line: number;
  /** Set if the file names its database. */
  readonly db?: number;
  /** The key is deleted instead, and `value` is `null`. */
  readonly deleted?: true;
}

/** The error for a file that cannot be imported. */
export function wrongFile(file: string, what: string, line?: number): CommandError {
  const place = line === undefined ? file : `${file}, line ${line}`;
  return new CommandError(`${place}: ${what}`, EXIT.usage);
}
