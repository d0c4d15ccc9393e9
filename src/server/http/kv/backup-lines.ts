/** Formats entries as the lines that src/core/contracts/api/backup.ts describes. */

import { isBinaryKey, keyToBase64 } from "#base/encoding/binary-keys.ts";
import type { CollectionType } from "#base/keyspace/collection-types.ts";
import { chunkSize } from "#core/entries/collections/member-chunks.ts";
import {
  type CollectionMember,
  idOfMember,
  isGroupRecord,
  memberOf,
  shortName,
  shortNameIn,
} from "#core/entries/collections/member-entry.ts";
import { memberToJson } from "#core/entries/collections/member-json.ts";
import { parseMetadata, typeOfId } from "#core/entries/collections/metadata.ts";
import { PackedMembers } from "#core/entries/collections/packed-members.ts";
import { typeFields } from "#core/entries/collections/stream-history.ts";
import type { ReadEntry } from "#core/entries/formats/reading.ts";
import { bytesOf, isCollection } from "#core/entries/formats/value.ts";
import { clientKey, databaseOf } from "#core/entries/keys/databases.ts";
import { LIBRARY_PREFIX } from "#core/entries/keys/internal-keys.ts";
import { quote } from "../response/answers.ts";
import { valueField } from "../response/transaction-text.ts";

/** Formats the line of a key. `sinceMs` is the time since the backup started. */
export function keyLine(entry: ReadEntry, partition: number | undefined, sinceMs: number): string {
  const { key, value, type, ttlMs } = entry;
  const database = databaseOf(key);
  const db = database > 0 || isCollection(type) ? `"db":${database},` : "";
  const own = clientKey(key);
  const name = isBinaryKey(own)
    ? `"keyBase64":"${keyToBase64(own)}","db":${database}`
    : `${db}"key":${quote(own)}`;
  if (value === undefined) return `{${name}}`;
  const ends = ttlMs === undefined ? "" : unixField(ttlMs, entry) + endsField(sinceMs + ttlMs);
  if (isCollection(type)) {
    return `{${name},${typeFields(type, value)},"id":${ownIdText(entry, partition)}${ends}}`;
  }
  // JSON text may contain line breaks between tokens.
  const field = valueField(entry);
  return `{${name},${type === undefined ? field.replace(/[\r\n]+/g, " ") : field}${ends}}`;
}

export function libraryLine(entry: ReadEntry): string {
  const library = entry.key.slice(LIBRARY_PREFIX.length);
  return JSON.stringify({ library, base64: entry.value && btoa(bytesOf(entry)) });
}

function unixField(ttlMs: number, { readAtMs }: Pick<ReadEntry, "readAtMs">): string {
  return readAtMs === undefined ? "" : `,"unixMs":${readAtMs + ttlMs}`;
}

function endsField(endsMs: number): string {
  return `,"ends":${Math.ceil(endsMs)}`;
}

/**
 * The name of the part for the elements that a list or stream keeps in its metadata. No chunk has
 * this name.
 */
const ENDS = "ends";

interface Part {
  /** The text with which each of the part's lines begins. */
  readonly head: string;
  readonly type: CollectionType;
  readonly part: string;
  readonly isInitial: true | undefined;
}

export class MemberLines {
  /** The time since the backup started. */
  readonly #sinceMs: () => number;

  constructor(sinceMs: () => number) {
    this.#sinceMs = sinceMs;
  }

  /** The lines for the entry of a member or a chunk. */
  ofEntry(entry: ReadEntry, partition: number | undefined): string[] {
    const { key, value, ttlMs, isInitial } = entry;
    const id = idOfMember(key);
    const type = typeOfId(id);
    const head = `{"in":${idText(id, partition)}`;
    const size = chunkSize(key);
    if (size > 0) {
      const part = `${btoa(shortNameIn(key).slice(0, -1))}.${size}`;
      return this.#ofPart({ head, type, part, isInitial }, value ?? "");
    }
    if (value === undefined) {
      // The key of a consumer group's record holds the full name, which must be shortened here.
      const name = isGroupRecord(key) ? shortName(shortNameIn(key)) : shortNameIn(key);
      return [`${head},"removed":"${btoa(name)}"}`];
    }
    return [this.#line(head, type, memberOf(key, value), this.#ends(ttlMs, entry))];
  }

  /** The lines for the members that are stored in the key's own entry, as in a small collection. */
  ofKey(entry: ReadEntry, partition: number | undefined): string[] {
    const { type, value, isInitial } = entry;
    if (!isCollection(type) || value === undefined) return [];
    const { extra, isPacked, ends } = parseMetadata(value);
    const head = `{"in":${ownIdText(entry, partition)}`;
    if (ends) return this.#ofPart({ head, type, part: ENDS, isInitial }, ends.head + ends.tail);
    // In an entry that has been read, a packed field's `expiresAtMs` is the time that it has left.
    const members = isPacked ? new PackedMembers(extra).all() : [];
    return members.map((it) => this.#line(head, type, it, this.#ends(it.expiresAtMs, entry)));
  }

  #ends(ttlMs: number | undefined, entry: ReadEntry): string {
    if (ttlMs === undefined) return "";
    return unixField(ttlMs, entry) + endsField(ttlMs && this.#sinceMs() + ttlMs);
  }

  #line(head: string, type: CollectionType, member: CollectionMember, ends = ""): string {
    return `${head},"member":${JSON.stringify(memberToJson(type, member, true))}${ends}}`;
  }

  #ofPart({ head, type, part, isInitial }: Part, packed: string): string[] {
    const start = `${head},"part":"${part}"`;
    const lines = new PackedMembers(packed).all().map((member) => this.#line(start, type, member));
    return isInitial ? lines : [`${head},"replaces":"${part}"}`, ...lines];
  }
}

/**
 * Returns the collection's ID as JSON. Each version of a packed (single-entry) collection gets a
 * new ID, so that a restore discards the members of its earlier versions.
 */
function ownIdText({ value = "", epoch, sequence }: ReadEntry, partition: number | undefined) {
  const { id, isPacked } = parseMetadata(value);
  return idText(isPacked ? `${epoch}.${sequence}/${id}` : id, partition);
}

/** Adds `byMs` to the expiry time in a line from another backup that started that much later. */
export function delayedLine(line: string, byMs: number): string {
  return line.replace(/,"ends":(\d+)\}$/, (_, ms) => `${endsField(Number(ms) + byMs)}}`);
}

/**
 * Returns a collection's ID as JSON, with its partition, because IDs are unique only within one.
 */
function idText(id: string, partition: number | undefined): string {
  return quote(partition === undefined ? id : `${partition}/${id}`);
}
