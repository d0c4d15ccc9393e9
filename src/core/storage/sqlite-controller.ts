/** Stores a controller's records in one SQLite file in its data directory. */

import type { Database } from "bun:sqlite";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { syncDirectory } from "#base/files/drive.ts";
import { DATABASE_FILE } from "#base/process/data-names.ts";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { isPresent, NO_ROOM, tolerating } from "#base/tolerate.ts";
import type {
  ControllerStore,
  RecordChange,
  RecordKind,
  StoredRecord,
} from "../contracts/interfaces/controller-store.ts";
import type { FilesLost } from "../contracts/interfaces/storage.ts";
import { openDataDirectory } from "./database/data-directory.ts";
import { closeUnchanged, type DirectoryOptions, openDatabase } from "./database/database.ts";
import { MilestoneFile } from "./database/milestone-file.ts";
import { Reconnecting } from "./database/reconnecting.ts";
import { Transactions } from "./database/transactions.ts";
import { walOf } from "./database/wal.ts";
import {
  DamagedRow,
  despiteFailingDisk,
  toOpeningError,
  toStorageError,
} from "./disk/disk-error.ts";
import { FilesInUse } from "./disk/files-in-use.ts";
import { withAdvice } from "./disk/refused-access.ts";
import { removeTornFlag } from "./disk/torn-flag.ts";
import { readMilestone, writeMilestone } from "./formats/milestone.ts";
import { CONTROLLER_SCHEMA, setVersion, versionOf } from "./formats/schema.ts";
import { unsharing } from "./startup/hard-links.ts";
import { setStrayFilesAside } from "./startup/stray-files.ts";

const { recoveryAdvice: RECOVERY_ADVICE } = CONTROLLER_SCHEMA;

interface Connected {
  readonly database: Database;
  readonly transactions: Transactions;
  readonly milestones: MilestoneFile;
}

export interface ControllerFile extends ControllerStore {
  /** Checks whether the database and its WAL are still in place. */
  findLoss(): FilesLost | undefined;
}

/** Like `openSqliteStorage`, for a controller's file. */
export function openControllerStore(options: DirectoryOptions): ControllerFile {
  const { lock, path } = openDataDirectory(options.directory, options.nodeId, {
    schema: CONTROLLER_SCHEMA,
  });
  const filesInUse = new FilesInUse();
  let connection: Reconnecting<Connected>;
  let hasCommitted = false;
  try {
    setStrayFilesAside(path, { ...options, schema: CONTROLLER_SCHEMA });
    runAtOnce(unsharing(path, options.logger));
    connection = new Reconnecting((before) => {
      filesInUse.verify();
      const checked = before !== undefined;
      const database = openDatabase(path, { ...options, schema: CONTROLLER_SCHEMA, checked });
      try {
        const milestones =
          before?.milestones ??
          new MilestoneFile(options.directory, readMilestone(database), RECOVERY_ADVICE);
        return {
          database,
          milestones,
          transactions: new Transactions(database, { ...options, filesInUse }),
        };
      } catch (error) {
        closeUnchanged(database);
        filesInUse.release(walOf(path));
        throw error;
      }
    });
    filesInUse.watchDirectoryOf(path);
    removeTornFlag(options.directory);
  } catch (error) {
    filesInUse.close();
    lock.release();
    throw toOpeningError(error, path, RECOVERY_ADVICE);
  }
  const guarded = <T>(work: (connected: Connected) => T): T => {
    try {
      return work(connection.get());
    } catch (error) {
      throw toStorageError(error, path, RECOVERY_ADVICE);
    }
  };
  function passMilestone({ database, transactions, milestones }: Connected): void {
    const milestone = milestones.advance();
    syncDirectory(options.directory);
    transactions.run(() => writeMilestone(database, milestone), { synced: false });
  }
  return {
    load: () => guarded(({ database }) => readAll(database)),
    commit: (changes) =>
      guarded(({ database, transactions, milestones }) => {
        if (!hasCommitted) tolerating(NO_ROOM, () => milestones.create());
        transactions.run(() => write(database, changes), { synced: true });
        hasCommitted = true;
      }),
    findLoss: () => filesInUse.check(),
    close() {
      try {
        const isDue = !filesInUse.check() && hasCommitted;
        const { current } = connection;
        if (isDue && current) despiteFailingDisk(() => passMilestone(current));
        despiteFailingDisk(() => connection.current?.transactions.endRun());
        connection.close();
      } finally {
        filesInUse.close();
        lock.release();
      }
    },
  };
}

/** Whether the directory has a database, so that opening it creates none. Throws StorageError. */
export function hasControllerStore(directory: string): boolean {
  const path = join(directory, DATABASE_FILE);
  return withAdvice(() => isPresent(path), { directory, what: `${path} can't be read` });
}

function readAll(database: Database): StoredRecord[] {
  const rows = database.query("SELECT kind, id, value, checksum FROM records").values();
  return (rows as [RecordKind, string, string, number][]).map(([kind, id, text, checksum]) => {
    if (checksumOf(kind, id, text) !== checksum) throw new DamagedRow(`the ${kind} ${id}`);
    return { kind, id, value: JSON.parse(text) as unknown };
  });
}

function write(database: Database, changes: readonly RecordChange[]): void {
  const put = database.query(
    "REPLACE INTO records (kind, id, value, checksum) VALUES (?, ?, ?, ?)",
  );
  const remove = database.query("DELETE FROM records WHERE kind = ? AND id = ?");
  // Earlier versions have the same table, so a file's version only says which releases may open it.
  for (const { kind, id, value, since = CONTROLLER_SCHEMA.version } of changes) {
    if (since > versionOf(database)) setVersion(database, since);
    if (value === undefined) {
      remove.run(kind, id);
    } else {
      const text = JSON.stringify(value);
      put.run(kind, id, text, checksumOf(kind, id, text));
    }
  }
}

function checksumOf(kind: string, id: string, value: string): number {
  return crc32(value, crc32(`${kind} ${id} `));
}
