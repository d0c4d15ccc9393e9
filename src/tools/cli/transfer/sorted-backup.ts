/**
 * The final state of the lines of a backup or an archive, with the members of each collection in
 * order. It is kept in a temporary database, so memory does not limit its size.
 */
import { bytesOfKey } from "#base/encoding/binary-keys.ts";
import { isEntryLine, isMemberLine, RESET } from "#core/contracts/api/backup.ts";
import { flushedBy } from "#core/contracts/api/changes.ts";
import { parentOf, parseRecord } from "#core/entries/collections/group-records.ts";
import { type CollectionMember, shortName } from "#core/entries/collections/member-entry.ts";
import { isRecord } from "#core/entries/collections/member-json.ts";
import { nameOfId, splitId } from "#core/entries/collections/stream-entry.ts";
import { reserveRoom, temporaryDatabase } from "../io/temporary-files.ts";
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
 * The unique index of `members` has them in order, so that no large collection is sorted when it is
 * read. `rank` is the member's name, except for a stream's group record, whose name is in `record`.
 *
 * `handle` is the name under which a later line can remove a member: the member's short name, or
 * the part of the collection that holds it. It is empty if it equals `rank`, which spares most
 * members a second index. Removing a handle also removes the rows that have it as `parent`.
 */
const SCHEMA = `
  CREATE TEMP TABLE keys (db, key, isCollection, line, PRIMARY KEY (db, key));
  CREATE TEMP TABLE members (
    id, rank, record, handle, parent, value, endsMs, unixMs, UNIQUE (id, rank, record, handle));
  CREATE INDEX parts ON members (id, handle) WHERE handle != '';
  CREATE INDEX children ON members (id, parent) WHERE parent IS NOT NULL`;

/** With a bare parameter and ORDER BY, a query of a small collection takes three times as long. */
const SELECT_MEMBERS = `
  SELECT iif(record = '', rank, record) AS name, value, endsMs, unixMs
  FROM members WHERE id = ?1 || ''`;
/** The conditions, one for each index, for the rows that removing `?2` removes. */
const REMOVED = ["rank = ?2 AND handle = ''", "handle = ?2 AND handle != ''", "parent = ?2"];

export class SortedBackup {
  readonly #db = temporaryDatabase(SCHEMA, { cacheMiB: 8 });
  readonly #database: number | "all";
  readonly #packed: PackedLines;

  constructor(database: number | "all" = selectedDatabase()) {
    this.#database = database;
    this.#packed = new PackedLines(this.#db);
  }

  /**
   * Applies one line of the backup. Keys of other databases or without the prefix are dropped.
   * Returns false for a line that is not about keys or members.
   */
  add(line: string, prefix: string): boolean {
    if (line === RESET) {
      this.#db.run("DELETE FROM keys; DELETE FROM members");
      this.#packed.clear();
    } else if (isMemberLine(line)) {
      if (!this.#packed.add(line)) this.#addMember(line);
    } else if (isEntryLine(line)) {
      this.#addKey(line, prefix);
    } else {
      const flushed = flushedBy(line);
      if (flushed === undefined) return false;
      for (const db of flushed) this.#db.run("DELETE FROM keys WHERE db = ?", [db]);
    }
    return true;
  }

  /** The last line of each key, which may be a delete. Strings in pieces count as collections. */
  entries(only?: "collections") {
    return this.#entries(`${only ? "WHERE isCollection" : ""} ORDER BY db, key`);
  }

  /** Like `entries`, in the order of their lines, which is much faster to read. */
  unsortedEntries() {
    return this.#entries("ORDER BY rowid");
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
      "WHERE id = ? AND record = '' AND (endsMs IS NULL OR endsMs > ?)";
    return this.#db.query<Counts, [string, number]>(sql).get(id, momentMs) as Counts;
  }

  /**
   * Returns a collection's members in order. A stream has its groups first, then its consumers, and
   * each pending record after the entry that it refers to.
   */
  members(id: string): Iterable<EndingMember> {
    this.#unpack(id);
    const sql = `${SELECT_MEMBERS} ORDER BY ${hasLinesInOrder(id) ? "rowid" : "rank, record"}`;
    return this.#db.query<EndingMember, [string]>(sql).iterate(id);
  }

  /** Like `members`, in an order that depends only on the names. */
  membersByName(id: string): Iterable<EndingMember> {
    this.#unpack(id);
    return this.#iterate(`${SELECT_MEMBERS} ORDER BY name`, id);
  }

  /** The fields of a hash, with those that last longest first. */
  fieldsByExpiry(id: string): Iterable<EndingMember> {
    this.#unpack(id);
    return this.#iterate(`${SELECT_MEMBERS} ORDER BY unixMs DESC NULLS FIRST, name`, id);
  }

  /** The collection and the handle that a member's line changes. */
  static handleOf(line: string): { id: string; handle: string } {
    const packed = placeOfPacked(line);
    if (packed !== undefined) return packed;
    const { id, member, part, removed = "" } = readBackupMember(line);
    return { id, handle: member ? (part ?? shortName(member.name)) : removed };
  }

  /** The members that removing this handle would remove. */
  underHandle(id: string, handle: string): EndingMember[] {
    this.#unpack(id);
    const sql = REMOVED.map((it) => `${SELECT_MEMBERS} AND ${it}`).join(" UNION ALL ");
    return this.#db.query<EndingMember, [string, string]>(sql).all(id, handle);
  }

  /** Keys whose last line is a delete count too. */
  countKeys(): number {
    return Number(this.#db.query("SELECT count(*) FROM keys").values()[0]?.[0]);
  }

  /**
   * Fails now if the disk is too full. Afterward, entries and `members` need no more room, except
   * for an archive's collection that has not been read or counted yet.
   */
  reserve(): void {
    reserveRoom(this.#db);
  }

  *#entries(clauses: string): Generator<BackupEntry> {
    const rows = this.#db.query<{ line: string }, []>(`SELECT line FROM keys ${clauses}`);
    for (const { line } of rows.iterate()) yield this.#packed.joined(readBackupEntry(line));
  }

  /** Each iteration has a statement of its own, so several may be open, or be left unfinished. */
  *#iterate(sql: string, id: string): Generator<EndingMember> {
    using rows = this.#db.prepare<EndingMember, [string]>(sql);
    yield* rows.iterate(id);
  }

  [Symbol.dispose](): void {
    this.#db.close();
  }

  #addKey(line: string, prefix: string): void {
    const { db, key, collection, pieces } = readBackupEntry(line);
    if ((this.#database !== "all" && db !== this.#database) || !key.startsWith(prefix)) return;
    const insert = this.#db.query("REPLACE INTO keys VALUES (?, ?, ?, ?)");
    insert.run(db, bytesOfKey(key), (collection ?? pieces) !== undefined, line);
  }

  #addMember(line: string): void {
    const { id, member, part, removed = "", endsMs, unixMs } = readBackupMember(line);
    if (member) this.#insert(id, part, { name: member.name, value: member.value, endsMs, unixMs });
    else this.#remove(id, removed);
  }

  #unpack(id: string): void {
    for (const { handle, members } of this.#packed.take(id)) {
      this.#remove(id, handle);
      for (const member of members) this.#insert(id, handle, member);
    }
  }

  #remove(id: string, handle: string): void {
    for (const it of REMOVED) {
      this.#db.query(`DELETE FROM members WHERE id = ?1 AND ${it}`).run(id, handle);
    }
  }

  #insert(id: string, part: string | undefined, member: EndingMember): void {
    const { name, value, endsMs, unixMs } = member;
    const [rank, record, parent] = isRecord(typeOfBackupId(id), member)
      ? [rankOf(member), name, parentOf(member)]
      : [name, ""];
    const handle = part ?? shortName(name);
    const removedBy = [handle === rank ? "" : handle, parent ? shortName(parent) : null];
    const insert = this.#db.query("REPLACE INTO members VALUES (?, ?, ?, ?, ?, ?, ?, ?)");
    insert.run(id, rank, record, ...removedBy, value, endsMs ?? null, unixMs ?? null);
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
