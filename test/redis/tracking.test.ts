/** Client-side caching on real nodes. A script's expected output is also checked against Redis. */
import { beforeAll, describe, expect, test } from "bun:test";
import { numberInInfo } from "../support/checks/figures.ts";
import { freePort } from "../support/processes/free-port.ts";
import { type GroupNode, runKvnode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, hasRedis, portOf, redisNodes } from "./nodes.ts";
import { bulk, encode, type Line, OK, times, Wire } from "./wire.ts";

const { nodes, directory } = redisNodes();

const redisPort = freePort();
const NULL = "_\r\n";
const HEAD = `>2\r\n${bulk("invalidate")}`;
const FLUSH = HEAD + NULL;
const pushOf = (...keys: string[]) => HEAD + encode(keys);
let pair: Record<"leader" | "follower", GroupNode>;

beforeAll(async () => {
  const redis = hasRedis() && nodes.redisServer(redisPort, directory());
  [pair] = await Promise.all([nodes.pair({ PENDING_BYTES: "4MiB" }), redis]);
  await nodes.upgraded(pair.leader, pair.follower);
});

async function track(port: number, options = "", ...first: Line[]): Promise<Wire> {
  const wire = new Wire(port);
  wire.socket.setTimeout(20_000, () => wire.socket.destroy());
  const lines = [...first, "HELLO 3", `CLIENT TRACKING ON ${options}`.trim()];
  expect((await wire.pipelined(lines)).at(-1)).toBe(OK);
  return wire;
}

/** Invalidations keep the order of their writes, so this also shows that there are no others. */
async function expectPushes(wire: Wire, keys: string): Promise<void> {
  for (const key of keys.split(" ")) expect(await wire.reply()).toBe(pushOf(key));
}

async function fieldOf(node: GroupNode, name: string): Promise<number> {
  using wire = dial(node);
  return numberInInfo(await wire.ask("INFO"), name);
}

test.if(hasRedis())("the commands have the replies and errors of Redis", async () => {
  const options = `ON; ON BCAST; OFF; ON BCAST; ON BCAST PREFIX a; ON; OFF PREFIX a; ON PREFIX a;
    MAYBE; ON BCAST PREFIX b PREFIX a NOLOOP; ON BCAST PREFIX c PREFIX bb; ON X;
    ON BCAST PREFIX d PREFIX de; ON BCAST; OFF; ON BCAST OPTIN; ON OPTIN OPTOUT; ON OPTIN;
    ON OPTOUT; ON NOLOOP; ON OPTOUT; ON OPTIN; ON PREFIX; ON REDIRECT x; ON REDIRECT 0;
    ON REDIRECT; ON OPTOUT REDIRECT ID; ON REDIRECT ID REDIRECT ID`;
  const after = ["TRACKINGINFO", "GETREDIR", "CACHING YES", "CACHING no", "CACHING x", "INFO"];
  const lines = options
    .split(/;\s+/)
    .flatMap((one) => [
      ...[`TRACKING ${one}`, ...after, "TRACKINGINFO"].map((line) => `CLIENT ${line}`),
      "PING",
    ]);
  async function play(port: number, protocol: number) {
    using wire = new Wire(port);
    const id = (await wire.ask("CLIENT ID")).slice(1, -2);
    await wire.ask(`HELLO ${protocol}`);
    const all = [...lines, "RESET", "CLIENT TRACKINGINFO"];
    const replies = await wire.oneByOne(all.map((line) => line.replace(/\bID\b/g, id)));
    const shown = (reply = "") => reply.match(/ (flags|redir)=\S+/g)?.join() ?? reply;
    const own = new RegExp(`(?<=[:=])${id}\\b`);
    return all.map((line, at) => `${line}: ${shown(replies[at]).replace(own, "ID")}`);
  }
  for (const protocol of [2, 3]) {
    expect(await play(portOf(pair.follower), protocol)).toEqual(await play(redisPort, protocol));
  }
});

describe.each(["Redis", "leader", "follower"] as const)("at %s", (place) => {
  const check = test.if(place !== "Redis" || hasRedis());
  const port = () => (place === "Redis" ? redisPort : portOf(pair[place]));
  async function openWriter(): Promise<Wire> {
    const wire = new Wire(place === "Redis" ? redisPort : portOf(pair.follower));
    await wire.ask("FLUSHALL");
    return wire;
  }

  check("each kind of read is invalidated once, by each kind of change", async () => {
    using writer = await openWriter();
    await writer.oneByOne(["HSET h f 1", "SET from 1", "SET ttl 1", "RPUSH l 1 2", "SET kept 1"]);
    using wire = await track(port());
    await wire.pipelined(["GET \xff", "HGET h f", "MGET from to", "LLEN l", "GET ttl", "GET kept"]);
    await wire.oneByOne(["MULTI", "ZUNION 2 y z", "SELECT 3", "XREAD STREAMS x 0", "EXEC"]);
    await wire.oneByOne([["EVAL", "return redis.call('GET', KEYS[1])", "1", "lua"], "WATCH w"]);
    await writer.oneByOne(["SET w 1", "SETNX kept 2", "SET \xff 1", "SET \xff 2", "HSET h g 1"]);
    await writer.oneByOne(["LPOP l", "ZADD z 1 a", "SELECT 3", "XADD x * f 1"]);
    await writer.oneByOne([["EVAL", "redis.call('SET', 'lua', 1)", "0"], "SELECT 0"]);
    await expectPushes(wire, "\xff h l z x lua");
    await writer.ask("RENAME from to");
    expect([await wire.reply(), await wire.reply()].sort()).toEqual([pushOf("to"), pushOf("from")]);
    await writer.ask("PEXPIRE ttl 300");
    await expectPushes(wire, "ttl");
    await wire.oneByOne(["SELECT 0", "GET ttl"]);
    await expectPushes(wire, "ttl");
    await writer.ask("FLUSHALL");
    expect([await wire.reply(), await wire.ask("GET a")]).toEqual([FLUSH, NULL]);
    await writer.oneByOne(["MULTI", "FLUSHDB", "EXEC"]);
    expect(await wire.reply()).toBe(FLUSH);
  });

  check.each([
    ["OPTIN", "YES", "b d e g end"],
    ["OPTOUT", "NO", "a c f h"],
  ])("with %s, CLIENT CACHING applies to one command or transaction", async (mode, word, keys) => {
    const caching = `CLIENT CACHING ${word}`;
    const lines = ["GET a", caching, "GET b", "GET c", caching, "MULTI", "GET d", "GET e", "EXEC"];
    lines.push("MULTI", "GET f", caching, "GET g", "EXEC", caching, "NONSENSE", "GET h");
    for (const send of ["pipelined", "oneByOne"] as const) {
      using writer = await openWriter();
      using wire = await track(port(), mode);
      await wire[send]([...lines, caching, "GET end"]);
      await writer.oneByOne([..."abcdefgh", "end"].map((key) => `SET ${key} 1`));
      await expectPushes(wire, keys);
    }
  });

  check("CLIENT CACHING NO does not cover a second GET of the same pipeline", async () => {
    using writer = await openWriter();
    using wire = await track(port(), "OPTOUT");
    await writer.ask("MSET counter 1 price old");
    await wire.pipelined(["CLIENT CACHING NO", "GET counter", "GET price"]);
    await writer.oneByOne(["SET counter 2", "SET price new"]);
    await expectPushes(wire, "price");
  });

  check("BCAST reports prefixes, and NOLOOP leaves out the client's own writes", async () => {
    using writer = await openWriter();
    using wire = await track(port(), "BCAST PREFIX a: PREFIX b NOLOOP");
    using plain = await track(port(), "NOLOOP");
    await plain.oneByOne(["MGET own other", "SET own 1"]);
    await wire.oneByOne(["SET a:own 1", "HSET b f 1"]);
    await writer.oneByOne(["SET other 1", "MSET a 1 a:1 1 a:2 1"]);
    expect(await wire.reply()).toBe(pushOf("a:1", "a:2"));
    await writer.ask("DEL b");
    await expectPushes(wire, "b");
    await expectPushes(plain, "other");
  });

  check("REDIRECT reaches a RESP2 subscriber, and reports when that is gone", async () => {
    using writer = await openWriter();
    using target = new Wire(port());
    const id = (await target.ask("CLIENT ID")).slice(1, -2);
    await target.ask("SUBSCRIBE __redis__:invalidate");
    using wire = await track(port(), `REDIRECT ${id}`);
    const message = `*3\r\n${bulk("message")}${bulk("__redis__:invalidate")}`;
    await wire.ask("GET a");
    await writer.ask("SET a 1");
    expect(await target.reply()).toBe(message + encode("a"));
    await wire.ask("GET a");
    expect(await target.ask("QUIT")).toBe(OK);
    await target.rest();
    await writer.ask("SET a 2");
    expect(await wire.reply()).toBe(`>2\r\n${bulk("tracking-redir-broken")}:${id}\r\n`);
    expect(await wire.ask("CLIENT INFO")).toContain("flags=tR");
  });
});

test("HTTP writes, a prefix delete and a script's undeclared keys are covered", async () => {
  using wire = await track(portOf(pair.follower));
  await wire.pipelined(["GET http", ["EVAL_RO", "return redis.call('GET', 'found')", "0"]]);
  for (const key of ["http", "found"]) {
    await nodes.ask(pair.leader, `PUT /kv/${key}`, { body: { value: 1 } });
  }
  await expectPushes(wire, "http found");
  await nodes.ask(pair.leader, "DELETE /kv?prefix=http");
  expect(await wire.reply()).toBe(FLUSH);
});

test.each(["", "BCAST PREFIX race"])("an invalidation follows its reply: %s", async (mode) => {
  using wire = await track(portOf(pair.follower), mode);
  // They are one transaction, whose write is announced before it commits.
  const [read, written] = await wire.pipelined(["GET race", "SET race 1"]);
  expect([read?.[0] === ">", written]).toEqual([false, OK]);
  await expectPushes(wire, "race");
});

test("a blocked read delays no invalidation, and is followed by it again", async () => {
  using wire = await track(portOf(pair.follower));
  using writer = dial(pair.leader);
  await wire.ask("XLEN stream");
  await wire.send(encode("XREAD BLOCK 0 STREAMS stream 5"));
  await waitUntil(() => fieldOf(pair.follower, "blocked_clients"));
  await writer.ask("XADD stream 1 f 1");
  await expectPushes(wire, "stream");
  await writer.ask("XADD stream 6 f 1");
  let reply = await wire.reply();
  // The second change may be announced before its reply too.
  if (reply === pushOf("stream")) reply = await wire.reply();
  expect(reply).toContain("6-0");
  await expectPushes(wire, "stream");
});

test("a RESP2 client is closed when an invalidation finds its target gone", async () => {
  using target = dial(pair.follower);
  using wire = dial(pair.follower);
  const id = (await target.ask("CLIENT ID")).slice(1, -2);
  await wire.oneByOne([`CLIENT TRACKING ON REDIRECT ${id}`, "GET lost"]);
  await target.ask("QUIT");
  await target.rest();
  await nodes.ask(pair.leader, "PUT /kv/lost", { body: { value: 1 } });
  expect(await wire.rest()).toBe("");
});

test("a full table invalidates its oldest keys, and is emptied after the last client", async () => {
  {
    using wire = await track(portOf(pair.follower));
    const keys = times(12_000, (index) => `many${index}`);
    expect(await wire.ask(["EXISTS", ...keys])).toBe(":0\r\n");
    const kept = await fieldOf(pair.follower, "tracking_total_keys");
    expect(kept).toBeWithin(5_000, 10_000);
    expect(await wire.reply()).toBe(pushOf(...keys.slice(0, -kept)));
    using greedy = await track(portOf(pair.follower));
    await greedy.send(encode(["EXISTS", ...keys, ...keys.map((key) => `other-${key}`)]));
    for (const reply of [FLUSH, ":0\r\n", FLUSH]) expect(await greedy.reply()).toBe(reply);
  }
  await waitUntil(async () => (await fieldOf(pair.follower, "tracking_total_keys")) === 0);
});

test("an expired field, a restore and an eviction invalidate their key", async () => {
  const node = await nodes.alone({ EVICTION: "lru", MAX_MEMORY: "128MiB" });
  const where = [`${directory()}/backup`, "--node", node.url];
  using wire = await track(portOf(node), "", "HSET h stays 1", "HSETEX h PX 500 FIELDS 1 goes 1");
  using writer = dial(node);
  await wire.ask("HLEN h");
  await expectPushes(wire, "h");
  expect(await runKvnode(["backup", ...where])).toMatchObject({ code: 0 });
  await wire.oneByOne(["DEL h", "EXISTS h"]);
  expect(await runKvnode(["restore", ...where])).toMatchObject({ code: 0 });
  await expectPushes(wire, "h");
  expect(await wire.ask("HLEN h")).toBe(":1\r\n");
  let isPushed = false;
  const pushed = expectPushes(wire, "h").finally(() => (isPushed = true));
  for (let at = 0; !isPushed; at++) await writer.ask(`SETRANGE filler${at} 500000 x`);
  await pushed;
  expect(await writer.ask("EXISTS h")).toBe(":0\r\n");
});

test("a token sees only its own keys, and loses its connection when it is revoked", async () => {
  const { credentials } = nodes;
  const node = await nodes.alone(credentials.access);
  const [app, write] = [`AUTH ${credentials.tokens.app}`, `AUTH ${credentials.tokens.write}`];
  using wire = await track(portOf(node), "BCAST", app);
  using reader = await track(portOf(node), "", app);
  using other = await track(portOf(node), "", write);
  const id = (await other.ask("CLIENT ID")).slice(1, -2);
  expect(await wire.ask(`CLIENT TRACKING ON BCAST REDIRECT ${id}`)).toContain("does not exist");
  expect(await reader.ask("ZUNION 1 secret")).toStartWith("-NOPERM");
  await reader.ask("GET app/1");
  await nodes.ask(node, "DELETE /kv?prefix=secret", { as: "write" });
  await other.ask("MSET secret 1 app/1 1");
  for (const one of [wire, reader]) await expectPushes(one, "app/1");
  credentials.admit(["write"]);
  node.kill("SIGHUP");
  expect(await wire.rest()).toBe("");
});
