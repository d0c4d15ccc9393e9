/** The row in which a database counts its milestones; see ../database/milestone-file.ts. */
import type { Database } from "bun:sqlite";
import { crc32 } from "node:zlib";
import { DamagedRow } from "../disk/disk-error.ts";
import { hasTable } from "./stamp.ts";

export interface Milestone {
  /** Random hexadecimal digits. They tell a database from another that was in its directory. */
  readonly id: string;
  /** Increases at each milestone. */
  readonly count: number;
}

const checksumOf = ({ id, count }: Milestone) => crc32(`milestone ${id} ${count}`);

/** Undefined before the first milestone, as in the files of release 1.0.0-rc.2 and earlier. */
export function readMilestone(database: Database): Milestone | undefined {
  if (!hasTable(database, "milestone")) return undefined;
  using statement = database.prepare("SELECT id, count, checksum FROM milestone");
  const [id, count, checksum] = (statement.values()[0] ?? []) as [string, number, number];
  if (checksumOf({ id, count }) !== checksum) throw new DamagedRow("the milestone");
  return { id, count };
}

/** Call it within a transaction. */
export function writeMilestone(database: Database, milestone: Milestone): void {
  database.run("CREATE TABLE IF NOT EXISTS milestone (id TEXT, count INTEGER, checksum INTEGER)");
  const row = [milestone.id, milestone.count, checksumOf(milestone)];
  database.run("REPLACE INTO milestone (rowid, id, count, checksum) VALUES (0, ?, ?, ?)", row);
}
