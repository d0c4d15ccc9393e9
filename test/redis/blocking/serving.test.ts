/** Blocking commands in a healthy group without FAILOVER_TIMEOUT. */
import { beforeAll, expect, test } from "bun:test";
import type { GroupNode } from "../../support/processes/kvnode-process.ts";
import { dial, redisNodes } from "../nodes.ts";
import { bulk, encode, OK } from "../wire.ts";
import { blockAt, blockedAt, NIL, untilBlocked } from "./blocked.ts";

const { nodes } = redisNodes();
let leader: GroupNode;
let follower: GroupNode;

beforeAll(async () => {
  ({ leader, follower } = await nodes.pair());
});

test("blocked clients are served first come, first served, at any node", async () => {
  using first = await blockAt(follower, "BLPOP fifo 0");
  using second = await blockAt(leader, "BRPOP other fifo 0");
  using third = await blockAt(follower, "BLMPOP 0 1 fifo LEFT COUNT 2");
  using last = await blockAt(leader, "BLPOP fifo 0");
  using wire = dial(follower);
  expect(await wire.oneByOne(["RPUSH fifo a b c d", "EXISTS fifo"])).toEqual([":4\r\n", ":0\r\n"]);
  expect(await first.reply()).toBe(encode("fifo a"));
  expect(await second.reply()).toBe(encode("fifo d"));
  expect(await third.reply()).toBe(`*2\r\n${bulk("fifo")}${encode("b c")}`);
  await wire.ask("RPUSH fifo e");
  expect(await last.reply()).toBe(encode("fifo e"));
});

test("a client is served after the whole request that wrote its key", async () => {
  using wire = dial(leader);
  using blocked = await blockAt(follower, "BLPOP whole 0");
  await wire.pipelined(["MULTI", "RPUSH whole gone", "DEL whole", "EXEC"]);
  await wire.pipelined(["MULTI", "LPUSH whole a", "LPUSH whole b", "EXEC"]);
  expect(await blocked.reply()).toBe(encode("whole b"));
  using scripted = await blockAt(follower, "BLPOP undeclared 0");
  const script = "redis.call('RPUSH', 'undeclared', 'x') return redis.call('LLEN', 'undeclared')";
  expect(await wire.ask(["EVAL", script, "0"])).toBe(":1\r\n");
  expect(await scripted.reply()).toBe(encode("undeclared x"));
});

test("RENAME serves a client, whose move serves the next", async () => {
  using end = await blockAt(leader, "BLPOP third 0");
  using mover = await blockAt(follower, "BLMOVE second third LEFT LEFT 0");
  using wire = dial(leader);
  await wire.oneByOne(["RPUSH first job", "RENAME first second"]);
  expect([await mover.reply(), await end.reply()]).toEqual([bulk("job"), encode("third job")]);
});

test("a key that becomes another type leaves the client blocked", async () => {
  using blocked = await blockAt(follower, "BLPOP changed kept 0");
  using wire = dial(leader);
  await wire.oneByOne(["SADD changed x", "SET changed x"]);
  expect(await wire.ask("BLPOP changed kept 0")).toStartWith("-WRONGTYPE ");
  using mover = await blockAt(follower, "BRPOPLPUSH source changed 0");
  await wire.oneByOne(["RPUSH kept job", "RPUSH source stays"]);
  expect(await blocked.reply()).toBe(encode("kept job"));
  expect(await mover.reply()).toStartWith("-WRONGTYPE ");
  expect(await wire.ask("LLEN source")).toBe(":1\r\n");
});

test("a timeout replies nil as in Redis, and takes nothing later", async () => {
  const lines = ["BLPOP none 0.01", "BLMOVE none to LEFT LEFT 0.01", "BLMPOP 0.01 1 none LEFT"];
  for (const node of [leader, follower]) {
    using wire = dial(node);
    expect(await wire.pipelined(lines)).toEqual([NIL, NIL, NIL]);
    await wire.ask("HELLO 3");
    expect(await wire.pipelined(lines)).toEqual(["_\r\n", "_\r\n", "_\r\n"]);
    await wire.ask("RPUSH none job");
    expect(await wire.ask("BLPOP none 0.001")).toBe(encode("none job"));
  }
});

test("a timeout of years does not end at once", async () => {
  using blocked = await blockAt(follower, "BLPOP years 100000000");
  using wire = dial(follower);
  await wire.oneByOne(["BLPOP none 0.02", "RPUSH years job"]);
  expect(await blocked.reply()).toBe(encode("years job"));
});

test("commands that are pipelined behind a blocked one wait", async () => {
  using blocked = dial(follower);
  const lines = ["SET before 1", "BLPOP piped 0", "SET behind 1", "LLEN piped"];
  await blocked.send(lines.map(encode).join(""));
  expect(await blocked.reply()).toBe(OK);
  await untilBlocked(follower, 1);
  using wire = dial(follower);
  expect(await wire.ask("CLIENT LIST")).toMatch(/flags=b .*cmd=blpop/);
  expect(await wire.oneByOne(["EXISTS behind", "RPUSH piped a b"])).toEqual([":0\r\n", ":2\r\n"]);
  const replies = [await blocked.reply(), await blocked.reply(), await blocked.reply()];
  expect(replies).toEqual([encode("piped a"), OK, ":1\r\n"]);
});

test("a client counts as blocked only once the leader holds it", async () => {
  using reader = dial(follower);
  using wire = dial(follower);
  await wire.ask("XADD pinned 1-0 kind old");
  await untilBlocked(follower, 0);
  leader.kill("SIGSTOP");
  try {
    await reader.send(encode("XREAD BLOCK 0 STREAMS pinned $"));
    await wire.ask("PING");
    expect(await blockedAt(follower)).toBe(0);
  } finally {
    leader.kill("SIGCONT");
  }
  await untilBlocked(follower, 1);
  await wire.oneByOne(["SET pinned text", "DEL pinned", "XADD pinned 2-0 kind new"]);
  expect(await reader.reply()).toContain("new");
});

test("in MULTI and in a script, a blocking command does not wait", async () => {
  using wire = dial(follower);
  expect((await wire.pipelined(["MULTI", "BLPOP none 0", "EXEC"]))[2]).toBe(`*1\r\n${NIL}`);
  expect(await wire.ask(["EVAL", "return redis.call('BLPOP', 'none', 0)", "0"])).toBe("$-1\r\n");
});

test("a client that has disconnected takes nothing", async () => {
  using wire = dial(leader);
  for (const node of [leader, follower]) {
    using gone = await blockAt(node, "BLPOP left 0");
    await gone.send(encode("SET never 1"));
    gone.socket.end();
    expect(await gone.rest()).toBe("");
    expect(await blockedAt(node)).toBe(0);
    const replies = await wire.oneByOne(["RPUSH left job", "LPOP left", "EXISTS never"]);
    expect(replies).toEqual([":1\r\n", bulk("job"), ":0\r\n"]);
  }
});

test("a blocked command is in neither the slow log nor the write metrics", async () => {
  const writes = async () => {
    const text = await (await nodes.open(follower, "GET /metrics")).text();
    return text.split("\n").filter((line) => line.startsWith("kvnode_write"));
  };
  using wire = dial(follower);
  using atLeader = dial(leader);
  await Promise.all([wire.ask("SLOWLOG RESET"), atLeader.ask("SLOWLOG RESET")]);
  const before = await writes();
  expect(await wire.ask("BLPOP unlogged 0.05")).toBe(NIL);
  expect(await writes()).toEqual(before);
  for (const at of [wire, atLeader]) expect(await at.ask("SLOWLOG GET")).not.toContain("unlogged");
});

test("pops of sorted sets wait, and every reader of a stream gets the new entry", async () => {
  using wire = dial(leader);
  await wire.ask("XADD events 1-0 old 1");
  using popper = await blockAt(follower, "BZPOPMIN ranked 0");
  using reader = await blockAt(follower, "XREAD BLOCK 0 STREAMS events $");
  using ahead = await blockAt(follower, "XREAD BLOCK 0 STREAMS events 2-0");
  using other = await blockAt(leader, "XREAD BLOCK 0 STREAMS quiet events 0 1-0");
  await wire.oneByOne(["ZADD ranked 2 b 1 a", "XADD events 2-0 f v", "XADD events 3-0 f v"]);
  const entry = (id: string) =>
    `*1\r\n*2\r\n${bulk("events")}*1\r\n*2\r\n${bulk(id)}${encode("f v")}`;
  expect(await popper.reply()).toBe(encode("ranked a 1"));
  expect([await reader.reply(), await other.reply()]).toEqual([entry("2-0"), entry("2-0")]);
  expect(await ahead.reply()).toBe(entry("3-0"));
  expect(await wire.ask("XREAD BLOCK 1 STREAMS events $")).toBe(NIL);
});
