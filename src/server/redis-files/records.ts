/**
 * What Redis's files hold, as a stream that needs memory only for one record. Keys, values, members
 * and sources are byte strings, and times are Unix milliseconds.
 */
import type { CollectionType } from "#base/collection-types.ts";
import type { CollectionMember } from "#core/entries/collections/member-entry.ts";
import type { LoadedHistory } from "#core/entries/collections/stream-history.ts";

/** Redis and Valkey store the fields that have a TTL differently, and refuse each other's. */
export type Dialect = "redis" | "valkey";

interface KeyRecord {
  readonly db: number;
  readonly key: string;
  /** It may have passed. Only the last reader of a record drops it for that. */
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
   * As the `load` operation takes them: a score is sortable, a list's element has an empty name,
   * and a stream's entries are followed by its groups, each before its consumers and pending
   * entries. parts.ts limits their number and size.
   */
  readonly members: readonly CollectionMember[];
  readonly isFirst: boolean;
  readonly isLast: boolean;
  /** In the last part of a stream. */
  readonly history?: LoadedHistory | undefined;
}

export interface LibraryRecord {
  readonly kind: "library";
  readonly source: string;
}

/** What kvnode can't hold, such as a module's value. It has no key if it belongs to none. */
export interface UnsupportedRecord {
  readonly kind: "unsupported";
  readonly db: number;
  readonly key: string | undefined;
  /** Names the module, or the limit. */
  readonly reason: string;
}

export type RedisRecord = StringRecord | MembersRecord | LibraryRecord | UnsupportedRecord;

/** The file is damaged, or of an unknown version. The message continues after the file's name. */
export class RedisFileError extends Error {}
