/** Checks every entry of a file before the first one is written. */

import { succeeds } from "#base/attempt.ts";
import {
  bytesOfKey,
  KEY_BYTES_MAX,
  printableKey,
  TEXT_KEY_BYTES_MAX,
} from "#base/encoding/binary-keys.ts";
import { findUnkeepable } from "#base/encoding/json-text.ts";
import { readDuration, readMs } from "#base/text/duration.ts";
import { readUntil, UNTIL } from "#base/text/until.ts";
import { checkKey, keyOfBytes } from "#core/contracts/requests/keys.ts";
import { TTL_MS_MAX, TTL_YEARS_MAX } from "#core/contracts/requests/transaction.ts";
import { quote } from "../io/quote.ts";
import { selectedDatabase } from "../nodes/database.ts";
import { largestMemberOf, valueBytesOf } from "../transfer/operations.ts";
import type { ByteFile } from "./byte-file.ts";
import { type FileEntry, WrongFile } from "./input-file.ts";
import { emptyList, type Scratch } from "./scratch.ts";

/** Roughly the size of an entry as JSON, without its key and its contents. */
const ENTRY_BYTES = 40;

/** The entry with the largest value or member, and that size as MAX_VALUE_BYTES counts it. */
export type Largest = ReturnType<typeof largestMemberOf> & { readonly entry: FileEntry };

/** The entries of a file, in order. They are written from here, so the file is read only once. */
export class CheckedEntries implements Iterable<FileEntry> {
  readonly #text: ByteFile;
  readonly #scratch: Scratch;
  readonly #list = emptyList<FileEntry>();
  readonly databases = new Set<number>();
  largest: Largest | undefined;
  /** How many entries were left out, because their time has passed. */
  expired = 0;

  constructor(text: ByteFile, scratch: Scratch) {
    this.#text = text;
    this.#scratch = scratch;
  }

  get length(): number {
    return this.#list.length;
  }

  /** The value must be valid JSON. Throws WrongFile for an entry that no node would accept. */
  add(written: FileEntry): void {
    const expiresAtMs = readUntil(written.ttl);
    const entry = expiresAtMs === undefined ? written : { ...written, ttl: undefined, expiresAtMs };
    const { db = selectedDatabase(), key, value, raw, ttl, collection, at } = entry;
    const problem =
      (entry.isBinary ? undefined : keyProblem(key)) ??
      (ttl === undefined ? undefined : ttlProblem(ttl)) ??
      (raw ? base64Problem(value) : jsonProblem(value));
    if (problem !== undefined) throw new WrongFile(`${problem}.`, at);
    this.#scratch.addName("keys", bytesOfKey(key), db, at);
    const hasNoFields = collection?.type === "hash" && collection.members.length === 0;
    if (hasNoFields || (expiresAtMs !== undefined && expiresAtMs <= Date.now())) {
      this.expired += 1;
      return;
    }
    this.databases.add(db);
    this.#measure(entry);
    const bytes = ENTRY_BYTES + key.length + value.length + (collection?.members.tailBytes ?? 0);
    this.#scratch.push(this.#list, entry, bytes);
  }

  /** Throws WrongFile for a duplicate key, or a duplicate member of a collection. */
  checkRepeats(): void {
    const member = this.#scratch.findRepeat("members");
    if (member !== undefined) {
      const what = `member ${member.second} repeats member ${member.first}`;
      throw new WrongFile(`${what}; keep only one of them.`, member.scope);
    }
    const key = this.#scratch.findRepeat("keys");
    if (key === undefined) return;
    const name = quote(printableKey(keyOfBytes(key.name)));
    const what = `the key ${name} already appears in line ${this.#text.lineAt(key.first)}`;
    throw new WrongFile(`${what}; keep only one of them.`, key.second);
  }

  [Symbol.iterator](): Generator<FileEntry> {
    return this.#scratch.items(this.#list);
  }

  #measure(entry: FileEntry): void {
    const { collection } = entry;
    const { bytes, member } = collection
      ? largestMemberOf({ ...collection, members: this.#scratch.items(collection.members) })
      : { bytes: valueBytesOf(entry), member: undefined };
    if (bytes > (this.largest?.bytes ?? -1)) this.largest = { entry, bytes, member };
  }
}

/** Why a binary-safe key of another store cannot be a kvnode key; undefined if it can. */
export function keyBytesProblem(key: Buffer): string | undefined {
  return key.length > KEY_BYTES_MAX ? `the key is over ${KEY_BYTES_MAX} bytes long` : undefined;
}

/** A TTL as nodes accept it: a bare number means seconds. */
export function withTtlUnit(ttl: string): string {
  const read = readDuration(ttl);
  return read !== undefined && read.unit === undefined ? `${ttl.trim()}s` : ttl;
}

/** Why nodes would reject this result of `withTtlUnit`; undefined if they accept it. */
export function ttlProblem(ttl: string): string | undefined {
  if (ttl.startsWith(UNTIL)) {
    return `the ttl ${quote(ttl)} is not a time with a zone; write ${UNTIL}2030-01-31T12:00:00Z`;
  }
  const ms = readMs(ttl) ?? 0;
  if (ms > TTL_MS_MAX) {
    const limit = `${TTL_YEARS_MAX} years`;
    return `the ttl ${quote(ttl)} is longer than ${limit}; give the time left, not a timestamp`;
  }
  if (ms >= 1) return undefined;
  return `the ttl ${quote(ttl)} is not a positive duration; write 30, 30s or 1h, or leave it out`;
}

/** The bytes of standard, padded base64; undefined for anything else. */
export function decodeBase64(text: unknown): Buffer | undefined {
  if (typeof text !== "string") return undefined;
  const bytes = Buffer.from(text, "base64");
  return bytes.toString("base64") === text ? bytes : undefined;
}

function keyProblem(key: string): string | undefined {
  if (succeeds(() => checkKey(key))) return undefined;
  if (key === "") return "the key is empty";
  if (Buffer.byteLength(key) > TEXT_KEY_BYTES_MAX)
    return `the key is over ${TEXT_KEY_BYTES_MAX} bytes long`;
  return key.isWellFormed() ? "the key is reserved by kvnode" : "the key is not valid Unicode";
}

function jsonProblem(value: string): string | undefined {
  const lost = findUnkeepable(value);
  return lost === undefined ? undefined : `the value cannot be stored exactly: ${lost}`;
}

function base64Problem(value: string): string | undefined {
  return decodeBase64(JSON.parse(value)) ? undefined : "the value is not valid base64";
}
