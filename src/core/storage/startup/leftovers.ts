/**
 * Lets a node start on a disk that its own temporary files have filled. An ordinary start removes
 * them too, but only after it has written the lock and replayed the log, which both need room.
 */

import { dirname } from "node:path";
import { isPresent, removeIfPossible, tolerating, UNREADABLE } from "#base/tolerate.ts";
import { FILES_GROUP } from "../../contracts/interfaces/storage.ts";
import { blockDirectory, blockFilePathOf } from "../block-files/block-directory.ts";
import { checkLengths } from "../block-files/file-format.ts";
import { blockFilesIn, imagePathOf, unfinishedPathOf } from "../database/data-directory.ts";
import { openDatabase } from "../database/database.ts";
import { Tables } from "../database/tables.ts";
import { despiteFailingDisk } from "../disk/disk-error.ts";
import { filesIn } from "../formats/record-json.ts";
import { readLog } from "../log/read-log.ts";
import { asidePathsOf, hasStrayFiles, strayBlockFiles } from "./stray-files.ts";

/**
 * Removes temporary files if the disk is nearly full. The directory must be locked. If the data
 * can't be read, no block file is removed, and the rest of the start reports the reason.
 */
export function removeLeftovers(databasePath: string): void {
  if (!tolerating(UNREADABLE, () => isPresent(databasePath))) return;
  if (blockDirectory(dirname(databasePath)).spareBytes() > 0) return;
  const unnamed = despiteFailingDisk(() => unnamedBlockFiles(databasePath)) ?? [];
  const temporary = [imagePathOf(databasePath), unfinishedPathOf(databasePath)];
  for (const path of [...temporary, ...asidePathsOf(databasePath), ...unnamed]) {
    // Not in the background, because the next write needs the room.
    removeIfPossible(path);
  }
}

/**
 * Returns the block files that the database does not name. Throws if the database, its log and
 * the named files do not match.
 */
function unnamedBlockFiles(databasePath: string): string[] {
  const directory = dirname(databasePath);
  const paths = blockFilesIn(directory);
  if (paths.length === 0 || hasStrayFiles(databasePath)) return [];
  if (strayBlockFiles(databasePath).length > 0) return [];
  using database = openDatabase(databasePath, { checked: true });
  const tables = new Tables(database);
  // A commit that adopts a snapshot bypasses the log, so the tables already name every file that
  // can be in use after a replay.
  const named = filesIn(tables.recordOf(FILES_GROUP));
  let latest = named;
  const need = tables.transactions.stamp.log;
  for (const changes of tables.log ? readLog(databasePath, tables.log, need) : []) {
    const change = changes.find(({ group }) => group === FILES_GROUP);
    if (change !== undefined) latest = filesIn(change.record);
  }
  checkLengths(latest, blockDirectory(directory));
  const kept = named.map(({ name }) => blockFilePathOf(directory, name));
  return paths.filter((path) => !kept.includes(path));
}
