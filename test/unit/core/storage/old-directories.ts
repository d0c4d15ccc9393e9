/** Builds the data directories of earlier format versions, as their releases left them. */
import { Database } from "bun:sqlite";
import { cpSync, rmSync } from "node:fs";
import { crc32 } from "node:zlib";
import { FILES_GROUP, type GroupChange, removalOf } from "#core/contracts/interfaces/storage.ts";
import { emptyRecord } from "#core/contracts/protocol/group-record.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { toBlock } from "#core/entries/formats/entry-block.ts";
import { hashedValueOf } from "#core/entries/indexes/digest.ts";
import { blockDirectory } from "#core/storage/block-files/block-directory.ts";
import { emptyFile, withBlocks } from "#core/storage/block-files/file-format.ts";
import { Tables } from "#core/storage/database/tables.ts";
import { NO_DEFERRAL } from "#core/storage/disk/deferral.ts";
import { SIDES_TABLE } from "#core/storage/formats/schema.ts";
import { CommitLog } from "#core/storage/log/commit-log.ts";
import { SqliteStorage } from "#core/storage/sqlite-storage.ts";
import { databaseIn, open } from "./node-files.ts";
import { changeOf } from "./storage-model.ts";

const SEALED_TABLE = `CREATE TABLE sealed_entries (
  side INTEGER NOT NULL, key TEXT NOT NULL, value TEXT, epoch REAL NOT NULL,
  sequence INTEGER NOT NULL, checksum INTEGER NOT NULL, PRIMARY KEY (side, key)
) STRICT, WITHOUT ROWID`;
const OLD_SIDES = `ALTER TABLE sides RENAME TO new_sides;
  ${SIDES_TABLE.replace("'removed', ", "")}
  INSERT INTO sides SELECT * FROM new_sides; DROP TABLE new_sides`;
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
  database.run(`BEGIN; DROP TABLE stamp; ${OLD_SIDES}; PRAGMA user_version = ${version}`);
  if (version < 9) database.run(SEALED_TABLE);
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
    const change = { group: 0, forgotten: [], record: undefined };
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

/**
 * Commits to a file of version 4 to 9 without converting it, as releases from 0.9 on do. Those
 * append the keys that they remove to the group's block file.
 */
export function runOldNode(directory: string, commits: GroupChange[][], end: "stop" | "kill") {
  const path = databaseIn(directory);
  const storage = new SqliteStorage({ path, lock: { release() {} }, options: {} });
  let file = emptyFile(0, 1);
  for (const changes of commits) {
    storage.commit(changes);
    for (const { blocks = [], forgotten = [] } of changes) {
      const removals = file.bytes > 0 && forgotten.length > 0 ? [forgotten.map(removalOf)] : [];
      const { parts, longer } = withBlocks(file, [...blocks, ...removals.map(toBlock)]);
      if (parts.length === 0) continue;
      blockDirectory(directory).write(file.name, { position: file.bytes, parts, synced: true });
      file = longer;
      storage.commit([{ group: FILES_GROUP, record: { ...emptyRecord(""), files: [file] } }]);
      // An adoption names its file in the tables, where a load moves the log's records.
      if (blocks.length > 0) Array.from(storage.load());
    }
  }
  const killed = `${directory}-killed`;
  if (end === "kill") cpSync(directory, killed, { recursive: true });
  storage.close();
  if (end === "stop") return;
  cpSync(killed, directory, { recursive: true });
  rmSync(killed, { recursive: true });
}
