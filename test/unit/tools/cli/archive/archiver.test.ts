/** A writer's choice of generation, with a leader whose streams the test feeds. */
import { expect, spyOn, test } from "bun:test";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { UsageError } from "#base/process/exit-code.ts";
import { RESET } from "#core/contracts/api/backup.ts";
import { Archive } from "#tools/cli/archive/archive.ts";
import { Archiver } from "#tools/cli/archive/archiver.ts";
import { Catalog } from "#tools/cli/archive/catalog.ts";
import { DirectoryStore } from "#tools/cli/archive/directory-store.ts";
import { printStatus } from "#tools/cli/archive/status.ts";
import { isArchive, storeAt } from "#tools/cli/archive/store.ts";
import { DAY_MS } from "#tools/cli/archive/times.ts";
import { temporaryDirectories } from "../../../../support/runner/temporary-directory.ts";
import { waitUntil } from "../../../../support/runner/wait-until.ts";
import { CUT, keysIn, MemoryStore, mark, put, written } from "./archives.ts";

const newDirectory = temporaryDirectories();

async function archiving(store: MemoryStore) {
  const stderr = spyOn(process.stderr, "write").mockReturnValue(true);
  const catalog = new Catalog("archive", store);
  await catalog.refresh();
  const streams: ReadableStreamDefaultController<string[]>[] = [];
  async function* lines() {
    const start = (stream: (typeof streams)[0]) => void streams.push(stream);
    yield* new ReadableStream({ start }).values({ preventCancel: true });
  }
  const archiver = new Archiver(catalog, async () => ({ group: "group", lines: lines() }), DAY_MS);
  const tickUntil = (isDone: () => boolean) =>
    waitUntil(() => {
      archiver.tick();
      return isDone();
    });
  return {
    tickUntil,
    failure: archiver.failure,
    streams,
    /** Resolves once the writer has read these lines from the stream with this index. */
    async send(index: number, ...sent: string[]) {
      await tickUntil(() => streams.length > index);
      streams[index]?.enqueue(sent);
      await new Promise(setImmediate);
    },
    async latestKeys() {
      await archiver.stop();
      const archive = await Archive.open("archive", 0, store);
      return keysIn(archive.stateAt(archive.end));
    },
    [Symbol.dispose]: () => stderr.mockRestore(),
  };
}

test("a reset during the daily base leaves the writer in the newest generation", async () => {
  const store = new MemoryStore();
  using writer = await archiving(store);
  await writer.send(0, RESET, put("a"), mark(1, true), mark(1 + DAY_MS));
  await writer.send(1, RESET, put("a"));
  await writer.send(0, RESET, put("a"), mark(2 + DAY_MS, true));
  await writer.send(1, mark(3 + DAY_MS, true));
  const isClosed = ([name, bytes]: [string, Buffer]) =>
    !name.startsWith("00000001") && bytes.includes('"end":"closed"');
  await writer.tickUntil(() => store.files.entries().some(isClosed));
  for (const stream of [0, 1]) await writer.send(stream, put("b"), mark(4 + DAY_MS));
  expect(await writer.latestKeys()).toEqual(["reset", "a", "b"]);
});

test("a writer takes a new base once a file of its generation is gone", async () => {
  const { store } = await written([put("a"), mark(1, true), put("b"), mark(2)]);
  using writer = await archiving(store);
  store.files.delete("00000001/00000000.kvlog");
  await writer.send(1, RESET, put("a"), put("b"), mark(3, true));
  expect(await writer.latestKeys()).toEqual(["reset", "a", "b"]);
});

test("a writer stores the changes that it has, before it stops at a refusal", async () => {
  const store = new MemoryStore();
  using writer = await archiving(store);
  await writer.send(0, RESET, put("a"), mark(1, true), put("b"), mark(2));
  writer.streams[0]?.error(new UsageError("The node is in another group."));
  await expect(writer.failure).rejects.toThrow("another group");
  const archive = await Archive.open("archive", 0, store);
  expect(await keysIn(archive.all())).toEqual(["reset", "a", "b"]);
});

test("neither a URL nor a path through a file is taken for a directory", async () => {
  expect(() => storeAt("gs://bucket/shop")).toThrow("name a directory, or s3://");
  expect(await isArchive(join(import.meta.path, "archive"))).toBe(false);
});

test("--status fails if the newest generation lacks a file", async () => {
  using _stdout = spyOn(process.stdout, "write").mockReturnValue(true);
  const now = Date.now();
  const { store } = await written([put("a"), mark(now, true), mark(now + 1), CUT, mark(now + 2)]);
  const place = newDirectory();
  for (const [name, bytes] of store.files) await new DirectoryStore(place).create(name, bytes);
  await printStatus(place, {});
  const lost = join(place, "00000001/00000001.kvlog");
  rmSync(lost);
  await expect(printStatus(place, {})).rejects.toThrow(`${lost} is missing`);
});
