/** Bursts of expensive requests, large replies, and pipelines that are sent before any is read. */
import { beforeAll, expect, test } from "bun:test";
import { numberInInfo } from "../support/checks/figures.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { byTier } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, redisNodes } from "./nodes.ts";
import { bulk, encode, OK, times, type Wire } from "./wire.ts";

const { nodes } = redisNodes();
const PAGE = "x".repeat(500_000);
const PAGES = 20;
const RUNAWAY = ["EVAL", "while true do end", "0"];
let pair: Record<"leader" | "follower", GroupNode>;

beforeAll(async () => {
  pair = await nodes.pair({ MAX_MEMORY: "256MiB", SCRIPT_TIMEOUT: "150ms" });
  using wire = dial(pair.leader);
  await wire.oneByOne(times(PAGES, () => ["RPUSH", "pages", PAGE]));
});

const figure = async (wire: Wire, name: string) => numberInInfo(await wire.ask("INFO"), name);

function dialMany(node: GroupNode, count: number): Wire[] & Disposable {
  const wires = times(count, () => dial(node));
  const close = () => {
    for (const wire of wires) wire.socket.resetAndDestroy();
  };
  return Object.assign(wires, { [Symbol.dispose]: close });
}

test.each(["leader", "follower"] as const)(
  "at the %s, a cheap script goes before those of clients whose script was stopped",
  async (role) => {
    using slow = dialMany(pair[role], 6);
    using cheap = dial(pair[role]);
    const stopped = await Promise.all(slow.map((wire) => wire.ask(RUNAWAY)));
    expect(stopped.join("")).toContain("Slow scripts wait behind the requests of other clients.");
    const order: string[] = [];
    const asked = slow.map((wire) => wire.ask(RUNAWAY).then(() => order.push("slow")));
    await Promise.race(asked);
    expect(await cheap.ask(["EVAL", "return 1", "0"])).toBe(":1\r\n");
    order.push("cheap");
    await Promise.all(asked);
    expect(order.indexOf("cheap")).toBeLessThan(4);
  },
);

test.each(["leader", "follower"] as const)(
  "at the %s, the reads behind a write are answered one at a time",
  async (role) => {
    using wire = dial(pair[role]);
    const replies = await wire.pipelined(["SET seen 1", ...times(3, () => "LRANGE pages 0 -1")]);
    const length = `*${PAGES}\r\n`.length + PAGES * bulk(PAGE).length;
    expect(replies.map((reply) => reply.length)).toEqual([OK.length, length, length, length]);
  },
);

test("a transaction whose reply can't fit is refused, and applies nothing", async () => {
  using wire = dial(pair.follower);
  const reads = times(2, () => "LRANGE pages 0 -1");
  const replies = await wire.pipelined(["MULTI", "SET refused 1", ...reads, "EXEC"]);
  expect(replies.pop()?.slice(0, 99)).toStartWith("-ERR These values exceed 16 MiB");
  expect(await wire.ask("EXISTS refused")).toBe(":0\r\n");
});

test.each(["leader", "follower"] as const)(
  "a burst of large writes at the %s waits",
  async (role) => {
    using wires = dialMany(pair[role], byTier({ all: 25, long: 50 }));
    const set = ["SET", "page", "x".repeat(900_000)];
    const replies = await Promise.all(wires.map((wire) => wire.pipelined([set, set])));
    expect(new Set(replies.flat())).toEqual(new Set([OK]));
    const multi = ["MULTI", set, set, set, "EXEC"];
    const results = await Promise.all(
      wires.map(async (wire) => (await wire.pipelined(multi)).pop()),
    );
    expect(new Set(results)).toEqual(new Set([`*3\r\n${OK.repeat(3)}`]));
  },
);

test("clients that stall within large commands do not block the others", async () => {
  using stalled = dialMany(pair.leader, 6);
  using wire = dial(pair.leader);
  const set = ["SET", "page", "x".repeat(900_000)];
  for (const each of stalled) await each.send(encode(set).slice(0, 1_000));
  await wire.ask("PING");
  expect(await wire.ask(set)).toBe(OK);
});

test("an endless loop that creates keys is refused when it has used the free memory", async () => {
  using wire = dial(pair.leader);
  const script = "for i = 1, 1e9 do redis.pcall('set', 'endless' .. i, string.rep('x', 200)) end";
  expect(await wire.ask(["EVAL", script, "0"])).toContain("split it, or raise MAX_MEMORY.");
  expect(await wire.ask("EXISTS endless1")).toBe(":0\r\n");
});

test("a queue of runaway scripts is cut short", async () => {
  using wires = dialMany(pair.follower, 40);
  const script = ["EVAL", "while 1 do end", "0"];
  const replies = await Promise.all(wires.map((wire) => wire.ask(script)));
  expect(replies.filter((reply) => reply.startsWith("-TRYAGAIN")).length).toBeGreaterThan(20);
});

test("a pop may return as much as a read", async () => {
  using wire = dial(pair.leader);
  await wire.oneByOne(times(PAGES, () => ["RPUSH", "jobs", PAGE]));
  expect((await wire.ask(`LPOP jobs ${PAGES}`)).slice(0, 40)).toStartWith(`*${PAGES}\r\n`);
});

test("an HTTP batch whose results can't fit is refused", async () => {
  using wire = dial(pair.leader);
  await wire.ask(["SET", "page", PAGE]);
  const body = JSON.stringify({ do: times(50, () => ({ get: "page" })) });
  const answer = await fetch(`${pair.leader.url}/batch`, { method: "POST", body });
  expect(await answer.text()).toContain("These values exceed 20 MiB");
});

test("unread replies make large ones wait and then fail, until their clients leave", async () => {
  using wire = dial(pair.leader);
  const read = async () => (await wire.ask("LRANGE pages 0 -1")).slice(0, 40);
  {
    using deaf = dialMany(pair.leader, 8);
    for (const each of deaf) {
      each.socket.pause();
      await each.send(encode("LRANGE pages 0 -1").repeat(3));
    }
    const isRefused = async () => (await read()).startsWith("-TRYAGAIN Large replies");
    await waitUntil(isRefused, { what: "a refusal" });
    expect(await wire.ask("INCR served")).toBe(":1\r\n");
  }
  await waitUntil(async () => (await read()).startsWith(`*${PAGES}`), { what: "the reply" });
});

test("of the commands that a client left behind, only the writes run", async () => {
  using wire = dial(pair.leader);
  await wire.ask(["SET", "page", PAGE]);
  const hitsBefore = await figure(wire, "keyspace_hits");
  {
    using gone = dialMany(pair.leader, 1);
    gone[0]?.socket.pause();
    const script = encode(["EVAL", "redis.call('rename', 'written', 'left')", "0"]);
    await gone[0]?.send(encode("GET page").repeat(1_000) + encode("SET written 1") + script);
    const hasBegun = async () => (await figure(wire, "keyspace_hits")) > hitsBefore;
    await waitUntil(hasBegun, { what: "the first read" });
  }
  await waitUntil(async () => (await wire.ask("EXISTS left")) === ":1\r\n", { what: "the write" });
  expect((await figure(wire, "keyspace_hits")) - hitsBefore).toBeLessThan(200);
});

test("a pipeline that does not fit is applied up to a point, and the rest is refused", async () => {
  using wire = dial(pair.leader);
  using other = dial(pair.leader);
  const count = 2_500;
  wire.socket.pause();
  await wire.send((encode(["ECHO", "v".repeat(20_000)]) + encode("INCR sent")).repeat(count));
  wire.socket.resume();
  const replies = await wire.rest();
  const refusalsAt = replies.indexOf("-ERR The pipeline does not fit");
  const refusals = replies.slice(refusalsAt).trimEnd().split("\r\n");
  const answered = replies.slice(0, refusalsAt).match(/^[$:]\d+\r$/gm) ?? [];
  expect(new Set(refusals).size).toBe(1);
  expect(answered.length + refusals.length).toBe(2 * count);
  expect(await other.ask("GET sent")).toBe(bulk(String(Math.floor(answered.length / 2))));
});

test("input of too many waiting connections is refused, and small commands still run", async () => {
  using other = dial(pair.leader);
  using wires = dialMany(pair.leader, 600);
  const until = (name: string, least: number) =>
    waitUntil(async () => (await figure(other, name)) >= least, { what: name });
  const receivedBytes = await figure(other, "total_net_input_bytes");
  for (const wire of wires) await wire.send(encode("BLPOP gate 0"));
  await until("blocked_clients", wires.length);
  const pipeline = ["INCR passed", ...times(12, () => ["ECHO", "v".repeat(10_000)]), "QUIT"];
  const text = pipeline.map((line) => encode(line)).join("");
  for (const wire of wires) await wire.send(text);
  await until("total_net_input_bytes", receivedBytes + wires.length * text.length);
  await other.oneByOne(times(wires.length / 100, () => `RPUSH gate${" open".repeat(100)}`));
  const replies = await Promise.all(wires.map((wire) => wire.rest()));
  const passed = replies.filter((reply) => reply.endsWith(OK)).length;
  expect(passed).toBeWithin(450, 520);
  const refused = replies.filter((reply) => /open\r\n-TRYAGAIN.*did not run.\r\n$/.test(reply));
  expect(refused.length).toBe(wires.length - passed);
  expect(await other.ask("GET passed")).toBe(bulk(`${passed}`));
});

test("the waiting scripts of clients that have stopped sending do not all run", async () => {
  using wires = dialMany(pair.leader, 16);
  const replies = wires.map((wire) => wire.ask(RUNAWAY));
  await Promise.race(replies);
  for (const wire of wires) wire.socket.end();
  expect((await Promise.all(replies)).join("")).toContain("the following ones did not run");
});

test("a follower withdraws the forwarded scripts of clients that have left", async () => {
  using wires = dialMany(pair.follower, 24);
  // The scripts differ, so the leader can't tell from one that the next is slow too.
  const runaway = (at: number) => ["EVAL", `while ${at} do end`, "0"];
  for (const [at, wire] of wires.entries()) await wire.send(encode(runaway(at)));
  for (const wire of wires) wire.socket.end();
  const replies = await Promise.all(wires.map((wire) => wire.rest()));
  const ran = replies.filter((reply) => reply.includes("SCRIPT_TIMEOUT"));
  expect(ran.length).toBeWithin(1, wires.length - 4);
});

test("a command that has waited long for memory runs only if its client is there", async () => {
  const { leader } = pair;
  using other = dial(leader);
  // Each reserves the whole input share, until it has been too slow for 2 s.
  using slow = dialMany(leader, 2);
  using late = dialMany(leader, 2);
  for (const wire of slow) wire.socket.write(`*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$5000000\r\n${PAGE}`);
  await other.oneByOne(["PING", "PING"]);
  const replies = late.map((wire, at) => wire.ask(["SET", `late${at}`, PAGE.repeat(2)]));
  late[1]?.socket.end();
  expect(await Promise.all(replies)).toEqual([OK, expect.stringContaining("did not run")]);
  expect(await other.ask("EXISTS late1")).toBe(":0\r\n");
});
