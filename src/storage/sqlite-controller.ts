/** Stores a controller's records in one SQLite file in its data directory. */
import type { Database, Statement } from "bun:sqlite";
import { existsSync } from "node:fs";
import { join } from "node:path";
import type {
  ControllerStore,
  RecordChange,
  RecordKind,
  StoredRecord,
} from "../api/controller-store.ts";
import { controllerChecksum } from "./checksum.ts";
import { DATABASE_FILE, openDataDirectory } from "./data-directory.ts";
import { type DatabaseOptions, openDatabase } from "./database.ts";
import type { DirectoryLock } from "./directory-lock.ts";
import { DamagedRow, toOpeningError, toStorageError } from "./disk-error.ts";
import { Reconnecting } from "./reconnecting.ts";
import { CONTROLLER_SCHEMA, raise, versionOf } from "./schema.ts";
import { Transactions } from "./transactions.ts";

const { recoveryAdvice: RECOVERY_ADVICE } = CONTROLLER_SCHEMA;

export interface ControllerStoreOptions
  extends Pick<DatabaseOptions, "pagesMax" | "checkpointPages"> {
  /** Created if it does not exist. */
  readonly directory: string;
  /** Named in the error that another node gets when it tries to use the same directory. */
  readonly nodeId: string;
}

/**
 * Opens the directory's store, or creates one if there is none. Throws a StorageError that says
 * what to do if the directory is locked, or if its file is damaged, foreign or too new. It never
 * replaces such a file with an empty one.
 */
export function openControllerStore(options: ControllerStoreOptions): ControllerStore {
  const { directory, nodeId, ...rest } = options;
  const { lock, path } = openDataDirectory(directory, nodeId, CONTROLLER_SCHEMA);
  const databaseOptions = { ...rest, schema: CONTROLLER_SCHEMA };
  try {
    const connection = new Reconnecting<Records>((before) => {
      const again = before !== undefined;
      return new Records(
        openDatabase(path, { ...databaseOptions, checked: again }),
        rest.checkpointPages,
      );
    });
    return new SqliteControllerStore(connection, path, lock);
  } catch (error) {
    lock.release();
    throw toOpeningError(error, path, RECOVERY_ADVICE);
  }
}

/** Whether the directory has a database, so that opening it creates none. */
export function hasControllerStore(directory: string): boolean {
  return existsSync(join(directory, DATABASE_FILE));
}

class SqliteControllerStore implements ControllerStore {
  readonly #connection: Reconnecting<Records>;
  readonly #path: string;
  readonly #lock: DirectoryLock;
  #closed = false;

  constructor(connection: Reconnecting<Records>, path: string, lock: DirectoryLock) {
    this.#connection = connection;
    this.#path = path;
    this.#lock = lock;
  }

  load(): StoredRecord[] {
    try {
      return this.#connection.get().all();
    } catch (error) {
      throw toStorageError(error, this.#path, RECOVERY_ADVICE);
    }
  }

  commit(changes: readonly RecordChange[]): void {
    try {
      const records = this.#connection.get();
      const work = () => {
        for (const change of changes) records.apply(change);
      };
      records.transactions.run(work, { synced: true });
    } catch (error) {
      throw toStorageError(error, this.#path, RECOVERY_ADVICE);
    }
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    try {
      this.#connection.close();
    } finally {
      this.#lock.release();
    }
  }
}

/** Reads and writes the `records` table over one connection. */
class Records {
  readonly transactions: Transactions;
  readonly #put: Statement<void, [string, string, string, number]>;
  readonly #remove: Statement<void, [string, string]>;
  readonly #all: Statement<unknown, []>;
  readonly #database: Database;

  constructor(database: Database, checkpointPages: number | undefined) {
    this.#database = database;
    this.transactions = new Transactions(database, checkpointPages);
    this.#put = database.query(
      "REPLACE INTO records (kind, id, value, checksum) VALUES (?1, ?2, ?3, ?4)",
    );
    this.#remove = database.query("DELETE FROM records WHERE kind = ?1 AND id = ?2");
    this.#all = database.query("SELECT kind, id, value, checksum FROM records");
  }

  all(): StoredRecord[] {
    const rows = this.#all.values() as [RecordKind, string, string, number][];
    return rows.map(([kind, id, text, checksum]) => {
      if (controllerChecksum(kind, id, text) !== checksum) {
        throw new DamagedRow(`the ${kind} ${id}`);
      }
      return { kind, id, value: JSON.parse(text) as unknown };
    });
  }

  apply({ kind, id, value, since = 0 }: RecordChange): void {
    if (since > versionOf(this.#database)) raise(this.#database, CONTROLLER_SCHEMA, since);
    if (value === undefined) {
      this.#remove.run(kind, id);
      return;
    }
    const text = JSON.stringify(value);
    this.#put.run(kind, id, text, controllerChecksum(kind, id, text));
  }
}
