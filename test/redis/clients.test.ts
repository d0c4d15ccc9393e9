/** Real Redis clients on a follower, and values shared between them and HTTP. */
import { beforeAll, describe, expect, test } from "bun:test";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { type GroupNode, runKvnode } from "../support/processes/kvnode-process.ts";
import { has, succeeds } from "../support/runner/needs.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, portOf, redisNodes, runAt } from "./nodes.ts";
import { bulk, encode, times } from "./wire.ts";

const { nodes } = redisNodes();
const host = "127.0.0.1";
const PYTHON = "/usr/bin/python3";
const hasRedisPy = has("redis-py", succeeds(PYTHON, "-c", "import redis"));
let leader: GroupNode;
let follower: GroupNode;

beforeAll(async () => {
  ({ leader, follower } = await nodes.pair());
});

describe.each([2, 3] as const)("with RESP%d", (protocol) => {
  test("ioredis works", async () => {
    const client = new Redis({ host, port: portOf(follower), protocol, connectionName: "io" });
    using _ = { [Symbol.dispose]: () => client.disconnect() };
    const bytes = Buffer.from(times(256, (byte) => byte));
    await client.set("io", bytes, "EX", 100);
    expect(await client.getBuffer("io")).toEqual(bytes);
    await client.watch("io");
    expect((await client.multi().del("io").incr("io").exec())?.flat()).toEqual([null, 1, null, 1]);
    expect((await client.scanStream({ match: "i?" }).toArray()).flat()).toEqual(["io"]);
  });

  test("node-redis works", async () => {
    const client = createClient({ socket: { host, port: portOf(follower) }, RESP: protocol });
    using _ = { [Symbol.dispose]: () => client.destroy() };
    await client.connect();
    const counts = await Promise.all(times(1_000, () => client.incr("node")));
    expect(counts).toEqual(times(1_000, (index) => index + 1));
    expect<unknown>(await client.multi().getDel("node").get("node").exec()).toEqual(["1000", null]);
  });
});

test.skipIf(!hasRedisPy)("redis-py works", async () => {
  const program = `import redis
r = redis.Redis("${host}", ${portOf(follower)}, client_name="py")
print(r.pipeline().set("py", 1).incrbyfloat("py", 0.5).execute(), list(r.scan_iter("py")))
print(r.info()["role"], r.command()["get"]["arity"], r.client_info()["name"])`;
  const { stdout, stderr } = await runKvnode(["-c", program], { command: [PYTHON] });
  expect(stdout + stderr).toBe("[True, 1.5] [b'py']\nmaster 2 py\n");
});

test.if(has("redis-cli"))("redis-cli works, including --pipe, --scan and help", async () => {
  const keys = times(2_000, (index) => `cli${index}`).sort();
  const sets = keys.map((key) => encode(`SET ${key} 1`)).join("");
  const cli = async (words: string, stdin = "") =>
    (await runAt(follower, `redis-cli ${words}`, stdin)).stdout;
  expect(await cli("--pipe", sets)).toContain("errors: 0, replies: 2000");
  expect(await cli("--scan --pattern cli*")).toBe(`${keys.join("\n")}\n`);
  expect(await cli("-3", "INCR cli0\nhelp getdel\n")).toMatch(/^2\n.*GETDEL.*summary/s);
});

test.if(has("redis-cli"))("redis-cli shows hints and completes at a terminal", async () => {
  let screen = "";
  const cli = Bun.spawn(["redis-cli", "-h", host, "-p", String(portOf(follower))], {
    env: { PATH: process.env.PATH ?? "", TERM: "xterm", REDISCLI_HISTFILE: "/dev/null" },
    terminal: {
      cols: 200,
      data(_, bytes) {
        screen += Buffer.from(bytes).toString();
      },
    },
  });
  try {
    for (const [typed, shown] of [
      ["", "> "],
      ["set ", "key value [NX|XX|IFEQ old-value|IFNE old-value] [GET] [EX "],
      ["\x15randomk\t", "RANDOMKEY"],
      ["\x15help memory usage\r", "the bytes that kvnode counts"],
    ] as const) {
      cli.terminal?.write(typed);
      await waitUntil(() => screen.includes(shown), { what: `"${shown}" on the screen` });
    }
  } finally {
    cli.kill("SIGKILL");
    cli.terminal?.close();
  }
});

test("MEMORY USAGE follows the formula in docs/reference/limits.md", async () => {
  using wire = dial(follower);
  const usage = "MEMORY USAGE \xc3\xa9";
  const replies = await wire.oneByOne(["SET \xc3\xa9 abc", usage, "EXPIRE \xc3\xa9 5000", usage]);
  expect([replies[1], replies[3]]).toEqual([`:${2 + 3 + 66}\r\n`, `:${2 + 3 + 66 + 28}\r\n`]);
});

test.if(has("redis-benchmark"))("redis-benchmark works", async () => {
  const line = "redis-benchmark -t ping,set,get,incr,mset -n 200 -c 5 -P 4 -q";
  const { stdout, stderr } = await runAt(follower, line);
  expect(stderr).toBe("");
  expect(stdout.match(/requests per second/g)).toHaveLength(6);
});

test("IFEQ compares what GET returns, also for JSON", async () => {
  using wire = dial(follower);
  for (const value of ['é"\n', { a: [1] }, 1.5, 'é"'.repeat(20_000), { a: "x".repeat(40_000) }]) {
    await nodes.ask(leader, "PUT /kv/json", { body: { value } });
    const bytes = (await wire.ask("GET json")).replace(/.*\r\n/, "").slice(0, -2);
    const lines = [`${bytes.slice(0, -1)}?`, bytes].map((one) => ["DELEX", "json", "IFEQ", one]);
    expect(await wire.oneByOne(lines)).toEqual([":0\r\n", ":1\r\n"]);
  }
  expect(await wire.ask("SET json 1 IFDEQ 0123456789abcdef")).toMatch(/^-ERR Digests.*IFEQ/);
});

test("the version is 7.4, also at a node that has not joined a group", async () => {
  const lonely = nodes.start({ ROLE: "follower" });
  const answers = async () => {
    using wire = dial(lonely);
    return (await wire.ask("PING")) !== "";
  };
  await waitUntil(answers, { what: "the Redis port" });
  for (const node of [lonely, follower]) {
    using wire = dial(node);
    expect(await wire.ask("INFO server")).toContain("redis_version:7.4.0\r\n");
    expect(await wire.ask("HELLO")).toContain(bulk("7.4.0"));
  }
  using wire = dial(follower);
  const script = "EVAL return{redis.REDIS_VERSION,redis.REDIS_VERSION_NUM} 0";
  expect(await wire.ask(script)).toBe(`*2\r\n${bulk("7.4.0")}:${0x07_04_00}\r\n`);
});

test("values written through Redis or HTTP can be read through the other", async () => {
  using wire = dial(leader);
  const http = async (call: string, body?: unknown) =>
    (await nodes.ask(leader, call, { body })).body;
  await wire.ask('MSET text \xc3\xa9"\n bytes \xff\x00 count 41');
  expect((await http("GET /kv/text")).value).toBe('é"\n');
  expect((await http("GET /kv/bytes")).base64).toBe("/wA=");
  expect(await http("PATCH /kv/count", { add: 1 })).toMatchObject({ value: 42 });
  expect(await wire.ask("INCR count")).toBe(":43\r\n");
  expect(await wire.ask(`INCRBY count ${Number.MAX_SAFE_INTEGER}`)).toBe(":9007199254741034\r\n");
  expect((await http("GET /kv/count")).value).toBe("9007199254741034");
  expect(await wire.ask(`DECRBY count ${Number.MAX_SAFE_INTEGER}`)).toBe(":43\r\n");
  const values = { '{"a":[1]}': { a: [1] }, null: null, "\xc3\xa9": "é", "\xef\xbf\xbd": "\ud800" };
  for (const [bytes, value] of Object.entries(values)) {
    await http("PUT /kv/json", { value });
    expect(await wire.ask("GET json")).toBe(bulk(bytes));
  }
});
