/** Databases on real nodes: flushing, tokens, INFO, and the commands that copy keys. */
import { beforeAll, expect, test } from "bun:test";
import { join } from "node:path";
import type { Holder } from "../support/processes/credentials.ts";
import { type GroupNode, runKvnode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, loggedIn, redisNodes } from "./nodes.ts";
import { bulk, OK, times } from "./wire.ts";

const { nodes, directory } = redisNodes();
const { access, tokens } = nodes.credentials;
let leader: GroupNode;
let follower: GroupNode;

const dialAs = (holder: Holder, node = follower) => loggedIn(dial(node), tokens[holder]);

beforeAll(async () => {
  // The follower gets each write well after it was acknowledged.
  const lagging = { WRITE_QUORUM: "0", MIN_DELAY: "50ms", MAX_DELAY: "50ms" };
  ({ leader, follower } = await nodes.pair({ ...access, ...lagging, SLOWLOG_THRESHOLD: "0ms" }));
  using wire = await dialAs("write");
  await wire.ask("SELECT 1");
  await waitUntil(async () => (await wire.ask("SET a 1")) === OK, { what: "the feature level" });
});

test("after FLUSHDB, a lagging follower shows the connection none of the keys", async () => {
  using wire = await dialAs("write");
  const many = ["MSET", ...times(2_500, (at) => [`k${at}`, "v"]).flat()];
  await wire.oneByOne(["FLUSHALL", "READONLY", "SET k0 kept", "SELECT 2"]);
  for (const [read, reply] of [
    ["GET k999", "$-1\r\n"],
    ["KEYS *", "*0\r\n"],
    ["DBSIZE", ":0\r\n"],
  ] as const) {
    expect(await wire.oneByOne([many, "DBSIZE"])).toEqual([OK, ":2500\r\n"]);
    expect(await wire.pipelined(["FLUSHDB ASYNC", read])).toEqual([OK, reply]);
  }
  expect(await wire.oneByOne(["SELECT 0", "GET k0"])).toEqual([OK, bulk("kept")]);
  await follower.untilPrinted('"what":"FLUSHDB"');
});

test("a flush inside MULTI is a part of the transaction", async () => {
  using wire = await dialAs("write");
  const exec = async (...all: string[]) => (await wire.pipelined(["MULTI", ...all, "EXEC"])).pop();
  await wire.oneByOne(["FLUSHALL", "SELECT 2", "SET other 1", "SELECT 0", "HSET h old 1"]);
  expect(await exec("FLUSHALL", "SETRANGE m 99999999 x")).toStartWith("-ERR string exceeds ");
  expect(await exec("SADD m 1", "DBSIZE", "FLUSHDB", "KEYS *", "HSET h new 1", "HKEYS h")).toBe(
    `*6\r\n:1\r\n:2\r\n${OK}*0\r\n:1\r\n*1\r\n${bulk("new")}`,
  );
  expect(await exec("EXISTS m", "SELECT 2", "EXISTS other")).toBe(`*3\r\n:0\r\n${OK}:1\r\n`);
  expect(await exec("FLUSHDB x", "FLUSHALL ASYNC")).toBe(`*2\r\n-ERR syntax error\r\n${OK}`);
  expect(await wire.oneByOne(["DBSIZE", "WAIT 1 0"])).toEqual([":0\r\n", ":1\r\n"]);
  await follower.untilPrinted('"what":"FLUSHDB"');
});

test("a flush inside MULTI removes only the keys of the token", async () => {
  using admin = await dialAs("admin");
  using app = await dialAs("app");
  await admin.ask("MSET app/a 1 secret 1");
  await app.pipelined(["MULTI", "FLUSHALL", "EXEC"]);
  expect(await admin.ask("MGET app/a secret")).toBe(`*2\r\n$-1\r\n${bulk("1")}`);
});

test("a token's prefix applies in every database, also to a flush", async () => {
  using admin = await dialAs("admin");
  using app = await dialAs("app");
  const fill = "MSET app/a 1 secret 1";
  await admin.oneByOne(["FLUSHALL", fill, "SELECT 3", fill]);
  await app.ask("SELECT 3");
  expect(await app.ask("GET secret")).toStartWith("-NOPERM ");
  expect(await app.oneByOne(["GET app/a", "KEYS *"])).toEqual([
    bulk("1"),
    `*1\r\n${bulk("app/a")}`,
  ]);
  const get = (path: string) => nodes.ask(leader, `GET ${path}`, { as: "app" });
  expect((await get("/kv/secret?db=3")).status).toBe(403);
  expect((await get("/kv?db=3&delimiter=/")).body).toMatchObject({ items: [], prefixes: ["app/"] });
  expect((await get("/databases")).body.databases).toEqual([{ db: 0 }, { db: 3 }]);
  expect(await app.ask("FLUSHALL")).toBe(OK);
  const left = `*1\r\n${bulk("secret")}`;
  expect(await admin.oneByOne(["KEYS *", "SELECT 0", "KEYS *"])).toEqual([left, OK, left]);
});

test("INFO, CLIENT INFO and the slow log name the database", async () => {
  using wire = await dialAs("admin", leader);
  await wire.oneByOne(["FLUSHALL", "SET a 1", "SELECT 12", "SET b 1", "SET slow 1 EX 9000"]);
  expect(await wire.ask("INFO keyspace")).toMatch(
    /Keyspace\r\ndb0:keys=1,expires=0,avg_ttl=0\r\ndb12:keys=2,expires=1,avg_ttl=\d{7}\r\n\r\n$/,
  );
  expect(await wire.ask("CLIENT INFO")).toContain(" db=12 ");
  const { body, text } = await nodes.ask(leader, "GET /slowlog", { as: "admin" });
  expect(body.requests).toContainEqual(expect.objectContaining({ keys: ["slow"], db: 12 }));
  expect(text).not.toContain("\\u0000");
});

test("a backup restores every database into a cluster, where the commands take --db", async () => {
  const cluster = nodes.cluster(directory(), access);
  using wire = await dialAs("write");
  const fill = (value: string) => ["MSET", ...times(20, (at) => [`k${at}`, value]).flat()];
  await wire.oneByOne(["FLUSHALL", fill("zero"), "SELECT 4", fill("four")]);
  async function run(node: GroupNode, line: string, more = {}, stdin = "") {
    const env = { KVNODE_URL: node.url, KVNODE_TOKEN: tokens.admin, ...more };
    const { code, stdout, stderr } = await runKvnode(line.split(" "), { env, stdin });
    if (code !== 0) throw new Error(stderr);
    return stdout;
  }
  const file = join(directory(), "all.kvbackup");
  await run(leader, `backup ${file}`);
  const [worker] = (await cluster).workers;
  using restored = await dialAs("write", worker);
  await restored.ask("SELECT 9");
  for (let at = 0; at < 30; at++) {
    await waitUntil(async () => (await restored.ask(`SET k${at} 1`)) === OK, {
      what: "the feature level",
    });
  }
  await restored.ask("FLUSHDB");
  await run(worker, `restore ${file}`, { KVNODE_DB: "9" });
  const lines =
    '{"key":"i","value":1}\n{"key":"i","db":6,"value":2}\n{"key":"k0","db":4,"deleted":true}';
  await run(worker, "import - --db 5", {}, lines);
  const sizes: string[] = [];
  for (const db of [0, 4, 5, 6, 9]) {
    sizes.push((await restored.oneByOne([`SELECT ${db}`, "DBSIZE"]))[1]?.trim() ?? "");
  }
  expect(sizes).toEqual([":20", ":19", ":1", ":1", ":0"]);
  expect(await run(worker, "get k7", { KVNODE_DB: "4" })).toContain("four");
  expect(await run(worker, "export --db 6")).toBe('{"key":"i","value":2}\n');
  await expect(run(worker, "get k7 --db 16")).rejects.toThrow("from 0 to 15");
});

test("the listings of a MULTI cover only the keys of the token", async () => {
  using admin = await dialAs("admin");
  using app = await dialAs("app");
  await admin.oneByOne(["FLUSHALL", "MSET app/a 1 secret 1"]);
  const listings = ["DBSIZE", "KEYS *", "KEYS s*", "SCAN 0", "RANDOMKEY", "FUNCTION LIST"];
  const alone = await app.oneByOne(listings);
  expect(alone.join("")).not.toContain("secret");
  const replies = await app.pipelined(["MULTI", ...listings, "EXEC"]);
  expect(replies.at(-1)).toBe(`*6\r\n${alone.join("")}`);
});
