/** Looks into the directory of a node that does not run, to know how many others it belongs to. */
import { Database } from "bun:sqlite";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { DATABASE_FILE } from "./data-directory.ts";
import { recordFromJson } from "./record-json.ts";

/**
 * URLs of the members of the one group of a leader or follower. Undefined where there is no group
 * yet, and where the file can't be read: its own node says then why.
 */
export function storedMembers(directory: string): readonly string[] | undefined {
  const path = join(directory, DATABASE_FILE);
  if (!existsSync(path)) return undefined;
  let database: Database | undefined;
  try {
    database = new Database(path, { readwrite: true, create: false });
    database.run("PRAGMA locking_mode = EXCLUSIVE");
    const [row] = database.query("SELECT record FROM groups WHERE group_id = 0").values();
    return row && recordFromJson(String(row[0])).identity?.members;
  } catch {
    return undefined;
  } finally {
    database?.close();
  }
}
