/** The disk space of a switch and of saves, on small real volumes. */
import { describe, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { numberInInfo } from "../../support/checks/figures.ts";
import { readRdbFile, toRdb } from "../../support/data/rdb-files.ts";
import { runCommands } from "../../support/data/redis-dataset.ts";
import { commandsFor, SHAPES, type Shape } from "../../support/data/shapes.ts";
import { hasPrivateVolumes, PrivateVolume } from "../../support/faults/private-volume.ts";
import { launch, redisFilesIn, start } from "../../support/processes/beside-files.ts";
import { HOST } from "../../support/processes/free-port.ts";
import { KVNODE_COMMAND, runKvnode } from "../../support/processes/kvnode-process.ts";
import { hasReference, REFERENCES } from "../../support/processes/references.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { LONG_SUITE } from "../../support/runner/tier.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";

const MIB = 1024 ** 2;
const PAGE_BYTES = 64 * 1024;
const newDirectory = temporaryDirectories(FAST_ROOT);
const on = (volume: PrivateVolume) => ({ command: volume.enter(KVNODE_COMMAND) });
const dumpOn = (volume: PrivateVolume) => join(volume.outsidePath, "dump.rdb");

/** A volume with a file of incompressible pages, sixteen for each MiB. */
async function volumeWith(dataMib: number, volumeMib: number): Promise<PrivateVolume> {
  const volume = await PrivateVolume.mount({ bytes: volumeMib * MIB });
  const value = randomBytes(PAGE_BYTES).toString("latin1");
  const page = { kind: "string", db: 0, expiresAtMs: undefined, value } as const;
  const pages = Array.from({ length: 16 * dataMib }, (_, at) => ({ ...page, key: `page:${at}` }));
  writeFileSync(dumpOn(volume), toRdb(pages));
  return volume;
}

/** Resolves to the message, and to the free space that it asks for. */
async function refusalOn(volume: PrivateVolume) {
  const [files, { usedBytes }] = [redisFilesIn(volume.outsidePath), volume];
  await using node = launch(volume.path, [], on(volume));
  const { code, stderr } = await node.finished;
  expect(code).toBe(75);
  expect(Bun.deepEquals(redisFilesIn(volume.outsidePath), files)).toBeTrue();
  expect(volume.usedBytes - usedBytes).toBeLessThan(PAGE_BYTES);
  return { stderr, neededBytes: MIB * Number(/needs (\d+)MiB/.exec(stderr)?.[1]) };
}

const hasRows = ({ outsidePath }: PrivateVolume) =>
  !readdirSync(join(outsidePath, "kvnode-data")).some((name) => name.includes("snapshot"));

describe.if(hasPrivateVolumes())("on a small volume", () => {
  test("a first load is refused, and succeeds with the room that it has named", async () => {
    using volume = await volumeWith(5, 9);
    const { stderr, neededBytes } = await refusalOn(volume);
    expect(stderr).toContain("has only 4MiB");
    volume.resize({ bytes: volume.usedBytes + neededBytes });
    await using node = await start(volume.path, [], on(volume));
    for (const command of ["SET a 1", "SAVE"]) expect(await node.ask(command)).toBe("OK");
    expect((await node.stop()).code).toBe(0);
    expect(readRdbFile(dumpOn(volume)).records).toHaveLength(81);
  });

  test("a load without persistence needs no room, nor is a later load checked", async () => {
    using volume = await volumeWith(1, 2);
    await using cache = await start(volume.path, ["--save", ""], on(volume));
    expect(await cache.ask("DBSIZE")).toBe(16);
    await cache.stop();
    volume.resize({ bytes: 32 * MIB });
    await using first = await start(volume.path, [], on(volume));
    await first.ask("SET unsaved 1");
    await first.shutDown("NOSAVE");
    volume.fill(4 * MIB);
    await using reloaded = await start(volume.path, [], on(volume));
    expect(await reloaded.ask("DBSIZE")).toBe(16);
  });

  test("a save stays out of the reserve, and clients can delete keys until one fits", async () => {
    using volume = await volumeWith(4, 48);
    await using node = await start(volume.path, [], on(volume));
    await waitUntil(() => hasRows(volume));
    const before = redisFilesIn(volume.outsidePath);
    // The save alone would fit.
    volume.fill(6 * MIB);
    await expect(node.ask("SAVE")).rejects.toThrow(/takes 5MiB .* disk is full .* at least \dMiB/);
    expect(Bun.deepEquals(redisFilesIn(volume.outsidePath), before)).toBeTrue();
    expect(await node.ask("SET a 1")).toBe("OK");
    await node.ask(`DEL ${Array.from({ length: 56 }, (_, at) => `page:${at}`).join(" ")}`);
    expect(await node.ask("SAVE")).toBe("OK");
    // Even within the reserve, a flush must replace the file.
    volume.fill(2 * MIB);
    expect(await node.ask("FLUSHALL")).toBe("OK");
    expect(readRdbFile(dumpOn(volume)).records.length).toBe(0);
  });

  test("the copy of a replaced file stays out of the reserve", async () => {
    using volume = await volumeWith(0, 16);
    await using node = await start(volume.path, [], on(volume));
    const replaced = randomBytes(4 * MIB);
    writeFileSync(dumpOn(volume), replaced);
    // The copy alone would fit.
    volume.fill(4.5 * MIB);
    await expect(node.ask("SAVE")).rejects.toThrow(/dump\.rdb.* free at least \dMiB/);
    expect(readFileSync(dumpOn(volume)).equals(replaced)).toBeTrue();
    volume.empty();
    expect(await node.ask("SAVE")).toBe("OK");
    // Even within the reserve, a flush must replace a small file.
    writeFileSync(dumpOn(volume), "replaced again");
    volume.fill(1.5 * MIB);
    expect(await node.ask("FLUSHALL")).toBe("OK");
    expect(readRdbFile(dumpOn(volume)).records.length).toBe(0);
  });

  test("a start that must write append-only files may use the reserve", async () => {
    using volume = await volumeWith(0, 16);
    const flags = ["--appendonly", "yes", "--save", ""];
    await using node = await start(volume.path, flags, on(volume));
    rmSync(join(volume.outsidePath, "appendonlydir"), { recursive: true });
    await node.untilPrinted("redis.files_removed");
    const keys: string[] = [];
    const set = () => node.ask(`SET ${keys.at(-1)} ${"x".repeat(PAGE_BYTES)}`).catch(String);
    await runCommands(node.port, [["SET", "random", randomBytes(MIB).toString("latin1")]]);
    do keys.push(`page:${keys.length}`);
    while ((await set()) === "OK");
    await node.stop("SIGKILL");
    await using restarted = await start(volume.path, flags, on(volume));
    expect(await restarted.ask(`DEL ${keys.join(" ")}`)).toBe(keys.length - 1);
    expect(await restarted.ask("SET a 1")).toBe("OK");
  });

  test("the reserve that a save leaves follows the data, and not the file's size", async () => {
    using volume = await volumeWith(0, 32);
    await using node = await start(volume.path, ["--save", "3600 1"], on(volume));
    const keys: string[] = [];
    const set = () => node.ask(`SET ${keys.at(-1)} ${"x".repeat(PAGE_BYTES)}`).catch(String);
    do keys.push(`page:${keys.length}`);
    while ((await set()) === "OK");
    await node.ask(`DEL ${keys.slice(120).join(" ")}`);
    await node.untilPrinted("storage.uncompacted");
    expect(await node.ask("SAVE")).toBe("OK");
  });

  test.if(LONG_SUITE)(
    "a disk that fills during a load ends it with the room that it needs",
    async () => {
      using volume = await volumeWith(12, 20);
      // This turns the check off, as a wrong report of free space would.
      writeFileSync(join(volume.outsidePath, "kvnode-last-save"), "");
      const { neededBytes } = await refusalOn(volume);
      // Now the data fits, but the copy of the originals does not.
      volume.resize({ bytes: 32 * MIB });
      expect((await refusalOn(volume)).stderr).toContain("copy");
      volume.resize({ bytes: volume.usedBytes + neededBytes });
      await using node = await start(volume.path, [], on(volume));
      expect(await node.ask("DBSIZE")).toBe(192);
    },
  );

  const cases = (Object.keys(SHAPES) as Shape[]).map(
    (shape, at) => [shape, at % 3 ? "no" : "yes"] as const,
  );
  test.if(LONG_SUITE && hasReference()).each(cases)(
    "a dry run names enough room, and not twice as much, for %s with appendonly %s",
    async (shape, appendOnly) => {
      const [directory, flags] = [newDirectory(), ["--appendonly", appendOnly]];
      await using redis = await start(directory, flags, {
        program: REFERENCES["Redis 7.4"].program,
      });
      await runCommands(redis.port, commandsFor(shape, 4 * MIB));
      const from = `redis://${HOST}:${redis.port}`;
      const { stdout } = await runKvnode(["import", "--dry-run", "--json", "--from", from]);
      const { neededDisk, neededMaxmemory } = JSON.parse(stdout);
      await redis.stop();
      using volume = await PrivateVolume.mount({ bytes: 256 * MIB });
      cpSync(directory, volume.outsidePath, { recursive: true });
      const before = volume.usedBytes;
      volume.resize({ bytes: before + neededDisk });
      await using node = await start(volume.path, flags, on(volume));
      let peakBytes = 0;
      const sampler = setInterval(() => {
        peakBytes = Math.max(peakBytes, volume.usedBytes);
      }, 2);
      using _sampling = { [Symbol.dispose]: () => clearInterval(sampler) };
      for (const command of ["SET a 1", "SAVE"]) expect(await node.ask(command)).toBe("OK");
      await waitUntil(() => hasRows(volume));
      for (const command of ["SET b 2", "SAVE"]) expect(await node.ask(command)).toBe("OK");
      const usedMemory = numberInInfo(await node.ask("INFO memory"), "used_memory");
      expect(neededMaxmemory).toBeWithin(usedMemory, 1.3 * usedMemory + MIB);
      expect(neededDisk).toBeLessThan(2 * (peakBytes - before) + 8 * MIB);
    },
  );
});
