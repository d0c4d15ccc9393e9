/** MONITOR, CLIENT and the statistics of commands, and what scripts can ask about the node. */
import { beforeAll, expect, test } from "bun:test";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, redisNodes } from "./nodes.ts";
import { bulk, encode, OK, times, type Wire } from "./wire.ts";

const { nodes } = redisNodes();
const ROLES = ["leader", "follower"] as const;
const ONE = ":1\r\n";
let pair: Record<(typeof ROLES)[number], GroupNode>;

beforeAll(async () => {
  pair = await nodes.pair();
});

async function idOf(wire: Wire): Promise<string> {
  return (await wire.ask("CLIENT ID")).slice(1, -2);
}

function untilListed(wire: Wire, id: string, pattern: RegExp) {
  const matches = async () => pattern.test(await wire.ask(`CLIENT LIST ID ${id}`));
  return waitUntil(matches, { what: `the connection to match ${pattern}` });
}

async function shown(monitor: Wire): Promise<string> {
  return (await monitor.reply()).replace(/^\+\d+\.\d{6} \[(\d+) 127\.0\.0\.1:\d+\]/, "$1").trim();
}

const MIXED =
  `SET a 1|INCR a|MULTI|SET b 2|PUBLISH c d|EXEC|HSET h f v|PING|GET a|GET a|GET b|HLEN h
BLPOP none 0.01|EVAL return 0|WATCH a|MULTI|GET a|EXEC`.split(/[|\n]/);

test.each([...ROLES])("each command is shown and counted once at a %s", async (role) => {
  using monitor = dial(pair[role]);
  using wire = dial(pair[role]);
  await wire.pipelined(MIXED);
  expect(await monitor.ask("MONITOR")).toBe(OK);
  for (const way of ["pipelined", "oneByOne"] as const) {
    await wire[way]([...MIXED, "NOSUCH", "GET", "SLOWLOG LEN", "MULTI", "SET a 0", "DISCARD"]);
    for (const line of [...MIXED, "MULTI", "DISCARD"]) {
      expect(await shown(monitor)).toBe(`0 ${line.replace(/\S+/g, '"$&"')}`);
    }
  }
  const stats = await wire.ask("INFO commandstats");
  for (const [name, calls] of Object.entries({ get: 12, set: 6, exec: 6, "slowlog|len": 2 })) {
    expect(stats).toContain(`cmdstat_${name}:calls=${calls},usec=`);
  }
  expect(await wire.ask("INFO")).not.toContain("cmdstat_");
});

test("MONITOR shows a pipeline once, even if it is divided and runs again", async () => {
  using monitor = dial(pair.leader);
  using wire = dial(pair.leader);
  await wire.ask("SETRANGE large 1000000 x");
  await monitor.ask("MONITOR");
  const lines = ["DEL a", ...times(10, () => "GET large"), "PING"];
  await wire.pipelined(lines);
  for (const line of lines) expect((await shown(monitor)).replaceAll('"', "")).toBe(`0 ${line}`);
});

test("MONITOR hides passwords, escapes bytes, cuts long commands, and ends at RESET", async () => {
  using monitor = dial(pair.leader);
  using wire = dial(pair.leader);
  await monitor.pipelined(["HELLO 3", "MONITOR"]);
  await wire.pipelined(["AUTH secret", "HELLO 3 AUTH me secret", "SELECT 2", 'ECHO \r\n"\\\xff']);
  expect(await shown(monitor)).toBe('0 "AUTH" "(redacted)"');
  expect(await shown(monitor)).toBe(`0 "HELLO" "3"${' "(redacted)"'.repeat(3)}`);
  expect(await shown(monitor)).toBe('2 "SELECT" "2"');
  expect(await shown(monitor)).toBe(String.raw`2 "ECHO" "\r\n\"\\\xff"`);
  await wire.ask(`SET a ${"x".repeat(20_000)} EX 9`);
  expect(await shown(monitor)).toEndWith('x... (3626 more bytes)" "... (2 more arguments)"');
  expect(await monitor.oneByOne(["RESET", "SELECT 1", "QUIT"])).toEqual(["+RESET\r\n", OK, OK]);
});

test("a monitor that never reads is disconnected", async () => {
  using monitor = dial(pair.leader);
  using wire = dial(pair.leader);
  const id = await idOf(monitor);
  await monitor.ask("MONITOR");
  monitor.socket.pause();
  await untilListed(wire, id, /flags=O/);
  const lines = times(100, () => `HGET h ${"x".repeat(16_000)}`);
  for (let round = 0; round < 40; round++) await wire.pipelined(lines);
  await untilListed(wire, id, /^\$0/);
  expect(await wire.ask("INFO stats")).toContain("kvnode_dropped_subscribers:1");
});

test.each([...ROLES])("CLIENT REPLY drops exactly the replies it should at a %s", async (role) => {
  using wire = dial(pair[role]);
  const lines =
    `@OFF|SET n 0|INCR n|NOSUCH|@SKIP|PING|PING|@ON|@SKIP|INCR n|INCR n|@SKIP|GET n|GET n
@SKIP|MULTI|INCR n|EXEC|INCR n|@OFF|RESET|QUIT`.replaceAll("@", "CLIENT REPLY ");
  await wire.send(lines.split(/[|\n]/).map(encode).join(""));
  expect((await wire.rest()).replaceAll("\r\n", " ")).toBe(
    "+OK :3 $1 3 +QUEUED *1 :4 :5 +RESET +OK ",
  );
});

test.each([...ROLES])("CLIENT UNBLOCK and KILL reach a connection at a %s", async (role) => {
  using wire = dial(pair.leader);
  using blocked = dial(pair[role]);
  const id = await idOf(blocked);
  expect(await wire.ask(`CLIENT UNBLOCK ${id}`)).toBe(":0\r\n");
  for (const [wait, end, reply] of [
    [`BLPOP ${role} 0`, `UNBLOCK ${id} ERROR`, /^-UNBLOCKED /],
    ["XREAD BLOCK 0 STREAMS none $", `UNBLOCK ${id}`, /^\*-1/],
    [`BLPOP ${role} 0`, `KILL ID ${id} TYPE normal USER default`, /^$/],
  ] as const) {
    const answer = blocked.ask(wait);
    await untilListed(wire, id, /flags=b/);
    expect(await wire.ask(`CLIENT ${end}`)).toBe(ONE);
    expect(await answer).toMatch(reply);
  }
  expect(await wire.oneByOne([`RPUSH ${role} job`, `LLEN ${role}`])).toEqual([ONE, ONE]);
});

test("CLIENT KILL closes subscribers, clients that do not read, and its caller", async () => {
  using wire = dial(pair.leader);
  using subscriber = dial(pair.follower);
  using stuck = dial(pair.leader);
  await subscriber.ask("SUBSCRIBE news");
  expect((await wire.ask("CLIENT LIST TYPE pubsub")).match(/flags=\w+/g)).toEqual(["flags=P"]);
  expect(await wire.ask("CLIENT KILL TYPE pubsub")).toBe(ONE);
  expect(await subscriber.rest()).toBe("");
  const id = await idOf(stuck);
  await stuck.ask("SETRANGE huge 15000000 x");
  stuck.socket.pause();
  await stuck.send(encode("GET huge").repeat(5));
  await untilListed(wire, id, /cmd=get/);
  expect(await wire.ask(`CLIENT KILL 127.0.0.1:${stuck.socket.localPort}`)).toBe(OK);
  await untilListed(wire, id, /^\$0/);
  const own = `CLIENT KILL ID ${await idOf(wire)} LADDR 127.0.0.1:${wire.socket.remotePort}`;
  expect(await wire.pipelined([own, `${own} SKIPME no`, "PING"])).toEqual([":0\r\n", ONE, ""]);
});

test("CLIENT KILL MAXAGE closes only the older connections", async () => {
  using wire = dial(pair.leader);
  using old = dial(pair.follower);
  await old.ask("WATCH a b");
  await untilListed(wire, await idOf(old), /age=1 .*watch=2 /);
  using young = dial(pair.follower);
  const kill = async (one: Wire) => wire.ask(`CLIENT KILL MAXAGE 1 ID ${await idOf(one)}`);
  expect([await kill(young), await kill(old)]).toEqual([":0\r\n", ONE]);
});

test("a script can call RANDOMKEY, INFO and PUBSUB", async () => {
  using wire = dial(pair.follower);
  using subscriber = dial(pair.leader);
  const call = (args: string) => ["EVAL", `return redis.call(${args})`, "0"];
  expect(await wire.oneByOne(["SELECT 5", call("'RANDOMKEY'")])).toEqual([OK, "$-1\r\n"]);
  await wire.pipelined(times(2_000, (at) => `SET k${at} 1`));
  await wire.pipelined(times(1_000, (at) => `DEL k${2 * at}`));
  const picks = await wire.oneByOne(times(80, () => call("'RANDOMKEY'")));
  for (const pick of picks) expect(pick).toMatch(/\nk\d*[13579]\r/);
  expect(new Set(picks).size).toBeGreaterThan(40);
  expect(await wire.ask(call("'INFO'"))).toContain("kvnode_role:leader");
  await subscriber.ask("SUBSCRIBE sky");
  expect(await wire.ask(call("'PUBSUB', 'NUMSUB', 'sky'"))).toEndWith(bulk("sky") + ONE);
  expect(await wire.ask(call("'PUBSUB', 'CHANNELS', 's*'"))).toBe(encode("sky"));
});

test("OBJECT IDLETIME is refused for a key that exists", async () => {
  using wire = dial(pair.follower);
  const [, present, absent] = await wire.oneByOne([
    "SET page html",
    "OBJECT IDLETIME page",
    "OBJECT IDLETIME none",
  ]);
  expect(present).toStartWith("-ERR kvnode keeps no access times; ");
  expect(absent).toBe("$-1\r\n");
});

test("TIME differs between the commands of one millisecond", async () => {
  using wire = dial(pair.leader);
  expect(new Set(await wire.pipelined(times(100, () => "TIME"))).size).toBe(100);
});
