/**
 * The storage that survives: one SQLite file in one directory that belongs to one node, and the log
 * of what is not in it yet. What is committed has been handed to the disk and confirmed by it when
 * `commit` returns.
 */

import { type GroupChange, type Storage, StorageError, type StoredGroup } from "../api/storage.ts";
import type { Entry } from "../entries/entry.ts";
import { unpacked } from "../entries/packed-entry.ts";
import { BeyondFirst } from "./beyond-first.ts";
import { openDataDirectory } from "./data-directory.ts";
import { type DatabaseOptions, openDatabase } from "./database.ts";
import type { DirectoryLock } from "./directory-lock.ts";
import { toOpeningError, toStorageError } from "./disk-error.ts";
import { FLUSHES_DRIVE } from "./drive.ts";
import type { LoggedChange } from "./log-record.ts";
import { LoggedCommits, SPAN_BYTES_MAX } from "./logged-commits.ts";
import { type Connected, Reconnecting } from "./reconnecting.ts";
import { recordFromJson, recordToJson } from "./record-json.ts";
import { Sides } from "./sides.ts";
import { Tables } from "./tables.ts";

/** Entries of dropped sides that one commit removes beside its own work. */
const SWEPT_PER_COMMIT = 200;

export interface SqliteOptions extends DatabaseOptions {
  /** Made if it is not there. */
  readonly directory: string;
  /** For the sentence that another node reads which wants the same directory. */
  readonly nodeId: string;
  /** Bounds each of the log's two files; 0: there is no log. For tests. */
  readonly spanBytesMax?: number;
}

/**
 * Opens the directory's storage, or begins one where there is none. Throws StorageError with a
 * sentence that says what to do where another node holds the directory, or its file is damaged,
 * foreign or of a newer version; it never begins empty in place of such a file.
 */
export function openSqliteStorage({ directory, nodeId, ...options }: SqliteOptions): Storage {
  const { lock, path } = openDataDirectory(directory, nodeId);
  try {
    return new SqliteStorage({ path, lock, options });
  } catch (error) {
    lock.release();
    throw toOpeningError(error, path);
  }
}

interface Opened {
  readonly path: string;
  readonly lock: DirectoryLock;
  readonly options: Omit<SqliteOptions, "directory" | "nodeId">;
}

/** What a connection to the database is used by. */
interface NodeTables extends Connected {
  readonly beyondFirst: BeyondFirst;
  readonly sides: Sides;
  readonly tables: Tables;
}

class SqliteStorage implements Storage {
  readonly durable = true;
  readonly #opened: Opened;
  readonly #connection: Reconnecting<NodeTables>;
  readonly #logged: LoggedCommits;
  #closed = false;

  constructor(opened: Opened) {
    const { path: databasePath, options } = opened;
    const { spanBytesMax = FLUSHES_DRIVE ? 0 : SPAN_BYTES_MAX } = options;
    this.#opened = opened;
    this.#connection = new Reconnecting((before) => connect(opened, before));
    try {
      const { tables } = this.#connection.get();
      this.#logged = new LoggedCommits({ tables, databasePath, spanBytesMax });
    } catch (error) {
      this.#connection.close();
      throw error;
    }
  }

  *load(): Generator<StoredGroup> {
    try {
      const connected = this.#connected();
      if (!this.#logged.checkpointed) this.#commitToTables(connected, []);
      const { tables } = connected;
      for (const { group, text } of tables.records()) {
        const record = recordFromJson(text);
        yield { group, record, entries: this.#entriesOf(connected, group) };
      }
    } catch (error) {
      throw toStorageError(error, this.#opened.path);
    }
  }

  commit(packed: readonly GroupChange[]): void {
    const changes = packed.map(unpackedChange);
    try {
      const connected = this.#connected();
      const isNews = connected.beyondFirst.isNews(changes);
      const logged = isNews ? undefined : toLogged(changes, connected.sides);
      if (logged === undefined || !this.#logged.append(logged)) {
        this.#commitToTables(connected, changes);
      }
    } catch (error) {
      throw toStorageError(error, this.#opened.path);
    }
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    try {
      this.#quietly(() => this.#connected());
      this.#quietly(() => this.#logged.close());
      this.#quietly(() => this.#connection.close());
    } finally {
      this.#opened.lock.release();
    }
  }

  /**
   * What the disk refuses at the end the next start makes up for: all is in the WAL and the log.
   */
  #quietly(end: () => void): void {
    try {
      end();
    } catch (error) {
      if (!(toStorageError(error, this.#opened.path) instanceof StorageError)) throw error;
    }
  }

  /**
   * Over another connection where the disk has failed the last one. What that one had not brought
   * to the disk is still in the log, and goes into the tables with the next commit.
   */
  #connected(): NodeTables {
    const connected = this.#connection.get();
    this.#logged.resetFollower(connected.tables);
    return connected;
  }

  #commitToTables(connected: NodeTables, changes: readonly GroupChange[]): void {
    const { sides, beyondFirst } = connected;
    const isNews = beyondFirst.isNews(changes);
    try {
      this.#logged.transaction(() => {
        if (isNews) beyondFirst.raise();
        for (const change of changes) apply(change, connected);
        sides.sweep(SWEPT_PER_COMMIT);
      });
      if (isNews) beyondFirst.raised();
    } catch (error) {
      sides.forget();
      throw error;
    }
  }

  *#entriesOf({ sides, tables }: NodeTables, group: number): Generator<Entry> {
    const side = sides.knownCurrent(group);
    if (side === undefined) return;
    try {
      yield* tables.entries(side);
    } catch (error) {
      throw toStorageError(error, this.#opened.path);
    }
  }
}

/** `before`: what the connection that has failed was used by. */
function connect({ path, options }: Opened, before?: NodeTables): NodeTables {
  const database = openDatabase(path, { ...options, again: before !== undefined });
  try {
    const sides = new Sides(database, before?.sides);
    const tables = new Tables(database, options.checkpointPages);
    const beyondFirst = new BeyondFirst(database);
    return { sides, tables, beyondFirst, transactions: tables.transactions };
  } catch (error) {
    database.close(true);
    throw error;
  }
}

/** Undefined where sides are made, built, adopted or swept: that is the tables' business. */
function toLogged(changes: readonly GroupChange[], sides: Sides): LoggedChange[] | undefined {
  if (sides.dirty) return undefined;
  const logged: LoggedChange[] = [];
  for (const { group, clearIncoming, incoming, adopt, forgotten, entries, record } of changes) {
    if (clearIncoming || adopt || (incoming !== undefined && incoming.length > 0)) {
      return undefined;
    }
    const side = sides.knownCurrent(group);
    if (side === undefined && (entries?.length || forgotten?.length)) return undefined;
    logged.push({
      group,
      side: side ?? 0,
      forgotten: forgotten ?? [],
      entries: entries ?? [],
      record: record && recordToJson(record),
    });
  }
  return logged;
}

function apply(change: GroupChange, { sides, tables }: NodeTables): void {
  const { group, incoming = [], forgotten = [], entries = [], record } = change;
  if (change.clearIncoming) sides.clearIncoming(group);
  if (incoming.length > 0) {
    const side = sides.incoming(group);
    for (const entry of incoming) tables.putUnlessNewer(side, entry);
  }
  if (change.adopt) sides.adopt(group);
  if (forgotten.length > 0) {
    const side = sides.current(group);
    for (const key of forgotten) tables.remove(side, key);
  }
  if (entries.length > 0) {
    const side = sides.current(group);
    for (const entry of entries) tables.put(side, entry);
  }
  if (record) tables.putRecord(group, recordToJson(record));
}

/** Both the log and its map look at a text more than once, and the map keeps it. */
function unpackedChange(change: GroupChange): GroupChange {
  const { incoming, entries } = change;
  return {
    ...change,
    ...(incoming === undefined ? {} : { incoming: incoming.map(unpacked) }),
    ...(entries === undefined ? {} : { entries: entries.map(unpacked) }),
  };
}
