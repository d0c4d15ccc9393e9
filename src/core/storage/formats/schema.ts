/**
 * The database schemas. A file's `application_id` marks it as a node's or a controller's, and its
 * `user_version` is the version of its format. Files of earlier versions are converted in
 * ../migrations, and DESIGN.md lists the versions.
 *
 * `sides`: a side is one numbered set of a group's entries. `current` is the live state that the
 * group record describes, `incoming` is a snapshot being staged, and `dropped` is garbage that
 * compaction deletes. Switching to a snapshot of a million keys therefore changes two rows.
 * `removed` has the keys that were removed since the group has had a block file.
 *
 * `entries`: it has rowids, which keeps large values out of the B-tree of the keys. The epoch is
 * a double, as it is in memory.
 *
 * `log`: the start of the part of the commit log that is not yet checkpointed (see commit-log.ts).
 * Without a row, the tables are complete and there is no log.
 *
 * `groups`: each group record as JSON. It is read once and always written whole. A column per field
 * would cost a binding each, and a migration for every new field.
 */
import type { Database } from "bun:sqlite";
import { RECOVERY_ADVICE } from "../disk/disk-error.ts";

/** A kind of database file: its owner, its tables, and what to do when it is damaged. */
export interface Schema {
  /** The kind of process that owns such a file, for error messages. */
  readonly owner: string;
  /** Four letters in ASCII: SQLite's `application_id`. */
  readonly applicationId: number;
  readonly tables: string;
  /** The version of a new file. */
  readonly version: number;
  /** A file with a higher version is refused. */
  readonly versionMax: number;
  /** Advice for a file that can't be trusted. kvnode never acts on it automatically. */
  readonly recoveryAdvice: string;
}

export const SIDES_TABLE = `CREATE TABLE sides (
     side INTEGER PRIMARY KEY,
     group_id INTEGER NOT NULL,
     state TEXT NOT NULL CHECK (state IN ('current', 'removed', 'incoming', 'dropped')),
     checksum INTEGER NOT NULL
   ) STRICT;`;

export const ENTRIES_TABLE = `CREATE TABLE entries (
     side INTEGER NOT NULL,
     key TEXT NOT NULL,
     epoch REAL NOT NULL,
     sequence INTEGER NOT NULL,
     checksum INTEGER NOT NULL,
     body BLOB NOT NULL,
     PRIMARY KEY (side, key)
   ) STRICT;`;

export const NODE_SCHEMA: Schema = {
  owner: "a node",
  applicationId: 0x6b766e64, // "kvnd"
  tables: `CREATE TABLE groups (
     group_id INTEGER PRIMARY KEY,
     record TEXT NOT NULL,
     checksum INTEGER NOT NULL
   ) STRICT;
   ${SIDES_TABLE}
   CREATE TABLE log (
     id INTEGER PRIMARY KEY CHECK (id = 0),
     salt INTEGER NOT NULL,
     span INTEGER NOT NULL,
     number INTEGER NOT NULL,
     checksum INTEGER NOT NULL
   ) STRICT;
   ${ENTRIES_TABLE}`,
  // The record of feature level 9 raises the version to 11; see `nodeVersionAt`.
  version: 10,
  versionMax: 11,
  recoveryAdvice: RECOVERY_ADVICE,
};

/**
 * The version that a node's file needs at this feature level. A release without the level thus
 * refuses the file before it replays the commit log, whose records it might misread.
 */
export function nodeVersionAt(featureLevel = 0): number {
  return Math.max(NODE_SCHEMA.version, featureLevel + 2);
}

/**
 * The schema of a controller's file. `records` holds each record as JSON, keyed by kind and ID (see
 * interfaces/controller-store.ts). All are read at startup, and none is queried by its fields.
 */
export const CONTROLLER_SCHEMA: Schema = {
  owner: "a controller",
  applicationId: 0x6b766e63, // "kvnc"
  tables: `CREATE TABLE records (
     kind TEXT NOT NULL,
     id TEXT NOT NULL,
     value TEXT NOT NULL,
     checksum INTEGER NOT NULL,
     PRIMARY KEY (kind, id)
   ) STRICT, WITHOUT ROWID;`,
  // Release 1.0.0-rc.3 opens version 10. The record of feature level 9 raises the version to 11.
  version: 10,
  versionMax: 11,
  recoveryAdvice:
    "restore the latest copy of its directory (a controller that starts empty creates a new " +
    "cluster, which can't use the workers' data)",
};

/** Every kind of database that a DATA_DIR may contain. */
export const SCHEMAS: readonly Schema[] = [NODE_SCHEMA, CONTROLLER_SCHEMA];

/** Turns an empty file into a database of this kind, within the current transaction. */
export function createTables(database: Database, { applicationId, tables, version }: Schema): void {
  database.run(tables);
  database.run(`PRAGMA application_id = ${applicationId}`);
  setVersion(database, version);
}

export function setVersion(database: Database, version: number): void {
  database.run(`PRAGMA user_version = ${version}`);
}

export function versionOf(database: Database): number {
  return Number(readPragma(database, "user_version"));
}

/** Returns the first value of a pragma's result. */
export function readPragma(database: Database, pragma: string): string {
  // An unfinalized statement would keep the file open.
  using statement = database.prepare(`PRAGMA ${pragma}`);
  return String(statement.values()[0]?.[0]);
}
