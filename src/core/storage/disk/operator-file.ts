/** Files that a node writes for its operator. Each gets its name only when it is complete. */

import { closeSync, mkdtempSync, openSync, readdirSync, renameSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { own, syncDirectory, syncFile } from "#base/files/drive.ts";
import { removeIfPossible, removeIfPresent, statIfPresent } from "#base/tolerate.ts";
import type { CreateFile, OperatorFile } from "../../contracts/interfaces/storage.ts";
import { despiteFailingDisk } from "./disk-error.ts";
import { withAdvice } from "./refused-access.ts";

const SAVED = /^lost-writes-.*\.jsonl$/;
const UNFINISHED = /^lost-writes-.*\.jsonl\.new$/;

/** Lists the finished files in the data directory, except those that someone has emptied. */
export function savedFilesIn(dataDirectory: string | undefined): string[] {
  // A node must answer a request for its status on a failing disk too.
  return despiteFailingDisk(() => pathsIn(dataDirectory, SAVED).filter(hasData)) ?? [];
}

function hasData(path: string): boolean {
  return Boolean(statIfPresent(path)?.size);
}

function pathsIn(directory: string | undefined, pattern: RegExp): string[] {
  if (directory === undefined) return [];
  const names = readdirSync(directory);
  return names.flatMap((name) => (pattern.test(name) ? resolve(directory, name) : [])).sort();
}

/**
 * Creates files in the data directory, which must be locked, or else in a private temporary one.
 * Throws StorageError.
 */
export function filesIn(dataDirectory: string | undefined): CreateFile {
  // A killed process has left these. It dropped nothing, and the next attempt needs their room.
  if (dataDirectory !== undefined) {
    writing(dataDirectory, () => pathsIn(dataDirectory, UNFINISHED).forEach(removeIfPossible));
  }
  let directory = dataDirectory && resolve(dataDirectory);
  return (name) =>
    writing(directory ?? tmpdir(), () => {
      directory ??= mkdtempSync(join(tmpdir(), "kvnode-"));
      return openDraft(directory, name);
    });
}

function openDraft(directory: string, name: string): OperatorFile {
  const path = join(directory, name);
  const unfinished = `${path}.new`;
  const handle = openSync(unfinished, "w", 0o600);
  let size = 0;
  /** A name that is not durable must go too, because a node trusts the files that it finds. */
  let leftover = unfinished;
  return {
    append: (text) =>
      writing(directory, () => {
        const bytes = Buffer.from(text);
        own.write(handle, bytes, size);
        size += bytes.length;
        // Sync each append, because one sync of a large file at the end would stall the event loop.
        syncFile(handle);
      }),
    finish: () =>
      writing(directory, () => {
        renameSync(unfinished, path);
        leftover = path;
        syncDirectory(directory);
        leftover = unfinished;
        return path;
      }),
    close() {
      // `append` or `finish` has already reported a failing disk.
      despiteFailingDisk(() => {
        closeSync(handle);
        removeIfPresent(leftover);
      });
    },
  };
}

function writing<T>(directory: string, step: () => T): T {
  const what = `A file can't be written in ${directory}`;
  return withAdvice(step, { directory, what, otherwise: "check the disk and its free space" });
}
