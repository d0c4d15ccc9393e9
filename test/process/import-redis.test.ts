/** `kvnode import --from`, from real Redis servers into a real node. */
import { afterAll, beforeAll, describe, expect, spyOn, test } from "bun:test";
import type { Socket } from "node:net";
import { Redis } from "ioredis";
import { duplicateFilter } from "#tools/cli/import/redis/scan.ts";
import { parseRedisUrl } from "#tools/cli/import/redis/url.ts";
import { checkUsedCommands } from "#tools/cli/import/redis/used-commands.ts";
import { WatchingProxy } from "../support/faults/watching-proxy.ts";
import { call } from "../support/http/call.ts";
import {
  type HttpGroup,
  MAX_VALUE_BYTES,
  startHttpGroup,
} from "../support/in-process/http-group.ts";
import { Credentials } from "../support/processes/credentials.ts";
import { freePort } from "../support/processes/free-port.ts";
import {
  runKvnode,
  startKvnode,
  startNode,
  waitUntilReady,
} from "../support/processes/kvnode-process.ts";
import { type RedisServer, startRedisServer } from "../support/processes/redis-server.ts";
import { has } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const PASSWORD = "p@ss/w0rd";
const newDirectory = temporaryDirectories();

test("keys that SCAN repeats are dropped, and only recent keys are remembered", () => {
  const isNew = duplicateFilter();
  const keys = Array.from({ length: 50_000 }, (_, index) => Buffer.from(`k${index}`));
  expect(keys.every(isNew)).toBe(true);
  expect(keys.slice(-20_000).some(isNew)).toBe(false);
  expect(isNew(Buffer.from("k0"))).toBe(true);
});

test("a dry run understands the statistics of modules, Redis 8, Redis 6 and Sentinel", async () => {
  const names = ["JSON.SET", "vadd", "hgetex", "client", "slaveof", "config|rewrite", "_FT.SEARCH"];
  const info = Buffer.from(names.map((name) => `cmdstat_${name}:calls=1,usec=1\r\n`).join(""));
  using _ = spyOn(process.stderr, "write").mockReturnValue(true);
  const found = await checkUsedCommands([{ name: "Redis", pipeline: async () => [info] }]);
  expect(found.refusedCommands).toEqual([
    { name: "JSON.SET", calls: 1, advice: expect.stringContaining("no modules") },
    { name: "VADD", calls: 1, advice: expect.stringContaining("Redis 7.4") },
  ]);
});

test.each([
  ["unix:///run/r.sock", {}],
  ["/run/r.sock", {}],
  ["unix:/run/r.sock?db=2", { database: 2 }],
  ["unix://ada:p%40@/run/r.sock?db=2", { username: "ada", password: "p@", database: 2 }],
  ["redis+unix:///run/r.sock?user=ada&pass=p", { username: "ada", password: "p" }],
  ["redis+socket://:p@/run/r.sock?virtual_host=3", { password: "p", database: 3 }],
  ["redis-socket://p@/run/r.sock?database=1", { password: "p", database: 1 }],
  ["unix://a%20b@c.sock", { path: "c.sock", password: "a b" }],
])("%s names a Unix socket", (url, parts) => {
  const plain = { path: "/run/r.sock", username: undefined, password: undefined, database: 0 };
  expect(parseRedisUrl(url)).toMatchObject({ ...plain, ...parts });
});

test.each(["unix://:secret@", "unix:///r.sock?db=secret", "unix:///r.sock?passwd=secret"])(
  "%s is refused, and not repeated",
  (url) => expect(() => parseRedisUrl(url)).toThrow(/^--from needs a URL(?!.*secret)/),
);

describe.if(has("redis-server"))("an import from Redis", () => {
  const servers: { child: RedisServer; client: Redis }[] = [];
  const [port, tlsPort] = [freePort(), freePort()];
  const { tls } = new Credentials(newDirectory());
  let group: HttpGroup;
  let redis: Redis;

  async function startRedis(at: number, settings: Record<string, string | number>) {
    const all = { requirepass: PASSWORD, ...settings };
    const flags = Object.entries(all).flatMap(([name, value]) => [`--${name}`, String(value)]);
    const child = await startRedisServer({ port: at, directory: newDirectory(), flags });
    const client = new Redis(at, "127.0.0.1", { password: PASSWORD, retryStrategy: () => 20 });
    client.on("error", () => {});
    servers.push({ child, client });
    return client;
  }

  const urlOf = (at: number, database = "") =>
    `redis://:${encodeURIComponent(PASSWORD)}@127.0.0.1:${at}/${database}`;
  const run = (url: string, flags: string[] = [], env = {}) =>
    runKvnode(["import", "--from", url, "--node", group.leader.url, ...flags], { env });
  const stored = async (prefix: string) => {
    const { body } = await call("GET", `${group.leader.url}/kv?limit=1000&prefix=${prefix}`);
    return (body.items as Record<string, unknown>[]).map(({ version: _, ...item }) => item);
  };
  const manyKeys = (prefix: string, length: number) =>
    Array.from({ length }, (_, index) => [`${prefix}${index}`, "v"]).flat();

  test("it reads a Unix socket, also with --follow", async () => {
    const unixsocket = `${newDirectory()}/redis.sock`;
    const source = await startRedis(freePort(), { unixsocket });
    await source.set("socket/a", "1");
    const url = `unix://:${encodeURIComponent(PASSWORD)}@${unixsocket}`;
    expect((await run(url, ["--db", "14"])).code).toBe(0);
    const flags = ["--node", group.leader.url, "--db", "14", "--follow", "--replace"];
    const following = startKvnode(["import", "--from", url, ...flags]);
    using _ = { [Symbol.dispose]: () => following.kill("SIGKILL") };
    await following.untilPrinted("All keys are copied");
    await source.set("socket/b", "2");
    expect((await following.stop()).code).toBe(0);
    expect(await stored("socket/&db=14")).toHaveLength(2);
    for (const key of "ab") await call("DELETE", `${group.leader.url}/kv/socket/${key}?db=14`);
    expect((await run(`${url}x`)).stderr).toContain(`${unixsocket}x (connect ENOENT`);
  });

  /** Runs the import through a proxy that calls `act` before it forwards a given command. */
  async function runIntercepted(
    database: string,
    when: (request: string) => boolean,
    act: (client: Socket) => unknown,
  ) {
    using proxy = new WatchingProxy();
    const front = await proxy.listen(port, (bytes, client) => when(`${bytes}`) && act(client));
    return await run(urlOf(front, database));
  }

  beforeAll(async () => {
    group = await startHttpGroup({ followers: 0, writeQuorum: 0, hasRealTime: true });
    redis = await startRedis(port, {
      "tls-port": tlsPort,
      "tls-cert-file": tls.TLS_CERT,
      "tls-key-file": tls.TLS_KEY,
      "tls-ca-cert-file": tls.TLS_CA,
    });
  });
  afterAll(async () => {
    for (const { child, client } of servers) {
      client.disconnect();
      child.kill("SIGKILL");
    }
    await Promise.all([group.stop(), ...servers.map(({ child }) => child.finished)]);
  });

  test("copies strings, bytes and TTLs, after a dry run that writes nothing", async () => {
    await redis.select(1);
    await redis.mset(manyKeys("many/", 2_500));
    await redis.mset("a/bytes", Buffer.from([255, 0]), "a/empty", "", "a/ü", "007");
    // A TTL is shown in whole seconds, so a fast import leaves it unchanged.
    await redis.set("a/session", "x", "EX", 599);
    const dry = await run(urlOf(port, "1"), ["--dry-run", "--json"]);
    expect(JSON.parse(dry.stdout).entries).toBe(2_504);
    expect(await stored("a/")).toEqual([]);

    const { code, stdout } = await run(urlOf(port, "1"), ["--json"]);
    expect([code, JSON.parse(stdout)]).toEqual([0, { from: `127.0.0.1:${port}`, entries: 2_504 }]);
    expect((await call("GET", `${group.leader.url}/digest`)).body.keys).toBe(2_504);
    expect(await stored("a/")).toEqual([
      { key: "a/bytes", base64: "/wA=" },
      { key: "a/empty", value: "" },
      { key: "a/session", value: "x", ttl: expect.stringMatching(/^5\d\d(\d{3}ms|(\.\d)?s)$/) },
      { key: "a/ü", value: "007" },
    ]);
    expect((await run(urlOf(port, "0"))).stderr).toContain("Database 1 has 2504 keys");
  });

  test("lists every kind of unsupported key, and fails without --skip-unsupported", async () => {
    await redis.select(2);
    await redis.mset("b/fine", "1", "b/large", "x".repeat(MAX_VALUE_BYTES + 1), "", "1");
    await redis.mset(Buffer.from("b/\xff", "latin1"), "1", "b".repeat(16_385), "1");
    await redis.set("b/far", "1", "EX", 9_000 * 365 * 86_400);
    await redis.hset("b/hash", "field", "x".repeat(MAX_VALUE_BYTES + 1));
    expect((await run(urlOf(port, "2"), ["--dry-run"])).stderr).toContain("3 keys cannot be");
    expect(await stored("b/")).toEqual([]);
    const { code, stderr } = await run(urlOf(port, "2"));
    expect(code).toBe(1);
    expect(stderr).toContain('Skipped 1 key (a member is larger than MAX_VALUE_BYTES): "b/hash"');
    expect(stderr).toContain("3 keys cannot be imported");
    expect(await stored("b/")).toEqual([
      { key: "b/far", value: "1", ttl: expect.any(String) },
      { key: "b/fine", value: "1" },
      expect.objectContaining({ key: "b/\\xff" }),
    ]);
    const accepted = await run(urlOf(port, "2"), ["--skip-unsupported", "--json"]);
    expect(accepted.code).toBe(0);
    expect(Object.keys(JSON.parse(accepted.stdout).skipped).sort()).toEqual([
      "a member is larger than MAX_VALUE_BYTES",
      "the key is over 16384 bytes long",
      "the value is larger than MAX_VALUE_BYTES",
    ]);
  });

  test("counts a key that disappears during the scan", async () => {
    await redis.select(3);
    await redis.mset("c/stays", "1", "c/goes", "1");
    const isGet = (request: string) => request.includes("\r\nget\r\n");
    const { code, stderr } = await runIntercepted("3", isGet, () => redis.del("c/goes"));
    expect([code, stderr]).toEqual([0, expect.stringContaining("1 key expired or disappeared")]);
    expect(await stored("c/")).toEqual([{ key: "c/stays", value: "1" }]);
  });

  test("warns of function libraries that the node refuses, and names the database", async () => {
    const library = "#!lua name=shop\nredis.register_function('f', function() end)";
    await redis.call("function", "load", library);
    const { stderr } = await run(urlOf(port, "6").replace("redis", "valkey"));
    await redis.call("function", "flush");
    expect(stderr).toMatch(/could not load 1 function library \(shop\)/);
    expect(stderr).toContain("Database 6 of Redis goes to database 0 of kvnode; use --db 6");
  });

  test("reads a large list alone, and lets no other key wait for its end", async () => {
    await redis.select(7);
    await redis.mset("g/1", "1", "g/2", "2");
    const elements = new Array<string>(4_000).fill("x".repeat(600));
    for (const key of ["h/1", "h/2"]) await redis.rpush(key, ...elements);
    const [ranges, written]: [string[], number[]] = [[], []];
    const isRange = (request: string) => request.includes("lrange") && ranges.push(request) > 0;
    await runIntercepted("7", isRange, async () => {
      // A batch may wait for a second.
      if (ranges.length === 2) await Bun.sleep(1_100);
      written.push((await stored("g/")).length);
    });
    expect(ranges[0]?.match(/lrange/g)).toHaveLength(1);
    expect(ranges[0]).toContain("$1\r\n0\r\n$1\r\n0\r\n");
    expect(written[2]).toBe(2);
  });

  test("fails when the connection is lost", async () => {
    await redis.select(4);
    await redis.mset(manyKeys("d/", 2_500));
    let scans = 0;
    const isThirdScan = (request: string) => request.includes("\r\nscan\r\n") && ++scans === 3;
    const { code, stderr } = await runIntercepted("4", isThirdScan, (client) => client.destroy());
    expect(code).toBe(1);
    expect(stderr).toMatch(/stopped after writing \d+ of 2500 keys[\s\S]*was lost/);
  });

  test("works over TLS as a read-only user, and checks the server's certificate", async () => {
    await redis.select(5);
    await redis.set("e/1", "1");
    await redis.call("acl", "setuser", "reader", "on", ">secret", "~*", "+@read", "+@connection");
    const [url, env] = [`rediss://reader@127.0.0.1:${tlsPort}/5`, { REDISCLI_AUTH: "secret" }];
    const certificate = ["--from-cert", tls.TLS_CERT, "--from-key", tls.TLS_KEY];
    expect((await run(url, certificate, env)).code).toBe(3);
    expect((await run(url, [...certificate, "--from-ca", tls.TLS_CA], env)).code).toBe(0);
    expect(await stored("e/")).toHaveLength(1);
  });

  test("explains a wrong URL without repeating the password", async () => {
    const results = await Promise.all([
      run(`redis://127.0.0.1:${port}`),
      run(`redis://:w0rd@127.0.0.1:${port}`, [], { DEBUG: "*" }),
      run(urlOf(port, "99")),
      run(`redis://:${PASSWORD}@127.0.0.1:${port}`),
      run(urlOf(freePort())),
      runKvnode(["import", urlOf(port)]),
      runKvnode(["import", `--form=redis://w0rd@127.0.0.1:${port}`]),
    ]);
    expect(results.map(({ code, stderr }) => [code, stderr])).toEqual([
      [1, expect.stringContaining("REDISCLI_AUTH")],
      [1, expect.stringContaining("rejected the credentials")],
      [1, expect.stringContaining("check the database number")],
      [2, expect.stringContaining("percent-encode")],
      [3, expect.stringContaining("Cannot connect to Redis at 127.0.0.1")],
      [2, expect.stringContaining("--from")],
      [2, expect.stringContaining("unknown option")],
    ]);
    expect(JSON.stringify(results)).not.toContain("w0rd");
  });

  test("a dry run names refused commands, but not those of a replica or its own", async () => {
    const [at, replicaAt] = [freePort(), freePort()];
    const primary = await startRedis(at, { "repl-diskless-sync-delay": 0 });
    const replica = await startRedis(replicaAt, { masterauth: PASSWORD });
    const dryRun = async (url: string) => {
      const { code, stdout, stderr } = await run(url, ["--dry-run", "--json"]);
      return { code, stderr, ...JSON.parse(stdout) };
    };
    await primary.hset("hash", "a", "1");
    await replica.replicaof("127.0.0.1", at);
    await waitUntil(() => replica.exists("hash"), { what: "the replica" });
    expect((await dryRun(urlOf(at))).stderr).toContain("kvnode has every command");
    expect(await dryRun(urlOf(replicaAt))).toMatchObject({ commandsChecked: false });

    await primary.eval("for _ = 1, 2 do redis.call('lolwut') end", 0);
    await primary.call("acl", "setuser", "reader", "on", ">secret", "~*", "+@read", "+@connection");
    await primary.swapdb(0, 99).catch(() => {});
    expect(await dryRun(urlOf(at))).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/LOLWUT \(2 calls\): .*INFO server/),
      commandsChecked: true,
      refusedCommands: [
        { name: "LOLWUT", calls: 2 },
        { name: "ACL SETUSER", calls: 1, advice: expect.stringContaining("kvnode token") },
      ],
    });
    const denied = await dryRun(`redis://reader:secret@127.0.0.1:${at}`);
    expect(denied).toMatchObject({ code: 0, entries: 1, commandsChecked: false });
    expect(denied.stderr).toContain("does not show INFO commandstats");
    expect(denied.stderr).not.toContain("every command");
  });

  test("a dry run without a node says nothing that holds only for an import", async () => {
    const at = freePort();
    const source = await startRedis(at, {});
    await source.set("job", "1");
    await source.select(3);
    await source.set("job", "1");
    await source.lastsave();
    const check = () => runKvnode(["import", "--dry-run", "--from", urlOf(at, "3")]);
    const { code, stderr } = await check();
    expect(code).toBe(0);
    expect(stderr).not.toMatch(/goes to|--db|import|^kvnode refuses/m);
    expect(stderr).toContain("Database 0 has 1 key; to check it, end the URL with /0.");
    expect(stderr).toMatch(/^Unless it runs as a single kvnode redis-server, .*\n +LASTSAVE/m);
    expect((await run(urlOf(at, "3"), ["--dry-run"])).stderr).toContain("goes to database 0");

    await source.set("k".repeat(16_385), "1");
    expect((await check()).stderr).toContain("kvnode redis-server does not start with data");
  });

  test("it fails if a cache evicts keys meanwhile, unless that is accepted", async () => {
    const at = freePort();
    const source = await startRedis(at, {});
    // The node holds about 11 MiB of data.
    for (let key = 0; key < 150; key++) await source.set(`${key}`, "x".repeat(100_000));
    const limits = { MAX_MEMORY: "128MiB", EVICTION: "lru", WRITE_QUORUM: "0" };
    const cache = startNode({ HOST: "127.0.0.1", PORT: `${freePort()}`, ...limits });
    using _ = { [Symbol.dispose]: () => cache.kill("SIGKILL") };
    await waitUntilReady(cache);
    const words = ["import", "--from", urlOf(at), "--node", cache.url];
    const stderr = expect.stringContaining("has evicted keys; raise MAX_MEMORY");
    expect(await runKvnode(words)).toMatchObject({ code: 1, stderr });
    expect(await runKvnode([...words, "--skip-unsupported"])).toMatchObject({ code: 0, stderr });
  });

  test("reads every primary of a Redis cluster", async () => {
    const nodes = await Promise.all(
      [0, 8_192].map(async (firstSlot) => {
        const [at, bus] = [freePort(), freePort()];
        const client = await startRedis(at, { "cluster-enabled": "yes", "cluster-port": bus });
        await client.call("cluster", "addslotsrange", firstSlot, firstSlot + 8_191);
        return { at, bus, client };
      }),
    );
    const [one, other] = nodes as [(typeof nodes)[0], (typeof nodes)[0]];
    await one.client.call("cluster", "meet", "127.0.0.1", other.at, other.bus);
    // "f/{b}" is in slot 3300, and "f/{a}" in slot 15495.
    await waitUntil(() => one.client.set("f/{b}", "1"), { what: "the cluster to form" });
    await waitUntil(() => other.client.set("f/{a}", "2"), { what: "the cluster to form" });
    expect((await run(urlOf(one.at))).code).toBe(0);
    expect(await stored("f/")).toHaveLength(2);

    for (const { client } of nodes) await client.lastsave();
    const { stdout, stderr } = await run(urlOf(one.at), ["--dry-run", "--json"]);
    expect(JSON.parse(stdout).refusedCommands).toMatchObject([{ name: "LASTSAVE", calls: 2 }]);
    expect(stderr).toContain("For clients in cluster mode, set REDIS_DISCOVERY=cluster");
  });
});
