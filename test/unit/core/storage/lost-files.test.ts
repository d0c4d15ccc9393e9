/** What operators do to the files of a storage that is open. */
import { describe, expect, spyOn, test } from "bun:test";
import { execSync } from "node:child_process";
import * as fs from "node:fs";
import { mkdirSync, readdirSync, readFileSync, statSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { YoungGarbage } from "#base/memory/young-garbage.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { FilesLost, levelChange } from "#core/contracts/interfaces/storage.ts";
import { toBlock } from "#core/entries/formats/entry-block.ts";
import { Tables } from "#core/storage/database/tables.ts";
import { isSameFile } from "#core/storage/disk/files-in-use.ts";
import { openSqliteStorage } from "#core/storage/sqlite.ts";
import { openControllerStore } from "#core/storage/sqlite-controller.ts";
import { loadStorage } from "#server/serving/load-storage.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { recordedLog } from "../../../support/stand-ins/recorded-log.ts";
import { compactEndlessly, EAGER, hasLog, keptIn, open } from "./node-files.ts";
import { NodeWithFiles, snapshotCommits } from "./node-with-files.ts";
import { changeOf, entriesOf } from "./storage-model.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const write = (key: string) => [changeOf([{ key, value: "1", epoch: 1, sequence: 1 }])];
const keysIn = (directory: string) => keptIn(directory)[0]?.entries.map(({ key }) => key);

function failing(syscall: "statSync" | "openSync", code: string) {
  return spyOn(fs, syscall).mockImplementation(() => {
    throw Object.assign(new Error(code), { code, syscall });
  });
}

function contentsOf(directory: string) {
  const hash = (name: string) => Bun.hash(readFileSync(join(directory, name)));
  return Object.fromEntries(readdirSync(directory).map((name) => [name, hash(name)]));
}

/**
 * Opens a storage in `data`, with the keys a, b and c. Beside it, `stopped` is a copy from a stop,
 * with only a, and `live` is a copy of this run, without c.
 */
async function start({ throughLink = false } = {}) {
  const root = newDirectory();
  const data = join(root, "data");
  const run = (script: string) => void execSync(script, { cwd: root });
  if (throughLink) {
    mkdirSync(join(root, "target"));
    symlinkSync("target", data);
  }
  const earlier = open(data);
  earlier.commit([levelChange(5), ...write("a")]);
  earlier.close();
  run("cp -Rp data/ stopped");
  const { logger, reasons } = recordedLog();
  const storage = await loadStorage({
    ...{ directory: data, nodeId: "node", maxMemoryBytes: 2 ** 30, logger, report() {} },
    garbage: new YoungGarbage(systemClock),
    signal: new AbortController().signal,
    adviceOnLoss: () => "Advice.",
  });
  storage.load();
  storage.commit(write("b"));
  run("cp -Rp data/ live");
  storage.commit(write("c"));
  const check = () => storage.checkFiles?.()?.message;
  expect(check()).toBeUndefined();
  return { root, data, run, storage, check, reasons, [Symbol.dispose]: () => storage.close() };
}

describe.if(hasLog())("a storage whose files are lost", () => {
  test.each([
    ["rm -r data", "kvnode.db was removed"],
    ["rm data/kvnode.db", "kvnode.db was removed"],
    ["rm data/kvnode.db-wal", "kvnode.db-wal was removed"],
    ["rm data/kvnode.log-0", "kvnode.log-0 was removed"],
    ["rm data/kvnode.log-1", "kvnode.log-1 was removed"],
    ["mv data away && touch data", "kvnode.db was removed or moved"],
    ["cp -Rp data copy && mv data away && mv copy data", "kvnode.db was replaced"],
    ["cp -p data/kvnode.log-0 copy && mv copy data/kvnode.log-0", "kvnode.log-0 was replaced"],
    ["tar -cC stopped . | tar -xC data", "kvnode.db was replaced"],
    ["cp stopped/kvnode.db data", "kvnode.db was overwritten"],
    ["cp live/* data", "kvnode.log-0 was overwritten"],
    [": > data/kvnode.db-wal", "kvnode.db-wal was overwritten"],
    [": > data/kvnode.log-0", "kvnode.log-0 was overwritten"],
  ])("refuses commits after `%s`", async (script, problem) => {
    using node = await start();
    node.run(script);
    // A commit before the next check must not hide the loss.
    node.storage.commit(write("d"));
    const message = node.check();
    expect(message).toStartWith(join(node.data, problem));
    expect(message).toEndWith(" Advice.");
    expect(() => node.storage.commit(write("e"))).toThrow(message);
    expect(node.reasons("error", "storage.files_lost")).toEqual([`${message}`]);
  });

  test.each(["EACCES", "EIO", "ENOMEM"])(
    "refuses commits while a check fails with %s",
    async (code) => {
      using node = await start();
      {
        using _ = failing("statSync", code);
        expect(node.check()).toStartWith(join(node.data, `kvnode.db can't be checked (${code})`));
        expect(() => node.storage.commit(write("refused"))).toThrow(FilesLost);
      }
      node.storage.commit(write("d"));
      node.storage.close();
      expect(keysIn(node.data)).toEqual(["a", "b", "c", "d"]);
    },
  );

  test("notices that a hard-link copy has replaced its directory", async () => {
    using node = await start();
    node.run("mkdir linked && ln data/* linked && mv data away && mv linked data");
    expect(node.check()).toStartWith(`${node.data} was replaced`);
  });

  test("notices that a symbolic link has a new target", async () => {
    using node = await start({ throughLink: true });
    node.run("ln -sfn live data");
    expect(node.check()).toContain("kvnode.db was replaced");
  });

  test("refuses the first commit after a stall, which has delayed the check", async () => {
    using node = await start();
    node.run("rm -r data");
    using _ = spyOn(performance, "now").mockReturnValue(performance.now() + 2_000);
    expect(() => node.storage.commit(write("d"))).toThrow(FilesLost);
  });

  test.each(["data", "data/kvnode.db", "data/kvnode.db-wal", "data/kvnode.log-0"])(
    "continues once %s is moved back",
    async (path) => {
      using node = await start();
      node.run(`mv ${path} away`);
      expect(node.check()).toBeDefined();
      expect(() => node.storage.commit(write("refused"))).toThrow(FilesLost);
      node.run(`mv away ${path}`);
      node.storage.commit(write("d"));
      node.run("cp -Rp data killed");
      expect(keysIn(join(node.root, "killed"))).toEqual(["a", "b", "c", "d"]);
    },
  );

  test.each([
    "rm -r data && cp -Rp stopped data",
    "mv data away && mv live data",
    "tar -cC stopped . | tar -xC data",
    "cp stopped/* data",
    "cp live/* data && cp stopped/kvnode.db data",
  ])("changes no file at a stop right after `%s`", async (script) => {
    using node = await start();
    node.run(script);
    const before = contentsOf(node.data);
    node.storage.close();
    expect(contentsOf(node.data)).toEqual(before);
  });

  test.each(["rm data/kvnode.log-0", "rm data/kvnode.db-wal", ": > data/kvnode.log-0"])(
    "completes its own database at a stop after `%s`",
    async (script) => {
      using node = await start();
      node.run(script);
      node.storage.close();
      expect(keysIn(node.data)).toEqual(["a", "b", "c"]);
    },
  );

  test("does not reconnect to a restored database after a disk error", async () => {
    using node = await start();
    {
      using _ = spyOn(Tables.prototype, "putRecord").mockImplementation(() => {
        throw Object.assign(new Error("EIO"), { code: "EIO", syscall: "write" });
      });
      expect(() => node.storage.commit([{ ...changeOf([]), adopt: true }])).toThrow("EIO");
    }
    node.run("cp stopped/* data");
    const before = contentsOf(node.data);
    expect(() => node.storage.commit(write("d"))).toThrow(FilesLost);
    node.storage.close();
    expect(contentsOf(node.data)).toEqual(before);
  });

  test("leaves every commit in a directory that was moved away", async () => {
    using node = await start();
    node.run("mv data away");
    node.storage.close();
    expect(keysIn(join(node.root, "away"))).toEqual(["a", "b", "c"]);
  });

  test.each(["cp stopped/kvnode.db data", "cp stopped/kvnode.db copy && mv copy data/kvnode.db"])(
    "checks before it compacts after `%s`",
    async (script) => {
      using node = await start();
      node.storage.close();
      const storage = openSqliteStorage({ directory: node.data, nodeId: "node", ...EAGER });
      storage.commit(write("d"));
      node.run(script);
      expect(() => runAtOnce(storage.compacting(0))).toThrow(FilesLost);
      storage.close();
      node.run("cmp stopped/kvnode.db data/kvnode.db");
    },
  );
});

describe("a block file in use", () => {
  async function startWithFile() {
    const node = await start();
    const blocks = [toBlock(entriesOf("k", 3)), toBlock(entriesOf("l", 3))];
    node.storage.commit([{ ...changeOf([]), blocks, adopt: true }]);
    return node;
  }

  test.each([
    "rm data/kvnode.snapshot-1",
    ": > data/kvnode.snapshot-1",
    "cp stopped/kvnode.db data/kvnode.snapshot-1",
  ])("stops commits after `%s`, until a copy is back", async (script) => {
    using node = await startWithFile();
    node.run(`cp data/kvnode.snapshot-1 copy && ${script}`);
    expect(node.check()).toStartWith(join(node.data, "kvnode.snapshot-1 was removed"));
    expect(() => node.storage.commit(write("d"))).toThrow(FilesLost);
    node.run("mv copy data/kvnode.snapshot-1");
    expect(node.check()).toBeUndefined();
  });

  test("stops commits while no descriptor is free to read it", async () => {
    using node = await startWithFile();
    {
      using _ = failing("openSync", "EMFILE");
      expect(node.check()).toContain("can't be checked (EMFILE)");
    }
    node.storage.commit(write("d"));
    expect(node.check()).toBeUndefined();
  });

  test("is neither written nor removed in a directory that has replaced its own", async () => {
    using node = await startWithFile();
    node.run("cp -Rp data copy && mv data away && mv copy data");
    const before = contentsOf(node.data);
    const snapshot = [{ group: 0, blocks: [toBlock(entriesOf("k", 1))] }];
    expect(() => node.storage.commit(snapshot)).toThrow(FilesLost);
    expect(() => node.storage.files?.directory.create("3")).toThrow(FilesLost);
    node.storage.files?.directory.remove("1");
    expect(contentsOf(node.data)).toEqual(before);
  });
});

test("a controller notices a restored directory, and leaves it unchanged", () => {
  const root = newDirectory();
  const directory = join(root, "data");
  const change = [{ kind: "worker", id: "w", value: 1 }] as const;
  openControllerStore({ directory, nodeId: "controller" }).close();
  execSync("cp -Rp data stopped", { cwd: root });
  const store = openControllerStore({ directory, nodeId: "controller" });
  store.commit(change);
  expect(store.findLoss()).toBeUndefined();
  execSync("cp stopped/* data", { cwd: root });
  const before = contentsOf(directory);
  expect(store.findLoss()?.message).toContain("kvnode.db was overwritten");
  expect(() => store.commit(change)).toThrow(FilesLost);
  store.close();
  expect(contentsOf(directory)).toEqual(before);
});

test("a controller reports a loss while it can't check its files", () => {
  const store = openControllerStore({ directory: newDirectory(), nodeId: "controller" });
  {
    using _ = failing("statSync", "EACCES");
    expect(store.findLoss()?.message).toContain("can't be checked (EACCES)");
  }
  expect(store.findLoss()).toBeUndefined();
  store.commit([{ kind: "worker", id: "w", value: 1 }]);
  store.close();
});

describe("no loss is reported", () => {
  test.each([1, 2, 3])("for the storage's own changes of its files (seed %d)", (seed) => {
    const options = { ...EAGER, spanBytesMax: 600, checkpointPages: 4 };
    using node = new NodeWithFiles(newDirectory(), options);
    const compact = compactEndlessly(node.rows);
    let rewrites = 0;
    for (const changes of snapshotCommits(seed)) {
      node.commit(...changes);
      for (let step = 0; step < 12; step++) {
        expect([node.rows.findLoss(), node.files.findLost()]).toEqual([undefined, undefined]);
        if (step % 4 === 0) node.writeRows(2);
        rewrites += compact(1).length;
      }
    }
    expect(rewrites).toBeGreaterThan(0);
  });

  test.if(hasLog())("for a record that a failing disk drops before its sync", async () => {
    using node = await start();
    node.storage.deferred!.isOn = true;
    const { size } = statSync(join(node.data, "kvnode.log-0"));
    node.run("cp data/kvnode.log-0 synced");
    node.storage.commit(write("d"));
    node.check();
    node.run(`dd if=synced of=data/kvnode.log-0 bs=${size} conv=notrunc status=none`);
    expect(node.check()).toBeUndefined();
  });

  test("for new times, modes and links, or the removal of files without data", async () => {
    using node = await start();
    node.run("touch data/* && chmod 600 data/* && ln data/kvnode.db link && rm data/kvnode.lock");
    expect(node.check()).toBeUndefined();
  });

  test("for a file that has two inode numbers", () => {
    const file = statSync(import.meta.path, { bigint: true });
    const same = { ...file, ino: file.ino + 1n };
    expect(isSameFile(file, same)).toBe(true);
    expect(isSameFile(file, { ...same, ctimeNs: file.ctimeNs + 1n })).toBe(false);
  });
});
