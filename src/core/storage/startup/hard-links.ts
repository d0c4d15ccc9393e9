/**
 * Gives the database and its WAL their own inodes if they have other names, as after `cp -al`. The
 * node writes both in place, and would otherwise change the operator's copy. It never changes
 * the contents of the other files that it finds at a start.
 */
import { closeSync, openSync, readSync, renameSync } from "node:fs";
import { dirname } from "node:path";
import { own, syncData, syncDirectory } from "#base/files/drive.ts";
import { modeLike } from "#base/files/private.ts";
import type { Logger } from "#base/logging/log.ts";
import { roundBytes } from "#base/text/bytes.ts";
import { hasCode, NO_ROOM, statIfPresent } from "#base/tolerate.ts";
import { removeUnfinished, unfinishedPathOf } from "../database/data-directory.ts";
import { milestonesIn } from "../database/milestone-file.ts";
import { walOf } from "../database/wal.ts";
import { DiskFull } from "../disk/disk-error.ts";
import { spareBytesIn } from "../disk/volume.ts";

/** How much one step copies and syncs. */
const STEP_BYTES = 4 * 1024 * 1024;

/**
 * Call it under the lock, before any connection to the database. It may be interrupted anywhere,
 * because each copy equals the file that it replaces.
 */
export function* unsharing(path: string, logger?: Pick<Logger, "warn">): Generator<undefined> {
  const directory = dirname(path);
  const shared = [walOf(path), path].flatMap((file) => {
    const found = statIfPresent(file);
    return found !== undefined && found.nlink > 1 ? { file, bytes: found.size } : [];
  });
  if (shared.length === 0) return;
  const bytes = shared.reduce((sum, each) => sum + each.bytes, 0);
  const lackingBytes = bytes - spareBytesIn(directory);
  try {
    if (lackingBytes <= 0) {
      for (const { file } of shared) yield* replacingWithCopy(file, path);
      return;
    }
  } catch (error) {
    if (!hasCode(error, NO_ROOM)) throw error;
  }
  const problem = `${path} has a hard link elsewhere, and its disk has no room for a separate copy`;
  // Without a milestone, nothing would show later that the copy has changed.
  if (milestonesIn(directory).length === 0) {
    const needed = roundBytes(Math.max(bytes, lackingBytes));
    throw new DiskFull(`${problem}; free ${needed}, or move that link to another disk.`);
  }
  const reason = `${problem}. The node's writes change that file too, so it is no longer a backup.`;
  logger?.warn("storage.link_shared", { reason });
}

function* replacingWithCopy(file: string, databasePath: string): Generator<undefined> {
  const draft = unfinishedPathOf(databasePath);
  try {
    yield* copying(file, draft);
    renameSync(draft, file);
    syncDirectory(dirname(file));
  } finally {
    removeUnfinished(databasePath);
  }
}

function* copying(from: string, to: string): Generator<undefined> {
  using handles = new DisposableStack();
  const source = handles.adopt(openSync(from, "r"), closeSync);
  const target = handles.adopt(openSync(to, "wx", modeLike(from)), closeSync);
  const chunk = Buffer.allocUnsafe(STEP_BYTES);
  for (let position = 0; ; yield) {
    const length = readSync(source, chunk, 0, STEP_BYTES, position);
    if (length === 0) return;
    own.write(target, chunk.subarray(0, length), position);
    syncData(target);
    position += length;
  }
}
