/** Clients that send too much, read too little, or disconnect. */
import { beforeAll, expect, test } from "bun:test";
import { join } from "node:path";
import { numberInInfo } from "../support/checks/figures.ts";
import { type GroupNode, runKvnode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, portOf, redisNodes } from "./nodes.ts";
import { bulk, encode, OK, times, type Wire } from "./wire.ts";

const { nodes, directory } = redisNodes();
const MIB = 2 ** 20;
const LARGE = "x".repeat(MIB);
const LIMITS = { MAX_VALUE_BYTES: "1MiB", MAX_MEMORY: "320MiB" };
let leader: GroupNode;
let follower: GroupNode;

beforeAll(async () => {
  // A node sends no pings while it applies a huge command. On a busy machine that can outlast the
  // 3 s after which its peer drops the link, which would fail a write that waits for a quorum.
  ({ leader, follower } = await nodes.pair({ WRITE_QUORUM: "0", ...LIMITS }));
});

const figure = async (wire: Wire, name: string) => numberInInfo(await wire.ask("INFO"), name);

test("a pipeline of 1,000 commands is answered in order, even after a half-close", async () => {
  using wire = dial(follower);
  wire.socket.end(encode("INCR piped").repeat(1_000));
  expect(await wire.rest()).toBe(times(1_000, (index) => `:${index + 1}\r\n`).join(""));
});

test("oversized commands are rejected, and the connection stays usable", async () => {
  using wire = dial(follower);
  expect(await wire.ask(["SET", "large", LARGE])).toBe(OK);
  expect(await wire.ask(["SET", "large", `${LARGE}x`])).toMatch(/^-ERR .*MAX_VALUE_BYTES/);
  expect(await wire.ask("APPEND large x")).toMatch(/^-ERR .*MAX_VALUE_BYTES/);
  expect(await wire.ask(["SET", "large", LARGE.repeat(21)])).toMatch(/^-ERR .*in parts/);
  expect(await wire.ask(`MGET${" large".repeat(99)}`)).toMatch(/^-ERR .*20 MiB/);
  const queued = await wire.pipelined(["MULTI", ...times(21, () => ["SET", "q", LARGE]), "EXEC"]);
  expect(queued.pop()).toStartWith("-EXECABORT");
  expect(await wire.ask("MGET q large")).toBe(`*2\r\n$-1\r\n${bulk(LARGE)}`);
});

test("the arguments of a command or MULTI are limited by the memory", async () => {
  using wire = dial(follower);
  const half = ["SREM", ...times(100_000, () => "m")];
  const refusal = /^-ERR .* 200002 arguments, and the limit is 196608;/;
  expect(await wire.ask(half)).toBe(":0\r\n");
  expect(await wire.ask([...half, ...half])).toMatch(refusal);
  const [, , second, exec] = await wire.pipelined(["MULTI", half, half, "EXEC"]);
  expect(second).toMatch(refusal);
  expect(exec).toStartWith("-EXECABORT");
});

const OVER = `${LARGE}x`;

test.each([
  ["SET", ["over", OVER]],
  ["APPEND", ["full", "x"]],
  ["SETRANGE", ["over", String(MIB), "x"]],
  ["HSET", ["over", "field", OVER]],
  ["XADD", ["over", "*", "f", LARGE]],
])("%s beyond a limit fails a whole script or MULTI, but not a pipeline", async (name, args) => {
  using wire = dial(follower);
  const [command, count] = [[name, ...args], `INCR ${name}`];
  const error = expect.stringMatching(
    /^-ERR string exceeds .* A value of 1048577 bytes .* 1048576;/,
  );
  await wire.ask(`SETRANGE full ${MIB - 1} x`);
  const script = "redis.call('INCR', KEYS[1]) pcall(redis.pcall, unpack(ARGV))";
  expect(await wire.ask(["EVAL", script, "1", name, ...command])).toEqual(error);
  const queued = await wire.pipelined(["MULTI", count, command, "SELECT 1", "EXEC"]);
  expect(queued.pop()).toEqual(error);
  expect(await wire.pipelined([count, command, count])).toEqual([":1\r\n", error, ":2\r\n"]);
});

test("a key may expire at the end of the year 9999", async () => {
  using wire = dial(follower);
  expect(await wire.ask("SET far 1 EXAT 253402300799")).toBe(OK);
  expect(Number((await wire.ask("EXPIRETIME far")).slice(1))).toBeCloseTo(253402300799, -2);
});

test("values and members at the limit survive a backup and an export", async () => {
  const node = await nodes.alone({ MAX_VALUE_BYTES: "2MiB" });
  using wire = dial(node);
  const [zeros = "", binary = "", quotes = ""] = [...'\0\xff"'].map((one) => one.repeat(2 * MIB));
  const writes = [
    ["MSET", "z", zeros, "q", quotes],
    ["HMSET", "h", binary, zeros],
  ];
  await wire.ask(`SET farthest 1 EXAT ${Date.now()}`);
  expect(await wire.oneByOne([...writes, "SET far 1 EXAT 253402300799"])).toEqual([OK, OK, OK]);
  const expected = `*2\r\n${bulk(zeros)}${bulk(quotes)}*2\r\n${bulk(binary)}${bulk(zeros)}`;
  for (const commands of [
    ["backup", "restore"],
    ["export", "import"],
  ]) {
    const file = join(directory(), "copy.jsonl");
    for (const [at, command] of commands.entries()) {
      if (at === 1) await wire.ask("FLUSHALL");
      expect(await runKvnode([command, file, "--node", node.url])).toMatchObject({ code: 0 });
    }
    expect((await wire.oneByOne(["MGET z q", "HGETALL h"])).join("") === expected).toBe(true);
    expect(Number((await wire.ask("EXPIRETIME far")).slice(1))).toBeCloseTo(253402300799, -3);
  }
});

test("a MULTI of very long decimals is rejected entirely", async () => {
  using wire = dial(follower);
  const sums = times(300, () => "INCRBYFLOAT vast 1e4000");
  const replies = await wire.pipelined(["MULTI", ...sums, "EXEC"]);
  expect(replies.pop()?.slice(0, 99)).toMatch(/^-ERR .*add fewer at once/);
  expect(await wire.ask("EXISTS vast")).toBe(":0\r\n");
  expect(await wire.ask("INCRBYFLOAT vast 1e9999")).toBe("-ERR value is not a valid float\r\n");
});

test("an MSET and a MULTI of 20,000 keys are applied, and can be overwritten", async () => {
  using wire = dial(follower);
  const keys = times(20_000, (index) => `many${index}`);
  expect(await wire.ask(["MSET", ...keys.flatMap((key) => [key, "1"])])).toBe(OK);
  const replies = await wire.pipelined(["MULTI", ...keys.map((key) => `INCR ${key}`), "EXEC"]);
  expect(replies.pop()).toBe(`*20000\r\n${":2\r\n".repeat(20_000)}`);
  expect(new Set(await wire.pipelined(keys.map((key) => `SET ${key} 3`)))).toEqual(new Set([OK]));
  const digestOf = async (node: GroupNode) => (await nodes.ask(node, "GET /digest")).body.digest;
  const digest = await digestOf(leader);
  await waitUntil(async () => (await digestOf(follower)) === digest, { what: "equal replicas" });
  expect(await wire.ask(["DEL", ...keys])).toBe(":20000\r\n");
});

test("a client may send everything before it reads", async () => {
  using wire = dial(leader);
  const word = "\xc3\xa9".repeat(5_000);
  wire.socket.pause();
  await wire.send(`${encode(["ECHO", word]).repeat(2_000)}QUIT\r\n`);
  wire.socket.resume();
  expect((await wire.rest()) === bulk(word).repeat(2_000) + OK).toBe(true);
});

test("a client that never reads uses limited memory and blocks no other client", async () => {
  const node = await nodes.alone({ MAX_MEMORY: "256MiB" });
  using deaf = dial(node);
  using other = dial(node);
  await other.ask(["SET", "large", LARGE]);
  const before = await figure(other, "used_memory");
  deaf.socket.pause();
  void deaf.send(encode("GET large").repeat(2 * MIB));
  expect((await other.oneByOne(times(500, () => "INCR served"))).pop()).toBe(":500\r\n");
  expect(await figure(other, "total_commands_processed")).toBeWithin(504, 600);
  expect((await figure(other, "used_memory")) - before).toBeLessThan(100 * MIB);
  node.kill("SIGTERM");
  expect((await node.finished).code).toBe(0);
});

test.each(["POST", "PUT"])("a web page can't write with %s", async (method) => {
  using page = dial(leader);
  using wire = dial(leader);
  await page.send(`${method} / HTTP/1.1\r\nHost: localhost\r\n\r\nSET page 1\r\n`);
  await page.rest();
  expect(await wire.ask("EXISTS page")).toBe(":0\r\n");
});

test("extra clients are rejected until one disconnects, even from an endless WAIT", async () => {
  const node = await nodes.alone({ MAX_CONNECTIONS: "16" });
  const wires = times(16, () => dial(node));
  for (const wire of wires) expect(await wire.ask("PING")).toBe("+PONG\r\n");
  expect(await dial(node).rest()).toBe("-ERR max number of clients reached\r\n");
  const { text } = await nodes.ask(node, "GET /metrics");
  expect<unknown>(text.match(/(?<=^kvnode_redis_).*/gm)).toEqual([
    ...["connections 16", "connections_refused_total 1", "commands_total 16", "pending_bytes 0"],
    "subscribers_dropped_total 0",
  ]);
  wires[0]?.socket.end("WAIT 9 0\r\n");
  await waitUntil(async () => (await dial(node).ask("PING")) === "+PONG\r\n", { what: "room" });
});

test("the node exits with a clear message if the port is in use", async () => {
  const { code, stderr } = await nodes.start({ REDIS_PORT: String(portOf(leader)) }).finished;
  expect(stderr).toContain("choose another REDIS_PORT");
  expect(code).toBe(2);
});

test("XREADGROUP without COUNT delivers a long backlog whole", async () => {
  using wire = dial(leader);
  const fill = "for i = 1, 100001 do redis.call('XADD', KEYS[1], i, 'f', '') end";
  await wire.oneByOne([["EVAL", fill, "1", "backlog"], "XGROUP CREATE backlog g 0"]);
  const reply = await wire.ask("XREADGROUP GROUP g c NOACK STREAMS backlog >");
  expect(reply.slice(0, 40)).toStartWith(`*1\r\n*2\r\n${bulk("backlog")}*100001\r\n`);
  await wire.ask("DEL backlog");
});
