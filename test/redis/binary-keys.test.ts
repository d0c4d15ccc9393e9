/** Keys of any bytes, through every layer and tool of a group and of a partitioned cluster. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { connect } from "#tools/client/connect.ts";
import { freePorts } from "../support/processes/free-port.ts";
import { runKvnode, startKvnode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, redisNodes } from "./nodes.ts";
import { bulk, OK, times, Wire } from "./wire.ts";

const { nodes, directory } = redisNodes();
const JAVA = "\xac\xed\x00\x05t\x00\x06user:7";
const LONGEST = "\xfe".repeat(16_384);
/** In key order. */
const KEYS = [
  "\0kvnode\0db1a",
  "\0kvnode\0facts",
  "app/a",
  "app/\xff",
  "k".repeat(16_384),
  JAVA,
  LONGEST,
  "\xff",
  "",
];
const arrayOf = (words: string[]) => `*${words.length}\r\n${words.map(bulk).join("")}`;
const bytes = (key: string) => Buffer.from(key, "latin1");
const named = ({ key, keyBase64 }: { key: string; keyBase64?: string | undefined }) =>
  keyBase64 === undefined ? key : atob(keyBase64);

async function fill(wire: Wire): Promise<void> {
  await waitUntil(async () => (await wire.ask("SET \xff 1")) === OK, { what: "feature level 2" });
  const replies = await wire.oneByOne([
    "FLUSHALL",
    ...KEYS.map((key, at) => ["SET", key, `v${at}`]),
  ]);
  expect(new Set(replies)).toEqual(new Set([OK]));
}

async function expectAll(wire: Wire): Promise<void> {
  expect(await wire.ask(["MGET", ...KEYS])).toBe(arrayOf(KEYS.map((_, at) => `v${at}`)));
}

describe.each([
  ["a group", "--followers 1 --write-quorum 1"],
  ["a partitioned cluster", "--partitioned --workers 2 --partitions 8"],
])("in %s", (_, flags) => {
  let cluster: ReturnType<typeof startKvnode>;
  let wire: Wire;
  let url: string;
  const get = async (path: string) => (await fetch(url + path)).json();
  async function run(...words: string[]): Promise<string> {
    const { code, stdout, stderr } = await runKvnode([...words, "--node", url]);
    expect(code, stderr).toBe(0);
    return stdout;
  }

  beforeAll(async () => {
    const [port = 0] = freePorts(8);
    cluster = startKvnode(`cluster ${flags} --port ${port} --redis-port ${port + 5}`.split(" "));
    await cluster.untilPrinted("Ctrl-C");
    url = `http://127.0.0.1:${port + 1}`;
    wire = new Wire(port + 6);
  });

  afterAll(async () => {
    wire[Symbol.dispose]();
    await cluster.stop();
  });

  test("keys are stored, matched and flushed in each database", async () => {
    for (const database of [1, 0]) {
      await wire.ask(`SELECT ${database}`);
      await fill(wire);
      await expectAll(wire);
      expect(await wire.ask("KEYS *")).toBe(arrayOf(KEYS));
      expect(await wire.ask("KEYS app/?")).toBe(arrayOf(["app/a", "app/\xff"]));
      expect(await wire.ask("KEYS \0kvnode\0*")).toBe(arrayOf(KEYS.slice(0, 2)));
      expect(await wire.ask(["KEYS", LONGEST])).toBe(arrayOf([LONGEST]));
      expect(KEYS.map(bulk)).toContain(await wire.ask("RANDOMKEY"));
    }
    expect(await wire.oneByOne(["SELECT 1", "DBSIZE", "SELECT 0"])).toEqual([OK, ":0\r\n", OK]);
    const many = times(1_100, (at) => `{\xff}${String.fromCharCode(128 + (at % 4))}${at}`);
    expect(
      await wire.oneByOne(["FLUSHDB", ["MSET", ...many.flatMap((key) => [key, "v"])]]),
    ).toEqual([OK, OK]);
    expect(many.map(bulk)).toContain(await wire.ask("RANDOMKEY"));
    expect(await wire.oneByOne(["DBSIZE", "FLUSHDB", "DBSIZE"])).toEqual([
      ":1100\r\n",
      OK,
      ":0\r\n",
    ]);
  });

  test("scripts and blocking pops use them", async () => {
    for (const key of KEYS) {
      await wire.ask(["DEL", key]);
      expect(await wire.ask(["EVAL", "return redis.call('RPUSH', KEYS[1], 'x')", "1", key])).toBe(
        ":1\r\n",
      );
      expect(await wire.ask(["BLPOP", key, "0"])).toBe(arrayOf([key, "x"]));
    }
  });

  test("a longer key is missing, and a request that writes one applies nothing", async () => {
    const long = "{t}".padEnd(163_840, "k");
    const refused = "-ERR The key has 163840 bytes, but the limit is 16384; shorten it.\r\n";
    expect(
      await wire.pipelined([
        ["SET", long.slice(0, 16_384), "v"],
        ["SET", long, "v"],
        ["GET", long],
        ["DEL", long],
        ["LPOP", long],
      ]),
    ).toEqual([OK, refused, "$-1\r\n", ":0\r\n", "$-1\r\n"]);
    const script = "redis.call('SET', KEYS[1], 1); redis.pcall('SADD', ARGV[1], 1)";
    expect(await wire.ask(["EVAL", script, "1", "{t}a", long])).toBe(refused);
    const replies = await wire.pipelined([
      "MULTI",
      "SET {t}a 1",
      ["RPUSH", long, "v"],
      "EXEC",
      "EXISTS {t}a",
    ]);
    expect(replies.slice(3)).toEqual([refused, ":0\r\n"]);
  });

  test("HTTP and the client list, watch and address them", async () => {
    await fill(wire);
    const kv = connect(url);
    expect((await Array.fromAsync(kv.list({ pageSize: 1 }))).map(named)).toEqual(KEYS);
    const watched: string[] = [];
    for await (const event of kv.watch()) {
      if (event.type === "caught-up") break;
      for (const change of event.changes) if (change.value) watched.push(named(change));
    }
    expect(watched.sort()).toEqual(KEYS.toSorted());
    const folder = btoa(JAVA.slice(0, -1));
    expect(await get("/kv?delimiter=:")).toMatchObject({ prefixesBase64: [folder] });
    expect(await get("/usage?delimiter=:")).toMatchObject({
      keys: KEYS.length,
      prefixes: [{ prefixBase64: folder }],
    });
    expect(await get(`/kv?prefix=${folder}&keyEncoding=base64`)).toMatchObject({
      items: [{ key: "\\xac\\xed\\x00\\x05t\\x00\\x06user:7", keyBase64: btoa(JAVA) }],
    });
    expect(await get("/kv/a!?keyEncoding=base64")).toMatchObject({ error: "invalid_request" });
    for (const key of KEYS) {
      expect(named(await kv.put(bytes(key), 1, { if: { exists: true } }))).toBe(key);
      expect(await kv.get(bytes(key))).toMatchObject({ value: 1 });
    }
    expect(await run("get", btoa(JAVA), "--key-encoding", "base64")).toBe("1\n");
  });

  test.each([
    ["backup", "restore"],
    ["export", "import"],
  ])("%s and %s keep them", async (save, load) => {
    const file = join(directory(), "keys.jsonl");
    await fill(wire);
    await wire.ask("HSET h\x80 f v");
    await run(save, file);
    await wire.ask("FLUSHALL");
    await run(load, file);
    await expectAll(wire);
    expect(await wire.ask("HGET h\x80 f")).toBe(bulk("v"));
  });
});

test("they survive a crash and a restart, and a token's prefix applies to them", async () => {
  const { access, tokens } = nodes.credentials;
  const env = { ...access, DATA_DIR: directory(), NODE_ID: "one", SLOWLOG_THRESHOLD: "0ms" };
  for (const [round, signal] of (["SIGKILL", "SIGTERM", "SIGKILL"] as const).entries()) {
    const node = await nodes.alone(env);
    using wire = dial(node);
    await wire.ask(`AUTH ${tokens.admin}`);
    if (round === 0) await fill(wire);
    await expectAll(wire);
    expect(await wire.ask("SLOWLOG GET 1")).toContain(bulk(KEYS[0] as string));
    await wire.ask(`AUTH ${tokens.app}`);
    expect(await wire.ask("KEYS *")).toBe(arrayOf(["app/a", "app/\xff"]));
    expect(await wire.ask(["GET", "\0kvnode\0db1app/a"])).toStartWith("-NOPERM");
    node.kill(signal);
    await node.finished;
  }
});
