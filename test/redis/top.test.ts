/** `kvnode top` and the totals of CLIENT LIST, on real nodes. */
import { beforeAll, describe, expect, test } from "bun:test";
import type { Sample } from "#server/contracts/top/sample.ts";
import { SAMPLES_MAX } from "#server/contracts/top/sampler.ts";
import type { Report } from "#tools/cli/top/report.ts";
import { type GroupNode, KVNODE_COMMAND, runKvnode } from "../support/processes/kvnode-process.ts";
import { hasReference } from "../support/processes/references.ts";
import { backgroundPause } from "../support/runner/background-pause.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { useServers } from "./drop-in/servers.ts";
import { dial, portOf, redisNodes } from "./nodes.ts";
import { encode, type Line, times, Wire } from "./wire.ts";

const { nodes, directory } = redisNodes();
const { tokens, tls, authority } = nodes.credentials;
const ADMIN = { KVNODE_TOKEN: tokens.admin, KVNODE_CA: tls.TLS_CA };
const VALUE = "hidden".repeat(10_000);
const SLOW = ["EVAL", "for i = 1, 1e7 do end", "1", "report"];

async function dialAdmin(node: GroupNode, name = "") {
  const wire = dial(node, { ca: authority.cert });
  await wire.oneByOne([`AUTH ${tokens.admin}`, ["CLIENT", "SETNAME", name]]);
  return wire;
}

/** Starts a sample at the node, and returns a function that ends it. */
async function startSample(node: GroupNode) {
  const wire = await dialAdmin(node);
  const id = (await wire.ask("CLIENT ID")).slice(1, -2);
  const reply = wire.ask("CLIENT LIST TOP 60000");
  const control = await dialAdmin(node, "control");
  const hasStarted = async () =>
    (await control.ask(`CLIENT LIST ID ${id}`)).includes("client|list");
  await waitUntil(hasStarted, { what: "the sample to start" });
  return async (): Promise<Sample> => {
    using _wire = wire;
    using _control = control;
    await control.ask(`CLIENT UNBLOCK ${id}`);
    return JSON.parse((await reply).split("\r\n")[1] ?? "");
  };
}

/** Repeats each step in the background, until the result is disposed of. */
function repeat(...steps: (() => Promise<unknown>)[]): AsyncDisposable {
  let isOver = false;
  const loops = steps.map(async (step) => {
    while (!isOver) await step().then(() => backgroundPause(10));
  });
  return {
    async [Symbol.asyncDispose]() {
      isOver = true;
      await Promise.all(loops);
    },
  };
}

async function top(args: string, env: Record<string, string> = ADMIN) {
  const { code, stdout, stderr } = await runKvnode(`top --json ${args}`.split(" "), { env });
  expect(code, stderr).toBe(0);
  expect(stdout).not.toMatch(/hidden|kvn_/);
  return JSON.parse(stdout) as Report;
}

describe.each(["group", "partitioned cluster"])("a %s with TLS and tokens", (kind) => {
  let all: [GroupNode, GroupNode, GroupNode];
  let entry: GroupNode;

  nodes.endWith("this block");
  beforeAll(async () => {
    const cluster = kind === "group" ? undefined : await nodes.cluster(directory());
    all = cluster?.workers ?? (await nodes.group());
    entry = cluster?.controller ?? all[1];
  });

  test("counts each request once, at the node that its client uses", async () => {
    const [, second, third] = all;
    using wire = await dialAdmin(second, "web");
    await wire.oneByOne([["SET", "{k}:big", VALUE], "SET {k}:get 12345", "HSET hash f hidden"]);
    // With these, a dump is streamed.
    await wire.oneByOne(times(8, (at) => ["SET", `more${at}`, VALUE]));
    const ends = await Promise.all(all.map(startSample));
    const multi = (key: string) => ["MULTI", `SET {k}:${key} 1`, "GET {k}:big", "EXEC"];
    await wire.pipelined(times(100, () => "GET {k}:get"));
    await wire.pipelined(["SET {k}:a 1", ...multi("b"), "RPUSH {k}:list abc", "INCR {k}:a"]);
    await wire.oneByOne([...multi("c"), "BLPOP {k}:list 0", `AUTH ${tokens.admin}`, "hidden"]);
    const as = "admin";
    const put = await nodes.ask(third, "PUT /kv/web%2Fa?db=2", { as, body: { value: VALUE } });
    const get = await nodes.ask(third, "GET /kv/web%2Fa?db=2&level=linearizable", { as });
    await nodes.ask(third, "GET /kv/hash", { as });
    await nodes.ask(third, "POST /batch", { as, body: { do: [{ put: "batch", value: 1 }] } });
    await nodes.ask(third, "GET /kv/refused");
    const dump = await nodes.ask(third, "GET /dump", { as });
    const samples = await Promise.all(ends.map((end) => end()));
    expect(JSON.stringify(samples)).not.toMatch(/hidden|kvn_/);
    const counts = samples.map(({ keys }) =>
      Object.fromEntries(keys.map((row) => [row.key, row.requests])),
    );
    expect(counts).toEqual([
      {},
      { "{k}:get": 100, "{k}:a": 2, "{k}:b": 1, "{k}:c": 1, "{k}:big": 2, "{k}:list": 2 },
      { "web/a": 2, hash: 1, batch: 1 },
    ]);
    const [, redis, http] = samples as [Sample, Sample, Sample];
    const bytesOf = (key: string) => redis.keys.find((row) => row.key === key)?.bytesOut;
    const bigBytes = 2 * `$60000\r\n${VALUE}\r\n`.length;
    expect([bytesOf("{k}:get"), bytesOf("{k}:big")]).toEqual([100 * 11, bigBytes]);
    const web = redis.clients.find(({ name }) => name === "web");
    expect(web).toMatchObject({ requests: 113, user: "admin", address: "127.0.0.1" });
    expect(web?.bytesOut).toBeWithin(bigBytes + 1_100, bigBytes + 1_200);
    const dumped = http.commands.find(({ command }) => command === "GET /dump");
    expect(dumped).toMatchObject({ requests: 1, bytesOut: dump.text.length });
    const bytesOut = put.text.length + get.text.length;
    expect(http.prefixes).toMatchObject([{ prefix: "web/", db: 2, bytesOut }]);
    expect(http.prefixes[0]?.bytesIn).toBeWithin(VALUE.length, VALUE.length + 100);
  });

  test("names a hot key, a client with large values and a slow command", async () => {
    using first = await dialAdmin(all[0], "web");
    using second = await dialAdmin(all[1], "uploader");
    using third = await dialAdmin(all[2]);
    let uploads = 0;
    await using _ = repeat(
      () => first.pipelined(times(50, () => "GET hot:1")),
      // Take turns, because a write that waits for the script is as slow as the script.
      async () => {
        await second.ask(["SET", `blob/${uploads++ % 20}`, VALUE]);
        expect(await third.ask(SLOW)).toBe("$-1\r\n");
      },
    );
    const { nodes: counted, keys, prefixes, commands, clients } = await top(`--node ${entry.url}`);
    expect(counted.map(({ requests }) => requests > 0)).toEqual([true, true, true]);
    expect([keys[0]?.key, prefixes[0]?.prefix]).toEqual(["hot:1", "hot:"]);
    expect(clients.toSorted((a, b) => b.bytesIn - a.bytesIn)[0]?.name).toBe("uploader");
    expect(commands.toSorted((a, b) => b.meanMs - a.meanMs)[0]?.command).toBe("EVAL");
  });

  test.if(kind === "group")("refuses a token that may not run MONITOR", async () => {
    for (const holder of ["write", "appAdmin"] as const) {
      const env = { ...ADMIN, KVNODE_TOKEN: tokens[holder] };
      const { code, stdout } = await runKvnode(["top", "--node", entry.url], { env });
      expect([code, stdout]).toEqual([1, ""]);
      using wire = dial(entry, { ca: authority.cert });
      const [, reply] = await wire.oneByOne([`AUTH ${tokens[holder]}`, "CLIENT LIST TOP 1"]);
      expect(reply).toStartWith("-NOPERM");
    }
  });

  test.if(kind === "group")("stops sampling for clients that have left", async () => {
    const statusOfShort = async () =>
      (await nodes.ask(entry, "GET /top?for=1ms", { as: "admin" })).status;
    const leave = new AbortController();
    const init = {
      headers: nodes.credentials.as("admin"),
      tls: { ca: authority.cert },
      signal: leave.signal,
    };
    // A request that is refused, because the probe's sample is running, is repeated.
    const hold = (): Promise<unknown> =>
      fetch(`${entry.url}/top?for=1m`, init).then(hold, () => {});
    const held = times(SAMPLES_MAX, hold);
    await waitUntil(async () => (await statusOfShort()) === 503, { what: "all samples to run" });
    leave.abort();
    await Promise.all(held);
    await waitUntil(async () => (await statusOfShort()) === 200, { what: "the samples to end" });
  });

  test("follows the nodes on a terminal, and reports a frozen one", async () => {
    const [first, , third] = all;
    using wire = await dialAdmin(first);
    await using _ = repeat(() => wire.ask("PING"));
    let screen = "";
    const data = (_: unknown, bytes: Uint8Array) => {
      screen += Buffer.from(bytes);
    };
    const see = (text: string) => waitUntil(() => screen.includes(text), { what: text });
    const args = [...KVNODE_COMMAND, "top", "--node", entry.url];
    await using live = Bun.spawn(args, { env: ADMIN, terminal: { data } });
    await see("PING");
    third.kill("SIGSTOP");
    try {
      const [report] = await Promise.all([
        top(`--node ${entry.url} --for 100ms`),
        see("2 of 3 nodes"),
      ]);
      const missing = report.nodes.filter(({ problem }) => problem !== undefined);
      expect(missing.map(({ address }) => new URL(address).port)).toEqual([
        new URL(third.url).port,
      ]);
    } finally {
      third.kill("SIGCONT");
    }
    screen = "";
    await see("\x1b[2K3 nodes");
    live.terminal?.write("\x03");
    expect(await live.exited).toBe(0);
    await see("\x1b[?25h\x1b[?1049l");
    live.terminal?.close();
  });
});

describe("a redis-server without an HTTP port", () => {
  const { start } = useServers(directory);

  test("is sampled through its Redis port", async () => {
    const { port } = await start("--save '' --requirepass plum");
    using wire = new Wire(port);
    await wire.ask("AUTH plum");
    await using _ = repeat(() => wire.ask("SET a.b.c hidden"));
    const args = `--from redis://127.0.0.1:${port} --for 1s --prefix a. --delimiter .`;
    const { prefixes, clients } = await top(args, { REDISCLI_AUTH: "plum" });
    expect(prefixes).toMatchObject([{ prefix: "a.b." }]);
    expect(clients).toMatchObject([{ address: `127.0.0.1:${wire.socket.localPort}` }]);
  });
});

test.if(hasReference("Redis 8"))("CLIENT LIST has the totals of Redis 8", async () => {
  const lines: Line[] = [
    "CLIENT SETNAME counted",
    "SET a 1",
    ...times(5, () => "GET a"),
    ...[
      "MULTI",
      "INCR a",
      "INCR a",
      "EXEC",
      "RPUSH list a",
      "BLPOP list 0",
      "LPOP a",
      "MULTI",
      "INCR a",
      "DISCARD",
    ],
  ];
  async function totalsAt(port: number) {
    using wire = new Wire(port);
    using other = new Wire(port);
    const replies = [...(await wire.oneByOne(lines)), ...(await wire.pipelined(lines))];
    const totals = /name=counted .*(tot-net-in=\d+ tot-net-out=\d+ tot-cmds=\d+)/.exec(
      await other.ask("CLIENT LIST"),
    )?.[1];
    const [sent, received] = [2 * lines.map(encode).join("").length, replies.join("").length];
    expect(totals).toStartWith(`tot-net-in=${sent} tot-net-out=${received} `);
    return totals;
  }
  expect(await totalsAt(portOf(await nodes.alone()))).toBe(
    await totalsAt(await nodes.reference("Redis 8")),
  );
});
