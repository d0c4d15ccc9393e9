/** Reads a group's members from the data directory of a node that is not running. */

import { Database } from "bun:sqlite";
import { join } from "node:path";
import { attempt } from "#base/attempt.ts";
import { DATABASE_FILE } from "#base/process/data-names.ts";
import { despiteFailingDisk } from "../disk/disk-error.ts";
import { recordFromJson } from "../formats/record-json.ts";
import { hasStrayFiles } from "./stray-files.ts";

/**
 * Returns the URLs of the members that the group was created with. Returns undefined if there is no
 * group yet or the file is unreadable; the node itself reports why when it starts.
 */
export function storedMembers(directory: string): readonly string[] | undefined {
  const path = join(directory, DATABASE_FILE);
  const record = despiteFailingDisk(() => {
    if (hasStrayFiles(path)) return undefined;
    using database = new Database(path, { readwrite: true, create: false });
    database.run("PRAGMA locking_mode = EXCLUSIVE");
    const [row] = database.query("SELECT record FROM groups WHERE group_id = 0").values();
    return row && String(row[0]);
  });
  return record === undefined ? undefined : attempt(() => recordFromJson(record).identity?.members);
}
