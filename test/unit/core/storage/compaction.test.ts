import { afterAll, expect, test } from "bun:test";
import { chmodSync, existsSync, mkdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { levelChange, StorageError } from "#core/contracts/interfaces/storage.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { storedBytes } from "#core/storage/database/data-directory.ts";
import { freeBytesIn } from "#core/storage/disk/volume.ts";
import { openSqliteStorage } from "#core/storage/sqlite.ts";
import type { SqliteStorage } from "#core/storage/sqlite-storage.ts";
import { canMount, mountSmallDisk } from "../../../support/faults/small-disk.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { cases } from "../../../support/runner/tier.ts";
import {
  compact,
  compactEndlessly,
  copyTo,
  databaseIn,
  EAGER,
  keptIn,
  open,
  query,
  remove,
} from "./node-files.ts";
import { arbitraryChanges, changeOf, keptBy, StorageModel } from "./storage-model.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const MIB = 1024 ** 2;

/** 5 MB, whose keys arrive out of order. */
const ENTRIES: readonly Entry[] = Array.from({ length: 8_000 }, (_, at) => ({
  key: `k${(at * 7_919) % 8_000}`,
  value: JSON.stringify("x".repeat(600)),
  epoch: 1,
  sequence: at + 1,
}));
const SURVIVORS = ENTRIES.filter((_, at) => at % 10 === 0);
const DELETED = ENTRIES.filter((_, at) => at % 10 !== 0).map(({ key }) => key);
const bytesOf = (entries: readonly Entry[]) => 670 * entries.length;
const sorted = (entries: readonly Entry[]) => keptBy([{ ...levelChange(4), entries }])[0]?.entries;
const unfinishedIn = (directory: string) => `${databaseIn(directory)}.new`;

/** Stores ENTRIES in the tables, and deletes nine of every ten. */
function fillAndDelete(storage: SqliteStorage): void {
  storage.commit([changeOf(ENTRIES)]);
  storage.commit([{ ...changeOf([]), forgotten: DELETED }]);
}

/** Runs a pass until the new file exists and has some rows. */
function startRewrite(storage: SqliteStorage, directory: string) {
  const pass = storage.compacting(bytesOf(SURVIVORS));
  while (!existsSync(unfinishedIn(directory))) expect(pass.next().done).toBe(false);
  for (let step = 0; step < 5; step++) pass.next();
  return pass;
}

test("a file shrinks, and keeps its version and mode", () => {
  const directory = newDirectory();
  const storage = open(directory);
  chmodSync(databaseIn(directory), 0o600);
  fillAndDelete(storage);
  expect(compact(storage, bytesOf(SURVIVORS))?.type).toBe("rewritten");
  expect(storedBytes(directory)).toBeLessThan(MIB);
  expect(compact(storage, bytesOf(SURVIVORS))).toBeUndefined();
  storage.close();
  expect(keptIn(directory)[0]?.entries).toEqual(sorted(SURVIVORS));
  expect(query(directory, "PRAGMA user_version")).toEqual([10]);
  expect(statSync(databaseIn(directory)).mode & 0o777).toBe(0o600);
});

test("feature level 9 raises a file's version, which a rewrite and a restart keep", () => {
  const directory = newDirectory();
  const storage = open(directory);
  storage.commit([levelChange(9)]);
  fillAndDelete(storage);
  expect(compact(storage, bytesOf(SURVIVORS))?.type).toBe("rewritten");
  storage.close();
  expect(keptIn(directory)[0]?.entries).toEqual(sorted(SURVIVORS));
  expect(query(directory, "PRAGMA user_version")).toEqual([11]);
});

test("a quiet node truncates its log and WAL, and does not rewrite a packed file", () => {
  const directory = newDirectory();
  const storage = open(directory);
  storage.commit([levelChange(4), changeOf(ENTRIES.slice(0, 1))]);
  storage.commit([changeOf(ENTRIES)]);
  const logBytes = () => storedBytes(directory) - statSync(databaseIn(directory)).size;
  expect(compact(storage, bytesOf(ENTRIES))).toBeUndefined();
  expect(logBytes()).toBeGreaterThan(4 * MIB);
  expect(compact(storage, bytesOf(ENTRIES))).toBeUndefined();
  expect(logBytes()).toBe(128 * 1024);
  expect(keptIn(copyTo(newDirectory(), directory))[0]?.entries).toEqual(sorted(ENTRIES));
  storage.close();
});

test("a file that is large for its data is rewritten only once", () => {
  const storage = open(newDirectory());
  storage.commit([changeOf(ENTRIES)]);
  const results = [1, 2, 3].map(() => compact(storage, bytesOf(SURVIVORS))?.type);
  expect(results).toEqual(["rewritten", undefined, undefined]);
  storage.close();
});

test("the state that a snapshot replaced leaves the disk without another commit", () => {
  const directory = newDirectory();
  const storage = open(directory);
  storage.commit([levelChange(4), changeOf(ENTRIES)]);
  storage.commit([{ ...changeOf([]), incoming: ENTRIES, adopt: true }]);
  compact(storage, bytesOf(ENTRIES));
  expect(storedBytes(directory)).toBeLessThan(1.3 * bytesOf(ENTRIES));
  storage.close();
  expect(query(directory, "SELECT count(*) FROM sides")).toEqual([1]);
});

test("any commits between the steps are kept, also after a crash", async () => {
  const turns = fc.array(fc.tuple(arbitraryChanges, fc.nat(6)), { minLength: 8, maxLength: 16 });
  let rewrites = 0;
  const property = fc.property(turns, fc.constantFrom(0, 4_000, MIB), (all, spanBytesMax) => {
    const directory = newDirectory();
    const storage = openSqliteStorage({ directory, nodeId: "node", spanBytesMax, ...EAGER });
    const run = compactEndlessly(storage);
    const model = new StorageModel();
    for (const [changes, steps] of all) {
      storage.commit(changes);
      model.commit(changes);
      const { length } = run(steps);
      rewrites += length;
      if (length > 0) {
        const crashed = copyTo(newDirectory(), directory);
        expect(keptIn(crashed)).toEqual(model.kept());
        remove(crashed);
      }
    }
    storage.close();
    expect(keptIn(directory)).toEqual(model.kept());
    remove(directory);
  });
  await fc.assert(property, { numRuns: cases(30) });
  expect(rewrites).toBeGreaterThan(cases(10));
});

test("writes before and behind the position of a rewrite reach the new file", () => {
  const directory = newDirectory();
  const storage = open(directory, 0);
  fillAndDelete(storage);
  const pass = startRewrite(storage, directory);
  const entries = SURVIVORS.slice(400).map((entry) => ({ ...entry, value: "2", epoch: 2 }));
  const forgotten = SURVIVORS.slice(0, 400).map(({ key }) => key);
  storage.commit([{ ...changeOf(entries), forgotten }]);
  expect(runAtOnce(pass)?.type).toBe("rewritten");
  storage.close();
  expect(keptIn(directory)[0]?.entries).toEqual(sorted(entries));
});

test("an unfinished file is removed at shutdown, and at the start after a crash", () => {
  const directory = newDirectory();
  const storage = open(directory);
  fillAndDelete(storage);
  startRewrite(storage, directory);
  storage.close();
  expect(existsSync(unfinishedIn(directory))).toBe(false);
  writeFileSync(unfinishedIn(directory), "half a file");
  expect(keptIn(directory)[0]?.entries).toEqual(sorted(SURVIVORS));
  expect(existsSync(unfinishedIn(directory))).toBe(false);
});

const disk = mountSmallDisk(64 * 1024);
afterAll(() => {
  if (typeof disk !== "string") disk.unmount();
});

test.if(canMount())("a rewrite never takes the space that commits need", () => {
  const { path } = disk as { path: string };
  const [directory, ballast] = [join(path, "node"), join(path, "ballast")];
  mkdirSync(directory);
  const storage = open(directory);
  fillAndDelete(storage);
  runAtOnce(storage.space.settling());
  const fill = () => writeFileSync(ballast, Buffer.alloc(freeBytesIn(path) - MIB));
  fill();
  expect(compact(storage, bytesOf(SURVIVORS))?.type).toBe("no-room");
  rmSync(ballast);
  const pass = startRewrite(storage, directory);
  fill();
  expect(() => runAtOnce(pass)).toThrow(StorageError);
  expect(existsSync(unfinishedIn(directory))).toBe(false);
  storage.commit([changeOf(SURVIVORS)]);
  storage.close();
  expect(keptIn(directory)[0]?.entries).toEqual(sorted(SURVIVORS));
});
