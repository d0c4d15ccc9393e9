/** Commits that are larger than a span of the log. */
import { afterEach, beforeEach, expect, type Mock, spyOn, test } from "bun:test";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { EntryTable } from "#core/storage/database/entry-table.ts";
import type { SqliteStorage } from "#core/storage/sqlite-storage.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { copyTo, hasLog, keptIn, open } from "./node-files.ts";
import { changeOf, entriesOf, StorageModel } from "./storage-model.ts";

const LARGE = 1_500;
/** The most rows that one step of a checkpoint writes. */
const STEP_ROWS = 256;

const newDirectory = temporaryDirectories(FAST_ROOT);
let directory: string;
let storage: SqliteStorage;
let model: StorageModel;
let put: Mock<EntryTable["put"]>;
let commits = 0;

/** Commits this many new keys, and returns how many rows that wrote to the tables. */
function commit(keys: number): number {
  const changes = [changeOf(entriesOf(`k${commits++}-`, keys))];
  put.mockClear();
  storage.commit(changes);
  model.commit(changes);
  return put.mock.calls.length;
}

beforeEach(() => {
  put = spyOn(EntryTable.prototype, "put");
  directory = newDirectory();
  storage = open(directory, 4_000);
  model = new StorageModel();
  commit(1);
});

afterEach(() => {
  put.mockRestore();
  storage.close();
});

test("a large commit leaves its rows to the background", () => {
  expect(commit(LARGE)).toBe(0);
  runAtOnce(storage.compacting(undefined));
  expect(put).toHaveBeenCalledTimes(LARGE);
});

test("commits keep up with table work in proportion to their size, and survive a crash", () => {
  let backlog = 0;
  for (const keys of [LARGE, LARGE, 1, 1, LARGE, 1, 100, LARGE, LARGE, LARGE, 1]) {
    const rows = commit(keys);
    expect(rows).toBeLessThanOrEqual(3 * keys + STEP_ROWS);
    backlog += keys - rows;
    expect(backlog).toBeLessThan(3 * LARGE);
  }
  expect(keptIn(copyTo(newDirectory(), directory))).toEqual(model.kept());
});

test.if(hasLog())(
  "urgent commits leave their rows until the burst ends, and survive a crash",
  () => {
    storage.close();
    storage = open(directory);
    // Twelve of these exceed an ordinary span.
    const value = JSON.stringify("x".repeat(2 ** 20));
    put.mockClear();
    for (const entry of entriesOf("urgent", 12)) {
      const changes = [{ ...changeOf([{ ...entry, value }]), urgent: true }];
      storage.commit(changes);
      model.commit(changes);
      runAtOnce(storage.compacting(undefined));
    }
    expect(put).not.toHaveBeenCalled();
    const crashed = copyTo(newDirectory(), directory);
    runAtOnce(storage.compacting(undefined));
    expect(put).toHaveBeenCalledTimes(12);
    expect(keptIn(crashed)).toEqual(model.kept());
  },
);

test("urgent commits do their share of a checkpoint once memory is short", () => {
  put.mockClear();
  for (let each = 0; each < 100; each++) {
    storage.commit([{ ...changeOf(entriesOf(`urgent${each}-`, 5)), urgent: true }]);
  }
  expect(put.mock.calls.length).toBeGreaterThan(300);
});
