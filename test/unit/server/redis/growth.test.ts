/**
 * What a request replicates, and how many entries it touches, must not grow with the data. A leader
 * in this process runs each row at two sizes, while its follower is away so that tombstones stay.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { countingLogger, silentLogger } from "#base/logging/log.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { ByKey } from "#core/engine/by-key.ts";
import { PendingMembers } from "#core/engine/collections/pending-members.ts";
import { bodyLength } from "#core/entries/formats/body.ts";
import { CHUNK_BYTES } from "#core/entries/formats/chunks.ts";
import type { Write } from "#core/entries/formats/entry.ts";
import { Records } from "#core/entries/store/records.ts";
import { LeaderProposer } from "#core/replication/leader/proposer.ts";
import { readSettings } from "#server/config/read-settings.ts";
import type { GroupNodeSettings } from "#server/config/settings.ts";
import { COMMANDS } from "#server/redis/commands/table/table.ts";
import { serveGroupNode } from "#server/serving/group-node.ts";
import type { Endpoints } from "#server/serving/process.ts";
import { type Line, times, Wire } from "../../../redis/wire.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";

const [SMALL, LARGE] = [140, 14_000];

/**
 * Commands are separated by "; ", and a path is an HTTP request, which 304 makes conditional.
 * `each` repeats its commands with `#` from 0 to a 20th of the size, and counts per repetition.
 */
type Row = string | { readonly in: "script" | "MULTI"; readonly each: string };

const inScript = (each: string): Row => ({ in: "script", each });

/** By family of the command catalog. */
const ROWS: Record<string, Row[]> = {
  string: [
    ...["SET plain 1; GET plain; INCR plain; DEL plain", "MGET key1 gone1"],
    "SETRANGE text 1023 ab; APPEND text a; STRLEN text; GETRANGE text 9 99",
    // `web` is a JSON string with escapes, which gets its chunks from EXPIRE.
    ...["STRLEN web; GETRANGE web 9 99", "HEAD /kv/web", "EXPIRE web 900"],
    ...["GETRANGE web -99 -9; GETBIT web 7", "HEAD /kv/web?raw", "304 /kv/web"],
  ],
  bitmap: [
    "BITFIELD text INCRBY u16 8184 257; SETBIT text 7 1; SETBIT text 7 0",
    "GETBIT text 7; BITFIELD_RO text GET u8 9; BITCOUNT text 9 99; BITPOS text 1 9 99",
  ],
  hyperloglog: ["PFADD counter a; PFCOUNT counter"],
  hash: ["HSET hash a 1; HDEL hash a; HRANDFIELD hash; HSCAN hash 0"],
  set: ["SADD set a; SREM set a; SRANDMEMBER set; SSCAN set 0"],
  list: ["LPUSH list a; RPOP list; LINDEX list 100; LSET list 100 a; LRANGE list 0 9"],
  "sorted-set": ["ZADD zset 5 a; ZRANK zset a; ZREM zset a; ZRANGE zset 0 9", "ZSCAN thinned 0"],
  geo: [
    "GEOADD places 1 1 a; GEOPOS places a; GEODIST places a 1; ZREM places a",
    // All places lie in the cell of this search, but outside its circle.
    "GEOSEARCH places FROMLONLAT 11 11 BYRADIUS 70 km",
    "GEOSEARCH places FROMLONLAT 0 0 BYRADIUS 30000 km COUNT 5 ANY",
  ],
  stream: [
    "XADD stream * a 1; XRANGE stream - + COUNT 5; XREADGROUP GROUP g c COUNT 1 STREAMS stream >",
  ],
  generic: [
    "EXPIRE hash 900; PERSIST hash; RENAME hash moved; RENAME moved hash",
    "EXPIRE text 900; PERSIST text; RENAME text moved; RENAME moved text; TYPE text",
    ...["SCAN 0", "KEYS gone*", "RANDOMKEY", "/kv?limit=5", "/usage?prefix=gone"],
    "DELETE /kv?prefix=gone",
    "SORT zset BY nosort LIMIT 99 5 GET key*",
  ],
  transactions: [
    { in: "MULTI", each: "HSET hash a# 1; HSCAN hash 0; HDEL hash a#" },
    { in: "MULTI", each: "SELECT 1; SET a# 1; FLUSHDB; SELECT 0" },
  ],
  scripting: [
    inScript("EXPIRE key# 900; SCAN 0; KEYS none*"),
    inScript("SET new# 1; DBSIZE; RANDOMKEY"),
    inScript("DEL new#; SCAN 0 MATCH new*"),
    inScript("SADD set a#; SSCAN set 0; SREM set a#"),
    inScript("ZADD zset -# a#; ZSCAN zset 0; ZRANGE zset 0 9; ZREM zset a#"),
    inScript("LPUSH list a; LRANGE list 0 9; RPOP list"),
  ],
  pubsub: ["PUBSUB NUMSUB news; PUBSUB NUMPAT"],
  connection: ["PING"],
  server: ["INFO; DBSIZE; MEMORY USAGE hash", "/status"],
};

/** The data, for the numbers that a size adds. */
function fill(numbers: readonly number[]): Line[] {
  const all = (command: string, words: string) =>
    `${command} ${numbers.map((number) => words.replaceAll("#", `${number}`)).join(" ")}`;
  return [
    ...[all("MSET", "key# 1"), all("MSET", "gone# 1"), all("DEL", "gone#")],
    ...[all("HSET hash", "# 1"), all("SADD set", "#"), all("RPUSH list", "#")],
    // A long name unpacks them at the small size too.
    ...[`HSET hash ${"n".repeat(200)} 1`, `SADD set ${"n".repeat(200)}`],
    ...[all("ZADD zset", "# #"), all("PFADD counter", "#"), all("GEOADD places", "10.0# 10 #")],
    `APPEND text ${"x".repeat((CHUNK_BYTES / 4) * numbers.length)}`,
    // Only a few members are left among the tombstones, with names too long for a single page.
    ...[
      all("ZADD thinned", "# #"),
      `ZADD thinned 0 ${"a".repeat(99)} 0 b`,
      all("ZREM thinned", "#"),
    ],
    ...numbers.map((number) => `XADD stream * field ${number}`),
    // A change replicates the last chunk. A long entry ends it, so it is empty at both sizes.
    `XADD stream * field ${"x".repeat(300)}`,
  ];
}

const cost = { bytes: 0, touched: 0 };
const stack = new AsyncDisposableStack();

/** Calls `before` with the arguments of each call of a method, until the tests end. */
function observe<Args extends unknown[]>(
  of: object,
  name: string,
  before: (...args: Args) => void,
) {
  const original = Reflect.get(of, name);
  Reflect.set(of, name, function (this: object, ...args: Args) {
    before(...args);
    return original.apply(this, args);
  });
  stack.defer(() => void Reflect.set(of, name, original));
}

/** Makes each read of the field count as touching an entry. */
function countReads(of: object, field: string): void {
  const value = Reflect.get(of, field);
  Object.defineProperty(of, field, { get: () => ++cost.touched && value, configurable: true });
}

function startCounting(): void {
  observe(LeaderProposer.prototype, "propose", (writes: Write[]) => {
    for (const write of writes) cost.bytes += write.key.length + bodyLength(write);
  });
  for (const name of Object.getOwnPropertyNames(Records.prototype)) {
    observe(Records.prototype, name, () => cost.touched++);
  }
  // These are the entries that a request has written.
  observe(ByKey.prototype, "set", (write: object) => countReads(write, "key"));
  observe(PendingMembers.prototype, "record", (_, change: object) => countReads(change, "sortKey"));
}

async function start(env: Record<string, string>) {
  const { settings, described } = readSettings({ env: { HOST: "127.0.0.1", PORT: "0", ...env } });
  const configured = { ...(settings as GroupNodeSettings), redisPort: 0 };
  const [started, stops] = [Promise.withResolvers<Endpoints>(), Promise.withResolvers<void>()];
  const embedder = { started: started.resolve, stops: stops.promise };
  const ended = serveGroupNode({
    configured,
    described,
    embedder,
    logger: countingLogger(silentLogger, systemClock),
  });
  const stop = () => Promise.resolve(stops.resolve()).then(() => ended);
  stack.defer(stop);
  return { ...(await started.promise), stop };
}

let leader: Endpoints;
let wire: Wire;

async function send(lines: readonly Line[]): Promise<void> {
  const errors = (await wire.pipelined(lines)).filter((reply) => /^-[A-Z]/m.test(reply));
  expect(errors).toEqual([]);
}

async function grow(from: number, size: number): Promise<void> {
  const body = JSON.stringify({ value: "line\n".repeat(30 * size) });
  await fetch(`http://127.0.0.1:${leader.port}/kv/web`, { method: "PUT", body });
  await send(fill(times(size - from, (at) => from + at)));
}

/** Returns the number of repetitions. */
async function run(row: Row, size: number): Promise<number> {
  if (typeof row !== "string") {
    const commands = row.each.split("; ");
    const lines = times(size / 20, (at) =>
      commands.map((it) => it.replaceAll("#", `${at}`)),
    ).flat();
    const script = `for _, line in ipairs(ARGV) do redis.call(unpack(cjson.decode(line))) end`;
    const args = lines.map((line) => JSON.stringify(line.split(" ")));
    await send(row.in === "MULTI" ? ["MULTI", ...lines, "EXEC"] : [["EVAL", script, "0", ...args]]);
    return size / 20;
  }
  const [, method = "GET", path] = /^(?:(\w+) )?(\/.*)/.exec(row) ?? [];
  const request = method === "304" ? { headers: { "if-none-match": "*" } } : { method };
  if (path === undefined) await send(row.split("; "));
  else {
    const { status } = await fetch(`http://127.0.0.1:${leader.port}${path}`, request);
    expect(status).toBe(method === "304" ? 304 : 200);
  }
  return 1;
}

/** A short row runs twice, because it may convert a value at first, or meet background work. */
async function measure(row: Row, size: number): Promise<typeof cost> {
  const least = { bytes: Infinity, touched: Infinity };
  for (let round = 0; round < (typeof row === "string" ? 2 : 1); round++) {
    cost.bytes = cost.touched = 0;
    const repetitions = await run(row, size);
    least.bytes = Math.min(least.bytes, cost.bytes / repetitions);
    least.touched = Math.min(least.touched, cost.touched / repetitions);
  }
  return least;
}

const atSmall = new Map<Row, typeof cost>();

beforeAll(async () => {
  const follower = await start({ ROLE: "follower" });
  const timeouts = { SCRIPT_TIMEOUT: "60s", REPLICATION_TIMEOUT: "60s" };
  leader = await start({ FOLLOWERS: `127.0.0.1:${follower.port}`, WRITE_QUORUM: "0", ...timeouts });
  wire = stack.use(new Wire(leader.redisPort as number));
  const create = () => wire.ask("XGROUP CREATE stream g 0 MKSTREAM");
  await waitUntil(async () => (await create()) === "+OK\r\n", { what: "the feature level" });
  await follower.stop();
  // /status lists this many keys.
  await send([`MSET ${times(1_000, (at) => `other${at} 1`).join(" ")}`]);
  await grow(0, SMALL);
  startCounting();
  for (const row of Object.values(ROWS).flat()) atSmall.set(row, await measure(row, SMALL));
  await grow(SMALL, LARGE);
});
afterAll(() => stack.disposeAsync());

test("every family of commands has a row", () => {
  const families = new Set(Object.values(COMMANDS).map(({ group }) => group));
  expect([...families].filter((family) => !ROWS[family]?.length)).toEqual([]);
});

describe.each(Object.entries(ROWS))("at 100 times the size, %s", (_, rows) => {
  test.each(rows)("%j costs about the same", async (row) => {
    const [small, large] = [atSmall.get(row) as typeof cost, await measure(row, LARGE)];
    // Numbers get more digits, and binary searches take more steps.
    expect(large.bytes).toBeLessThanOrEqual(1.5 * small.bytes + 50);
    expect(large.touched).toBeLessThanOrEqual(3 * small.touched + 50);
  });
});
