/**
 * The slow log, `GET /clients` and `GET /events` on real nodes. A threshold of 0 logs every
 * request. The exact length of each wait is tested in test/unit/core/routing/timing.test.ts.
 */
import { beforeAll, beforeEach, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { SlowRequest } from "#core/contracts/api/answers.ts";
import type { ClientList, RecentEvent } from "#server/contracts/activity.ts";
import { connect } from "#tools/client/connect.ts";
import { freePort } from "../support/processes/free-port.ts";
import { type GroupNode, runKvnode, startKvnode } from "../support/processes/kvnode-process.ts";
import { hasLinux } from "../support/runner/needs.ts";
import { FULL_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, loggedIn, redisNodes } from "./nodes.ts";
import { bulk, OK } from "./wire.ts";

const { nodes, directory } = redisNodes();
const { tokens, env: secured } = nodes.credentials;
const as = "admin";
const DELAY_MS = 30;
let leader: GroupNode;
let follower: GroupNode;

beforeAll(async () => {
  const { TOKENS_FILE = "", PEER_SECRET = "" } = secured;
  const env = { TOKENS_FILE, PEER_SECRET, SLOWLOG_THRESHOLD: "0", MIN_DELAY: `${DELAY_MS}ms` };
  ({ leader, follower } = await nodes.pair(env));
});

beforeEach(async () => {
  for (const node of [leader, follower]) await nodes.ask(node, "DELETE /slowlog", { as });
});

const dialAdmin = (node: GroupNode) => loggedIn(dial(node), tokens.admin);

/** Oldest first. */
async function slowAt(node: GroupNode): Promise<SlowRequest[]> {
  return (await nodes.ask(node, "GET /slowlog", { as })).body.requests.toReversed();
}

function waitsOf(request: SlowRequest | undefined): string[] {
  const waits = ["queueMs", "followersMs", "leaderMs"] as const;
  return waits.filter((wait) => request?.[wait] !== 0);
}

async function clientsAt(node: GroupNode, query = ""): Promise<ClientList> {
  return (await nodes.ask(node, `GET /clients${query}`, { as })).body;
}

test("the slow log has the keys and waits of both protocols, but no values or tokens", async () => {
  using wire = await dialAdmin(leader);
  await wire.oneByOne(["CLIENT SETNAME web", "SET a hidden", "GET a", "hidden"]);
  await wire.pipelined(["SET b hidden", "SET c hidden"]);
  await wire.oneByOne(["MULTI", "SET d hidden", "EXEC", "INCR a"]);
  await nodes.ask(leader, "PUT /kv/app/e", { as: "app", body: { value: "hidden" } });
  await nodes.ask(leader, "POST /batch", { as, body: { do: [{ put: "f", value: "hidden" }] } });
  await nodes.ask(leader, "GET /kv/a?level=linearizable", { as });
  const requests = await slowAt(leader);
  const shown = requests.map((request) => {
    const { operation, keys, clientName, outcome } = request;
    // Several operations wait for the next turn if the node has used up its slice of this one.
    const waits = waitsOf(keys.length > 1 ? { ...request, queueMs: 0 } : request);
    return [operation, ...keys, clientName, outcome, ...waits].join(" ");
  });
  expect(shown).toEqual([
    ...["CLIENT SETNAME web ok", "SET a web ok followersMs", "GET a web ok"],
    ...["PIPELINE b c web ok followersMs", "MULTI web ok", "SET d web ok"],
    ...["EXEC d web ok followersMs", "INCR a web ERR followersMs"],
    ...["PUT /kv app/e app ok followersMs", "POST /batch f admin ok followersMs"],
    "GET /kv a admin ok followersMs",
  ]);
  expect(requests[1]?.totalMs).toBeGreaterThanOrEqual(DELAY_MS);
  for (const { client, totalMs, queueMs, diskMs, followersMs, leaderMs, otherMs } of requests) {
    expect(client).toMatch(/^127\.0\.0\.1:\d+$/);
    expect(queueMs + diskMs + followersMs + leaderMs + otherMs).toBeCloseTo(totalMs, 1);
  }
  expect(JSON.stringify(requests)).not.toMatch(/hidden|kvn_/);
});

test("a failed HTTP request is logged with its error code", async () => {
  await nodes.ask(leader, "GET /kv/absent", { as });
  const [request] = await waitUntil(
    async () => ((await slowAt(leader)).length > 0 ? slowAt(leader) : undefined),
    { what: "the entry" },
  );
  expect(request).toMatchObject({ protocol: "http", keys: ["absent"], outcome: "not_found" });
});

test("a follower logs its waits for the leader, and the leader logs the details", async () => {
  using wire = await dialAdmin(follower);
  await wire.oneByOne(["SET far 1", "GET far"]);
  await nodes.ask(follower, "GET /kv/far?level=linearizable", { as });
  expect((await slowAt(follower)).map(waitsOf)).toEqual(Array(3).fill(["leaderMs"]));
  const [forwarded] = await slowAt(leader);
  expect(forwarded).toMatchObject({ protocol: "forwarded", operation: "put", keys: ["far"] });
  expect([forwarded?.clientName, ...waitsOf(forwarded)]).toEqual(["follower", "followersMs"]);
});

test("requests that are slow on purpose are left out", async () => {
  using wire = await dialAdmin(leader);
  await wire.oneByOne(["WAIT 5 20", "AUTH wrong"]);
  for (const path of ["/kv/absent?wait=20ms", "/watch", "/backup"]) {
    await nodes.ask(leader, `GET ${path}`, { as });
  }
  await nodes.ask(leader, "GET /kv/a", { headers: { authorization: "Bearer wrong" } });
  expect(await slowAt(leader)).toEqual([]);
});

test("a request below the threshold is not logged", async () => {
  const node = await nodes.alone({ SLOWLOG_THRESHOLD: "1h" });
  using wire = dial(node);
  await nodes.ask(node, "PUT /kv/a", { body: { value: 1 } });
  expect(await wire.oneByOne(["SET a 1", "SLOWLOG LEN"])).toEqual([OK, ":0\r\n"]);
});

test.if(FULL_SUITE && hasLinux("slow disks"))("a slow fsync is disk time", async () => {
  const [PORT, SLOW_FILE] = [String(freePort()), join(directory(), "slow")];
  const files = ["../support/faults/slow-disk.ts", "../../src/main.ts"];
  const command = [process.execPath, "--preload", ...files.map((to) => join(import.meta.dir, to))];
  const env = { HOST: "127.0.0.1", PORT, SLOW_FILE, DATA_DIR: directory() };
  const started = startKvnode(["serve"], { command, env });
  const node = { ...started, id: "", env, url: `http://127.0.0.1:${PORT}` };
  try {
    await nodes.ready(node);
    writeFileSync(SLOW_FILE, "40");
    await nodes.ask(node, "PUT /kv/a", { body: { value: 1 } });
    const [request] = await slowAt(node);
    expect(request?.diskMs).toBeGreaterThan(39);
    expect(waitsOf(request)).toEqual([]);
  } finally {
    await node.stop("SIGKILL");
  }
});

test("SLOWLOG replies as Redis 7 does", async () => {
  using wire = await dialAdmin(leader);
  const keys = Array.from({ length: 10 }, (_, index) => `k${index}`);
  await wire.oneByOne(["CLIENT SETNAME web", ["MGET", ...keys]]);
  const words = ["MGET", ...keys.slice(0, 8), "... (2 more arguments)"];
  const reply = (await wire.ask("SLOWLOG GET 1")).replace(/^(\*1\r\n\*6\r\n)(:\d+\r\n){3}/, "$1");
  const address = bulk(`127.0.0.1:${wire.socket.localPort}`);
  expect(reply).toBe(`*1\r\n*6\r\n*10\r\n${words.map(bulk).join("")}${address}${bulk("web")}`);
  expect(await wire.ask("SLOWLOG LEN")).toBe(":3\r\n");
  expect(await wire.ask("SLOWLOG GET -1")).toStartWith("*4\r\n");
  expect(await wire.ask("SLOWLOG GET -2")).toStartWith("-ERR count should be greater ");
  // As in Redis, a threshold of 0 logs the reset itself.
  expect(await wire.oneByOne(["SLOWLOG RESET", "SLOWLOG LEN"])).toEqual([OK, ":1\r\n"]);
});

test("the command line and the client show the slow log", async () => {
  const client = connect(leader.url, { token: tokens.admin });
  await client.put("shown", 1);
  const page = await client.slowlog();
  expect(page).toMatchObject({ node: "leader", thresholdMs: 0, requests: [{ keys: ["shown"] }] });
  const env = { KVNODE_URL: leader.url, KVNODE_TOKEN: tokens.admin };
  const run = async (...flags: string[]) =>
    (await runKvnode(["slowlog", ...flags], { env })).stdout;
  expect(JSON.parse(await run("--json"))).toEqual(page);
  expect(await run()).toMatch(/^TIME +TOTAL +QUEUE .*\n.* ok +admin +POST \/batch shown\n$/);
  expect(await run("--reset")).toBe("The slow log of leader is empty now.\n");
  expect((await client.slowlog()).requests).toEqual([]);
});

test("GET /clients lists Redis clients by activity, up to a limit", async () => {
  using idle = await dialAdmin(follower);
  using busy = await dialAdmin(follower);
  await idle.ask("PING");
  await busy.oneByOne(["CLIENT SETNAME web", "CLIENT SETINFO lib-name ioredis", "get a"]);
  const { redis } = await clientsAt(follower, "?limit=1");
  expect(redis?.count).toBeGreaterThanOrEqual(2);
  const address = `127.0.0.1:${busy.socket.localPort}`;
  expect(redis?.items).toMatchObject([
    { address, name: "web", library: "ioredis", tokenName: "admin", lastCommand: "GET" },
  ]);
  expect(await idle.ask("CLIENT LIST")).toMatch(/ cmd=get .* name=web /);
  expect((await nodes.ask(follower, "GET /clients?limit=1001", { as })).status).toBe(400);
});

test("GET /clients lists watches and blocking reads while they are open", async () => {
  const until = (count: number) =>
    waitUntil(
      async () => {
        const { watches } = await clientsAt(leader);
        return watches.count === count ? watches.items : undefined;
      },
      { what: `${count} watches` },
    );
  await until(0);
  const stream = await nodes.open(leader, "GET /watch?prefix=app/", { as: "app" });
  const read = nodes.ask(leader, "GET /kv/awaited?wait=1m", { as });
  expect(await until(2)).toMatchObject([
    { kind: "stream", prefix: "app/", tokenName: "app" },
    { kind: "read", prefix: "awaited", tokenName: "admin" },
  ]);
  await stream.body?.cancel();
  await nodes.ask(leader, "PUT /kv/awaited", { as, body: { value: 1 } });
  await read;
  await until(0);
});

test("GET /events tells of the election, a quorum change and a lost follower", async () => {
  const events = async (query = ""): Promise<RecentEvent[]> =>
    (await nodes.ask(leader, `GET /events${query}`, { as: "read" })).body.events;
  const earlier = await events();
  expect(earlier.map(({ type }) => type)).toContain("leader.leads");
  await nodes.ask(leader, "PATCH /config", { as, body: { writeQuorum: 0 } });
  follower.kill("SIGKILL");
  const expected = [
    { type: "quorum.changed", level: "info", message: "The write quorum changes from 1 to 0." },
    { type: "follower.lost", level: "warn", message: expect.stringContaining(follower.url) },
  ];
  const later = async () => {
    const all = await events(`?after=${earlier.at(-1)?.number}`);
    const found = all.filter(({ type }) => expected.some((one) => one.type === type));
    return found.length >= 2 ? found.slice(0, 2) : undefined;
  };
  expect(await waitUntil(later, { what: "the events" })).toMatchObject(expected);
});
