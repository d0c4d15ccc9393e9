/**
 * Databases are ranges of one key space. A key of database 0 is stored under its own name, and a
 * key of any other database behind a reserved prefix. So replication, catch-up and storage know
 * nothing about databases.
 */
import { LAST_DATABASE } from "#base/keyspace/databases.ts";

export const DATABASES = LAST_DATABASE + 1;

/**
 * The start of the stored keys of databases 1 and up. The database's number follows as one
 * hexadecimal digit. The prefix lies within the reserved range, which clients can't use.
 */
export const DATABASE_PREFIX = "\u0000kvnode\u0000db";

const PREFIXES = Array.from({ length: DATABASES }, (_, database) =>
  database === 0 ? "" : `${DATABASE_PREFIX}${database.toString(16)}`,
);

const DIGITS = PREFIXES.map((prefix) => prefix.charCodeAt(DATABASE_PREFIX.length));

/**
 * How much longer a stored key may be than the client's name for it, in bytes and in UTF-16 units.
 */
export const DATABASE_PREFIX_LENGTH = DATABASE_PREFIX.length + 1;

export const ALL_DATABASES: readonly number[] = [...PREFIXES.keys()];

/** The name under which a valid key is stored. For a prefix, see `storedPrefix`. */
export function storedKey(database: number, key: string): string {
  return database === 0 ? key : PREFIXES[database] + key;
}

export function databaseOf(stored: string): number {
  if (stored.charCodeAt(0) !== 0 || !stored.startsWith(DATABASE_PREFIX)) return 0;
  return databaseOfDigit(stored.charCodeAt(DATABASE_PREFIX.length));
}

/** The database that this character after DATABASE_PREFIX stands for, or 0 if there is none. */
export function databaseOfDigit(code: number): number {
  return Math.max(0, DIGITS.indexOf(code));
}

/** The name that clients know a stored key by. */
export function clientKey(stored: string): string {
  return databaseOf(stored) === 0 ? stored : stored.slice(DATABASE_PREFIX_LENGTH);
}

/** Which keys may be evicted. */
export interface EvictionScope {
  readonly databases: readonly number[];
  readonly needsTtl: boolean;
}
