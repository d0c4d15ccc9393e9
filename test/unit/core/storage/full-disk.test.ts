/** On a full disk, a commit stores nothing, and the same commit succeeds once there is space. */
import { afterAll, describe, expect, test } from "bun:test";
import { rmSync, statfsSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type GroupChange, StorageError } from "#core/contracts/interfaces/storage.ts";
import { mountSmallDisk, type SmallDisk } from "../../../support/faults/small-disk.ts";
import { has } from "../../../support/runner/needs.ts";
import { temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { compact, keptIn, open, openModeled, refusalOf } from "./node-files.ts";
import { changeOf, entriesOf, keptBy } from "./storage-model.ts";

const newDirectory = temporaryDirectories();
const mounted = mountSmallDisk(2_048);
const disk: SmallDisk | undefined = typeof mounted === "string" ? undefined : mounted;

afterAll(() => disk?.unmount());

/** Uses up all free space. Returns a function that frees it again. */
function fillDisk(path: string): () => void {
  const ballast = join(path, "ballast");
  const { bavail, bsize } = statfsSync(path);
  writeFileSync(ballast, Buffer.alloc(bavail * bsize));
  return () => rmSync(ballast);
}

describe.if(has("root", disk !== undefined))("on a real disk that is full", () => {
  const root = disk?.path ?? "";

  test("a commit is refused repeatedly, and succeeds once there is space", () => {
    const directory = join(root, "commit");
    const { storage, model, commit } = openModeled(directory);
    commit(changeOf(entriesOf("first", 20), 20));
    const makeRoom = fillDisk(root);
    const second: GroupChange[] = [
      { ...changeOf(entriesOf("second", 200), 220), forgotten: ["first3"] },
      { group: 1, incoming: entriesOf("incoming", 50), adopt: true },
    ];
    for (let attempt = 0; attempt < 3; attempt++) {
      const refusal = refusalOf(() => commit(...second));
      expect(refusal).toMatch(
        /^The disk that holds .*kvnode\.db is full \(SQLITE_FULL.*free some space\.$/,
      );
      expect(keptBy(storage.load())).toEqual(model.kept());
    }
    makeRoom();
    commit(...second);
    expect(keptBy(storage.load())).toEqual(model.kept());
    storage.close();
    expect(keptIn(directory)).toEqual(model.kept());
    rmSync(directory, { recursive: true });
  });

  test("a commit that does not fit in the log is refused, and succeeds once there is space", () => {
    const directory = join(root, "log");
    const { storage, model, commit } = openModeled(directory);
    commit(changeOf(entriesOf("a", 9), 9));
    commit(changeOf(entriesOf("b", 9), 18));
    const makeRoom = fillDisk(root);
    const large = [changeOf(entriesOf("c", 2_000), 2_018)];
    for (let attempt = 0; attempt < 3; attempt++) {
      expect(refusalOf(() => commit(...large))).toMatch(
        /^The disk that holds .*kvnode\.db is full \(ENOSPC\); free/,
      );
    }
    makeRoom();
    commit(...large);
    storage.close();
    expect(keptIn(directory)).toEqual(model.kept());
    rmSync(directory, { recursive: true });
  });

  test("a node that stops keeps what it had committed", () => {
    const directory = join(root, "end");
    const { storage, model, commit } = openModeled(directory);
    commit(changeOf(entriesOf("first", 400), 400));
    const makeRoom = fillDisk(root);
    refusalOf(() => commit(changeOf(entriesOf("second", 400), 800)));
    storage.close();
    makeRoom();
    expect(keptIn(directory)).toEqual(model.kept());
    rmSync(directory, { recursive: true });
  });

  test("a first start is refused, and succeeds once there is space", () => {
    const directory = join(root, "start");
    const makeRoom = fillDisk(root);
    const start = () => open(directory);
    expect(start).toThrow(StorageError);
    expect(start).toThrow(/is full .*free some space\.$/);
    makeRoom();
    start().close();
    expect(keptIn(directory)).toEqual([]);
    rmSync(directory, { recursive: true });
  });
});

describe("in a file with a size limit", () => {
  test("a whole commit is refused, and succeeds once other entries are removed", () => {
    const directory = newDirectory();
    const { storage, model, commit } = openModeled(directory, { pagesMax: 24, spanBytesMax: 0 });
    const first = [changeOf(entriesOf("first", 200), 200)];
    const second = [{ ...changeOf(entriesOf("second", 800), 1_000), forgotten: ["first0"] }];
    const gone = [{ group: 0, forgotten: entriesOf("first", 200).map(({ key }) => key) }];
    commit(...first);
    expect(refusalOf(() => commit(...second))).toContain("is full");
    expect(keptBy(storage.load())).toEqual(model.kept());
    const third = [changeOf(entriesOf("third", 620), 1_000)];
    refusalOf(() => commit(...third));
    commit(...gone);
    commit(...third);
    storage.close();
    expect(keptIn(directory)).toEqual(model.kept());
  });

  test("logged commits are kept, and new ones are refused while the checkpoint fails", () => {
    const directory = newDirectory();
    const { storage, model, commit } = openModeled(directory, {
      pagesMax: 24,
      spanBytesMax: 8_000,
    });
    let refusals = 0;
    for (let round = 0; round < 200; round++) {
      const changes = [changeOf(entriesOf(`${round}-`, 10), round)];
      try {
        commit(...changes);
        expect(refusals).toBe(0);
      } catch (error) {
        expect((error as StorageError).message).toContain("is full");
        refusals += 1;
      }
    }
    expect(refusals).toBeGreaterThan(10);
    storage.close();
    expect(keptIn(directory)).toEqual(model.kept());
  });
});

test("the WAL is bounded however much is written", () => {
  const directory = newDirectory();
  const storage = open(directory);
  for (let round = 0; round < 30; round++) {
    storage.commit([changeOf(entriesOf(`${round}-`, 2_000), round)]);
  }
  expect(statSync(join(directory, "kvnode.db-wal")).size).toBeLessThan(20 * 1024 ** 2);
  storage.close();
});

test("dropped snapshots are deleted incrementally, also after a restart", () => {
  const directory = newDirectory();
  const pages = () => statSync(join(directory, "kvnode.db")).size / 4_096;
  const rewrite = () => {
    const storage = open(directory);
    storage.commit([{ ...changeOf([]), incoming: entriesOf("k", 3_000), adopt: true }]);
    storage.compacting(undefined).next();
    storage.close();
    const again = open(directory);
    compact(again);
    expect(keptBy(again.load())[0]?.entries).toHaveLength(3_000);
    again.close();
  };
  rewrite();
  rewrite();
  const pagesOfTwo = pages();
  for (let time = 0; time < 4; time++) rewrite();
  expect(pages()).toBeLessThan(pagesOfTwo * 1.1);
});
