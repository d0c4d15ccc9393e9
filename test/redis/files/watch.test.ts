/** What operators and scripts do to Redis's files while a node runs. The tests cause each look. */
import { afterEach, beforeEach, describe, expect, mock, spyOn, test } from "bun:test";
import * as fs from "node:fs";
import * as promises from "node:fs/promises";
import { basename, join } from "node:path";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { disk } from "#server/redis-server/files/disk.ts";
import { FileWatch, LOOK_EVERY_MS } from "#server/redis-server/files/watch.ts";
import { copyDirectory } from "../../support/data/directories.ts";
import { readRdbFile } from "../../support/data/rdb-files.ts";
import {
  choicesIn,
  foldersIn,
  redisFilesIn,
  runShell,
  sendShutdown,
} from "../../support/processes/beside-files.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { LONG_SUITE } from "../../support/runner/tier.ts";
import { putRdb, start } from "./in-process.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const APPEND_ONLY = ["--appendonly", "yes"];
const FULL = Object.assign(new Error("full"), { code: "ENOSPC", syscall: "write" });
const { look: lookOnce } = FileWatch.prototype;
let watches: FileWatch[] = [];

beforeEach(() => {
  const { checks } = systemClock.scheduler;
  const every = checks.every.bind(checks);
  spyOn(FileWatch.prototype, "look").mockImplementation(async function (this: FileWatch) {
    if (!watches.includes(this)) watches.push(this);
  });
  spyOn(checks, "every").mockImplementation((owner, intervalMs, run) => {
    if (intervalMs === LOOK_EVERY_MS) run(0);
    every(owner, intervalMs, run);
  });
});

afterEach(() => {
  watches = [];
  mock.restore();
});

/** Lets the running nodes look as often as they do within two seconds. */
async function look(): Promise<void> {
  for (let ms = LOOK_EVERY_MS; ms < 2_000; ms += LOOK_EVERY_MS) {
    await Promise.all(watches.map((watch) => lookOnce.call(watch)));
  }
}

/** A node that has saved the key `a`, and has then run the commands. */
async function saved(flags: string[], ...commands: string[]) {
  const directory = newDirectory();
  const node = await start(directory, flags);
  for (const command of ["SET a 1", "SAVE", ...commands]) await node.ask(command);
  await look();
  const operate = async (command: string) => {
    runShell(command, directory);
    await look();
  };
  return { ...node, directory, operate };
}

/** The tests of each push run only the first of these cases. */
function firstOf<Case>(...cases: Case[]): Case[] {
  return LONG_SUITE ? cases : cases.slice(0, 1);
}

/** What a kill would leave now. */
const copyOf = (directory: string) => copyDirectory(directory, newDirectory());

async function keysAtStart(directory: string, flags: string[] = []): Promise<string> {
  await using node = await start(directory, flags);
  return ((await node.ask("KEYS *")) as string[]).join("");
}

function backupOf(...keys: string[]): string {
  const directory = newDirectory();
  putRdb(directory, keys);
  return join(directory, "dump.rdb");
}

const keysIn = (directory: string) =>
  readRdbFile(join(directory, "dump.rdb"))
    .records.map((record) => Reflect.get(record, "key"))
    .join("");
const copiesIn = (directory: string) => foldersIn(directory, "kvnode-originals").sort();
const hasMarker = (directory: string) =>
  Object.values(redisFilesIn(directory)).some((text) => text.includes("kvnode has later writes"));

/** Runs `act` once, before the next step of this kind whose first path has this ending. */
function before(name: "create" | "write" | "rename" | "sync", end: string, act: () => unknown) {
  const run = disk[name] as (...args: string[]) => Promise<never>;
  const spy = spyOn(disk, name).mockImplementation(async (...args: string[]) => {
    if (args[0]?.endsWith(end)) {
      spy.mockRestore();
      await act();
    }
    return run(...args);
  });
}

describe("a removed file", () => {
  test.each([
    ["gzip dump.rdb", []],
    ...firstOf<[string, string[]]>(
      ["gzip appendonlydir/*.base.rdb", APPEND_ONLY],
      ["mv dump.rdb old.rdb", APPEND_ONLY],
      ["rm -r appendonlydir", APPEND_ONLY],
      ["rm dump.rdb appendonlydir/*", APPEND_ONLY],
    ),
  ])("is forgotten after %s, so a kill needs no person", async (command, flags) => {
    await using node = await saved(flags);
    await node.operate(command);
    const covered = copyOf(node.directory);
    await node.ask("SET b 1");
    const unsaved = copyOf(node.directory);
    await node.stop();
    expect([keysIn(node.directory), copiesIn(node.directory)]).toEqual(["ab", []]);
    expect(await keysAtStart(covered, flags)).toBe("a");
    expect(await keysAtStart(unsaved, flags)).toBe("ab");
    expect([keysIn(covered), keysIn(unsaved)]).toEqual(["a", "ab"]);
  });

  test("is written again by a stop, even if only its manifest is left", async () => {
    await using node = await saved(APPEND_ONLY);
    await node.operate("rm appendonlydir/*.base.rdb");
    await node.stop();
    runShell("rm -r dump.rdb kvnode-data", node.directory);
    expect(await keysAtStart(node.directory, APPEND_ONLY)).toBe("a");
  });

  test.if(LONG_SUITE)("leaves either ledger if the node is killed at any step", async () => {
    await using node = await saved([], "SET b 1");
    const crashes: string[] = [];
    for (const name of ["write", "rename", "sync"] as const) {
      const run = disk[name] as (...args: string[]) => Promise<never>;
      spyOn(disk, name).mockImplementation((...args: string[]) => {
        crashes.push(copyOf(node.directory));
        return run(...args);
      });
    }
    await node.operate("rm dump.rdb");
    mock.restore();
    await node.stop();
    const outcomes: string[] = [];
    for (const crash of crashes) {
      const choose = (refusal: Error) => runShell(choicesIn(refusal.message).keep);
      outcomes.push((await keysAtStart(crash).catch(choose)) ?? `asks ${await keysAtStart(crash)}`);
    }
    expect(outcomes).toEqual(["asks ab", "asks ab", "asks ab", "ab"]);
  });

  test("is forgotten on a full disk, and a failure is logged once and retried", async () => {
    await using node = await saved([], "SET b 1");
    const write = spyOn(disk, "write").mockRejectedValue(FULL);
    const overwrite = spyOn(disk, "overwrite").mockRejectedValue(FULL);
    await node.operate("mv dump.rdb old.rdb");
    expect(node.warned("redis.files_unchecked")).toEqual([expect.stringContaining("disk is full")]);
    overwrite.mockRestore();
    await look();
    const killed = copyOf(node.directory);
    write.mockRestore();
    await node.stop();
    expect(await keysAtStart(killed)).toBe("ab");
  });

  test.each(
    firstOf<[string, "create" | "rename" | "sync", string]>(
      ["is written", "create", "dump.rdb"],
      ["is renamed", "rename", "dump.rdb"],
      ["is settled", "sync", "appendonlydir"],
    ),
  )("is forgotten while a save %s", async (_, step, end) => {
    await using node = await saved(APPEND_ONLY, "SET b 1");
    let killed = "";
    before(step, end, async () => {
      await node.operate("rm dump.rdb");
      if (step === "create") killed = copyOf(node.directory);
    });
    expect(await node.ask("SAVE")).toBe("OK");
    await look();
    killed ||= copyOf(node.directory);
    await node.stop();
    expect(copiesIn(node.directory)).toEqual([]);
    // Without `appendonly`, the RDB file decides.
    expect(await keysAtStart(killed)).toBe("ab");
  });

  test.each(firstOf<[string[]]>([[]], [["SET b 1"]]))(
    "is what SHUTDOWN NOSAVE returns to, after %j",
    async (later) => {
      await using node = await saved([], ...later);
      await node.operate("rm dump.rdb");
      const killed = copyOf(node.directory);
      await sendShutdown(node.port, "NOSAVE").then(() => node.ended);
      expect(await keysAtStart(node.directory)).toBe("");
      await using next = await start(killed);
      await sendShutdown(next.port, "NOSAVE").then(() => next.ended);
      expect(await keysAtStart(killed)).toBe("");
    },
  );

  test("empties the node if the node had stopped", async () => {
    await using node = await saved([]);
    await node.stop();
    await node.operate("rm dump.rdb");
    expect(await keysAtStart(node.directory)).toBe("");
  });

  test("gives way to a later file only if that drops no unsaved write", async () => {
    await using node = await saved([]);
    await node.operate("rm dump.rdb");
    await node.operate(`cp ${backupOf("x")} dump.rdb`);
    const covered = copyOf(node.directory);
    await node.ask("SET b 1");
    const unsaved = copyOf(node.directory);
    await node.stop();
    expect(copiesIn(node.directory).map(keysIn)).toEqual(["x"]);
    expect(await keysAtStart(covered)).toBe("x");
    await expect(keysAtStart(unsaved)).rejects.toThrow("written by another program");
  });

  test("does not let old append-only files replace the data", async () => {
    const directory = newDirectory();
    fs.writeFileSync(join(directory, "appendonly.aof"), "*2\r\n$4\r\nINCR\r\n$1\r\nx\r\n");
    await using node = await start(directory);
    for (const command of ["SET a 1", "SAVE"]) await node.ask(command);
    runShell("rm dump.rdb", directory);
    await look();
    const killed = copyOf(directory);
    await node.stop();
    await expect(keysAtStart(killed, APPEND_ONLY)).rejects.toThrow("written by another program");
  });

  test.each(firstOf<[string, string[]]>(["appendonlydir", APPEND_ONLY], ["dump.rdb", []]))(
    "is kvnode's own again when %s comes back",
    async (name, flags) => {
      await using node = await saved(flags);
      await node.operate(`mv ${name} away`);
      await node.ask("SET b 1");
      await node.operate(`mv away ${name}`);
      const killed = copyOf(node.directory);
      await node.stop();
      expect([node.warned("redis.files_replaced"), copiesIn(node.directory)]).toEqual([[], []]);
      expect(hasMarker(killed)).toBe(flags.length > 0);
      expect(await keysAtStart(killed, flags)).toBe("ab");
    },
  );

  test("gets the marker if it was away for a write between two looks", async () => {
    await using node = await saved(APPEND_ONLY);
    runShell("mv appendonlydir away", node.directory);
    await node.ask("SET b 1");
    await node.operate("mv away appendonlydir");
    expect(hasMarker(node.directory)).toBeTrue();
  });

  test("is a backup if it comes back after a later save", async () => {
    await using node = await saved([], "SET b 1");
    await node.operate("mv dump.rdb away");
    await node.ask("SAVE");
    await node.operate("mv away dump.rdb");
    await node.stop();
    expect([keysIn(node.directory), copiesIn(node.directory).map(keysIn)]).toEqual(["ab", ["a"]]);
  });
});

describe("a replaced file", () => {
  test.each([
    ["a rename", "cp BACKUP new && mv new dump.rdb"],
    ["a copy in place", "cp -p BACKUP dump.rdb"],
  ])("gets one warning after %s, whose advice loads it", async (_, command) => {
    await using node = await saved([], "SET b 1");
    await node.operate(command.replace("BACKUP", backupOf("x")));
    await look();
    expect(node.warned("redis.files_replaced")).toEqual([
      expect.stringMatching(/dump\.rdb.* run SHUTDOWN NOSAVE before/),
    ]);
    await sendShutdown(node.port, "NOSAVE").then(() => node.ended);
    expect(await keysAtStart(node.directory)).toBe("x");
  });

  test.each(
    firstOf<[string, string[]]>(
      ["dump.rdb", APPEND_ONLY],
      ["dump.rdb", []],
      ["appendonlydir", APPEND_ONLY],
    ),
  )("%s is overwritten with %j, and the logged command loads its copy", async (name, flags) => {
    const other = newDirectory();
    await using writer = await start(other, flags);
    await writer.ask("SET x 1").then(writer.stop);
    await using node = await saved(flags, "SET b 1");
    await node.operate(`cp -R ${other}/${name} .`);
    expect(node.warned("redis.files_replaced")).toEqual([expect.stringContaining(name)]);
    await node.ask("SAVE");
    await node.stop();
    expect(keysIn(node.directory)).toBe("ab");
    runShell(choicesIn(node.warned("redis.files_overwritten").join()).load);
    expect(await keysAtStart(node.directory, flags)).toBe("x");
  });

  test("gets a warning while Redis keeps appending to it, and is not read", async () => {
    await using node = await saved(APPEND_ONLY);
    const tail = join(node.directory, "appendonlydir", "appendonly.aof.2.incr.aof");
    const open = spyOn(promises, "open");
    for (let looks = 0; looks < 2; looks++) {
      fs.appendFileSync(tail, "*2\r\n$4\r\nINCR\r\n$1\r\nx\r\n".repeat(20));
      await Promise.all(watches.map((watch) => lookOnce.call(watch)));
    }
    expect(node.warned("redis.files_replaced")).toHaveLength(1);
    expect(open).not.toHaveBeenCalled();
  });

  test("is copied even if it arrives just before the renames of a save", async () => {
    await using node = await saved([], "SET b 1");
    before("rename", "kvnode.ledger.new", () => putRdb(node.directory, ["x"]));
    await node.ask("SAVE");
    expect([keysIn(node.directory), copiesIn(node.directory).map(keysIn)]).toEqual(["ab", ["x"]]);
  });

  test("is not overwritten while it is half written, or if its copy has no room", async () => {
    await using node = await saved([], "SET b 1");
    const backup = backupOf("x");
    await node.operate(`head -c 12 ${backup} > dump.rdb`);
    const finish = () => node.operate(`tail -c +13 ${backup} >> dump.rdb`);
    before("rename", "temp-kvnode-originals", finish);
    await expect(node.ask("SAVE")).rejects.toThrow("Another program is writing");
    const copy = spyOn(disk, "copy").mockRejectedValue(FULL);
    await expect(node.ask("SAVE")).rejects.toThrow("the disk is full");
    expect([keysIn(node.directory), copiesIn(node.directory)]).toEqual(["x", []]);
    copy.mockRestore();
    await node.ask("SAVE");
    expect([keysIn(node.directory), copiesIn(node.directory).map(keysIn)]).toEqual(["ab", ["x"]]);
  });

  test.if(LONG_SUITE)("survives a kill at any step of the save that overwrites it", async () => {
    await using node = await saved([], "SET b 1");
    await node.operate(`cp ${backupOf("x")} dump.rdb`);
    const crashes: string[] = [];
    for (const name of ["copy", "rename"] as const) {
      const run = disk[name];
      spyOn(disk, name).mockImplementation((from: string, to: string) => {
        crashes.push(copyOf(node.directory));
        return run(from, to);
      });
    }
    await node.ask("SAVE");
    mock.restore();
    await node.stop();
    expect(crashes).toHaveLength(5);
    for (const crash of crashes) {
      if (keysIn(crash) === "x") {
        const refusal: Error = await start(crash).catch((error) => error);
        runShell(choicesIn(refusal.message).keep);
      }
      expect([await keysAtStart(crash), copiesIn(crash).map(keysIn)]).toEqual(["ab", ["x"]]);
    }
  });

  test("leaves the first copy and the latest three, beside the originals", async () => {
    const directory = newDirectory();
    putRdb(directory, ["original"]);
    await using node = await start(directory);
    for (const night of "1234567") {
      putRdb(directory, [night]);
      await node.ask("SAVE");
    }
    expect(copiesIn(directory).map(keysIn)).toEqual(["original", "1", "5", "6", "7"]);
  });
});

test("a file stays known if it is touched, linked, copied or given another mode", async () => {
  await using node = await saved(APPEND_ONLY);
  const files = "dump.rdb appendonlydir/*";
  await node.operate(`touch -t 200001010000 ${files} && chmod 640 ${files} && ln dump.rdb link`);
  await node.operate("cp dump.rdb new && mv new dump.rdb");
  const write = spyOn(disk, "write");
  await node.stop();
  expect([node.warned("redis.files_replaced"), write.mock.calls]).toEqual([[], []]);
  expect(hasMarker(node.directory)).toBeFalse();
});

test("unchanged files are not read, and a stalled disk holds up no client or stop", async () => {
  await using node = await saved(APPEND_ONLY, "SET b 1");
  const calls = [spyOn(promises, "open"), spyOn(fs, "statSync"), spyOn(fs, "readFileSync")];
  await node.operate("chmod 640 dump.rdb && ln dump.rdb link");
  const paths = calls.flatMap((spy) => spy.mock.calls.map(([path]) => basename(`${path}`)));
  expect(paths.filter((name) => /^(dump|appendonly)/.test(name))).toEqual([]);
  const stat = spyOn(promises, "stat").mockReturnValue(new Promise<never>(() => {}));
  for (const _ of [1, 2, 3]) for (const watch of watches) void lookOnce.call(watch);
  expect(await node.ask("SET c 1")).toBe("OK");
  expect(stat).toHaveBeenCalledTimes(watches.length);
  stat.mockRestore();
  await node.stop();
  expect(keysIn(node.directory)).toBe("abc");
});

test("an unreadable file, or a pipe in its place, does not count as removed", async () => {
  await using node = await saved([], "SET b 1");
  const failure = Object.assign(new Error("failed"), { code: "EIO", syscall: "stat" });
  const stat = spyOn(promises, "stat").mockRejectedValue(failure);
  await look();
  stat.mockRestore();
  expect(node.warned("redis.files_unchecked")).toEqual([expect.stringContaining("EIO")]);
  await node.operate("mv dump.rdb away && mkfifo dump.rdb");
  runShell("mv away dump.rdb", node.directory);
  expect(node.warned("redis.files_replaced")).toHaveLength(1);
  expect(fs.readFileSync(join(node.directory, "kvnode-data/kvnode.ledger"), "utf8")).toContain(
    '"rdb ',
  );
});

test.if(LONG_SUITE)(
  "a node watches the file of its start, which CONFIG SET can't change",
  async () => {
    await using node = await saved(["--dbfilename", "own.rdb"], "SET b 1");
    await expect(node.ask("CONFIG SET dbfilename dump.rdb")).rejects.toThrow("CONFIG SET failed");
    await node.operate(`cp ${backupOf("x")} dump.rdb`);
    expect(node.warned("redis.files_replaced")).toEqual([]);
    await node.operate("rm own.rdb");
    const killed = copyOf(node.directory);
    await node.stop();
    expect(await keysAtStart(killed, ["--dbfilename", "own.rdb"])).toBe("ab");
  },
);

test("a node in memory does not warn about the file that it has loaded", async () => {
  const directory = newDirectory();
  putRdb(directory, ["a"]);
  await using node = await start(directory, ["--save", ""]);
  await node.ask("SAVE");
  expect([watches, node.warned("redis.files_overwritten")]).toEqual([[], []]);
});
