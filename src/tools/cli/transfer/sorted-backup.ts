/**
 * The final state of a backup's lines, with the members of each collection in order. It is kept in
 * SQLite's temporary tables, whose file is private and disappears with the process.
 */
import { Database } from "bun:sqlite";
import { bytesOfKey } from "#base/binary-keys.ts";
import { isEntryLine, isMemberLine } from "#core/contracts/api/backup.ts";
import { parentOf, parseRecord } from "#core/entries/collections/group-records.ts";
import { type CollectionMember, shortName } from "#core/entries/collections/member-entry.ts";
import { isRecord, memberFromJson } from "#core/entries/collections/member-json.ts";
import { nameOfId, splitId } from "#core/entries/collections/stream-entry.ts";
import { selectedDatabase } from "../nodes/database.ts";
import {
  type EndingMember,
  RESET,
  readBackupEntry,
  readBackupMember,
  typeOfBackupId,
} from "./backup-format.ts";

/** A line removes members by their `slot`, a short name or a part, or by that of their `parent`. */
const SCHEMA = `
  PRAGMA temp_store = FILE;
  PRAGMA temp.journal_mode = OFF;
  CREATE TEMP TABLE keys (key PRIMARY KEY, line);
  CREATE TEMP TABLE members (id, slot, parent, rank, name, value, endsMs, UNIQUE (id, slot, name));
  CREATE INDEX children ON members (id, parent) WHERE parent IS NOT NULL;
  BEGIN`;

export class SortedBackup {
  readonly #db = new Database(":memory:");

  constructor() {
    this.#db.run(SCHEMA);
  }

  /** Keeps only the keys of the selected database that have the prefix. */
  add(line: string, prefix: string): void {
    if (line === RESET) this.#db.run("DELETE FROM keys; DELETE FROM members");
    else if (isMemberLine(line)) this.#addMember(line);
    else if (isEntryLine(line)) {
      const { db, key } = readBackupEntry(line);
      if (db !== selectedDatabase() || !key.startsWith(prefix)) return;
      this.#db.query("REPLACE INTO keys VALUES (?, ?)").run(bytesOfKey(key), line);
    }
  }

  /** The last line of each key, which may be a delete. */
  *entries() {
    const rows = this.#db.query<{ line: string }, []>("SELECT line FROM keys ORDER BY key");
    for (const { line } of rows.iterate()) yield readBackupEntry(line);
  }

  /** A stream has its groups first, then its consumers, and each pending entry after its entry. */
  members(id: string): Iterable<EndingMember> {
    const sql =
      "SELECT name, value, endsMs FROM members WHERE id = ? ORDER BY coalesce(rank, name), name";
    return this.#db.query<EndingMember, [string]>(sql).iterate(id);
  }

  [Symbol.dispose](): void {
    this.#db.close();
  }

  #addMember(line: string): void {
    const { id, member: text, part, removed = "", endsMs } = readBackupMember(line);
    const type = typeOfBackupId(id);
    const member = text && memberFromJson(type, JSON.parse(text));
    if (!member) {
      this.#db.query("DELETE FROM members WHERE id = ? AND slot = ?").run(id, removed);
      this.#db.query("DELETE FROM members WHERE id = ? AND parent = ?").run(id, removed);
      return;
    }
    const { name, value } = member;
    const [parent, rank] = isRecord(type, member) ? [parentOf(member), rankOf(member)] : [];
    const [slot, parentSlot] = [part ?? shortName(name), parent ? shortName(parent) : null];
    const insert = this.#db.query("REPLACE INTO members VALUES (?, ?, ?, ?, ?, ?, ?)");
    insert.run(id, slot, parentSlot, rank ?? null, name, value, endsMs ?? null);
  }
}

/** Groups and consumers get digits, so that they sort before IDs, which start with a letter. */
function rankOf(member: CollectionMember): string {
  const record = parseRecord(member);
  return "id" in record ? nameOfId(splitId(record.id)) : "consumer" in record ? "1" : "0";
}
