/** The error message and exit code of a start that has failed for lack of disk space or inodes. */

import { statfsSync } from "node:fs";
import { join } from "node:path";
import { SocketFileError } from "#base/net/unix-socket.ts";
import { DATA_FOLDER, DATABASE_FILE } from "#base/process/data-names.ts";
import { CommandError, EXIT } from "#base/process/exit-code.ts";
import { roundBytes } from "#base/text/bytes.ts";
import { size } from "#base/text/words.ts";
import { tolerating, UNREADABLE } from "#base/tolerate.ts";
import { ROW_SPACE, reserveFor } from "#core/contracts/interfaces/disk-space.ts";
import { logPathsOf } from "#core/storage/database/data-directory.ts";
import { walOf } from "#core/storage/database/wal.ts";
import { despiteFailingDisk } from "#core/storage/disk/disk-error.ts";
import { NoRoomToMigrate } from "#core/storage/migrations/node-file.ts";
import { sizeOf } from "./load-port.ts";

/** The space for SQLite's WAL up to its checkpoint, a new commit log and the small files. */
const START_BYTES = 4 * 1024 * 1024;
/** The inodes for the files and folders of a new data directory, and a save's temporary files. */
const START_INODES = 24;

/**
 * Replaces a full-disk error with one that says what to free, and returns other errors unchanged.
 * It measures the free space, so call it once the start has removed its temporary files.
 */
export function explainFullStart(error: unknown, directory: string): unknown {
  if (!(error instanceof CommandError) || error.cause instanceof SocketFileError) return error;
  if (error.cause instanceof NoRoomToMigrate) return error;
  const code = rootCodeOf(error);
  // SQLite reports an exceeded quota as a write error, whose message already names both causes.
  // If the disk can't be measured, the start's own error stands.
  const measured = () => despiteFailingDisk(() => sentenceFor(code, directory));
  const message = code === "SQLITE_IOERR_WRITE" ? error.message : measured();
  return message === undefined ? error : new CommandError(message, EXIT.temporary);
}

function rootCodeOf(error: Error): unknown {
  return error.cause instanceof Error ? rootCodeOf(error.cause) : Reflect.get(error, "code");
}

function sentenceFor(code: unknown, directory: string): string | undefined {
  const data = join(directory, DATA_FOLDER);
  const volume = tolerating(UNREADABLE, () => statfsSync(data)) ?? statfsSync(directory);
  const { files: inodes, ffree: freeInodes, bavail, bsize } = volume;
  const freeBytes = bavail * bsize;
  const neededBytes = neededBytesIn(data);
  const free = size(freeBytes);
  const needed = roundBytes(neededBytes);
  const cause = `kvnode can't start, because the disk that holds ${directory}`;
  // A file system that allocates inodes on demand reports a total of 0.
  const lacksInodes = inodes > 0 && freeInodes < START_INODES;
  if (lacksInodes && (code === "ENOSPC" || code === "SQLITE_CANTOPEN")) {
    const space = freeBytes < neededBytes ? ` and ${needed}` : "";
    return `${cause} is out of inodes; remove files until ${START_INODES} inodes${space} are free.`;
  }
  if (code !== "ENOSPC" && code !== "EDQUOT" && code !== "SQLITE_FULL") return undefined;
  if (freeBytes < neededBytes) return `${cause} is full; it has ${free} free, and needs ${needed}.`;
  return (
    `${cause} is full, although it reports ${free} free; check its quota, or free at least ` +
    `${needed} more.`
  );
}

/**
 * The free space that a start needs, including the disk reserve, without which the node would
 * refuse writes. It is an upper bound, because replayed rows may replace existing ones.
 */
function neededBytesIn(data: string): number {
  const database = join(data, DATABASE_FILE);
  const replayedBytes = sizeOf([walOf(database)]) + ROW_SPACE * sizeOf(logPathsOf(database));
  return START_BYTES + replayedBytes + reserveFor(sizeOf([database]) + replayedBytes);
}
