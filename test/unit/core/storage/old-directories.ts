/** Builds the data directories of earlier format versions, as their releases left them. */
import { Database } from "bun:sqlite";
import { cpSync, rmSync } from "node:fs";
import { crc32 } from "node:zlib";
import type { GroupChange } from "#core/contracts/interfaces/storage.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { hashedValueOf } from "#core/entries/indexes/digest.ts";
import { Tables } from "#core/storage/database/tables.ts";
import { NO_DEFERRAL } from "#core/storage/disk/deferral.ts";
import { CommitLog } from "#core/storage/log/commit-log.ts";
import { snapshotDirectory } from "#core/storage/snapshots/snapshot-directory.ts";
import { StorageWithFiles } from "#core/storage/snapshots/snapshot-files.ts";
import { SqliteStorage } from "#core/storage/sqlite-storage.ts";
import { databaseIn, open } from "./node-files.ts";
import { changeOf } from "./storage-model.ts";

const SEALED_TABLE = `CREATE TABLE sealed_entries (
  side INTEGER NOT NULL, key TEXT NOT NULL, value TEXT, epoch REAL NOT NULL,
  sequence INTEGER NOT NULL, checksum INTEGER NOT NULL, PRIMARY KEY (side, key)
) STRICT, WITHOUT ROWID`;
/** The side of group 0, which is the first to be stored. */
const SIDE = 1;

/** Digests still hash the text that releases 0.1 and 0.2 stored. */
const sealedValueOf = (entry: Entry) => (entry.value === undefined ? null : hashedValueOf(entry));
const counts = (...numbers: number[]) => Buffer.from(Uint32Array.from(numbers).buffer);
const doubles = (...numbers: number[]) => Buffer.from(Float64Array.from(numbers).buffer);

/** Creates a file without a stamp, whose group 0 has these entries as sealed rows. */
export function createOldFile(directory: string, version: number, sealed: readonly Entry[]): void {
  const storage = open(directory);
  storage.commit([{ ...changeOf([]), adopt: true }]);
  storage.close();
  using database = new Database(databaseIn(directory));
  database.run(`BEGIN; DROP TABLE stamp; ${SEALED_TABLE}; PRAGMA user_version = ${version}`);
  for (const entry of sealed) {
    const { key, epoch, sequence } = entry;
    const value = sealedValueOf(entry);
    const ofKey = crc32(key, crc32(doubles(SIDE, epoch, sequence)));
    const row = [
      SIDE,
      key,
      value,
      epoch,
      sequence,
      value === null ? ofKey ^ 1 : crc32(value, ofKey),
    ];
    database.run("INSERT INTO sealed_entries VALUES (?, ?, ?, ?, ?, ?)", row);
  }
  if (version < 4) database.run("DROP TABLE entries; ALTER TABLE sealed_entries RENAME TO entries");
  database.run("COMMIT; VACUUM");
}

/** Adds the log of a crash before release 0.7, with one record for each of these entries. */
export function addOldLog(directory: string, sealed: Entry[], bodies: Entry[] = []): void {
  const log = new CommitLog(databaseIn(directory), 7, NO_DEFERRAL);
  {
    using database = new Database(databaseIn(directory));
    new Tables(database).log = { ...log.start, number: 1 };
  }
  for (const [index, entry] of [...sealed, ...bodies].entries()) {
    // The same entry twice makes the record long enough for either encoding.
    const change = { group: 0, side: SIDE, forgotten: [], record: undefined };
    const record = log.encode([{ ...change, entries: [entry, entry] }]);
    record.writeDoubleLE(index + 1, 16);
    if (index < sealed.length) sealedChanges(entry).copy(record.fill(0, 24), 24);
    log.reserve(record.length);
    log.append(record);
  }
  log.close();
}

function sealedChanges(entry: Entry): Buffer {
  const text = (it: string | null) =>
    it === null ? [counts(0xffffffff)] : [counts(Buffer.byteLength(it)), Buffer.from(it)];
  const fields = [...text(entry.key), ...text(sealedValueOf(entry))];
  const head = [counts(1), doubles(0, SIDE), counts(0, 1)];
  return Buffer.concat([...head, ...fields, doubles(entry.epoch, entry.sequence), ...text(null)]);
}

/** Commits to a file of version 4 to 8 without converting it, as releases from 0.9 on do. */
export function runOldNode(directory: string, commits: GroupChange[][], end: "stop" | "kill") {
  const path = databaseIn(directory);
  const rows = new SqliteStorage({ path, lock: { release() {} }, options: {} });
  const storage = new StorageWithFiles(rows, snapshotDirectory(directory));
  for (const changes of commits) storage.commit(changes);
  const killed = `${directory}-killed`;
  if (end === "kill") cpSync(directory, killed, { recursive: true });
  storage.close();
  if (end === "stop") return;
  cpSync(killed, directory, { recursive: true });
  rmSync(killed, { recursive: true });
}
