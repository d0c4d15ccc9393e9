/** `kvnode redis-server` as services start it, on real processes. */
import { expect, test } from "bun:test";
import * as fs from "node:fs";
import { connect } from "node:net";
import { networkInterfaces } from "node:os";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { attempt, succeeds as returns } from "#base/attempt.ts";
import { ALIASES, HARMLESS, HONORED, UNSAFE } from "#server/redis-server/config/directives.ts";
import { checkIgnored, WARNED } from "#server/redis-server/config/ignored.ts";
import { freePort } from "../../support/processes/free-port.ts";
import {
  isGone,
  KVNODE_COMMAND,
  runKvnode,
  startKvnode,
} from "../../support/processes/kvnode-process.ts";
import { hasReference, REFERENCES, type Reference } from "../../support/processes/references.ts";
import { KVNODE_IN_SHELL, runShell } from "../../support/processes/shell.ts";
import { has, hasLinux, succeeds } from "../../support/runner/needs.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { redisNodes } from "../nodes.ts";
import { ask, bulk, OK, Wire } from "../wire.ts";
import { commandLineOf, PASSWORD, PONG, useServers } from "./servers.ts";

const { nodes, directory } = redisNodes();
const { start } = useServers(directory);

const codesOf = (replies: string[]) => replies.map((reply) => /^\S+/.exec(reply)?.[0]).join(" ");

const hasProc = hasLinux("/proc");

/** The TCP ports on which the process listens. */
function listeningPorts(pid: number): number[] {
  const files = fs.readdirSync(`/proc/${pid}/fd`);
  const links = files.map((fd) => attempt(() => fs.readlinkSync(`/proc/${pid}/fd/${fd}`)));
  const tables = ["tcp", "tcp6"].map((name) => attempt(() => fs.readFileSync(`/proc/net/${name}`)));
  const rows = `${tables.join("")}`.split("\n").map((row) => row.trim().split(/\s+/));
  const own = rows.filter((row) => row[3] === "0A" && links.includes(`socket:[${row[9]}]`));
  return [...new Set(own.map((row) => Number.parseInt(row[1]?.split(":")[1] ?? "", 16)))];
}

for (const reference of Object.keys(REFERENCES) as Reference[]) {
  test.if(hasReference(reference))(`each directive of ${reference} is in a list`, async () => {
    const [reply = ""] = await ask(await nodes.reference(reference), "CONFIG GET *");
    const names = reply.split("\r\n").filter((_, at) => at % 4 === 2);
    const known = [
      ...Object.keys({ ...HONORED, ...UNSAFE, ...WARNED }),
      ...ALIASES.keys(),
      ...HARMLESS,
    ];
    expect(names.length).toBeGreaterThan(150);
    expect(names.filter((name) => !known.includes(name))).toEqual([]);
  });

  test.if(hasReference(reference))(`${reference} agrees on what hides an option`, async () => {
    using wire = new Wire(await nodes.reference(reference));
    const wrong: string[] = [];
    for (const name of [...HARMLESS, ...Object.keys(WARNED)]) {
      const value = (await wire.ask(["CONFIG", "GET", name])).split("\r\n")[4];
      if (value === undefined) continue;
      const accepts = (text: string) => returns(() => checkIgnored(name, [text]));
      const hiding = `${value || "a"} --requirepass ${PASSWORD}`;
      const reply = await wire.ask(["CONFIG", "SET", name, hiding]);
      // Another name in the list may be an alias of this one.
      await wire.ask(["CONFIG", "SET", name, value]);
      const isRefused = reply !== OK && !reply.includes("immutable");
      if (!accepts(value) || (isRefused && accepts(hiding))) wrong.push(name);
    }
    expect(wrong).toEqual([]);
  });
}

const STOCK_FILES = [
  "/etc/redis/redis.conf",
  ...Object.values(REFERENCES).map(({ program }) => join(dirname(program), "../etc/redis.conf")),
].filter((path) => attempt(() => fs.readFileSync(path)));

test.each([...new Set(STOCK_FILES)])("the stock file %s starts a node", async (path) => {
  const line = `${path} --port $PORT --dir "$PWD" --daemonize no --logfile "" --pidfile ""`;
  const node = await start(line);
  expect(await ask(node.port, "PING")).toEqual([PONG]);
  expect(node.stdout().match(/These directives have no effect/g)).toHaveLength(1);
});

test.if(has("redis-cli"))(
  "by default, it passes the usual health checks and opens one port",
  async () => {
    const env = {
      KVNODE_HOST: "",
      KVNODE_PORT: "tcp://10.0.0.1:5000",
      REDIS_PORT: "1",
      HOST: "app",
    };
    const node = await start("", { env });
    const hasIpv6 = Object.values(networkInterfaces())
      .flat()
      .some((one) => one?.address === "::1");
    const checks = `cli="redis-cli -p ${node.port}"
    $cli ping | grep PONG; [ "$($cli -h localhost ping)" = PONG ]; $cli --raw incr ping
    $cli -h ${hasIpv6 ? "::1" : "127.0.0.1"} ping; : < /dev/tcp/127.0.0.1/${node.port}
    $cli --pass "" ping 2> /dev/null`;
    expect(await runShell(checks)).toMatchObject({ code: 0, stdout: "PONG\n1\nPONG\nPONG\n" });
    if (hasProc) expect(listeningPorts(node.pid)).toEqual([node.port]);
    expect(node.stdout()).not.toContain('"severity":"warn"');
    const replies = await ask(
      node.port,
      "AUTH x",
      "AUTH default x",
      "AUTH other x",
      "CONFIG GET dir",
    );
    expect(codesOf(replies)).toBe("-ERR +OK -WRONGPASS *2");
    expect(replies.at(-1)).toEndWith(bulk(node.cwd));
    const [refused] = await ask(node.port, "CONFIG SET appendonly yes");
    expect(refused).toStartWith("-ERR");
    expect((await node.stop()).code).toBe(0);

    const again = await start("", { cwd: node.cwd, env: { KVNODE_PORT: `${freePort()}` } });
    expect(await ask(again.port, "INCR ping")).toEqual([":2\r\n"]);
    expect(again.stdout()).not.toContain('"severity":"warn"');
  },
);

test.if(has("redis-cli")).each([
  [`--requirepass ${PASSWORD} --appendonly yes --appendfsync everysec --save 60 1`, PASSWORD],
  [`'--requirepass ${PASSWORD}' --save '' --appendonly no --loglevel verbose`, PASSWORD],
  [`- --save ''`, `a ${PASSWORD} é`],
])("%s asks for the password", async (line, password) => {
  const node = await start(line, { stdin: `requirepass "${password}"\r\n` });
  const checks = `cli="redis-cli -p ${node.port}"
    $cli ping; $cli -a '${password}' ping; $cli --pass '${password}' --raw incr ping
    REDISCLI_AUTH='${password}' $cli ping; $cli --user default -a '${password}' -3 ping`;
  const stdout = "NOAUTH Authentication required.\n\nPONG\n1\nPONG\nPONG\n";
  expect(await runShell(checks)).toMatchObject({ code: 0, stdout });
  const replies = await ask(node.port, `AUTH ${PASSWORD}s`, `HELLO 2 AUTH other ${PASSWORD}`);
  expect(codesOf(replies)).toBe("-WRONGPASS -WRONGPASS");
});

test.if(KVNODE_COMMAND.length === 1)("it runs under the names of Redis and Valkey", async () => {
  const bin = directory();
  for (const name of ["redis-server", "valkey-server"]) {
    fs.symlinkSync(KVNODE_COMMAND[0] ?? "", join(bin, name));
    const { stdout } = await runKvnode(["--version"], { command: [join(bin, name)] });
    expect(stdout).toMatch(/^Redis server v=7\.4\.\d+ .*kvnode/);
  }
  const env = { PATH: `${bin}:${process.env.PATH}` };
  const node = await start("--save '' --requirepass ''", { env }, "valkey-server");
  expect(await ask(node.port, "PING")).toEqual([PONG]);
});

test("a wrong configuration exits with 2 and one sentence in Redis's terms", async () => {
  const { port } = await start("--save ''");
  const cases = [
    [`--port ${port} --bind 127.0.0.1`, "choose another port."],
    [`--port ${port} --bind 127.0.0.1 --daemonize yes`, "choose another port."],
    ["--port 0 --unixsocket s --rename-command FLUSHAL ''", 'rename-command names "flushal"'],
    ["--logfile none/log", "can't be written"],
  ];
  for (const [line, advice = ""] of cases) {
    const script = `kvnode redis-server --save '' --requirepass ${PASSWORD} ${line}`;
    const { code, stderr } = await runShell(script, { cwd: directory() });
    expect({ code, stderr }).toEqual({
      code: 2,
      stderr: expect.stringMatching(/^kvnode: .*\.\n$/),
    });
    expect(stderr).toContain(advice);
  }
});

test("a socket alone, with users beside an open default one", async () => {
  const open = "--user default on nopass '~*' '&*' +@read";
  const users = `${open} --user app on '>${PASSWORD}' '~a:*' +@all`;
  const node = await start(`--port 0 --unixsocket r.sock --unixsocketperm 770 --save '' ${users}`);
  const path = join(node.cwd, "r.sock");
  expect(fs.statSync(path).mode & 0o777).toBe(0o770);
  if (hasProc) expect(listeningPorts(node.pid)).toEqual([]);
  const lines = ["SET a:1 1", `AUTH app ${PASSWORD}`, "SET a:1 1", "GET b", "RESET", "GET b"];
  expect(codesOf(await ask(path, ...lines))).toBe("-NOPERM +OK +OK -NOPERM +RESET $-1");
});

test("timeout closes idle clients, but none that waits, listens or is still sending", async () => {
  const [{ TLS_CERT, TLS_KEY }, tlsPort] = [nodes.credentials.tls, freePort()];
  const tls = `--tls-port ${tlsPort} --tls-cert-file ${TLS_CERT} --tls-key-file ${TLS_KEY}`;
  const env = { KVNODE_IDLE_TIMEOUT: "200s" };
  const { port } = await start(`--timeout 2 --save '' ${tls} --tls-auth-clients no`, { env });
  using subscriber = new Wire(port);
  using monitor = new Wire(port);
  using blocked = new Wire(port);
  using sender = new Wire(port);
  await subscriber.oneByOne(["HELLO 3", "SUBSCRIBE news"]);
  await monitor.ask("MONITOR");
  const popped = blocked.ask("BLPOP jobs 0");
  expect(await monitor.reply()).toContain("BLPOP");
  await sender.send("ECHO a");
  using silent = new Wire(port);
  using withoutHandshake = new Wire(tlsPort);
  using former = new Wire(port);
  await former.oneByOne(["SUBSCRIBE news", "UNSUBSCRIBE"]);
  const areClosed = async () => {
    await sender.send(" ");
    return [silent, withoutHandshake, former].every(({ socket }) => socket.closed);
  };
  await waitUntil(areClosed, { what: "the idle clients to be closed" });
  await sender.send("\r\n");
  expect(await sender.reply()).toBe(bulk("a"));
  expect(await sender.ask("CONFIG GET timeout")).toEndWith(bulk("2"));
  expect(await sender.ask("INFO clients")).toContain("connected_clients:4\r\n");
  await sender.oneByOne(["PUBLISH news a", "RPUSH jobs b"]);
  expect(await subscriber.reply()).toEndWith(bulk("a"));
  expect(await popped).toEndWith(bulk("b"));
});

test("a subscriber is dropped at the configured limit of its output", async () => {
  const node = await start("--client-output-buffer-limit pubsub 1mb 0 0 --save ''");
  using subscriber = new Wire(node.port);
  using publisher = new Wire(node.port);
  await subscriber.ask("SUBSCRIBE news");
  subscriber.socket.pause();
  const publish = ["PUBLISH", "news", "x".repeat(1024 ** 2)];
  await node.until(async () => (await publisher.ask(publish)) === ":0\r\n");
  await node.untilPrinted("subscriber.dropped");
  expect(node.stdout()).toContain("more than 1MiB behind");
});

const OTHER_IP = Object.values(networkInterfaces())
  .flat()
  .find((one) => one?.family === "IPv4" && !one.internal)?.address;

/** It connects to the loopback address, but from this machine's other one. */
function sendAsOtherHost(port: number, request: string): Promise<string> {
  const socket = connect({ host: "127.0.0.1", port, localAddress: OTHER_IP });
  socket.write(request);
  return text(socket);
}

test.if(OTHER_IP !== undefined)("protected mode refuses other hosts on every port", async () => {
  const http = freePort();
  const env = { KVNODE_PORT: `${http}`, KVNODE_PROTECTED_MODE: "no" };
  const node = await start("--protected-mode yes --save ''", { env });
  expect(await sendAsOtherHost(node.port, "")).toStartWith(
    "-DENIED Redis is running in protected mode because protected mode is enabled and no " +
      "password is set for the default user. Only clients on its own host",
  );
  for (const path of ["/kv/a", "/peer"]) {
    const request = `GET ${path} HTTP/1.1\r\nHost: node\r\nConnection: close\r\n\r\n`;
    expect(await sendAsOtherHost(http, request)).toStartWith("HTTP/1.1 403");
  }
  expect((await fetch(`http://127.0.0.1:${http}/kv/a`)).status).toBe(404);
  const open = await start("--save ''", { env: { KVNODE_PROTECTED_MODE: "no" } });
  expect(await sendAsOtherHost(open.port, "PING\r\nQUIT\r\n")).toBe(PONG + OK);
});

test("an HTTP port needs the password, and is closed to peers", async () => {
  const http = freePort();
  await start(`--requirepass ${PASSWORD} --save ''`, { env: { KVNODE_PORT: `${http}` } });
  const status = async (path: string, headers = {}) =>
    (await fetch(`http://127.0.0.1:${http}${path}`, { headers })).status;
  const authorization = `Bearer ${PASSWORD}`;
  const statuses = [status("/kv/a"), status("/peer"), status("/kv/a", { authorization })];
  expect(await Promise.all(statuses)).toEqual([401, 401, 404]);
});

test("with KVNODE_MEMBERS it is a member, which Sentinel clients find", async () => {
  const ports = [freePort(), freePort(), freePort()];
  const group = {
    KVNODE_MEMBERS: ports.map((port) => `127.0.0.1:${port}`).join(),
    KVNODE_FAILOVER_TIMEOUT: "30s",
    KVNODE_PEER_SECRET: crypto.randomUUID(),
  };
  const line = `--requirepass ${PASSWORD} --appendonly yes`;
  const members = await Promise.all(
    ports.map((port) => start(line, { env: { ...group, KVNODE_PORT: `${port}` } })),
  );
  const lines = [`AUTH ${PASSWORD}`, "SET a 1", "SENTINEL get-master-addr-by-name mymaster"];
  const masters = members.map(
    ({ port }) => `${OK}${OK}*2\r\n${bulk("127.0.0.1")}${bulk(`${port}`)}`,
  );
  const last = members[2] as (typeof members)[number];
  await last.until(async () => masters.includes((await ask(last.port, ...lines)).join("")));
});

test("maxmemory holds about as many values as in Redis, and INFO shows its use", async () => {
  const node = await start(
    "--maxmemory 2mb --maxmemory-policy allkeys-lfu --maxclients 9 --save ''",
  );
  using wire = new Wire(node.port);
  const writes = Array.from({ length: 4_000 }, (_, at) => `SET key:${at} ${"x".repeat(1024)}`);
  expect(new Set(await wire.pipelined(writes))).toEqual(new Set([OK]));
  const info = await wire.ask("INFO");
  const field = (name: string) => Number(new RegExp(`\\b${name}[:=](\\d+)`).exec(info)?.[1]);
  expect([field("maxmemory"), field("maxclients")]).toEqual([2 * 1024 ** 2, 9]);
  expect(field("keys")).toBeWithin(1_500, 2_048);
  expect(field("used_memory") / field("maxmemory")).toBeWithin(0.8, 1.1);
  expect(await wire.ask("CONFIG SET maxmemory 2MB maxmemory-policy allkeys-LRU")).toBe(OK);
  expect(await wire.ask("CONFIG SET maxmemory 1mb maxmemory-policy noeviction")).toBe(OK);
  expect(await wire.ask("SET a 1")).toMatch(/maxmemory of 1MiB; .* raise maxmemory/);
  expect(node.stdout()).toContain("allkeys-lfu becomes the nearest policy, allkeys-lru");
});

test("a daemon serves when the command returns, and has a pidfile and a logfile", async () => {
  const [port, cwd] = [freePort(), directory()];
  const stdin = `daemonize yes\nbind 127.0.0.1\nport ${port}\npidfile pid\nlogfile log`;
  const command = ["bash", "-c", 'exec -a valkey-server "$@"', "bash", ...KVNODE_COMMAND];
  const result = await runKvnode(["--requirepass", PASSWORD, "-"], { command, cwd, stdin });
  const pid = Number(fs.readFileSync(join(cwd, "pid")));
  try {
    expect(result).toEqual({ code: 0, stdout: "", stderr: "" });
    const replies = await ask(port, `AUTH ${PASSWORD}`, "INFO server");
    expect(replies).toEqual([OK, expect.stringContaining(`process_id:${pid}`)]);
    expect(commandLineOf(pid)).not.toContain(PASSWORD);
    await ask(port, `AUTH ${PASSWORD}`, "HSETEX user EX 9999 FIELDS 1 code 7", "SAVE");
    expect(fs.readFileSync(join(cwd, "dump.rdb"), "latin1")).toStartWith("VALKEY");
    fs.renameSync(join(cwd, "log"), join(cwd, "log.1"));
  } finally {
    process.kill(pid, "SIGTERM");
    await waitUntil(() => isGone(pid), { what: "the daemon to stop" });
  }
  expect(fs.readFileSync(join(cwd, "log"), "utf8")).toContain("node.stopped");
  expect(fs.existsSync(join(cwd, "pid"))).toBe(false);
});

test.if(hasLinux("systemd") && has("python3"))(
  "supervised tells systemd when it is ready",
  async () => {
    const path = join(directory(), "notify");
    const script = `import socket; s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind("${path}"); print("bound", flush=True); print(s.recv(99).decode(), end="")`;
    const systemd = startKvnode(["-c", script], { command: ["python3"] });
    await systemd.untilPrinted("bound");
    const line = "--supervised systemd --daemonize yes --pidfile '' --save ''";
    await start(line, { env: { NOTIFY_SOCKET: path } });
    expect((await systemd.finished).stdout).toBe("bound\nREADY=1\n");
  },
);

/** Sets PR_SET_MDWE, as systemd does on Linux 6.3 and later. */
const DENY_WRITE_EXECUTE = `import ctypes, os, sys
assert ctypes.CDLL(None).prctl(65, 1, 0, 0, 0) == 0
os.execvp(sys.argv[1], sys.argv[1:])`;

test.if(has("python3") && succeeds("python3", "-c", DENY_WRITE_EXECUTE, "true"))(
  "MemoryDenyWriteExecute is named in a warning, or in a refusal if systemd awaits a notification",
  async () => {
    const program = `python3 -c '${DENY_WRITE_EXECUTE}' ${KVNODE_IN_SHELL} redis-server`;
    const node = await start(`--save '' --requirepass ${PASSWORD}`, {}, program);
    expect(node.stdout()).toContain("set MemoryDenyWriteExecute=false");
    expect(await ask(node.port, `AUTH ${PASSWORD}`, "PING")).toEqual([OK, PONG]);
    const env = { NOTIFY_SOCKET: join(directory(), "notify") };
    await expect(start("--supervised systemd", { env }, program)).rejects.toThrow(
      /exited with 2.*set MemoryDenyWriteExecute=false/s,
    );
  },
);

test("a disabled command is unknown to clients and scripts, but still forwarded", async () => {
  const { leader, follower } = await nodes.pair({ DISABLED_COMMANDS: "incr, Config Get,debug" });
  for (const node of [leader, follower]) {
    using wire = new Wire(Number(node.env.REDIS_PORT));
    const lines = ["SET a 1", "Incr a", "SET b 1", "INCR", "CONFIG get *", "SET c 1", "MULTI"];
    const replies = await wire.pipelined([...lines, "incr a", "EXEC", "COMMAND INFO incr"]);
    expect(codesOf(replies)).toBe("+OK -ERR +OK -ERR -ERR +OK +OK -ERR -EXECABORT *1");
    for (const at of [1, 3, 4, 7]) expect(replies[at]).toStartWith("-ERR unknown command");
    expect(replies.at(-1)).toBe("*1\r\n$-1\r\n");
    const script = await wire.ask(["EVAL", "return redis.call('INCR', 'a')", "0"]);
    expect(script).toContain("Unknown Redis command");
    const others = await wire.oneByOne(["CONFIG SET notify-keyspace-events E", "INCRBY a 0"]);
    expect(others).toEqual([OK, ":1\r\n"]);
  }
});
