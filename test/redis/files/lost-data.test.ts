/** A single `kvnode redis-server` whose own data directory is removed or replaced as it runs. */
import { describe, expect, spyOn, test } from "bun:test";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import * as drive from "#base/files/drive.ts";
import { disk } from "#server/redis-server/files/disk.ts";
import {
  choicesIn,
  foldersIn,
  runShell,
  sendShutdown,
} from "../../support/processes/beside-files.ts";
import { hasLinux } from "../../support/runner/needs.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { keysAtStart, start } from "./in-process.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const MODES = {
  "save rules": [],
  appendonly: ["--appendonly", "yes"],
  "appendonly alone": ["--appendonly", "yes", "--save", "", "--appendfsync", "always"],
};
const RESTORE = "mv dir/kvnode-data away && cp -Rp stopped dir/kvnode-data";

/**
 * Starts a node in `dir` with the keys a, b and c, of which c is not saved. Beside `dir`, `stopped`
 * is a copy of `kvnode-data` with only a, and `live` is one from this run.
 */
async function startWithCopies(flags: string[]) {
  const root = newDirectory();
  const directory = join(root, "dir");
  const run = (script: string) => runShell(script, root);
  mkdirSync(directory);
  const first = await start(directory, flags);
  await first.ask("SET a 1");
  await first.stop();
  run("cp -Rp dir/kvnode-data stopped");
  const node = await start(directory, flags);
  for (const command of ["SET b 1", "SAVE", "SET c 1"]) await node.ask(command);
  run("cp -Rp dir/kvnode-data live");
  const untilLogged = (event: string) => waitUntil(() => node.events().includes(event as never));
  const keysAtNextStart = () => keysAtStart(directory, flags);
  async function save(command: string) {
    await node.ask(command);
    await waitUntil(async () => !/_in_progress:1/.test(`${await node.ask("INFO persistence")}`));
  }
  return { ...node, directory, run, save, untilLogged, keysAtNextStart };
}

describe.if(hasLinux("the commit log")).each(Object.entries(MODES))("with %s", (_, flags) => {
  test.each([
    "rm -r dir",
    "rm -r dir/kvnode-data",
    "rm dir/kvnode-data/kvnode.db",
    "rm dir/kvnode-data/kvnode.db-wal",
    "rm dir/kvnode-data/kvnode.log-0",
    "rm -r dir/kvnode-data && mv live dir/kvnode-data",
    "cp stopped/kvnode.db dir/kvnode-data",
    RESTORE,
  ])("a stop right after `%s` saves, and the next start has every write", async (script) => {
    await using node = await startWithCopies(flags);
    node.run(script);
    await node.stop();
    expect(await node.keysAtNextStart()).toBe("abc");
  });
});

test("the node refuses writes, serves reads, and saves beside a restored directory", async () => {
  await using node = await startWithCopies(MODES.appendonly);
  node.run(RESTORE);
  await node.untilLogged("storage.failed");
  expect(await node.ask("SET d 1").catch(String)).toMatch(
    /kvnode.db was replaced.* first run SAVE/,
  );
  expect([await node.ask("GET c"), await node.ask("SAVE")]).toEqual(["1", "OK"]);
  await node.stop();
  node.run("diff -r stopped dir/kvnode-data");
  expect(await node.keysAtNextStart()).toBe("abc");
  const [aside] = foldersIn(node.directory, "kvnode-data-");
  node.run(`cmp stopped/kvnode.db ${aside}/kvnode.db`);
});

test.each([
  ["no save", "PING", []],
  ["SAVE", "SAVE", []],
  ["BGREWRITEAOF", "BGREWRITEAOF", MODES.appendonly],
])("writes resume when the directory is back, also after %s", async (_, command, flags) => {
  await using node = await startWithCopies(flags);
  node.run("mv dir/kvnode-data away");
  if (command === "PING") await node.untilLogged("storage.failed");
  await node.save(command);
  node.run("mv away dir/kvnode-data");
  await waitUntil(async () => (await node.ask("SET d 1")) === "OK");
  // A start must not prefer the save from the time of the loss, which lacks this write.
  node.run("cp -Rp dir killed");
  await node.stop();
  node.run("rm -r dir && mv killed dir");
  expect(await node.keysAtNextStart()).toBe("abcd");
});

describe("a restore beside a running node", () => {
  const SWAP = "mv dir away && mkdir dir && cp -p away/dump.rdb dir";

  test.each<[string, string[], string]>([
    [SWAP, [], "PING"],
    [SWAP, MODES.appendonly, "BGREWRITEAOF"],
    [SWAP, MODES["appendonly alone"], "SAVE"],
    ["cp -p dir/dump.rdb . && rm -r dir/kvnode-data && cp -p dump.rdb dir", [], "BGSAVE"],
  ])("is left alone after `%s` with %j", async (script, flags, command) => {
    await using node = await startWithCopies(flags);
    node.run(`${script} && cp -Rp dir before`);
    await node.save(command);
    await node.stop();
    node.run("diff -r -x 'kvnode-rescued-*' before dir");
    expect(await node.keysAtNextStart()).toBe("ab");
    const advice = node.warned("storage.rescued");
    expect(advice).toHaveLength(1);
    runShell(choicesIn(advice.join()).load);
    expect(await node.keysAtNextStart()).toBe("abc");
    node.run("cmp before/dump.rdb dir/kvnode-data-aside-*/dump.rdb");
  });

  test("is not hidden by a save if it has only kvnode-data", async () => {
    await using node = await startWithCopies([]);
    node.run("mv dir away && mkdir dir && mv stopped dir/kvnode-data");
    await node.stop();
    expect(node.warned("storage.rescued")).toHaveLength(1);
    expect(foldersIn(node.directory, "dump.rdb")).toEqual([]);
  });

  test("is left alone if it arrives during a save", async () => {
    await using node = await startWithCopies([]);
    const { sync } = disk;
    using _ = spyOn(disk, "sync").mockImplementationOnce((path) => {
      node.run("cp dir/dump.rdb . && rm -r dir/kvnode-data && cp dump.rdb dir");
      return sync(path);
    });
    await node.stop();
    node.run("cmp dump.rdb dir/dump.rdb");
    expect(node.warned("storage.rescued")).toHaveLength(1);
  });
});

test.each([["SHUTDOWN NOSAVE"], ['save ""']])("after %s, a stop saves nothing", async (how) => {
  await using node = await startWithCopies([]);
  if (how === 'save ""') await node.ask("CONFIG SET save ");
  node.run("rm -r dir/kvnode-data");
  await (how === 'save ""' ? node.stop() : sendShutdown(node.port, "NOSAVE"));
  await node.ended;
  expect(foldersIn(node.directory, "kvnode-rescued-")).toEqual([]);
  expect(await node.keysAtNextStart()).toBe("ab");
});

test("a stop whose save finds no room saves again once its removed files are closed", async () => {
  const node = await startWithCopies([]);
  node.run("rm -r dir/kvnode-data");
  const { create } = disk;
  const full = Object.assign(new Error("full"), { code: "ENOSPC", syscall: "open" });
  using _ = spyOn(disk, "create").mockImplementation((path) =>
    path.includes("kvnode-rescued-") ? create(path) : Promise.reject(full),
  );
  await expect(node.stop()).rejects.toThrow("Redis's files lack writes");
  runShell(choicesIn(node.warned("storage.rescued").join()).load);
  _.mockRestore();
  expect(await node.keysAtNextStart()).toBe("abc");
});

test("the command that loads rescued data changes nothing once that file is gone", async () => {
  await using node = await startWithCopies([]);
  node.run("mv dir away && mkdir dir && cp -p away/dump.rdb dir");
  await node.stop();
  const { load } = choicesIn(node.warned("storage.rescued").join());
  runShell(load);
  node.run("cp -Rp dir before && rm -r dir/kvnode-data-aside-* before/kvnode-data-aside-*");
  runShell(`! (${load})`);
  node.run("diff -r before dir");
});

test("a hard-link copy brings back its save right after the next write", async () => {
  await using node = await startWithCopies([]);
  await node.ask("SAVE");
  node.run("cp -al dir snapshot");
  const slowDisk = Promise.withResolvers<void>();
  const sync = spyOn(drive, "syncInBackground").mockReturnValue(slowDisk.promise);
  await node.ask("SET d 1");
  node.run("mv dir away && mv snapshot dir");
  sync.mockRestore();
  slowDisk.resolve();
  await node.stop();
  expect(await node.keysAtNextStart()).toBe("abc");
});

test("the next start loads the save even if no flag file says that it is complete", async () => {
  await using node = await startWithCopies([]);
  await node.ask("SAVE");
  node.run("rm dir/kvnode-data/kvnode.in-* dir/kvnode-data/kvnode.db-wal");
  await node.stop();
  expect(await node.keysAtNextStart()).toBe("abc");
});
