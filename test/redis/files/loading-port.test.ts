/** The Redis port of `kvnode redis-server` while the node loads, and its connections afterward. */
import { afterEach, expect, mock, spyOn, test } from "bun:test";
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Redis } from "ioredis";
import { countingLogger, silentLogger } from "#base/logging/log.ts";
import { PLAIN_DIALER, useDialer } from "#base/net/dial.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { TimeSlice } from "#base/scheduling/time-slice.ts";
import { readConfig } from "#server/redis-server/config/read.ts";
import { parseArguments } from "#server/redis-server/config/syntax.ts";
import { translate } from "#server/redis-server/config/translate.ts";
import { prepareLoadingPort } from "#server/redis-server/files/load-port.ts";
import { serveWithFiles } from "#server/redis-server/files/serve.ts";
import { toRdb } from "../../support/data/rdb-files.ts";
import { launch } from "../../support/processes/beside-files.ts";
import { freePort, HOST } from "../../support/processes/free-port.ts";
import { redisNodes } from "../nodes.ts";
import { bulk, OK, times, Wire } from "../wire.ts";

const { nodes, directory: newDirectory } = redisNodes();
const LOADING = "-LOADING Redis is loading the dataset in memory\r\n";
const VALUE = "x".repeat(50_000);

afterEach(() => void mock.restore());

function withKeys(count: number): string {
  const directory = newDirectory();
  const common = { kind: "string", db: 3, expiresAtMs: undefined, value: VALUE } as const;
  const records = times(count, (at) => ({ ...common, key: `key${at}` }));
  writeFileSync(join(directory, "dump.rdb"), toRdb(records));
  return directory;
}

/** Holds a load after this many of its steps. Resolves to the function that lets it go on. */
function holdAfter(steps: number): Promise<() => void> {
  const held = Promise.withResolvers<() => void>();
  let left = steps;
  spyOn(systemClock.scheduler, "slice").mockImplementationOnce((signal) => {
    const inOwnTurn = (run: () => void) => (--left === 0 ? held.resolve(run) : run());
    return new TimeSlice({ nowMs: () => 0, inOwnTurn }, signal, 0);
  });
  return held.promise;
}

/** Resolves to a node in this process whose load is held. */
async function loading(directory: string, steps: number, env: Record<string, string> = {}) {
  const port = freePort();
  const args = ["--bind", HOST, "--port", `${port}`, "--dir", directory, "--requirepass", "plum"];
  const translation = translate(readConfig(parseArguments(args), undefined), env);
  const [started, stops] = [Promise.withResolvers<unknown>(), Promise.withResolvers<void>()];
  const embedder = { started: started.resolve, stops: stops.promise };
  const logger = countingLogger(silentLogger, systemClock);
  const cleanup = new DisposableStack();
  // A node with a password secures all connections of this process, which later test files share.
  cleanup.defer(() => useDialer(PLAIN_DIALER));
  const loadingPort = await prepareLoadingPort(translation, logger, cleanup);
  const held = holdAfter(steps);
  const input = { ...translation, configured: translation.settings, logger, embedder, loadingPort };
  const ended = serveWithFiles(input, translation.files, translation);
  const goOn = await Promise.race([held, ended]);
  async function finish() {
    goOn?.();
    await Promise.race([started.promise, ended]);
  }
  async function stop() {
    await finish();
    stops.resolve();
    await ended.finally(() => cleanup.dispose());
  }
  return { port, finish, [Symbol.asyncDispose]: stop };
}

async function loggedIn(port: number): Promise<Wire> {
  const wire = new Wire(port);
  expect(await wire.ask("PING")).toStartWith("-NOAUTH");
  expect(await wire.oneByOne(["AUTH plum", "SELECT 3"])).toEqual([OK, OK]);
  return wire;
}

test("a load of Redis's files is answered as in Redis, and connections outlast it", async () => {
  const httpPort = freePort();
  await using node = await loading(withKeys(50), 25, { KVNODE_PORT: `${httpPort}` });
  using wire = await loggedIn(node.port);
  for (const line of [
    "PING",
    "GET key0",
    "SET a 1",
    "DBSIZE",
    "EVAL return 0",
    "BGSAVE",
    "WAIT 0 0",
  ]) {
    expect(await wire.ask(line), line).toBe(LOADING);
  }
  const allowed = ["ECHO a", "TIME", "ROLE", "LASTSAVE", "CLIENT SETNAME early", "CLIENT LIST"];
  for (const line of [
    ...allowed,
    "COMMAND COUNT",
    "CONFIG GET notify-keyspace-events",
    "HELLO 3",
  ]) {
    expect(await wire.ask(line), line).toMatch(/^[^-]/);
  }
  expect(await wire.ask("AUTH pear")).toStartWith("-WRONGPASS");
  expect((await wire.pipelined(["MULTI", "SET a 1", "EXEC"])).at(-1)).toStartWith("-EXECABORT");
  expect(await wire.ask("INFO persistence")).toMatch(/\nloading:1.*loading_loaded_perc:4\d\./s);
  const put = { method: "PUT", body: "1", headers: { authorization: "Bearer plum" } };
  expect((await fetch(`http://${HOST}:${httpPort}/kv/a`, put)).status).toBe(503);
  using subscriber = await loggedIn(node.port);
  await subscriber.ask("SUBSCRIBE news");
  expect(await wire.ask("PUBLISH news during")).toBe(":1\r\n");
  expect(await subscriber.reply()).toEndWith(bulk("during"));
  using stranger = new Wire(node.port);
  const library = new Redis(node.port, HOST, { password: "plum", db: 3, maxLoadingRetryTime: 20 });
  using _library = { [Symbol.dispose]: () => library.disconnect() };
  const queued = library.strlen("key49");
  await once(library, "connect");
  const configured = wire.ask("CONFIG SET notify-keyspace-events KEA");
  expect(await stranger.ask("INFO")).toStartWith("-NOAUTH");

  await node.finish();
  expect(await queued).toBe(VALUE.length);
  expect(await configured).toBe(OK);
  expect(await wire.ask("CONFIG GET notify-keyspace-events")).toEndWith(bulk("AKE"));
  const after = await wire.oneByOne(["GET a", "SET a 1", "DBSIZE", "CLIENT GETNAME", "SAVE"]);
  expect(after).toEqual(["_\r\n", OK, ":51\r\n", bulk("early"), OK]);
  expect(await wire.ask("PUBLISH news after")).toBe(":1\r\n");
  expect(await subscriber.reply()).toEndWith(bulk("after"));
  expect(await stranger.ask("GET a")).toStartWith("-NOAUTH");
});

test("the port answers while a node loads its own data, alone or as a member", async () => {
  const directory = withKeys(100);
  await (await loading(directory, 1))[Symbol.asyncDispose]();
  const httpPort = freePort();
  const member = {
    KVNODE_PORT: `${httpPort}`,
    KVNODE_MEMBERS: `${HOST}:${httpPort}`,
    KVNODE_PEER_SECRET: "s".repeat(32),
  };
  for (const env of [{}, member]) {
    await using node = await loading(directory, 1, env);
    using wire = await loggedIn(node.port);
    expect(await wire.ask("GET key0")).toBe(LOADING);
    expect(await wire.ask("ROLE")).toStartWith(env === member ? LOADING : "*3");
    const during = await wire.ask("INFO");
    expect(during).toContain(`kvnode_role:${env === member ? "follower" : "leader"}`);
    expect(await wire.ask("CONFIG GET hz")).toEndWith(bulk("10"));
    await node.finish();
    expect(await wire.ask("GET key0")).toBe(bulk(VALUE));
    const after = await wire.ask("INFO");
    for (const kept of [/^(?!loading_|db|errorstat)\w+:/gm, /(aof_enabled|last_save_time):\d+/g]) {
      expect(during.match(kept)).toEqual(after.match(kept));
    }
  }
});

test("the port stays closed during a short load, so that an open port means ready", async () => {
  await using node = await loading(withKeys(1), 1);
  using wire = new Wire(node.port);
  expect(await wire.ask("PING")).toBe("");
});

test("a warm-up is answered over TLS and on the socket, and SHUTDOWN ends it", async () => {
  const { credentials } = nodes;
  const { TLS_CERT, TLS_KEY, TLS_CA } = credentials.tls;
  const [directory, tlsPort] = [newDirectory(), freePort()];
  const socket = join(directory, "socket");
  const flags =
    `--unixsocket ${socket} --tls-port ${tlsPort} --tls-cert-file ${TLS_CERT} ` +
    `--tls-key-file ${TLS_KEY} --tls-ca-cert-file ${TLS_CA}`;
  await using node = launch(directory, flags.split(" "), { env: { KVNODE_WARM_UP: "60s" } });
  await node.until(() => node.stdout().includes("node.warming"));
  const ca = credentials.authority.cert;
  using known = new Wire(tlsPort, { ca, ...credentials.issue() });
  using unknown = new Wire(tlsPort, { ca });
  using local = new Wire(socket);
  expect(await known.ask("PING")).toBe(LOADING);
  expect(await unknown.ask("PING")).toBe("");
  expect(await local.oneByOne(["PING", "SHUTDOWN"])).toEqual([LOADING, ""]);
  expect((await node.finished).code).toBe(0);
  expect(existsSync(socket)).toBe(false);
});
