/**
 * The contents of Redis's files as a series of records, which are handled one at a time. Keys,
 * values, members and library sources are byte strings, and times are Unix milliseconds.
 */
import { KEY_BYTES_MAX } from "#base/encoding/binary-keys.ts";
import type { CollectionType } from "#base/keyspace/collection-types.ts";
import { formatBytes } from "#base/text/bytes.ts";
import type { CollectionMember } from "#core/entries/collections/member-entry.ts";
import type { LoadedHistory } from "#core/entries/collections/stream-history.ts";

/** Redis and Valkey encode hash fields with a TTL differently, and refuse each other's encoding. */
export type Dialect = "redis" | "valkey";

/**
 * The server that wrote a file. kvnode's own files name the server whose data kvnode had loaded.
 */
export interface Origin {
  readonly dialect: Dialect;
  /** That server's RDB version, which decides the stream layout that it can read. */
  readonly loadedVersion: number | undefined;
}

interface KeyRecord {
  readonly db: number;
  readonly key: string;
  /** The expiry time, which may have passed. Only the final consumer drops an expired record. */
  readonly expiresAtMs: number | undefined;
}

export interface StringRecord extends KeyRecord {
  readonly kind: "string";
  readonly value: string;
}

/** A part of a collection. The parts of one key follow each other, in the collection's order. */
export interface MembersRecord extends KeyRecord {
  readonly kind: "members";
  readonly type: CollectionType;
  /**
   * The members, in the form of the `load` operation: scores are encoded as sortable strings, list
   * elements have empty names, and a stream's entries are followed by its groups, each before its
   * consumers and pending entries. parts.ts limits their number and size.
   */
  readonly members: readonly CollectionMember[];
  readonly isFirst: boolean;
  readonly isLast: boolean;
  /** A stream's last ID and counters. It is set only in the last part. */
  readonly history?: LoadedHistory | undefined;
}

export type WholeCollection = Pick<MembersRecord, "kind" | "type" | "members" | "history">;

/** A value without its key, as DUMP and RESTORE exchange it. */
export type WholeValue = Pick<StringRecord, "kind" | "value"> | WholeCollection;

export interface LibraryRecord {
  readonly kind: "library";
  readonly source: string;
}

/** Why kvnode can't hold something. */
export interface Refusal {
  /** A phrase for messages, which names the module or the exceeded limit. */
  readonly reason: string;
  /** Set if a value exceeds the size limit: the key has a value of at least this many bytes. */
  readonly valueBytes?: number;
}

export function valueTooLarge(valueBytes: number, bytesMax: number): Refusal {
  return { reason: `a value is larger than ${formatBytes(bytesMax)}`, valueBytes };
}

export const KEY_TOO_LARGE: Refusal = {
  reason: `the key is larger than ${formatBytes(KEY_BYTES_MAX)}`,
};

/** Data that kvnode can't hold, such as a module's value. `key` is undefined for keyless data. */
export interface UnsupportedRecord extends Refusal, Omit<KeyRecord, "key"> {
  readonly kind: "unsupported";
  readonly key: string | undefined;
}

export type RedisRecord = StringRecord | MembersRecord | LibraryRecord | UnsupportedRecord;

/**
 * Yields records. During long work without a record, it yields undefined so that the server can
 * pause.
 */
export type RecordSteps<Result = void> = Generator<RedisRecord | undefined, Result>;

export function* withoutPauses<Result>(steps: RecordSteps<Result>): Generator<RedisRecord, Result> {
  for (;;) {
    const { done, value } = steps.next();
    if (done) return value;
    if (value !== undefined) yield value;
  }
}

export function hasExpired(
  { expiresAtMs }: { readonly expiresAtMs?: number | undefined },
  nowMs = Date.now(),
): boolean {
  return expiresAtMs !== undefined && expiresAtMs <= nowMs;
}

/** The file can't be read. The message continues after the file's name, and has no period. */
export class RedisFileError extends Error {
  readonly problem: string;
  readonly advice: string;

  constructor(problem: string, advice: string) {
    super(`${problem}; ${advice}`);
    this.problem = problem;
    this.advice = advice;
  }
}

const SHOWN_KEY_BYTES = 512;

/** Names a key, which is a byte string, in a message. */
export function describeKey(key: string, db: number): string {
  const shown = Buffer.from(key, "latin1").toString("utf8", 0, SHOWN_KEY_BYTES);
  return `the key ${JSON.stringify(shown)} in database ${db}`;
}
