/** On a full disk, a commit stores nothing, and the same commit succeeds once there is space. */
import { afterAll, describe, expect, test } from "bun:test";
import { cpSync, existsSync, rmSync, statfsSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { succeeds } from "#base/attempt.ts";
import { type GroupChange, levelChange, StorageError } from "#core/contracts/interfaces/storage.ts";
import type { DeferredSyncs } from "#core/storage/disk/deferral.ts";
import { mountSmallDisk, type SmallDisk } from "../../../support/faults/small-disk.ts";
import { has } from "../../../support/runner/needs.ts";
import { temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import { SyncThread } from "./emulated-disk/sync-thread.ts";
import { compact, copyTo, keptIn, open, openModeled, refusalOf } from "./node-files.ts";
import { NodeWithFiles } from "./node-with-files.ts";
import { changeOf, entriesOf, keptBy } from "./storage-model.ts";

const newDirectory = temporaryDirectories();
const mounted = mountSmallDisk(2_048);
const disk: SmallDisk | undefined = typeof mounted === "string" ? undefined : mounted;

afterAll(() => disk?.unmount());

/** Uses up all free space. Returns a function that frees it again. */
function fillDisk(path: string, name = "ballast"): () => void {
  const ballast = join(path, name);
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
        /^The disk that holds .*kvnode\.db is full \(SQLITE_FULL.*free some space\. The node/,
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

  test.each([
    ["the log", 1_000_000],
    ["a checkpoint", 20_000],
  ])("with deferred syncs, nothing is lost if %s lacks room", (_, spanBytesMax) => {
    using thread = new SyncThread();
    const directory = join(root, "deferred");
    const { storage, model, commit } = openModeled(directory, { spanBytesMax });
    (storage.deferred as DeferredSyncs).isOn = true;
    let count = 0;
    const write = () => {
      commit(changeOf(entriesOf(`k${count}-`, 20), count));
      count += 1;
      thread.runAll();
    };
    while (count < 40) write();
    const makeRoom = fillDisk(root);
    while (succeeds(write));
    expect(refusalOf(write)).toContain("free some space");
    expect(keptIn(copyTo(newDirectory(), directory))).toEqual(model.kept());
    makeRoom();
    write();
    storage.close();
    expect(keptIn(directory)).toEqual(model.kept());
    rmSync(directory, { recursive: true });
  });

  /** The directory of a node that was killed with an adopted file, and with commits in its log. */
  function killedWithFile(name: string, parent = root) {
    const [original, directory] = [newDirectory(), join(parent, name)];
    using node = new NodeWithFiles(original);
    const [inFile, inLog] = [entriesOf("a", 20), entriesOf("b", 200)];
    node.commit(levelChange(5));
    node.commit({ ...changeOf([]), incoming: inFile, inFile: true, adopt: true });
    for (const part of [inLog.slice(0, 1), inLog.slice(1)]) node.commit(changeOf(part));
    cpSync(original, directory, { recursive: true });
    const start = () => {
      using started = new NodeWithFiles(directory);
      return started.load().flatMap(({ entries }) => entries);
    };
    const remove = () => rmSync(directory, { recursive: true });
    return { directory, start, entries: inFile.length + inLog.length, [Symbol.dispose]: remove };
  }

  test.each(["snapshot-2", "snapshot-image-1", "image", "db.new"])(
    "a node starts if its kvnode.%s has filled the disk",
    (name) => {
      using node = killedWithFile(name);
      fillDisk(node.directory, `kvnode.${name}`);
      expect(node.start()).toHaveLength(node.entries);
    },
  );

  test.each(["snapshot-1", "log-0"])("a start removes nothing if kvnode.%s is missing", (name) => {
    using node = killedWithFile(name);
    rmSync(join(node.directory, `kvnode.${name}`));
    fillDisk(node.directory, "kvnode.snapshot-2");
    refusalOf(node.start);
    expect(existsSync(join(node.directory, "kvnode.snapshot-2"))).toBe(true);
  });

  test("the rows of an adopted file take the place of the old ones", () => {
    const directory = join(root, "adopted");
    const rows = (count: number) =>
      entriesOf("a", count).map((entry) => ({ ...entry, value: "1".repeat(900) }));
    {
      using node = new NodeWithFiles(directory);
      node.commit(levelChange(5), changeOf(rows(600)));
      node.commit({ ...changeOf([]), incoming: rows(400), inFile: true, adopt: true });
    }
    writeFileSync(join(directory, "little"), Buffer.alloc(400 * 1_024));
    fillDisk(directory);
    rmSync(join(directory, "little"));
    {
      using node = new NodeWithFiles(directory);
      node.load();
      compact(node.rows);
      node.writeRows(1_000);
      expect(node.files.adopted.size).toBe(0);
    }
    rmSync(directory, { recursive: true });
  });

  test("an adopted file outlasts another program's files, and says what it needs", () => {
    // The other disk is smaller than the reserve for commits.
    const large = mountSmallDisk(40 * 1_024) as SmallDisk;
    using _ = { [Symbol.dispose]: () => large.unmount() };
    using killed = killedWithFile("crowded", large.path);
    {
      using node = new NodeWithFiles(killed.directory);
      node.load();
      const makeRoom = fillDisk(large.path);
      const refusal = refusalOf(() => node.files.writeRows(0, entriesOf("a", 20)));
      expect(refusal).toMatch(/full.* Keep the files kvnode.snapshot-N.* up to \d+.* MiB more\.$/);
      node.writeRows(1_000);
      expect(node.files.adopted.size).toBe(1);
      makeRoom();
      node.writeRows(20_000);
      expect(node.files.adopted.size).toBe(0);
    }
    expect(killed.start()).toHaveLength(killed.entries);
  });

  test("a staged file makes room for the commit that abandons it", async () => {
    const directory = join(root, "abandoned");
    {
      using node = new NodeWithFiles(directory);
      const staging = { group: 0, incoming: entriesOf("a", 5_000), inFile: true };
      node.commit(levelChange(5), staging);
      const makeRoom = fillDisk(root);
      expect(refusalOf(() => node.commit(staging))).toContain("is full");
      const retry = () => node.commit(staging, { ...changeOf([]), clearIncoming: true });
      await waitUntil(() => succeeds(retry));
      makeRoom();
    }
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
        /^The disk that holds .*kvnode\.db is full \((ENOSPC|SQLITE_FULL).*\); free/,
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
    const third = [changeOf(entriesOf("third", 480), 1_000)];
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
