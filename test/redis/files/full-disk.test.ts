/** A single `kvnode redis-server` on a real volume that another program fills. */
import { describe, expect, test } from "bun:test";
import { hasPrivateVolumes, PrivateVolume } from "../../support/faults/private-volume.ts";
import { type Server, start } from "../../support/processes/beside-files.ts";
import { freePort, HOST } from "../../support/processes/free-port.ts";
import { KVNODE_COMMAND } from "../../support/processes/kvnode-process.ts";
import { byTier } from "../../support/runner/tier.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { bulk, type Line, OK, Wire } from "../wire.ts";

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
    const statuses = { "/health": 200, "/ready": 503, "/backup": 503, "/watch": 503 };
    for (const [path, status] of Object.entries(statuses)) {
      expect([path, (await http(path)).status]).toEqual([path, status]);
    }

    volume.empty();
    await untilWritable(wire);
    expect(await wire.oneByOne(READS)).toEqual(replies);
  });
});
