/** The commands and rules by which `kvnode redis-server` writes Redis's files. */
import { expect, test } from "bun:test";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { readRdbFile } from "../../support/data/rdb-files.ts";
import { runCommands } from "../../support/data/redis-dataset.ts";
import { canMount, mountSmallDisk, type SmallDisk } from "../../support/faults/small-disk.ts";
import { foldersIn, redisFilesIn, start } from "../../support/processes/beside-files.ts";
import { freePort, HOST } from "../../support/processes/free-port.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/runner/temporary-directory.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const keysIn = (...path: string[]) => readRdbFile(join(...path)).records.length;

test("a rule counts the writes of both ports, and INFO describes its save", async () => {
  const [directory, port] = [newDirectory(), freePort()];
  await using node = await start(directory, ["--save", "1 2"], { env: { KVNODE_PORT: `${port}` } });
  const startedAt = (await node.ask("LASTSAVE")) as number;
  await node.ask("SET a 1");
  await node.ask("DEL absent");
  expect(await node.info("rdb_changes_since_last_save")).toBe("1");
  await fetch(`http://${HOST}:${port}/kv/b?raw`, { method: "PUT", body: "2" });
  await node.until(async () => (await node.info("rdb_saves")) === "1");
  expect(keysIn(directory, "dump.rdb")).toBe(2);
  expect(await node.ask("LASTSAVE")).toBeGreaterThan(startedAt);
  expect(await node.info("rdb_changes_since_last_save")).toBe("0");
  expect(await node.info("aof_enabled")).toBe("0");
  await node.ask("CONFIG RESETSTAT");
  expect(await node.info("rdb_saves")).toBe("0");
  expect((await node.stop()).stdout.match(/redis.files_saved/g)).toHaveLength(1);
});

test("SHUTDOWN NOSAVE writes only the append-only files, which Redis would have too", async () => {
  const directory = newDirectory();
  await using node = await start(directory, ["--appendonly", "yes"]);
  await node.ask("SET a 1");
  for (const wrong of ["SHUTDOWN SAVE NOSAVE", "SHUTDOWN LATER", "BGSAVE NOW"]) {
    await expect(node.ask(wrong)).rejects.toThrow("syntax error");
  }
  await expect(runCommands(node.port, [["MULTI"], ["SAVE"]])).rejects.toThrow("transaction");
  await expect(runCommands(node.port, [["EVAL", "redis.call('SAVE')", 0]])).rejects.toThrow(
    "script",
  );
  expect((await node.shutDown("NOSAVE")).code).toBe(0);
  expect(existsSync(join(directory, "dump.rdb"))).toBeFalse();
  expect(keysIn(directory, "appendonlydir", "appendonly.aof.2.base.rdb")).toBe(1);
});

test("only an administrator may save or stop the node", async () => {
  const user = "--user default on nopass ~* &* +@all -@admin".split(" ");
  await using node = await start(newDirectory(), user);
  expect(await node.ask("SET a 1")).toBe("OK");
  for (const command of ["SAVE", "BGSAVE", "BGREWRITEAOF", "LASTSAVE", "SHUTDOWN"]) {
    await expect(node.ask(command)).rejects.toThrow("NOPERM");
  }
});

test("a file that appears later is preserved, and a second signal does no harm", async () => {
  const directory = newDirectory();
  await using node = await start(directory);
  await node.ask("SET a 1");
  writeFileSync(join(directory, "dump.rdb"), "a backup");
  node.kill("SIGTERM");
  node.kill("SIGINT");
  expect((await node.finished).code).toBe(0);
  expect(keysIn(directory, "dump.rdb")).toBe(1);
  const originals = foldersIn(directory, "kvnode-originals").map(redisFilesIn);
  expect(originals).toEqual([{ "dump.rdb": "a backup" }]);
});

test("kvnode's folders are closed to other users, and Redis's files keep their modes", async () => {
  const directory = newDirectory();
  const rightsOfOthers = (name: string) => statSync(join(directory, name)).mode & 0o007;
  const folders = () => readdirSync(directory).filter((name) => name.startsWith("kvnode-"));
  mkdirSync(join(directory, "kvnode-data-previous"), 0o755);
  chmodSync(directory, 0o755);
  await using node = await start(directory);
  writeFileSync(join(directory, "dump.rdb"), "a backup");
  const usual = rightsOfOthers("dump.rdb");
  await node.ask("SET a 1");
  await node.stop();
  expect(folders().map(rightsOfOthers)).toEqual([0, 0, 0]);
  expect([".", "dump.rdb"].map(rightsOfOthers)).toEqual([0o005, usual]);
});

test("a failed save leaves SHUTDOWN undone, and fails the exit code of a stop", async () => {
  const directory = newDirectory();
  await using node = await start(directory);
  await node.ask("SET a 1");
  mkdirSync(join(directory, "dump.rdb"));
  await expect(node.ask("SHUTDOWN")).rejects.toThrow("Errors trying to SHUTDOWN");
  expect(await node.ask("GET a")).toBe("1");
  const { code, stderr } = await node.stop();
  expect([code, stderr]).toEqual([1, expect.stringContaining("Redis's files lack writes")]);
});

test.if(canMount())(
  "a full disk during a save leaves the old files and a working node",
  async () => {
    const disk = mountSmallDisk(64 * 1024) as SmallDisk;
    try {
      await using node = await start(disk.path, ["--appendonly", "yes", "--rdbcompression", "no"]);
      for (const command of ["SET a 1", "SAVE", "SETRANGE large 2000000 x"])
        await node.ask(command);
      const before = redisFilesIn(disk.path);
      const { bavail, bsize } = statfsSync(disk.path);
      const filler = join(disk.path, "kvnode-filler");
      writeFileSync(filler, Buffer.alloc(bavail * bsize - 1_000_000));
      await expect(node.ask("SAVE")).rejects.toThrow("the disk is full");
      expect(await node.info("rdb_last_bgsave_status")).toBe("err");
      expect(redisFilesIn(disk.path)).toEqual(before);
      rmSync(filler);
      expect(await node.ask("SET b 2")).toBe("OK");
      expect((await node.stop()).code).toBe(0);
      expect(keysIn(disk.path, "dump.rdb")).toBe(3);
    } finally {
      disk.unmount();
    }
  },
);
