/** Formats entries as the lines of backup.ts and changes.ts in src/core/contracts/api. */

import { isBinaryKey, keyToBase64 } from "#base/encoding/binary-keys.ts";
import type { CollectionType } from "#base/keyspace/collection-types.ts";
import { PACKED_ID_PREFIX } from "#core/contracts/api/changes.ts";
import { INJECTED_BUG } from "#core/contracts/injected-bug.ts";
import { RECORDS } from "#core/entries/collections/group-records.ts";
import { chunkSize } from "#core/entries/collections/member-chunks.ts";
import {
  type CollectionMember,
  idOfMember,
  isGroupRecord,
  isMemberKey,
  memberOf,
  prefixOf,
  shortName,
  shortNameIn,
} from "#core/entries/collections/member-entry.ts";
import { memberToJson } from "#core/entries/collections/member-json.ts";
import { parseMetadata, typeOfId } from "#core/entries/collections/metadata.ts";
import { PackedMembers } from "#core/entries/collections/packed-members.ts";
import { typeFields } from "#core/entries/collections/stream-history.ts";
import { FLUSH_KEY } from "#core/entries/flush-entry.ts";
import { isChunkKey } from "#core/entries/formats/chunks.ts";
import type { ReadEntry } from "#core/entries/formats/reading.ts";
import { bytesOf, hasMetadata, isCollection } from "#core/entries/formats/value.ts";
import { formatVersion } from "#core/entries/formats/version.ts";
import { clientKey, databaseOf } from "#core/entries/keys/databases.ts";
import { isLibraryKey, LIBRARY_PREFIX } from "#core/entries/keys/internal-keys.ts";
import { quote } from "../response/answers.ts";
import { valueField } from "../response/transaction-text.ts";

/** The lines of an entry in a backup that follows. It starts in 1970, so "ends" is a Unix time. */
export function changeLines(entry: ReadEntry): string {
  const { key, value, type, readAtMs = 0 } = entry;
  if (key === FLUSH_KEY) return `{"flush":${value}}\n`;
  if (isLibraryKey(key)) return `${libraryLine(entry)}\n`;
  if (isMemberKey(key)) return memberChange(entry);
  if (value === undefined) return `{${nameFields(entry)}}\n`;
  const start = `{${nameFields(entry)},`;
  const [ends, version] = [
    expiryFields(entry, readAtMs),
    `,"version":"${formatVersion(entry)}"}\n`,
  ];
  if (!hasMetadata(type)) return start + valueOnOneLine(entry) + ends + version;
  const { id, size, bytes, extra, isPacked, ends: outer, earliestMs } = parseMetadata(value);
  if (!isCollection(type)) {
    const pieces = `"pieces":${size},"bytes":${bytes},"form":"${extra || "json"}"`;
    return `${start}${pieces},"id":${quote(id)}${ends}${version}`;
  }
  const ownId = isPacked ? PACKED_ID_PREFIX + id : id;
  const own = `${start}${typeFields(type, value)},"id":${quote(ownId)}${ends},"size":${size}`;
  if (outer) return packedLine(id, ENDS, outer.head + outer.tail) + own + version;
  const from = earliestMs === undefined ? "" : `,"from":${readAtMs}`;
  return (isPacked ? packedLine(ownId, "all", extra, from) : "") + own + version;
}

function memberChange(entry: ReadEntry): string {
  const { key, value, readAtMs = 0 } = entry;
  const id = idOfMember(key);
  if (isChunkKey(key)) {
    // The line of the key says how many pieces count, so none needs a delete.
    if (value === undefined) return "";
    const piece = quote(key.slice(prefixOf(id).length));
    return `{"in":${quote(id)},"piece":${piece},${valueField({ value, type: "string" })}}\n`;
  }
  if (INJECTED_BUG === "part-kept" && chunkSize(key) > 0 && value === undefined) return "";
  if (chunkSize(key) > 0) return packedLine(id, partOf(key), value ?? "");
  return isDerived(key) ? "" : `${new MemberLines(() => readAtMs).ofEntry(entry, undefined)[0]}\n`;
}

function packedLine(id: string, part: string, packed: string, more = ""): string {
  return `{"in":${quote(id)},"packed":"${part}","base64":"${btoa(packed)}"${more}}\n`;
}

/** Whether this key of a member holds a stream's record that a restore derives from the others. */
export function isDerived(key: string): boolean {
  return isGroupRecord(key) && shortNameIn(key).startsWith(RECORDS.derived);
}

/** Formats the line of a key. `sinceMs` is the time since the backup started. */
export function keyLine(entry: ReadEntry, partition: number | undefined, sinceMs: number): string {
  const { value, type } = entry;
  const name = nameFields(entry);
  if (value === undefined) return `{${name}}`;
  const ends = expiryFields(entry, sinceMs);
  if (!isCollection(type)) return `{${name},${valueOnOneLine(entry)}${ends}}`;
  return `{${name},${typeFields(type, value)},"id":${ownIdText(entry, partition)}${ends}}`;
}

function nameFields({ key, type }: ReadEntry): string {
  const database = databaseOf(key);
  const own = clientKey(key);
  if (isBinaryKey(own)) return `"keyBase64":"${keyToBase64(own)}","db":${database}`;
  return `${database > 0 || isCollection(type) ? `"db":${database},` : ""}"key":${quote(own)}`;
}

function expiryFields(entry: ReadEntry, sinceMs: number): string {
  const { ttlMs } = entry;
  return ttlMs === undefined ? "" : unixField(ttlMs, entry) + endsField(sinceMs + ttlMs);
}

/** JSON text may contain line breaks between tokens. */
function valueOnOneLine(entry: ReadEntry): string {
  const field = valueField(entry);
  return entry.type === undefined ? field.replace(/[\r\n]+/g, " ") : field;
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

/** The name of the part for a chunk of a list or stream. */
function partOf(key: string): string {
  return `${btoa(shortNameIn(key).slice(0, -1))}.${chunkSize(key)}`;
}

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
    if (chunkSize(key) > 0) {
      return this.#ofPart({ head, type, part: partOf(key), isInitial }, value ?? "");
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
