/** Clients that send too much, read too little, or disconnect. */
import { beforeAll, expect, test } from "bun:test";
import type { GroupNode } from "../support/kvnode-process.ts";
import { waitUntil } from "../support/wait-until.ts";
import { dial, portOf, redisNodes } from "./nodes.ts";
import { bulk, encode, OK, times, type Wire } from "./wire.ts";

const { nodes } = redisNodes();
const MIB = 2 ** 20;
const LARGE = "x".repeat(MIB - 2);
let leader: GroupNode;
let follower: GroupNode;

beforeAll(async () => {
  // A node sends no pings while it applies a huge command. On a busy machine that can outlast the
  // 3 s after which its peer drops the link, which would fail a write that waits for a quorum.
  ({ leader, follower } = await nodes.pair({ WRITE_QUORUM: "0" }));
});

async function figure(wire: Wire, name: string): Promise<number> {
  return Number((await wire.ask("INFO")).match(`${name}:(\\d+)`)?.[1]);
}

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
  expect(await wire.ask(["SET", "large", LARGE.repeat(9)])).toMatch(/^-ERR .*in parts/);
  expect(await wire.ask(`MGET${" large".repeat(99)}`)).toMatch(/^-ERR .*80 MiB/);
  const failing = await wire.pipelined(["MULTI", ...times(99, () => "APPEND large x"), "EXEC"]);
  expect(failing.pop()?.slice(0, 99)).toMatch(/^-ERR .*80 MiB/);
  const queued = await wire.pipelined(["MULTI", ...times(6, () => ["SET", "q", LARGE]), "EXEC"]);
  expect(queued.pop()).toStartWith("-EXECABORT");
  for (const key of ["", "\xff", "k".repeat(1_025)]) {
    expect(await wire.ask(["SET", key, "v"])).toStartWith("-ERR The key ");
  }
  expect(await wire.ask("MGET q large")).toBe(`*2\r\n$-1\r\n${bulk(LARGE)}`);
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
