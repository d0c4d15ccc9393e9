/**
 * The final state of a backup's lines, with the members of each collection in order. It is kept in
 * SQLite's temporary tables, whose file is private and disappears with the process.
 */
import { Database } from "bun:sqlite";
import { bytesOfKey } from "#base/encoding/binary-keys.ts";
import { isEntryLine, isMemberLine, RESET } from "#core/contracts/api/backup.ts";
import { flushedBy } from "#core/contracts/api/changes.ts";
import { parentOf, parseRecord } from "#core/entries/collections/group-records.ts";
import { type CollectionMember, shortName } from "#core/entries/collections/member-entry.ts";
import { isRecord, memberFromJson } from "#core/entries/collections/member-json.ts";
import { nameOfId, splitId } from "#core/entries/collections/stream-entry.ts";
import { selectedDatabase } from "../nodes/database.ts";
import {
  type BackupEntry,
  type EndingMember,
  hasLinesInOrder,
  readBackupEntry,
  readBackupMember,
  typeOfBackupId,
} from "./backup-format.ts";
import { PackedLines, placeOfPacked } from "./packed-lines.ts";

/**
 * `slot` is the name under which a later line can remove a member: the member's short name, or the
 * part of the collection that holds it. Removing a slot also removes the rows that have it as
 * `parent`.
 */
const SCHEMA = `
  PRAGMA temp_store = FILE;
  PRAGMA temp.journal_mode = OFF;
  CREATE TEMP TABLE keys (db, key, isCollection, line, PRIMARY KEY (db, key));
  CREATE TEMP TABLE members (
    id, slot, parent, rank, name, value, endsMs, unixMs, UNIQUE (id, slot, name));
  CREATE INDEX children ON members (id, parent) WHERE parent IS NOT NULL;
  BEGIN`;

export class SortedBackup {
  readonly #db = new Database(":memory:");
  readonly #database: number | "all";
  readonly #packed: PackedLines;

  constructor(database: number | "all" = selectedDatabase()) {
    this.#database = database;
    this.#db.run(SCHEMA);
    this.#packed = new PackedLines(this.#db);
  }

  /** Applies one line of the backup. Keys of other databases or without the prefix are dropped. */
  add(line: string, prefix: string): void {
    if (line === RESET) {
      this.#db.run("DELETE FROM keys; DELETE FROM members");
      this.#packed.clear();
    } else if (isMemberLine(line)) {
      if (!this.#packed.add(line)) this.#addMember(line);
    } else if (isEntryLine(line)) {
      const { db, key, collection, pieces } = readBackupEntry(line);
      if ((this.#database !== "all" && db !== this.#database) || !key.startsWith(prefix)) return;
      const insert = this.#db.query("REPLACE INTO keys VALUES (?, ?, ?, ?)");
      insert.run(db, bytesOfKey(key), (collection ?? pieces) !== undefined, line);
    } else {
      for (const db of flushedBy(line) ?? []) this.#db.run("DELETE FROM keys WHERE db = ?", [db]);
    }
  }

  /** The last line of each key, which may be a delete. Strings in pieces count as collections. */
  *entries(only?: "collections") {
    const sql = `SELECT line FROM keys ${only ? "WHERE isCollection" : ""} ORDER BY db, key`;
    const rows = this.#db.query<{ line: string }, []>(sql);
    for (const { line } of rows.iterate()) yield this.#packed.joined(readBackupEntry(line));
  }

  /** Like `entries`, for one key. */
  get(db: number, key: string): BackupEntry | undefined {
    const sql = "SELECT line FROM keys WHERE db = ? AND key = ?";
    const row = this.#db.query<{ line: string }, [number, string]>(sql).get(db, bytesOfKey(key));
    return row ? this.#packed.joined(readBackupEntry(row.line)) : undefined;
  }

  /** Counts the members that had not expired at `momentMs`, without group records. */
  count(id: string, momentMs: number) {
    this.#unpack(id);
    type Counts = { size: number; expiring: number };
    const sql =
      "SELECT count(*) AS size, count(endsMs) AS expiring FROM members " +
      "WHERE id = ? AND rank IS NULL AND (endsMs IS NULL OR endsMs > ?)";
    return this.#db.query<Counts, [string, number]>(sql).get(id, momentMs) as Counts;
  }

  /**
   * Returns a collection's members in order. A stream has its groups first, then its consumers, and
   * each pending record after the entry that it refers to.
   */
  members(id: string): Iterable<EndingMember> {
    this.#unpack(id);
    const order = hasLinesInOrder(id) ? "rowid" : "coalesce(rank, name), name";
    const sql = `SELECT name, value, endsMs, unixMs FROM members WHERE id = ? ORDER BY ${order}`;
    return this.#db.query<EndingMember, [string]>(sql).iterate(id);
  }

  /** Like `members`, in an order that depends only on the names. */
  membersByName(id: string): Iterable<EndingMember> {
    this.#unpack(id);
    const sql = "SELECT name, value, endsMs, unixMs FROM members WHERE id = ? ORDER BY name";
    return this.#iterate(sql, id);
  }

  /** The fields of a hash, with those that last longest first. */
  fieldsByExpiry(id: string): Iterable<EndingMember> {
    this.#unpack(id);
    const select = "SELECT name, value, endsMs, unixMs FROM members WHERE id = ?";
    return this.#iterate(`${select} ORDER BY unixMs DESC NULLS FIRST, name`, id);
  }

  /** The collection and the slot that a member's line changes. */
  static slotOf(line: string): { id: string; slot: string } {
    const packed = placeOfPacked(line);
    if (packed !== undefined) return packed;
    const { id, member: text, part, removed = "" } = readBackupMember(line);
    const member = text && memberFromJson(typeOfBackupId(id), JSON.parse(text));
    return { id, slot: member ? (part ?? shortName(member.name)) : removed };
  }

  /** The members that removing this slot would remove. */
  inSlot(id: string, slot: string): EndingMember[] {
    this.#unpack(id);
    const select = "SELECT name, value, endsMs, unixMs FROM members WHERE id = ?1 AND";
    const sql = `${select} slot = ?2 UNION ALL ${select} parent = ?2`;
    return this.#db.query<EndingMember, [string, string]>(sql).all(id, slot);
  }

  /** Each iteration has a statement of its own, so several may be open, or be left unfinished. */
  *#iterate(sql: string, id: string): Generator<EndingMember> {
    using rows = this.#db.prepare<EndingMember, [string]>(sql);
    yield* rows.iterate(id);
  }

  [Symbol.dispose](): void {
    this.#db.close();
  }

  #addMember(line: string): void {
    const { id, member: text, part, removed = "", endsMs, unixMs } = readBackupMember(line);
    const member = text && memberFromJson(typeOfBackupId(id), JSON.parse(text));
    if (member) this.#insert(id, part, { name: member.name, value: member.value, endsMs, unixMs });
    else this.#remove(id, removed);
  }

  #unpack(id: string): void {
    for (const { slot, members } of this.#packed.take(id)) {
      this.#remove(id, slot);
      for (const member of members) this.#insert(id, slot, member);
    }
  }

  #remove(id: string, slot: string): void {
    this.#db.query("DELETE FROM members WHERE id = ? AND slot = ?").run(id, slot);
    this.#db.query("DELETE FROM members WHERE id = ? AND parent = ?").run(id, slot);
  }

  #insert(id: string, part: string | undefined, member: EndingMember): void {
    const { name, value, endsMs, unixMs } = member;
    const type = typeOfBackupId(id);
    const [parent, rank] = isRecord(type, member) ? [parentOf(member), rankOf(member)] : [];
    const [slot, parentSlot] = [part ?? shortName(name), parent ? shortName(parent) : null];
    const insert = this.#db.query("REPLACE INTO members VALUES (?, ?, ?, ?, ?, ?, ?, ?)");
    insert.run(id, slot, parentSlot, rank ?? null, name, value, endsMs ?? null, unixMs ?? null);
  }
}

/**
 * The sort key of a stream's group record. Groups and consumers get digits, so that they sort
 * before IDs, which start with a letter.
 */
function rankOf(member: CollectionMember): string {
  const record = parseRecord(member);
  return "id" in record ? nameOfId(splitId(record.id)) : "consumer" in record ? "1" : "0";
}
