/** A single `kvnode redis-server` on a real volume that another program fills. */
import { describe, expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { hasPrivateVolumes, PrivateVolume } from "../../support/faults/private-volume.ts";
import { launch, type Server, start } from "../../support/processes/beside-files.ts";
import { freePort, HOST } from "../../support/processes/free-port.ts";
import { KVNODE_COMMAND } from "../../support/processes/kvnode-process.ts";
import { byTier, LONG_SUITE } from "../../support/runner/tier.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { commandOf, useReleases } from "../../upgrade/releases.ts";
import { bulk, type Line, OK, times, Wire } from "../wire.ts";

const MIB = 1024 ** 2;
const REFUSED = expect.stringMatching(/^-TRYAGAIN .*disk.* is full/);
const INDETERMINATE = expect.stringMatching(/^-INDETERMINATE /);

const EVERY_MODE = [
  "--appendonly yes",
  "--appendonly yes --appendfsync always",
  "--appendonly yes --appendfsync no --save ",
  "--appendonly no",
];
const MODES = byTier({ all: EVERY_MODE.slice(0, 1), long: EVERY_MODE });

const LIBRARY =
  "#!lua name=reader\nredis.register_function{function_name='read', flags={'no-writes'}, " +
  "callback=function(keys) return redis.call('GET', keys[1]) end}";
const STORED: Line[] = ["MSET string old gone 1", "SADD set a", ["FUNCTION", "LOAD", LIBRARY]];
const UNSTORED: Line[] = [
  "SET string new",
  "DEL gone",
  "SADD set b",
  "HSET hash a 1",
  "RPUSH list a",
  "ZADD sorted 1 a",
  "XADD stream 1-1 a 1",
  "PFADD count a",
  // It arrives with the others, and exceeds the room that the log has.
  ["EVAL", "redis.call('SET', 'large', string.rep('x', 500000))", "0"],
];
const READS: Line[] = [
  ...["PING", "SELECT 0", "CLIENT SETNAME reader", "CLIENT SETINFO lib-name reader"],
  ...["GET string", "MGET string gone", "EXISTS gone", "TTL string", "STRLEN large", "TOUCH set"],
  ...["SMEMBERS set", "HGETALL hash", "LRANGE list 0 -1", "ZRANGE sorted 0 -1", "PFCOUNT count"],
  ...["XRANGE stream - +", "XREAD BLOCK 0 STREAMS stream 0", "XREAD BLOCK 1 STREAMS stream $"],
  ...["SCAN 0 COUNT 100", "SSCAN set 0", "KEYS *", "DBSIZE", "SORT_RO list ALPHA", "DUMP hash"],
  ...["FUNCTION LIST", "FCALL read 1 string", "CONFIG GET appendonly", "PUBLISH nobody 1"],
  ...["MULTI", "GET string", "DBSIZE", "EXEC", "WATCH string gone", "MULTI", "GET gone", "EXEC"],
  ["EVAL", "return redis.call('GET', 'string')", "0"],
  ["EVAL_RO", "return {redis.call('DBSIZE'), redis.call('KEYS', '*')}", "0"],
  ["EVAL", "return redis.call('PUBLISH', 'nobody', 1)", "0"],
  ["SCRIPT", "LOAD", "return 1"],
];

const WRITES: Line[] = [
  "SET string newer",
  "BLPOP list 1",
  // These change nothing, so their usual reply would confirm an unstored write.
  "DEL gone",
  "SADD set b",
  "SET string new NX",
  ["EVAL", "return redis.pcall('SADD', 'set', 'b')", "0"],
];

function startOn(volume: PrivateVolume, mode: string, env = {}): Promise<Server> {
  return start(volume.path, mode.split(" "), { command: volume.enter(KVNODE_COMMAND), env });
}

async function untilWritable(wire: Wire): Promise<void> {
  await waitUntil(async () => (await wire.ask("SET probe 1")) === OK);
  await wire.ask("DEL probe");
}

/** Resolves once a write has failed, with the number of those that were acknowledged. */
async function writeUntilFull(wire: Wire): Promise<number> {
  let count = 0;
  while ((await wire.ask(["SET", `key:${count}`, valueAt(count)])) === OK) count += 1;
  return count;
}

function valueAt(index: number): string {
  return `${index}`.padEnd(30_000, "x");
}

async function expectWritten(server: Server, count: number): Promise<void> {
  using wire = new Wire(server.port);
  const values = await wire.pipelined(times(count, (index) => `GET key:${index}`));
  expect(values.findIndex((value, index) => value !== bulk(valueAt(index)))).toBe(-1);
}

/** Resolves to the running server, or to the one sentence with which it has exited. */
async function tryStart(volume: PrivateVolume, mode: string): Promise<Server | string> {
  const server = launch(volume.path, mode.split(" "), { command: volume.enter(KVNODE_COMMAND) });
  let end: Awaited<Server["finished"]> | undefined;
  void server.finished.then((result) => (end = result));
  await waitUntil(() => end ?? server.stdout().includes("Ready to accept"));
  if (end === undefined) return server;
  expect([end.code, end.stderr]).toEqual([75, expect.stringMatching(/^kvnode: .*\n$/)]);
  return end.stderr;
}

function neededBytesIn(refusal: Server | string): number {
  const [, mebibytes] = /is full; it has .* free, and needs (\d+) ?MiB/.exec(`${refusal}`) ?? [];
  expect(mebibytes, `${refusal}`).toBeDefined();
  return Number(mebibytes) * MIB;
}

describe.if(hasPrivateVolumes())("while another program has filled the disk", () => {
  test.each(MODES)("reads are answered, and writes resume with room (%s)", async (mode) => {
    using volume = await PrivateVolume.mount({ bytes: 64 * MIB });
    const httpPort = freePort();
    await using server = await startOn(volume, mode, { KVNODE_PORT: `${httpPort}` });
    const http = (path: string) => fetch(`http://${HOST}:${httpPort}${path}`);
    using wire = new Wire(server.port);
    using other = new Wire(server.port);
    await wire.oneByOne(STORED);
    await other.oneByOne(["SELECT 1", "SET brief 1 PX 300"]);
    volume.fill();

    const failing = ["SET a 1", "GET string", ...UNSTORED, "GET string"];
    expect(await wire.pipelined(failing)).toEqual([
      ...[INDETERMINATE, bulk("old")],
      ...UNSTORED.map(() => INDETERMINATE),
      bulk("new"),
    ]);
    await waitUntil(async () => (await other.ask("EXISTS brief")) === ":0\r\n");
    const replies = await wire.oneByOne(READS);
    expect(replies.filter((reply) => !/^[^-]/.test(reply))).toEqual([]);
    expect(await wire.oneByOne(WRITES)).toEqual(WRITES.map(() => REFUSED));
    expect(await wire.pipelined(WRITES.flatMap((write) => [write, "GET string"]))).toEqual(
      WRITES.flatMap(() => [REFUSED, bulk("new")]),
    );
    expect(await server.info("aof_last_write_status")).toBe("err");
    expect(await other.ask("HELLO 3")).toStartWith("%");
    await other.ask("SUBSCRIBE news");
    expect(await wire.ask("PUBLISH news today")).toBe(":1\r\n");
    expect(await other.reply()).toEndWith(bulk("today"));
    for (const level of ["local", "linearizable"]) {
      expect(await (await http(`/kv/string?level=${level}`)).text()).toContain("new");
    }
    expect(await (await http("/backup?level=local")).text()).toContain('"string"');
    const watches = { "/backup": 503, "/watch": 503, "/kv/absent?wait=1s": 503 };
    const statuses = { "/health": 200, "/ready": 503, ...watches };
    for (const [path, status] of Object.entries(statuses)) {
      expect([path, (await http(path)).status]).toEqual([path, status]);
    }

    volume.empty();
    await untilWritable(wire);
    expect(await wire.oneByOne(READS)).toEqual(replies);
  });

  const stops = MODES.flatMap((mode) =>
    byTier({ all: ["SIGKILL"], long: ["SIGKILL", "SIGTERM", "FORCE"] }).map((how) => [how, mode]),
  );
  test.each(stops)("a start names the room that it needs (%s, %s)", async (how = "", mode = "") => {
    using volume = await PrivateVolume.mount({ bytes: 64 * MIB });
    await using server = await startOn(volume, mode);
    using wire = new Wire(server.port);
    await wire.ask(["SET", "first", "x".repeat(MIB)]);
    volume.fill();
    const count = await writeUntilFull(wire);
    expect(await wire.oneByOne(["SHUTDOWN SAVE", "PING"])).toEqual([
      "-ERR Errors trying to SHUTDOWN. Check logs.\r\n",
      "+PONG\r\n",
    ]);
    const end = await (how === "FORCE" ? server.shutDown(how) : server.stop(how as NodeJS.Signals));
    if (how !== "SIGKILL")
      expect([end.code, end.stderr]).toEqual([1, expect.stringMatching(/full/)]);

    volume.fill();
    const neededBytes = neededBytesIn(await tryStart(volume, mode));
    volume.empty();
    volume.fill(neededBytes);
    await using restarted = await startOn(volume, mode);
    await expectWritten(restarted, count);
    expect(await restarted.ask("STRLEN first")).toBe(MIB);
    expect(await restarted.ask("SET more 1")).toBe("OK");
  });
});

describe.if(LONG_SUITE && hasPrivateVolumes())("a start that runs out of room", () => {
  const MODE = "--appendonly yes";
  /** Each leaves a little more room than the one before. */
  const shortages = {
    blocks: (volume: PrivateVolume, step: number) => volume.fill(2048 * 2 ** step - 2048),
    inodes(volume: PrivateVolume, step: number) {
      volume.fillInodes();
      const other = join(volume.outsidePath, "../other-program");
      for (const name of readdirSync(other).slice(0, step)) {
        rmSync(join(other, name), { recursive: true });
      }
    },
  };
  const cases = (["blocks", "inodes"] as const).flatMap((lack) =>
    (["nothing", "SIGTERM", "SIGKILL"] as const).map((before) => [lack, before] as const),
  );

  test.each(cases)("for %s, after %s, exits with 75 at each step", async (lack, before) => {
    using volume = await PrivateVolume.mount({ bytes: 64 * MIB, inodes: 100 });
    const count = before === "nothing" ? 0 : 20;
    if (before !== "nothing") {
      await using server = await startOn(volume, MODE);
      using wire = new Wire(server.port);
      await wire.oneByOne(times(count, (index) => ["SET", `key:${index}`, valueAt(index)]));
      await server.stop(before);
    }
    for (let step = 0; ; step++) {
      volume.empty();
      shortages[lack](volume, step);
      const outcome = await tryStart(volume, MODE);
      if (typeof outcome === "string") {
        expect(outcome).toMatch(lack === "inodes" ? /inodes/ : /full.* \d+ ?MiB/);
        continue;
      }
      await using server = outcome;
      await expectWritten(server, count);
      volume.empty();
      using wire = new Wire(server.port);
      await untilWritable(wire);
      expect((await server.stop()).code).toBe(0);
      return expect(step).toBeGreaterThan(0);
    }
  });

  test.if(useReleases(["0.9"]))("on a volume that 0.9 has filled needs what it names", async () => {
    using volume = await PrivateVolume.mount({ bytes: 48 * MIB });
    const command = volume.enter(commandOf("0.9"));
    await using earlier = await start(volume.path, MODE.split(" "), { command });
    using wire = new Wire(earlier.port);
    const count = await writeUntilFull(wire);
    await earlier.stop("SIGKILL");
    const outcome = await tryStart(volume, MODE);
    if (typeof outcome === "string") {
      volume.resize({ bytes: volume.usedBytes + neededBytesIn(outcome) });
    }
    await using server = typeof outcome === "string" ? await startOn(volume, MODE) : outcome;
    await expectWritten(server, count);
  });

  test("in the background passes its sentence and its exit code on", async () => {
    using volume = await PrivateVolume.mount({ bytes: 16 * MIB, inodes: 50 });
    const mode = "--daemonize yes --pidfile redis.pid --logfile redis.log";
    volume.fillInodes();
    expect(await tryStart(volume, mode)).toMatch(/logfile .* out of inodes/);
    volume.empty();
    volume.fill();
    expect(neededBytesIn(await tryStart(volume, mode))).toBeGreaterThan(0);
    expect(readFileSync(join(volume.outsidePath, "redis.log"), "utf8")).toBe("");
  });

  test("needs none without persistence", async () => {
    using volume = await PrivateVolume.mount({ bytes: 16 * MIB });
    volume.fill();
    await using server = await startOn(volume, "--pidfile redis.pid --save ");
    expect(await server.ask("SET a 1")).toBe("OK");
    await expect(server.ask("SAVE")).rejects.toThrow("full");
    expect(await server.ask("INCR a")).toBe(2);
    expect(server.stdout()).toContain("redis.pid can't be written: its disk is full.");
    expect(existsSync(join(volume.outsidePath, "redis.pid"))).toBe(false);
    expect((await server.stop()).code).toBe(0);
  });
});
