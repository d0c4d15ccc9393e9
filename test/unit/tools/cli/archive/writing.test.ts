/** Storing and deleting an archive's files. */
import { describe, expect, test } from "bun:test";
import { readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CommandError, EXIT } from "#base/process/exit-code.ts";
import { RESET } from "#core/contracts/api/backup.ts";
import { Archive } from "#tools/cli/archive/archive.ts";
import { Catalog } from "#tools/cli/archive/catalog.ts";
import { DirectoryStore } from "#tools/cli/archive/directory-store.ts";
import { Follower } from "#tools/cli/archive/follower.ts";
import { GenerationWriter } from "#tools/cli/archive/generation-writer.ts";
import { prune } from "#tools/cli/archive/retention.ts";
import { SegmentQueue } from "#tools/cli/archive/segment-queue.ts";
import { temporaryDirectories } from "../../../../support/runner/temporary-directory.ts";
import { CUT, keysIn, MemoryStore, mark, put, written } from "./archives.ts";

const newDirectory = temporaryDirectories();
const DAY = 1_000;

/** The generation of one day, whose base and changes have these keys. */
function day(number: number, base = ["a"], changes = ["b"]): string[] {
  const at = number * DAY;
  return [...base.map(put), mark(at, true), ...changes.map(put), CUT, mark(at + DAY - 1)];
}

describe("retention", () => {
  test.each([
    ["keeps the last base before the period", [day(1), day(2), day(3), day(4)], [1]],
    ["keeps the only base", [day(1)], []],
    ["counts no incomplete base", [day(1), [put("a")], day(4)], []],
    ["deletes an incomplete base in time", [[put("a")], day(1), day(4)], [1]],
    ["keeps the last base with keys", [day(0), day(1), day(2, []), day(3, []), day(9, [])], [1, 3]],
    [
      "keeps keys that no base has",
      [day(1, []), day(2, [], []), day(3, [], []), day(9, [], [])],
      [2],
    ],
    [
      "takes a flushed base for an empty one",
      [day(0), [put("a"), '{"flush":[0]}', mark(DAY)], day(2, []), day(9, [])],
      [2],
    ],
  ])("%s", async (_, generations, deleted) => {
    const { catalog } = await written(...generations);
    expect(await prune(catalog, 2 * DAY)).toEqual(deleted);
    await catalog.refresh();
    expect(catalog.generations).toHaveLength(generations.length - deleted.length);
  });

  test("deletes nothing for a leader whose clock has jumped ahead", async () => {
    const { catalog } = await written(day(1), day(2), day(1_000));
    expect(await prune(catalog, 2 * DAY, 3 * DAY)).toEqual([]);
  });

  test.each(["00000002/00000000.kvlog", "00000002/00000001.kvlog"])(
    "deletes nothing while %s is damaged",
    async (name) => {
      const { catalog, store } = await written(day(1), day(2), day(5));
      store.files.set(name, Buffer.from("damaged"));
      const { size } = store.files;
      await expect(prune(catalog, 2 * DAY)).rejects.toThrow(`${name} is damaged`);
      expect(store.files.size).toBe(size);
    },
  );
});

describe("the queue", () => {
  const bytes = async (text: string) => Buffer.from(text);

  test("stores nothing after a segment that another writer has created", async () => {
    const store = new MemoryStore();
    store.files.set("a", await bytes("same"));
    const queue = new SegmentQueue(new Catalog("archive", store), Promise.resolve());
    for (const name of "ab") void queue.enqueue(name, bytes("same"), 1);
    await expect(queue.failure).rejects.toThrow("Another process is writing to archive");
    expect([...store.files.keys()]).toEqual(["a"]);
  });

  test("takes its own attempt, whose answer was lost, for no other writer", async () => {
    const store = new MemoryStore();
    store.create = async (name, bytes) => {
      if (store.files.has(name)) return false;
      store.files.set(name, bytes);
      throw new CommandError("The answer was lost.", EXIT.unreachable);
    };
    const queue = new SegmentQueue(new Catalog("archive", store), Promise.resolve());
    await Promise.race([queue.enqueue("a", bytes("own"), 1), queue.failure]);
    expect(`${store.files.get("a")}`).toBe("own");
  });
});

test("a base from a clock that is behind is dated after the earlier marks", async () => {
  const catalog = new Catalog("archive", new MemoryStore());
  const queue = new SegmentQueue(catalog, Promise.resolve());
  async function* lines() {
    yield [RESET, put("a"), mark(5, true), mark(9_001)];
    follower.end("stopped");
  }
  const follower = new Follower(
    {
      queue,
      open: async () => ({ group: "group", lines: lines() }),
      beginGeneration: () => GenerationWriter.begin(2, "group", queue.enqueue),
    },
    9_000,
  );
  await follower.run();
  await queue.drained();
  await catalog.refresh();
  const { start, end } = new Archive(catalog);
  expect([start.mark.at, end.mark.at]).toEqual([9_000, 9_001]);
});

test.each([
  ["are dropped", 1, ["reset", "kept", "later"]],
  ["need a new base if they have filled a segment", 5_000_000, ["reset", "later"]],
])("the lines after a broken stream's last mark %s", async (_, length, keys) => {
  const catalog = new Catalog("archive", new MemoryStore());
  const queue = new SegmentQueue(catalog, Promise.resolve());
  async function* broken() {
    yield [RESET, put("kept"), mark(1), mark(2), put("lost".padEnd(length))];
    follower.writer?.cut();
  }
  async function* next(isResumed: boolean) {
    yield [isResumed ? "" : RESET, put("later"), mark(3)];
    follower.end("stopped");
  }
  let generations = 0;
  const follower: Follower = new Follower(
    {
      queue,
      open: async (after) => ({ group: "group", lines: generations ? next(!!after) : broken() }),
      beginGeneration: () => GenerationWriter.begin(++generations, "group", queue.enqueue),
    },
    undefined,
  );
  await follower.run();
  await queue.drained();
  await catalog.refresh();
  const archive = new Archive(catalog);
  expect(await keysIn(archive.stateAt(archive.end))).toEqual(keys);
});

test("a directory has private files, replaces none, and keeps what is not its own", async () => {
  const root = join(newDirectory(), "new", "archive");
  const store = new DirectoryStore(root);
  const names = ["00000001/00000000.kvlog", "00000002/00000000.kvlog"];
  await store.checkWritable();
  for (const name of names) {
    const created = await Promise.all([..."xy"].map((it) => store.create(name, Buffer.from(it))));
    expect(`${await store.get(name)}`).toBe("xy"[created.indexOf(true)] as string);
    expect(created.sort()).toEqual([false, true]);
    expect(statSync(join(root, name)).mode & 0o777).toBe(0o600);
  }
  const folders = (await store.list("")).sort();
  expect((await Promise.all(folders.map((folder) => store.list(folder)))).flat()).toEqual(names);
  writeFileSync(join(root, "00000002", "notes.txt"), "kept");
  for (const name of names) await store.delete(name);
  const left = readdirSync(root, { recursive: true });
  expect(left.sort()).toEqual(["00000002", join("00000002", "notes.txt")]);
});
