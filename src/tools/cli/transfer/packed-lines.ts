/**
 * The lines of an archive that hold many members, or a piece of a large string (api/changes.ts).
 * Most are replaced by a later line before anyone reads them, so they are decoded only on demand.
 */
import type { Database } from "bun:sqlite";
import { memberTexts } from "#base/encoding/json-text.ts";
import { AFTER_CHUNK } from "#core/entries/collections/member-chunks.ts";
import { prefixOf } from "#core/entries/collections/member-entry.ts";
import { formatMetadata } from "#core/entries/collections/metadata.ts";
import { PackedMembers } from "#core/entries/collections/packed-members.ts";
import { withChunksJoined } from "#core/entries/formats/chunks.ts";
import { bytesOf, toJson, valueIn } from "#core/entries/formats/value.ts";
import type { BackupEntry, EndingMember } from "./backup-format.ts";

const STRING = String.raw`"(?:[^"\\]|\\.)*"`;
const START = new RegExp(String.raw`^\{"in":(${STRING}),"(?:packed|piece)":(${STRING})`);

/**
 * The ID and the handle whose earlier line this one replaces. Undefined for other kinds of line.
 */
export function placeOfPacked(line: string): { id: string; handle: string } | undefined {
  const [, id, part] = START.exec(line) ?? [];
  return id && part ? { id: JSON.parse(id), handle: AFTER_CHUNK + JSON.parse(part) } : undefined;
}

interface Row {
  readonly handle: string;
  readonly line: string;
}

export class PackedLines {
  readonly #db: Database;
  /** A backup has no such lines, so its collections need not look for them. */
  #isUsed = false;

  constructor(db: Database) {
    this.#db = db;
    db.run("CREATE TEMP TABLE packed (id, handle, line, PRIMARY KEY (id, handle))");
  }

  /** Returns false for a member line of another kind. */
  add(line: string): boolean {
    const place = placeOfPacked(line);
    if (place === undefined) return false;
    this.#isUsed = true;
    this.#db.query("REPLACE INTO packed VALUES (?, ?, ?)").run(place.id, place.handle, line);
    return true;
  }

  clear(): void {
    this.#db.run("DELETE FROM packed");
  }

  /** Removes and yields the parts of a collection that have changed since the last call. */
  *take(id: string): Generator<{ handle: string; members: EndingMember[] }> {
    if (!this.#isUsed) return;
    const rows = this.#db.query<Row, [string]>("SELECT handle, line FROM packed WHERE id = ?");
    for (const { handle, line } of rows.iterate(id)) {
      const { base64, from = 0 } = JSON.parse(line) as { base64: string; from?: number };
      const members = new PackedMembers(atob(base64)).all().map(({ name, value, expiresAtMs }) => {
        const unixMs = expiresAtMs === undefined ? undefined : from + expiresAtMs;
        return { name, value, unixMs, endsMs: unixMs };
      });
      yield { handle, members };
    }
    this.#db.query("DELETE FROM packed WHERE id = ?").run(id);
  }

  /** Adds the value to the entry of a string in pieces, unless one of them is missing. */
  joined(entry: BackupEntry): BackupEntry {
    if (entry.pieces === undefined) return entry;
    const { id, pieces: size, bytes, form } = entry.pieces;
    const sql = "SELECT handle, line FROM packed WHERE id = ? AND handle = ?";
    let isComplete = true;
    const get = (key: string) => {
      const handle = AFTER_CHUNK + key.slice(prefixOf(id).length);
      const row = this.#db.query<Row, string[]>(sql).get(id, handle);
      isComplete &&= row !== null;
      return { value: row === null ? undefined : bytesOf(valueIn(memberTexts(row.line))) };
    };
    const value = formatMetadata({ id, size, bytes, extra: form === "json" ? "" : form });
    const whole = withChunksJoined({ value, type: "chunks" }, { get });
    return isComplete ? { ...entry, ...toJson(whole) } : entry;
  }
}
