/** Whatever happens to an image, a node has exactly the data of its database, or refuses. */
import { beforeAll, expect, spyOn, test } from "bun:test";
import fs from "node:fs";
import { join } from "node:path";
import { own } from "#base/files/drive.ts";
import { YoungGarbage } from "#base/memory/young-garbage.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { levelChange } from "#core/contracts/interfaces/storage.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { contentsOf } from "#core/replication/replica-contents.ts";
import { writeImage } from "#core/storage/image/image-file.ts";
import { FRAME_BYTES } from "#core/storage/image/image-stream.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { type LoadOptions, loadStorage } from "#server/serving/load-storage.ts";
import { UNVERIFIED_STARTS_MAX } from "#server/serving/restart-image.ts";
import { copyDirectory } from "../../../support/data/directories.ts";
import { canMount, mountSmallDisk, type SmallDisk } from "../../../support/faults/small-disk.ts";
import { has, hasLinux } from "../../../support/runner/needs.ts";
import { SEED } from "../../../support/runner/seed.ts";
import { temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { byTier } from "../../../support/runner/tier.ts";
import { recordedLog } from "../../../support/stand-ins/recorded-log.ts";
import { EmulatedDisk } from "./emulated-disk/disk.ts";
import { interceptSystemCalls } from "./emulated-disk/system-calls.ts";
import { copyTo, databaseIn, open, query, remove } from "./node-files.ts";
import { changeOf, entriesOf } from "./storage-model.ts";

const newDirectory = temporaryDirectories();
const imageIn = (directory: string) => join(directory, "kvnode.image");
const ENTRIES = entriesOf("k", 90).map((entry) => ({ ...entry, value: "1".repeat(50_000) }));
const LATER = { key: "later", value: "2", epoch: 1, sequence: 100 };
const outline = (entries: Iterable<Entry>) =>
  Array.from(entries, ({ key, value }) => `${key} ${Bun.hash(value ?? "")}`).sort();
const stopped = newDirectory();

async function start(directory: string, options: Partial<LoadOptions> = {}) {
  const { logger, events, reasons } = recordedLog();
  const stopping = new AbortController();
  const parts = { logger, garbage: new YoungGarbage(systemClock), signal: stopping.signal };
  const settings = { directory, nodeId: "node", maxMemoryBytes: 2 ** 30, report() {} };
  const storage = await loadStorage({ ...parts, ...settings, ...options, adviceOnLoss: () => "" });
  const replicas = new Map([...storage.load()].map((it) => [it.group, contentsOf(it).replica]));
  return {
    storage,
    stopping,
    replicas,
    found: outline(replicas.get(0)?.all() ?? []),
    usedImage: events().includes("image.loaded"),
    whyUnused: reasons("info", "image.unused").join(),
    verify: () => [...(storage.verifying?.() ?? [])],
    /** Returns why there is no image. */
    stop() {
      storage.close(replicas);
      return reasons("info", "image.unsaved").join();
    },
    [Symbol.dispose]: () => storage.close(),
  };
}

async function create(directory: string, entries: readonly Entry[] = ENTRIES) {
  const storage = open(directory);
  storage.commit([levelChange(4), changeOf(entries)]);
  storage.close();
  return await start(directory);
}

const copy = (directory = newDirectory()) => copyDirectory(stopped, directory);

function flip(path: string, position: number): void {
  const bytes = fs.readFileSync(path);
  bytes.writeUInt8(bytes.readUInt8(position) ^ 64, position);
  fs.writeFileSync(path, bytes);
}

beforeAll(async () => expect((await create(stopped)).stop()).toBe(""));

test.each<[string, (path: string) => void]>([
  ["is empty", (path) => fs.truncateSync(path, 0)],
  ["ends after a frame", (path) => fs.truncateSync(path, 3 * FRAME_BYTES)],
  ["lacks its last byte", (path) => fs.truncateSync(path, fs.statSync(path).size - 1)],
  ["has a flipped bit in a length", (path) => flip(path, 78)],
  ["has a flipped bit in a value", (path) => flip(path, 2_000_000)],
])("an image that %s is ignored and removed", async (_, damage) => {
  const directory = copy();
  damage(imageIn(directory));
  using node = await start(directory);
  expect(node.whyUnused).toContain("incomplete or damaged");
  expect([node.found, fs.existsSync(imageIn(directory))]).toEqual([outline(ENTRIES), false]);
});

test("an image of another build is ignored", async () => {
  const directory = copy();
  const context = { databasePath: databaseIn(directory), build: 1, maxMemoryBytes: 0 };
  writeImage({ replicas: new Map(), unverifiedStarts: 0 }, context, () => false);
  using node = await start(directory);
  expect([node.found, node.whyUnused]).toEqual([outline(ENTRIES), expect.stringMatching(/build/)]);
});

test("a smaller MAX_MEMORY loads the rows", async () => {
  using node = await start(copy(), { maxMemoryBytes: 2 ** 29 });
  expect([node.found, node.usedImage]).toEqual([outline(ENTRIES), false]);
});

test("an image is ignored beside a restored database, or that of another node", async () => {
  const directory = newDirectory();
  (await create(directory, [...ENTRIES, LATER])).stop();
  using node = await start(copyTo(directory, stopped));
  expect(node.whyUnused).toContain("not the one");
  expect(node.found).toEqual(outline(ENTRIES));
});

test("an image is ignored after a release that keeps it has stopped or crashed", async () => {
  const used = copy();
  const storage = open(used);
  storage.commit([changeOf([LATER])]);
  const crashed = copyTo(newDirectory(), used);
  storage.close();
  for (const directory of [used, crashed]) {
    fs.copyFileSync(imageIn(stopped), imageIn(directory));
    using node = await start(directory);
    expect(node.found).toEqual(outline([...ENTRIES, LATER]));
  }
});

test("a database that was damaged after the stop is refused", async () => {
  const directory = copy();
  flip(databaseIn(directory), 2_000_000);
  await expect(start(directory)).rejects.toThrow("is damaged");
});

test("the verification reports rows that were lost, but not those that were removed", () => {
  const directory = copy();
  query(directory, "DELETE FROM entries WHERE key = 'k1'");
  const storage = open(directory, 0);
  storage.commit([{ group: 0, forgotten: ["k2"] }]);
  runAtOnce(storage.verifying(0, ENTRIES.length - 1));
  expect(() => runAtOnce(storage.verifying(0, ENTRIES.length))).toThrow("is damaged");
  expect(() => storage.commit([changeOf([LATER])])).toThrow("is damaged");
  storage.close((isIntact) => expect(isIntact).toBe(false));
});

test("frequent restarts can't put off the verification forever", async () => {
  const directory = copy();
  for (let starts = 0; starts <= UNVERIFIED_STARTS_MAX; starts++) {
    const node = await start(directory);
    expect([node.found, node.usedImage]).toEqual([outline(ENTRIES), true]);
    if (starts === 0) node.verify();
    expect(node.stop()).toMatch(starts < UNVERIFIED_STARTS_MAX ? /^$/ : /too short/);
  }
});

test("a stop signal ends the load, and keeps the image", async () => {
  const directory = copy();
  const signal = AbortSignal.abort(new Error("stopped"));
  await expect(start(directory, { signal })).rejects.toThrow("stopped");
  using node = await start(directory);
  expect(node.usedImage).toBe(true);
});

test.each([0, 9, 17])("a disk that is full at frame %d leaves no image", async (frame) => {
  const directory = copy();
  const node = await start(directory);
  const { write } = own;
  using _ = spyOn(own, "write").mockImplementation((handle, bytes, position) => {
    if (position < frame * FRAME_BYTES) return write(handle, bytes, position);
    expect(() => open(directory)).toThrow("is in use");
    throw Object.assign(new Error("ENOSPC"), { code: "ENOSPC", syscall: "write" });
  });
  expect(node.stop()).toContain("is full");
  expect(fs.existsSync(imageIn(directory))).toBe(false);
});

test.if(canMount())("no image is written to a nearly full disk", async () => {
  const disk = mountSmallDisk(16 * 1024) as SmallDisk;
  using _ = { [Symbol.dispose]: disk.unmount };
  expect((await start(copy(disk.path))).stop()).toContain("too little free space");
});

test.each([
  ["no image is left if the disk is slow", 0, 160, false],
  ["an image is left however long the handover has taken", 60_000, 0, true],
])("%s", async (_, lateMs, stepMs, isLeft) => {
  const directory = copy();
  const node = await start(directory);
  node.stopping.abort();
  let nowMs = performance.now() + lateMs;
  using _clock = spyOn(performance, "now").mockImplementation(() => (nowMs += stepMs));
  expect(String(node.stop()).includes("too long")).toBe(!isLeft);
  expect(fs.existsSync(imageIn(directory))).toBe(isLeft);
});

function canEmulate(): boolean {
  const restore = interceptSystemCalls({ wrote() {}, sync: () => true });
  if (typeof restore !== "string") restore();
  return hasLinux("disk emulation") && has("disk-emulation", typeof restore !== "string");
}

test.if(canEmulate())("a crash or a power cut at any step loses nothing", async () => {
  const directory = newDirectory();
  // Four frames are enough for every kind of step, and each step copies the directory twice.
  const entries = ENTRIES.slice(0, byTier({ all: 16, long: ENTRIES.length }));
  const node = await create(directory, entries);
  // A small store leaves an image only if it has to remember which keys are in use.
  node.replicas.get(0)?.trackUsage({ databases: [0], needsTtl: false }, () => {});
  const disk = new EmulatedDisk(directory, createSeededRandom(SEED));
  for (const path of [databaseIn(directory), directory]) {
    const handle = fs.openSync(path, "r");
    if (path !== directory) disk.wrote(handle, 0, fs.statSync(path).size);
    disk.sync(handle);
    fs.closeSync(handle);
  }
  const left: [string, string[][]][] = [];
  let possible = [outline(entries)];
  const interrupt = () => {
    const cut = newDirectory();
    disk.cutPower(cut);
    left.push([cut, possible], [disk.moveTo(newDirectory()).directory, possible]);
  };
  const restore = interceptSystemCalls(disk);
  if (typeof restore === "string") throw new Error(restore);
  try {
    // The copies must not use up the time for saving.
    using _clock = spyOn(performance, "now").mockReturnValue(performance.now());
    disk.onMoment = interrupt;
    expect(node.stop()).toBe("");
    using again = await start(directory);
    expect(again.usedImage).toBe(true);
    possible = [...possible, outline([...entries, LATER])];
    again.storage.commit([changeOf([LATER])]);
    possible = possible.slice(1);
    interrupt();
    disk.onMoment = () => {};
  } finally {
    restore();
  }
  for (const [path, expected] of left) {
    const { found, storage } = await start(path);
    storage.close();
    expect(expected).toContainEqual(found);
    remove(path);
  }
});
