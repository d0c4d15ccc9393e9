/** The storage's background work comes in short steps, and spares the commits. */
import { afterEach, beforeEach, expect, type Mock, spyOn, test } from "bun:test";
import { levelChange } from "#core/contracts/interfaces/storage.ts";
import { EntryTable } from "#core/storage/database/entry-table.ts";
import { walBytes } from "#core/storage/database/wal.ts";
import type { SqliteStorage } from "#core/storage/sqlite-storage.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { copyTo, databaseIn, hasLog, keptIn, open } from "./node-files.ts";
import { changeOf, entriesOf, StorageModel } from "./storage-model.ts";

const MIB = 1024 ** 2;
const newDirectory = temporaryDirectories(FAST_ROOT);
let directory: string;
let storage: SqliteStorage;
let model: StorageModel;
let put: Mock<EntryTable["put"]>;

function rowsWrittenBy(work: () => void): number {
  put.mockClear();
  work();
  return put.mock.calls.length;
}

function commit(...changes: Parameters<SqliteStorage["commit"]>[0]): void {
  storage.commit(changes);
  model.commit(changes);
}

const scattered = (round: number, count = 50) =>
  entriesOf(`${round}-`, count).map((it) => ({ ...it, key: Bun.hash(it.key).toString(16) }));

beforeEach(() => {
  put = spyOn(EntryTable.prototype, "put");
  directory = newDirectory();
  storage = open(directory, 100_000);
  model = new StorageModel();
  commit(levelChange(5), changeOf(entriesOf("first", 1)));
});

afterEach(() => {
  put.mockRestore();
  storage.close();
});

test.if(hasLog())("steps that keep up leave no rows to the commits, and keep the WAL short", () => {
  let isDue = false;
  storage.onCheckpointDue(() => (isDue = true));
  const step = () => (isDue = storage.checkpointAhead());
  const rows: number[] = [];
  for (let round = 0; round < 300; round++) {
    expect(rowsWrittenBy(() => commit(changeOf(scattered(round))))).toBe(0);
    while (isDue) rows.push(rowsWrittenBy(step));
  }
  expect(Math.max(...rows)).toBe(48);
  expect(walBytes(databaseIn(directory))).toBeLessThan(MIB);
  expect(keptIn(copyTo(newDirectory(), directory))).toEqual(model.kept());
});

test("commits do what the steps have not", () => {
  const rows = rowsWrittenBy(() => {
    for (let round = 0; round < 300; round++) {
      commit(changeOf(scattered(round)));
      if (round % 10 === 0) storage.checkpointAhead();
    }
  });
  expect(rows).toBeGreaterThan(200 * 50);
  expect(walBytes(databaseIn(directory))).toBeLessThan(3.5 * MIB);
  expect(keptIn(copyTo(newDirectory(), directory))).toEqual(model.kept());
});

test("a step deletes one large value of a dropped side", () => {
  const value = JSON.stringify("v".repeat(MIB / 4));
  const incoming = entriesOf("large", 5).map((entry) => ({ ...entry, value }));
  commit({ ...changeOf([]), incoming });
  commit({ ...changeOf([]), clearIncoming: true });
  expect(storage.compacting(undefined).toArray().length).toBeGreaterThanOrEqual(5);
});
