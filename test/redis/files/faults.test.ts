/** A kill, a power failure and a full disk at each step of a directory's life. */
import { afterEach, describe, expect, mock, spyOn, test } from "bun:test";
import { closeSync, cpSync, openSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import * as drive from "#base/files/drive.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { findAppendOnly } from "#server/redis-aof/find.ts";
import { readAppendOnly } from "#server/redis-aof/read.ts";
import { RedisFileError } from "#server/redis-files/records.ts";
import { disk } from "#server/redis-server/files/disk.ts";
import { readRdbFile } from "../../support/data/rdb-files.ts";
import { choicesIn, runShell, sendShutdown } from "../../support/processes/beside-files.ts";
import { hasLinux } from "../../support/runner/needs.ts";
import { SEED } from "../../support/runner/seed.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { byTier } from "../../support/runner/tier.ts";
import { interceptSystemCalls } from "../../unit/core/storage/emulated-disk/system-calls.ts";
import { EmulatedVolume } from "./emulated-volume.ts";
import { putRdb, start } from "./in-process.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
/** Each test has a fault at one of this many steps, so all offsets together cover every step. */
const EVERY = byTier({ all: 13, long: 4 });
const OFFSETS = byTier({ all: [SEED % EVERY], long: [0, 1, 2, 3] });
const CASES = OFFSETS.flatMap((offset): [string, number, string[]][] => [
  ["an RDB file", offset, []],
  ["append-only files", offset, ["--appendonly", "yes"]],
]);

afterEach(() => void mock.restore());

/** Goes through each kind of start, save and stop. */
class Life {
  readonly directory = newDirectory();
  /** The keys that a start may find after a fault at this moment, joined into one word. */
  allowed: string[] = [];
  /** The earlier keys that a power failure may bring back, because a sync was deferred. */
  unsynced: string[] = [];
  /** Whether Redis must not start from the append-only files with other keys than those. */
  isGuarded = false;
  readonly #flags: string[];

  constructor(flags: string[]) {
    this.#flags = flags;
  }

  async run(): Promise<void> {
    await this.#restore("a");
    await this.#writeAndSave();
    await this.#restore("d");
    await this.#endWithoutSave();
    await (await start(this.directory, this.#flags)).stop();
    await this.#keepAfterRefusal();
    await this.#operate("rm -rf dump.rdb appendonlydir", [this.directory], "");
    await (await start(this.directory, this.#flags)).stop();
  }

  async #writeAndSave(): Promise<void> {
    await using node = await start(this.directory, this.#flags);
    this.isGuarded = this.#flags.includes("--appendonly");
    this.unsynced = ["a"];
    await this.#change("ab", () => node.ask("SET b 1"));
    // This write comes after the save's moment, and after the draft was found to be complete.
    const { rename } = disk;
    using restoring = new DisposableStack();
    restoring.defer(() => void Object.assign(disk, { rename }));
    disk.rename = async (from, to) => {
      if (to.endsWith("dump.rdb")) {
        this.unsynced = ["ab"];
        await this.#change("abc", () => node.ask("SET c 1"));
      }
      await rename(from, to);
    };
    await node.ask("SAVE");
    await node.ask("WAITAOF 1 0 0");
    this.unsynced = [];
  }

  async #endWithoutSave(): Promise<void> {
    await using node = await start(this.directory, this.#flags);
    this.unsynced = ["d"];
    await this.#change("de", () => node.ask("SET e 1"));
    const kept = this.#flags.includes("--appendonly") ? "de" : "d";
    await this.#change(kept, () => sendShutdown(node.port, "NOSAVE FORCE").then(() => node.ended));
    this.unsynced = [];
  }

  async #keepAfterRefusal(): Promise<void> {
    const [keys = ""] = this.allowed;
    await this.#operate("rm -rf appendonlydir && echo junk > dump.rdb", []);
    const refusal: Error = await start(this.directory, this.#flags).catch((error) => error);
    const { keep } = choicesIn(refusal.message);
    this.allowed = [];
    if (keep === undefined) throw refusal;
    await this.#operate(keep, [this.directory, join(this.directory, "kvnode-data")]);
    await this.#operate("true", [join(this.directory, "dump.rdb")], keys);
    await (await start(this.directory, this.#flags)).stop();
  }

  async #restore(key: string): Promise<void> {
    const path = join(this.directory, "dump.rdb");
    putRdb(this.directory, [key]);
    await this.#operate("rm -rf appendonlydir", [path, dirname(path)], key);
  }

  /** Faults count again once the operator's own change is durable. */
  async #operate(command: string, synced: readonly string[], keys?: string): Promise<void> {
    [this.allowed, this.isGuarded] = [[], false];
    runShell(command, this.directory);
    for (const path of synced) await disk.sync(path);
    if (keys !== undefined) this.allowed = [keys];
  }

  async #change(keys: string, request: () => Promise<unknown>): Promise<void> {
    this.allowed = [...this.allowed, keys];
    await request();
    this.allowed = [keys];
  }
}

type Remains = Pick<Life, "directory" | "allowed" | "unsynced" | "isGuarded">;

/** The node starts unattended with every write, and its next stop leaves them in Redis's files. */
async function check(
  { directory, allowed, isGuarded }: Remains,
  flags: string[],
  earlier: readonly string[] = [],
): Promise<void> {
  if (isGuarded) expect(await keysForRedis(directory)).toBeOneOf([...allowed, "refused"]);
  await using node = await start(directory, flags);
  const keys = ((await node.ask("KEYS *")) as string[]).join("");
  expect(keys).toBeOneOf([...allowed, ...earlier]);
  await node.stop();
  expect(wordOf(readRdbFile(join(directory, "dump.rdb")).records)).toBe(keys);
  if (flags.length > 0) expect(await keysForRedis(directory)).toBe(keys);
  rmSync(directory, { recursive: true });
}

async function keysForRedis(directory: string): Promise<string> {
  const files = findAppendOnly(join(directory, "appendonlydir"));
  try {
    const options = { temporaryDirectory: directory, loadsTruncated: true };
    using state = await readAppendOnly(files, options);
    return state.hasMarker ? "refused" : wordOf([...state.records()]);
  } catch (error) {
    if (error instanceof RedisFileError) return "refused";
    throw error;
  }
}

function wordOf(records: readonly object[]): string {
  const keys = records.map((record) => Reflect.get(record, "key"));
  return keys.sort().join("");
}

/** The emulation can't be called from other threads, so the syncs of a save run on this one. */
function mount(volume: EmulatedVolume): Disposable {
  const sync = async (path: string) => {
    const handle = openSync(path, "r");
    volume.sync(handle);
    closeSync(handle);
  };
  spyOn(disk, "sync").mockImplementation(sync);
  spyOn(drive, "syncInBackground").mockImplementation(sync);
  spyOn(drive.own, "syncData").mockImplementation((handle, done) => {
    setImmediate(() => volume.sync(handle) && done(null));
  });
  const restore = interceptSystemCalls(volume);
  if (typeof restore === "string") throw new Error(restore);
  return { [Symbol.dispose]: restore };
}

describe.if(hasLinux("disk emulation")).each(CASES)("with %s, from step %d", (_, offset, flags) => {
  test.each([
    ["a kill", "everysec"],
    ["a power failure", "everysec"],
    ["a power failure", "always"],
  ])("%s at any step needs no person, with %s", async (fault, mode) => {
    const life = new Life([...flags, "--appendfsync", mode]);
    const mayRevert = fault === "a power failure" && mode === "everysec";
    const volume = new EmulatedVolume(life.directory, createSeededRandom(SEED + offset));
    const remains: Remains[] = [];
    let step = 0;
    volume.beforeSync = () => {
      if (life.allowed.length === 0 || step++ % EVERY !== offset) return;
      const directory = newDirectory();
      if (fault === "a kill") cpSync(life.directory, directory, { recursive: true });
      else volume.cutPower(directory);
      remains.push({ ...life, directory });
    };
    {
      using _mounted = mount(volume);
      await life.run();
    }
    mock.restore();
    expect(remains.length).toBeGreaterThan(100 / EVERY);
    for (const each of remains) await check(each, flags, mayRevert ? each.unsynced : []);
  });

  test("a disk that fills at any step is named, and loses nothing", async () => {
    const full = Object.assign(new Error("full"), { code: "ENOSPC", syscall: "write" });
    for (let steps = offset; ; steps += EVERY) {
      let left = steps;
      for (const name of ["create", "write", "copy", "makeDirectory"] as const) {
        const run = disk[name] as (...args: string[]) => Promise<never>;
        const fill = (...args: string[]) => (left-- > 0 ? run(...args) : Promise.reject(full));
        spyOn(disk, name).mockImplementation(fill);
      }
      const life = new Life(flags);
      const error = await life.run().catch((thrown) => thrown.suppressed ?? thrown);
      mock.restore();
      if (left >= 0) return expect(error).toBeUndefined();
      if (error !== undefined) expect(error.message).toContain("the disk is full");
      if (life.allowed.length > 0) await check(life, flags);
    }
  });
});
