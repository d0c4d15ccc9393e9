/** Parses the body of `POST /batch`, `{"if": […], "do": […]}`, into a transaction. */

import { eachElement, memberTexts, wholeNumberOf } from "#base/encoding/json-text.ts";
import { unquoted } from "#base/encoding/value-bytes.ts";
import { COLLECTION_TYPES, type CollectionType } from "#base/keyspace/collection-types.ts";
import { madeProgress } from "#base/work/progress.ts";
import { checkLoad } from "#core/contracts/requests/check-load.ts";
import { checkKey } from "#core/contracts/requests/keys.ts";
import type { LoadedMember, Operation } from "#core/contracts/requests/operations.ts";
import {
  BATCH_BYTES_MAX,
  type Condition,
  checkValueBytes,
  type Transaction,
} from "#core/contracts/requests/transaction.ts";
import { exampleFor, memberFromJson } from "#core/entries/collections/member-json.ts";
import {
  HISTORY_FIELDS,
  HISTORY_RULE,
  historyFromJson,
  readHistory,
} from "#core/entries/collections/stream-history.ts";
import { storedJson } from "#core/entries/formats/value.ts";
import { type BodyLimits, checkValue, invalidField, onlyFields, parseFields } from "./body.ts";
import type { KeyReader } from "./key-encoding.ts";
import { VERSION_FORM } from "./preconditions.ts";
import { ttlOfJson, unixTimeOf } from "./ttl.ts";

/** The maximum number of operations in a batch, and of preconditions. */
export const OPERATIONS_MAX = 1_000;

/**
 * The size limit of a batch's body. It is below the largest frame between nodes, but above the
 * largest value in base64.
 */
const BODY_BYTES_MAX = 90 * 1024 * 1024;

/**
 * Returns the body limits for a batch. Every batch of a restore must fit, even one with a hash
 * field whose name and value both have the maximum size.
 */
export function batchLimits({ maxValueBytes, bodies, connections }: BodyLimits): BodyLimits {
  const encodedBytesMax = Math.min(BODY_BYTES_MAX, BATCH_BYTES_MAX + 3 * maxValueBytes);
  return { maxValueBytes, encodedBytesMax, bodies, connections };
}

type Fields = ReadonlyMap<string, string>;

/** The extra fields that each operation accepts. */
const OPERATIONS = {
  put: ["value", "base64", "ttl", "expiresAtMs"],
  delete: [],
  add: ["by", "ttl"],
  get: [],
  renew: ["ttl"],
  load: ["type", "members", "replace", ...HISTORY_FIELDS, "ttl", "expiresAtMs"],
} as const;

const CONDITION_FIELDS = [
  "key",
  "version",
  "versionIn",
  "versionNotIn",
  "exists",
  "value",
  "unchangedSince",
];

type Name = keyof typeof OPERATIONS;

/** Throws `invalid_request` with the location of the error if the batch is invalid. */
export function readBatch(
  text: string,
  maxValueBytes: number,
  keyFrom: KeyReader = checkKey,
): Omit<Transaction, "once"> {
  const fields = parseFields(text);
  onlyFields(fields, ["if", "do"]);
  const conditions = listOf(fields, "if").map((item, at) =>
    readCondition(item, `if[${at}]`, keyFrom),
  );
  const operations = listOf(fields, "do").map((item, at) =>
    readOperation(item, `do[${at}]`, maxValueBytes, keyFrom),
  );
  if (operations.length === 0) {
    throw invalidField("do", 'The batch is empty; list at least one operation in "do".');
  }
  return { conditions, operations };
}

function listOf(fields: Fields, name: string): Fields[] {
  const text = fields.get(name);
  if (text === undefined) return [];
  const noList = () => invalidField(name, `"${name}" must be a list of objects.`);
  if (!text.startsWith("[")) throw noList();
  const items: Fields[] = [];
  let count = 0;
  eachElement(text, (item) => {
    if (!item.startsWith("{")) throw noList();
    if (++count <= OPERATIONS_MAX) items.push(memberTexts(item));
  });
  if (count <= OPERATIONS_MAX) return items;
  throw invalidField(
    name,
    `A batch can have at most ${OPERATIONS_MAX} operations and as many conditions, not ${count}; ` +
      "split it into several.",
  );
}

function readCondition(fields: Fields, place: string, keyFrom: KeyReader): Condition {
  onlyFields(fields, CONDITION_FIELDS);
  if (fields.size < 2) {
    throw invalidField(place, `${place} needs a key and one of version, exists and value.`);
  }
  const version = fields.get("version");
  const exists = fields.get("exists");
  const value = fields.get("value");
  if (version !== undefined && !/^"\d+\.\d+"$/.test(version)) {
    throw invalidAt(place, 'version must be a string such as "1.42".');
  }
  if (exists !== undefined && exists !== "true" && exists !== "false") {
    throw invalidAt(place, "exists must be true or false.");
  }
  // Keep the order of these fields: it affects the fingerprint that is stored with an idempotency
  // key.
  return {
    key: keyFrom(keyOf(fields, "key", place)),
    ...(exists === undefined ? {} : { exists: exists === "true" }),
    ...(version === undefined ? {} : { version: version.slice(1, -1) }),
    ...readVersions(fields, "versionIn", place),
    ...readVersions(fields, "versionNotIn", place),
    ...(value === undefined ? {} : { value }),
    ...readUnchangedSince(fields, place),
  };
}

function readUnchangedSince(fields: Fields, place: string) {
  const text = fields.get("unchangedSince");
  if (text === undefined) return {};
  if (/^\d{1,15}$/.test(text)) return { unchangedSince: Number(text) };
  throw invalidAt(place, 'unchangedSince must be a sequence number, such as 42 for "1.42".');
}

function readVersions(fields: Fields, name: "versionIn" | "versionNotIn", place: string) {
  const text = fields.get(name);
  if (text === undefined) return {};
  const list: unknown = JSON.parse(text);
  const isVersion = (item: unknown) => typeof item === "string" && VERSION_FORM.test(item);
  if (Array.isArray(list) && list.every(isVersion)) return { [name]: list as string[] };
  throw invalidAt(place, `${name} must be a list of versions, such as ["1.42", "1.43"].`);
}

function readOperation(
  fields: Fields,
  place: string,
  maxValueBytes: number,
  keyFrom: KeyReader,
): Operation {
  const names = (Object.keys(OPERATIONS) as Name[]).filter((name) => fields.has(name));
  const [name] = names;
  if (name === undefined || names.length > 1) {
    throw invalidField(
      place,
      `${place} must have exactly one of ${Object.keys(OPERATIONS).join(", ")}, set to the key.`,
    );
  }
  onlyFields(fields, [name, ...OPERATIONS[name]]);
  const key = keyFrom(keyOf(fields, name, place));
  const ttlMs = readExpiry(fields);
  const expiry = ttlMs === undefined ? {} : { ttlMs };
  switch (name) {
    case "put":
      return { do: "put", key, ...readPut(fields, place, maxValueBytes), ...expiry };
    case "add":
      return { do: "add", key, by: wholeNumber(fields.get("by") ?? "1", place), ...expiry };
    case "renew":
      if (ttlMs === undefined) {
        throw invalidField(place, `${place} needs a ttl, or null for none.`);
      }
      return { do: "renew", key, ttlMs };
    case "load":
      return checkLoad({ do: "load", key, ...readLoad(fields, place), ttlMs }, maxValueBytes);
    default:
      return { do: name, key };
  }
}

function readExpiry(fields: Fields) {
  const ttl = fields.get("ttl");
  const expiresAtMs = fields.get("expiresAtMs");
  if (expiresAtMs !== undefined) return unixTimeOf(JSON.parse(expiresAtMs), ttl);
  return ttl === undefined ? undefined : ttlOfJson(ttl);
}

function readPut(fields: Fields, place: string, maxValueBytes: number) {
  const value = fields.get("value");
  const base64 = fields.get("base64");
  if ((value === undefined) === (base64 === undefined)) {
    throw invalidField(place, `${place} needs either value or base64, but not both.`);
  }
  if (base64 === undefined) {
    return storedJson(checkValue(value as string, maxValueBytes), maxValueBytes);
  }
  const text = base64.startsWith('"') ? unquoted(base64) : undefined;
  const bytes = Buffer.from(text ?? "", "base64");
  if (bytes.toString("base64") !== text) {
    throw invalidAt(place, "base64 must be a string of letters, digits, + and /, padded with =.");
  }
  checkValueBytes(bytes.length, maxValueBytes);
  return { value: bytes.toString("latin1"), type: "bytes" } as const;
}

/** Parses a safe integer from JSON text. */
export function wholeNumber(text: string, place: string): number {
  const number = wholeNumberOf(text);
  if (number !== undefined) return number;
  throw invalidAt(place, "the increment must be a whole number below 2^53.");
}

function keyOf(fields: Fields, name: string, place: string): string {
  const text = fields.get(name);
  const key: unknown = text === undefined ? undefined : JSON.parse(text);
  if (typeof key !== "string") {
    throw invalidAt(place, "the key must be a string.");
  }
  return key;
}

/** `place` is where the problem is in the body, such as `do[3]`. */
function invalidAt(place: string, problem: string) {
  return invalidField(place, `${place}: ${problem}`);
}

function readLoad(fields: Fields, place: string) {
  const read = (name: string, absent: string): unknown => JSON.parse(fields.get(name) ?? absent);
  const wrong = (what: string) => invalidAt(place, `${what}.`);
  const type = COLLECTION_TYPES.find((name) => name === read("type", "null"));
  if (type === undefined) throw wrong(`type must be one of ${COLLECTION_TYPES.join(", ")}`);
  const listed = fields.get("members") ?? "[]";
  const replaces = read("replace", "false");
  if (!listed.startsWith("[")) throw wrong("members must be a list");
  if (typeof replaces !== "boolean") throw wrong("replace must be true or false");
  const members: LoadedMember[] = [];
  eachElement(listed, (text) => {
    madeProgress();
    const member = readMember(type, JSON.parse(text));
    if (member === undefined)
      throw wrong(
        `members[${members.length}] must look like ${exampleFor(type, JSON.parse(text))}`,
      );
    members.push(member);
  });
  const history = historyFromJson(type, readHistory(fields));
  if (history === null) throw wrong(HISTORY_RULE);
  return { type, members, replaces, history };
}

function readMember(type: CollectionType, json: unknown): LoadedMember | undefined {
  if (type !== "hash" || !("expiresAtMs" in Object(json))) return memberFromJson(type, json);
  const { expiresAtMs, ttl, ...rest } = json as Record<string, unknown>;
  const member = memberFromJson(type, rest);
  return member && { ...member, ttlMs: unixTimeOf(expiresAtMs, ttl) };
}
