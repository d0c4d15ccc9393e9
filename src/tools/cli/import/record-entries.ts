/** Turns JSON records into entries: kvnode's own, those with selected fields, and foreign ones. */

import { KEY_BYTES_MAX, keyFromBase64 } from "#base/encoding/binary-keys.ts";
import {
  COLLECTION_TYPES,
  type CollectionType,
  DESCRIPTORS,
  hasIds,
  hasPositions,
} from "#base/keyspace/collection-types.ts";
import { LAST_DATABASE, parseDatabase } from "#base/keyspace/databases.ts";
import { kvnode } from "#base/text/terms.ts";
import { readUntil } from "#base/text/until.ts";
import { parentOf } from "#core/entries/collections/group-records.ts";
import { exampleFor, isRecord, memberFromJson } from "#core/entries/collections/member-json.ts";
import {
  HISTORY_FIELDS,
  HISTORY_RULE,
  historyFromJson,
  readHistory,
} from "#core/entries/collections/stream-history.ts";
import { QUOTED_MAX, quote, quoteAll } from "../io/quote.ts";
import { withExpiry } from "../transfer/expiry.ts";
import type { Contents } from "../transfer/operations.ts";
import { ttlProblem, withTtlUnit } from "./check-entries.ts";
import { addLibrary } from "./file-libraries.ts";
import { foreignEntry, foreignStoreOf } from "./foreign-records.ts";
import { type FileEntry, type InputFile, selectsColumns, WrongFile } from "./input-file.ts";
import { fieldOf, type JsonRecord } from "./json-record.ts";
import { emptyList, type List, type Scratch } from "./scratch.ts";

/** What kvnode's own responses add to an entry, and to a page of a collection. */
const RESPONSE_FIELDS = ["version", "epoch", "node", "warning"];
const PAGE_FIELDS = ["size", "offset", "next", "groups"];

const OWN_FIELDS = ["key", "keyBase64", "db", "value", "base64", "ttl", ...RESPONSE_FIELDS];
const COLLECTION_FIELDS = ["type", "members", ...HISTORY_FIELDS, ...PAGE_FIELDS];

/**
 * Adds the entries of one file. Each record's format is recognized separately, so records that
 * were extracted from an export with `jq` work too.
 */
export class RecordEntries {
  readonly #file: InputFile;
  readonly #ignoredFields = new Set<string>();
  readonly #etcd = { keys: 0, values: 0 };
  #hasEntries = false;
  #hasTtlField = false;

  constructor(file: InputFile) {
    this.#file = file;
  }

  add(record: JsonRecord): void {
    const file = this.#file;
    if (record.fields.has("functionLibrary") && !selectsColumns(file.options)) {
      addLibrary(file.libraries, record);
      return;
    }
    const store = foreignStoreOf(record);
    if (store === undefined) {
      file.entries.add(selectsColumns(file.options) ? this.#selected(record) : this.#own(record));
      this.#hasEntries = true;
      return;
    }
    if (store.name === "etcd") {
      this.#etcd.keys += 1;
      if (record.fields.has("value")) this.#etcd.values += 1;
    }
    const entry = foreignEntry(file, record, store);
    if (entry !== undefined) file.entries.add(entry);
  }

  end(): void {
    // etcd exports empty and omitted values identically, so an import could erase every value.
    if (this.#etcd.keys > 0 && this.#etcd.values === 0) {
      throw new WrongFile(
        "no key in this etcd export has a value; export it without --keys-only, or add " +
          '"value":"" to a key if the values really are empty.',
      );
    }
    const { ttlColumn } = this.#file.options;
    if (typeof ttlColumn === "string" && !this.#hasTtlField && this.#hasEntries) {
      const what = `no entry has the field ${quote(ttlColumn)}; check --ttl-column.`;
      throw new WrongFile(what);
    }
    if (this.#ignoredFields.size > 0) {
      this.#file.notes.add(`Ignored the fields ${quoteAll([...this.#ignoredFields])}.`);
    }
  }

  #own(record: JsonRecord): FileEntry {
    const { fields, at } = record;
    const fail = (problem: string) => new WrongFile(problem, at);
    const isDelete = fields.size === (fields.has("db") ? 3 : 2) && fields.get("deleted") === "true";
    const hasValue = fields.has("value") || fields.has("base64");
    const type = COLLECTION_TYPES.find((name) => name === fieldOf(record, "type"));
    if (type !== undefined && (hasValue || !(fields.has("members") || fields.has("size")))) {
      throw fail(
        `a ${type} needs "members":[${DESCRIPTORS[type].example}, …] and no "value"; to store a ` +
          'plain value, remove "type".',
      );
    }
    const isCollection = (fields.has("type") || fields.has("members")) && !hasValue;
    for (const name of fields.keys()) {
      if (isCollection && COLLECTION_FIELDS.includes(name)) continue;
      if (isDelete && name === "deleted") continue;
      if (OWN_FIELDS.includes(name)) continue;
      throw fail(
        `the field ${quote(name)} is unknown here; an entry has key, optionally ttl, and ` +
          "either value, or type and members for a collection. To choose fields and ignore the " +
          "others, use --key-column and --value-column.",
      );
    }
    const named = binaryKeyOf(record) ?? { key: fieldOf(record, "key") };
    const { key } = named;
    if (typeof key !== "string") throw fail('expected a string in the field "key".');
    const db = parseDatabase(fields.get("db")?.trim() ?? "0");
    if (db === undefined) throw fail(`expected 0 to ${LAST_DATABASE} in the field "db".`);
    const place = { ...named, key, ...(fields.has("db") && { db }) };
    if (isDelete) return { ...place, value: "null", deleted: true, at };
    if (isCollection) {
      const collection = readContents(record, type, this.#file.scratch);
      return { ...place, value: "null", collection, ...expiryOf(record, "ttl"), at };
    }
    const [value, base64] = [fields.get("value"), fields.get("base64")];
    if ((value === undefined) === (base64 === undefined)) {
      throw fail('expected either the field "value" or, for raw bytes, "base64".');
    }
    const raw = base64 === undefined ? undefined : ({ raw: true } as const);
    return { ...place, value: value ?? base64 ?? "", ...raw, ...expiryOf(record, "ttl"), at };
  }

  #selected(record: JsonRecord): FileEntry {
    const { options, notes } = this.#file;
    const { keyColumn = "key", valueColumn = "value", ttlColumn } = options;
    const { fields, at } = record;
    const isRaw = options.valueColumn === undefined && !fields.has("value") && fields.has("base64");
    const valueField = isRaw ? "base64" : valueColumn;
    const [keyText, value] = [fields.get(keyColumn), fields.get(valueField)];
    if (keyText === undefined || value === undefined) {
      const expected = `expected the fields ${quote(keyColumn)} and ${quote(valueColumn)}`;
      throw new WrongFile(`${expected}, but found ${quoteAll([...fields.keys()])}.`, at);
    }
    // A numeric id becomes the key as it is written, with all its digits.
    const key = /^-?\d/.test(keyText) ? keyText : fieldOf(record, keyColumn);
    if (typeof key !== "string") {
      throw new WrongFile(`expected a string or number in the field ${quote(keyColumn)}.`, at);
    }
    const ttlField = ttlColumn ?? (keyColumn !== "ttl" && valueColumn !== "ttl" && "ttl");
    const expiry = ttlField === false ? undefined : expiryOf(record, ttlField);
    if (expiry !== undefined && ttlColumn === undefined) {
      notes.add('The field "ttl" sets the TTLs; use --no-ttl-column to ignore it.');
    }
    if (ttlField !== false && fields.has(ttlField)) this.#hasTtlField = true;
    for (const field of fields.keys()) {
      if (this.#ignoredFields.size > QUOTED_MAX) break;
      if (![keyColumn, valueField, ttlField].includes(field)) this.#ignoredFields.add(field);
    }
    const exact = keyColumn === "key" && binaryKeyOf(record);
    return { key, ...exact, value, ...(isRaw && { raw: true }), ...expiry, at };
  }
}

function expiryOf(record: JsonRecord, field: string): { ttl: string } | undefined {
  const ttl = fieldOf(record, field);
  if (ttl === null) return undefined;
  return { ttl: withTtlUnit(typeof ttl === "string" ? ttl : JSON.stringify(ttl)) };
}

function readContents(
  record: JsonRecord,
  type: CollectionType | undefined,
  scratch: Scratch,
): Contents<List<string>> {
  const fail = (problem: string) => new WrongFile(problem, record.at);
  if (type === undefined) {
    throw fail(`expected one of ${COLLECTION_TYPES.join(", ")} in the field "type".`);
  }
  const listed = fieldOf(record, "members");
  const isArray = Array.isArray(listed);
  const found = record.members ?? (isArray ? listed : []);
  const { members, length, highest } = readMembers(found, { type, scratch, at: record.at });
  const size = fieldOf(record, "size");
  const isPart = size !== null && size !== (isArray ? length : undefined);
  if (isPart || fieldOf(record, "next") !== null || record.fields.has("groups")) {
    throw fail(`this ${type} lacks members; import the output of ${kvnode("export")} instead.`);
  }
  if (!isArray) throw fail('expected an array in the field "members".');
  if (length === 0 && !hasIds(type)) {
    throw fail(`a ${type} can't be empty; to delete the key, use "deleted": true.`);
  }
  const history = readHistory(record.fields);
  const loaded = historyFromJson(type, history);
  if (loaded === null) throw fail(`${HISTORY_RULE}.`);
  if (loaded && loaded.lastId < highest)
    throw fail('"lastId" must be no lower than those of its members.');
  return { type, members, ...history };
}

/**
 * Validates the members of the collection at the offset `at`, and keeps those that have not
 * expired. `length` counts all. `highest` is the highest member name (for a stream, its highest
 * ID); the records of consumer groups do not count.
 */
function readMembers(
  listed: Iterable<unknown>,
  { type, scratch, at }: { type: CollectionType; scratch: Scratch; at: number },
) {
  const fail = (problem: string) => new WrongFile(problem, at);
  const members = emptyList<string>();
  const groupsAndConsumers = new Set<string>();
  const parents = new Map<string | undefined, number>();
  let highest = "";
  let number = 0;
  for (const written of listed) {
    number += 1;
    const { json, expiresAtMs } = splitExpiry(type, written);
    const text = JSON.stringify(json);
    if (expiresAtMs === undefined || expiresAtMs > Date.now()) {
      scratch.push(members, withExpiry(text, expiresAtMs), text.length);
    }
    const member = memberFromJson(type, json);
    // Refuse a score that overflows to Infinity, because JSON.stringify turns it into null.
    const isHuge = Math.abs((json as { score?: number } | null)?.score ?? 0) === Infinity;
    if (member === undefined || (hasPositions(type) && member.name !== "") || isHuge) {
      throw fail(
        `member ${number} must look like ${exampleFor(type, json)}, but is ${quote(text)}.`,
      );
    }
    const problem = member.ttlMs && ttlProblem((json as { ttl: string }).ttl);
    if (problem) throw fail(`in member ${number}, ${problem}.`);
    if (hasPositions(type)) continue;
    const { name } = member;
    scratch.addName("members", name, at, number);
    if (isRecord(type, member)) {
      parents.set(parentOf(member), number);
      if (!Object.hasOwn(json as object, "id")) groupsAndConsumers.add(name);
    } else if (name > highest) highest = name;
  }
  for (const [parent, number] of parents) {
    if (parent === undefined || groupsAndConsumers.has(parent)) continue;
    throw fail(`member ${number} names a group or consumer that is not a member; add it.`);
  }
  return { members, length: number, highest };
}

/** Takes the `ttl` out of a hash's field if it is a time, and not a duration. */
function splitExpiry(type: CollectionType, member: unknown) {
  const expiresAtMs = type === "hash" ? readUntil(Object(member).ttl) : undefined;
  if (expiresAtMs === undefined) return { json: member, expiresAtMs };
  const { ttl: _, ...json } = member as Record<string, unknown>;
  return { json, expiresAtMs };
}

/** `keyBase64` takes precedence over `key`, which is then only a printable form. */
function binaryKeyOf(record: JsonRecord) {
  const base64 = fieldOf(record, "keyBase64");
  if (base64 === null) return undefined;
  const key = typeof base64 === "string" ? keyFromBase64(base64) : undefined;
  if (key !== undefined) return { key, isBinary: true } as const;
  const what = `expected the base64 of at most ${KEY_BYTES_MAX} bytes in the field "keyBase64".`;
  throw new WrongFile(what, record.at);
}
