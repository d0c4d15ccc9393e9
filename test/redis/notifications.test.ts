/** Keyspace notifications and shard channels on real nodes, and compared with a real Redis. */

import { beforeAll, describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { hasReference } from "../support/processes/references.ts";
import { SEED } from "../support/runner/seed.ts";
import { LONG_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { blockAt } from "./blocking/blocked.ts";
import { BITMAPS, HYPERLOGLOGS } from "./collections/bits.ts";
import { CONDITIONS } from "./collections/conditions.ts";
import { GEO } from "./collections/geo.ts";
import { FIELD_TTLS, HASHES, NEWER_FIELDS } from "./collections/hashes.ts";
import { LISTS } from "./collections/lists.ts";
import { key, line, of, often, type RandomCommands } from "./collections/random-lines.ts";
import { SETS } from "./collections/sets.ts";
import { SORTS } from "./collections/sort.ts";
import { SORTED_SETS } from "./collections/sorted-sets.ts";
import { STREAM_GROUPS } from "./collections/stream-groups.ts";
import { STREAMS } from "./collections/streams.ts";
import { dial, hasRedis, portOf, redisNodes } from "./nodes.ts";
import { withPushesLast } from "./pubsub-corpus.ts";
import { bulk, encode, OK, times, Wire } from "./wire.ts";

const { nodes, directory } = redisNodes();
nodes.endWith("each test");
const SET = "CONFIG SET notify-keyspace-events";
const GET = "CONFIG GET notify-keyspace-events";
let pair: Record<"leader" | "follower", GroupNode>;

beforeAll(async () => {
  pair = await nodes.pair();
  await configure(pair.follower, "");
});

async function configure(node: GroupNode, flags: string): Promise<void> {
  using wire = dial(node);
  await waitUntil(async () => (await wire.ask(`${SET} ${flags}`)) === OK, { what: SET });
}

async function listen(port: number): Promise<Wire> {
  const wire = new Wire(port);
  wire.socket.setTimeout(20_000, () => wire.socket.destroy());
  expect(await wire.ask("PSUBSCRIBE __key*")).toContain("psubscribe");
  return wire;
}

/** The next channel and message. The prefix for the events of database 0 is left out. */
async function next(wire: Wire): Promise<string> {
  const [channel, , message] = (await wire.reply()).split("\r\n").slice(6);
  if (channel === undefined) throw new Error("No event arrived.");
  return `${channel.replace("__keyevent@0__:", "")} ${message}`;
}

async function expectEvents(wire: Wire, events: string): Promise<void> {
  for (const event of events.split(", ")) expect(await next(wire)).toBe(event);
}

test("HTTP writes, served pops and expiry send events, and discarded writes do not", async () => {
  await configure(pair.follower, "EA");
  using events = await listen(portOf(pair.follower));
  using wire = dial(pair.follower);
  using blocked = dial(pair.follower);
  for (const bad of [`${SET} Em`, "CONFIG SET port 1"])
    expect(await wire.ask(bad)).toStartWith("-ERR");
  await nodes.ask(pair.leader, "PUT /kv/h", { body: { value: 1 } });
  await nodes.ask(pair.leader, "DELETE /kv/h");
  await expectEvents(events, "set h, del h");
  const popped = blocked.ask("BLPOP other q 0");
  await waitUntil(async () => /blocked_clients:1/.test(await wire.ask("INFO")), { what: "BLPOP" });
  await wire.ask("RPUSH q 1 2");
  await popped;
  await wire.ask("LTRIM q 1 0");
  await expectEvents(events, "rpush q, lpop q, ltrim q, del q");
  await wire.pipelined([
    "SETBIT b 1 1",
    "SETBIT b 2 1",
    "BITOP NOT c b",
    "PFMERGE p",
    "SADD s 1",
    "SPOP s",
  ]);
  await expectEvents(events, "setbit b, setbit b, set c, pfadd p, sadd s, spop s, del s");
  await wire.ask(["EVAL", "redis.call('SET', 'lost', 1) while true do end", "0"]);
  await wire.ask("SET \xff 1 PX 1");
  await waitUntil(async () => (await wire.ask("TTL \xff")) === ":-2\r\n", { what: "expiry" });
  await wire.ask("SET \xff 2 PX 1");
  for (const _ of [1, 2]) await expectEvents(events, "set \xff, expire \xff, expired \xff");
});

test("a pattern gets the events of a key that is longer than any channel", async () => {
  await configure(pair.leader, "K$");
  using events = await listen(portOf(pair.follower));
  using wire = dial(pair.leader);
  await wire.ask(`SET ${"k".repeat(9_000)} 1`);
  await expectEvents(events, `__keyspace@0__:${"k".repeat(9_000)} set`);
});

test("an event waits for its commit", async () => {
  await configure(pair.leader, "EA");
  using events = await listen(portOf(pair.leader));
  using writer = dial(pair.leader);
  using wire = dial(pair.leader);
  await wire.ask("READONLY");
  process.kill(pair.follower.pid, "SIGSTOP");
  try {
    void writer.ask("SET held 1");
    await waitUntil(async () => (await wire.ask("GET held")) === bulk("1"), { what: "the write" });
    await wire.ask("PUBLISH __key first");
  } finally {
    process.kill(pair.follower.pid, "SIGCONT");
  }
  await expectEvents(events, "__key first, set held");
});

test("NOTIFY_KEYSPACE_EVENTS reports evicted keys, and consumers learn of them", async () => {
  const env = { NOTIFY_KEYSPACE_EVENTS: "Ee", MAX_MEMORY: "128MiB", EVICTION: "expiring" };
  const node = await nodes.alone(env);
  using events = await listen(portOf(node));
  using wire = dial(node);
  expect(await wire.ask(GET)).toEndWith(bulk("eE"));
  await wire.oneByOne(["XGROUP CREATE jobs g $ MKSTREAM", "EXPIRE jobs 800"]);
  using consumer = await blockAt(node, "XREADGROUP GROUP g a BLOCK 0 STREAMS jobs >");
  // The node holds about 11 MiB of data.
  await wire.oneByOne(times(80, (at) => `SET k${at} ${"x".repeat(250_000)} EX ${900 + at}`));
  await expectEvents(events, "evicted jobs, evicted k0, evicted k1");
  expect(await consumer.reply()).toStartWith("-NOGROUP");
});

test("a failover that loses events closes their subscribers, and keeps the setting", async () => {
  const [leader, second, third] = await nodes.group({ FAILOVER_TIMEOUT: "1s" });
  await configure(second, "Egx");
  using early = await listen(portOf(third));
  using other = dial(third);
  await other.ask("PSUBSCRIBE news.*");
  using wire = dial(second);
  await wire.ask("SET route 1");
  using writer = dial(leader);
  using reader = dial(leader);
  await reader.ask("READONLY");
  // The followers get this write, but the leader does not live to commit it.
  for (const node of [second, third]) node.kill("SIGSTOP");
  void writer.ask("DEL route");
  await waitUntil(async () => (await reader.ask("EXISTS route")) === ":0\r\n", { what: "DEL" });
  await reader.ask("PING");
  leader.kill("SIGKILL");
  for (const node of [second, third]) node.kill("SIGCONT");
  await third.untilPrinted('"count":1,"reason":"the leader changed"');
  expect(await early.rest()).toBe("");
  expect(await other.ask("PING")).toContain("pong");
  using events = await listen(portOf(third));
  await wire.ask("SET session 1 PX 1");
  await expectEvents(events, "expire session, expired session");
  for (const asked of [GET, "CONFIG GET notify*"])
    expect(await wire.ask(asked)).toEndWith(bulk("gxE"));
});

test("in a partitioned cluster, each event is sent once, also while partitions move", async () => {
  const { controller, workers } = await nodes.cluster(directory(), {});
  await configure(workers[0], "E$");
  using events = await listen(portOf(workers[1]));
  using wire = dial(workers[2]);
  expect(await wire.ask(GET)).toEndWith(bulk("$E"));
  expect(await wire.ask("DBSIZE")).toBe(":0\r\n");
  await nodes.ask(controller, "POST /admin/drain", { body: { worker: "w1" } });
  const isMoved = async () =>
    !JSON.stringify((await nodes.ask(controller, "GET /map")).body.partitions).includes('"w1"');
  // The subscriber would be closed by the reports that follow the last move.
  for (let name = 0, untilMs = Infinity; performance.now() < untilMs; name++) {
    if (untilMs === Infinity && (await isMoved())) untilMs = performance.now() + 1_000;
    await wire.ask(`SET ${name} 1`);
    await expectEvents(events, `set ${name}`);
  }
});

test("a CONFIG SET that some partitions miss is indeterminate", async () => {
  const { controller, workers } = await nodes.cluster(directory(), { REPLICATION_TIMEOUT: "1s" });
  await configure(workers[0], "");
  await Promise.all([controller, workers[1]].map((node) => node.stop("SIGKILL")));
  using wire = dial(workers[0]);
  expect(await wire.ask(`${SET} Ex`)).toStartWith("-INDETERMINATE Only some partitions");
});

const GENERIC = fc.oneof(
  line(of("DEL|UNLINK|INCR|DECR|GETDEL|PERSIST"), key),
  line(of("RENAME|RENAMENX|COPY|DEL"), key, key),
  line(of("COPY"), key, key, of("REPLACE|DB 1")),
  line(of("EXPIRE"), key, of("5000|5000 NX|0|-1")),
  line(of("GETEX"), key, of("EX 5000|PERSIST|PXAT 1")),
  line(of("APPEND|GETSET|SETNX|INCRBYFLOAT|MOVE|MSET|MSETNX"), key, of("1")),
  line(of("SET"), key, of("v GET|v NX|1 EX 5000|1 KEEPTTL")),
  line(of("SETRANGE|SETEX"), key, of("500 1")),
  of("DEL @a @b @c|FLUSHALL"),
);
/** Redis does not report a BITFIELD that grows its string and then fails. */
const [STRINGS, BITS, COUNTS] = [GENERIC, BITMAPS.command, HYPERLOGLOGS.command].map((all) => ({
  command: all.filter((one) => !/ FAIL/i.test(one)),
}));
const TYPES = {
  STRINGS,
  BITS,
  COUNTS,
  CONDITIONS,
  HASHES,
  FIELD_TTLS,
  NEWER_FIELDS,
  SETS,
  LISTS,
  SORTED_SETS,
  GEO,
  SORTS,
  STREAMS,
  STREAM_GROUPS,
};

async function eventsOf(port: number, lines: readonly string[]): Promise<string[]> {
  using wire = new Wire(port);
  await wire.oneByOne(["FLUSHALL", `${SET} KEAn`]);
  using events = await listen(port);
  await wire.pipelined([...lines, "SET end 1"]);
  const found: string[] = [];
  while (found.at(-1) !== "set end") found.push(await next(events));
  return found;
}

describe.skipIf(!hasRedis())("as in Redis", () => {
  const types = Object.entries(TYPES) as [string, RandomCommands][];

  test.each(types.filter(([, { reference }]) => hasReference(reference)))(
    "random commands on %s send the same events",
    async (_, type) => {
      const { command, blocking = command, reference } = type;
      const block = fc.oneof(
        often(command, 8),
        // Unlike Redis, PFADD always notices a damaged value.
        GENERIC.filter((one) => type !== COUNTS || !/^(APPEND|SETRANGE)/.test(one)),
        line(of("EVAL return(redis.pcall(unpack(ARGV))) 0"), command),
        // Redis removes the key when it is read. Redis 8 does not store it at all.
        reference ? command : key.map((name) => [`SET ${name} 1 PXAT 1`, `EXISTS ${name}`]),
        fc.tuple(command, blocking).map((both) => ["MULTI", ...both, "EXEC"]),
      );
      // A write before each block puts its text among the events, so a difference shows its cause.
      const lines = (
        await fc.sample(block, { seed: SEED, numRuns: LONG_SUITE ? 2_000 : 600 })
      ).flatMap((one) => [`INCR ${`${one}`.replace(/\s/g, "_").slice(0, 200)}`, one].flat());
      const expected = await eventsOf(await nodes.reference(reference), lines);
      const found = await eventsOf(portOf(pair.follower), lines);
      const end = found.findIndex((event, at) => event !== expected[at]) + 1 || expected.length;
      const start = Math.max(0, end - 6);
      expect(found.slice(start, end)).toEqual(expected.slice(start, end));
    },
  );

  test.each([2, 3])("random commands on shard channels get the same RESP%d", async (protocol) => {
    const command = fc.oneof(
      line(
        of("SSUBSCRIBE|SUBSCRIBE|PSUBSCRIBE|PUBSUB SHARDCHANNELS|PUBSUB SHARDNUMSUB"),
        of("a|b"),
      ),
      line(of("SUNSUBSCRIBE|UNSUBSCRIBE|PUNSUBSCRIBE"), of("a|a b")),
      line(of("SPUBLISH|PUBLISH"), of("a 1|b 2|a")),
      of(`${GET}|${SET} Egx|${SET} KAg|${SET} `),
    );
    const lines = [
      `${SET} `,
      ...(await fc.sample(command, { seed: SEED, numRuns: 1_000 })),
      "QUIT",
    ];
    async function play(port: number) {
      using wire = new Wire(port);
      await wire.ask(`HELLO ${protocol}`);
      await wire.send(lines.map(encode).join(""));
      return withPushesLast(await wire.rest(), "[12]");
    }
    expect(await play(portOf(pair.follower))).toBe(await play(await nodes.reference()));
  });
});
