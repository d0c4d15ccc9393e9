/** REDIS_SOCKET, at real nodes. */
import { expect, test } from "bun:test";
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { listenWithMode } from "#base/net/unix-socket.ts";
import { planGroup } from "#tools/lab/cluster/plan.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { logged } from "../support/processes/nodes.ts";
import { dial, portOf, redisNodes } from "./nodes.ts";
import { bulk, encode, OK, Wire } from "./wire.ts";

const { nodes, directory } = redisNodes();
nodes.endWith("each test");

const MASTER = "SENTINEL get-master-addr-by-name mymaster";
const newPath = () => join(directory(), "redis.sock");
const modeOf = (path: string) => (statSync(path).mode & 0o777).toString(8);

test("a node serves a socket without a Redis port, and removes it when it stops", async () => {
  const path = newPath();
  const node = await nodes.alone({ REDIS_PORT: "", REDIS_SOCKET: path, WARM_UP: "100ms" });
  expect(modeOf(path)).toBe("660");
  using wire = new Wire(path);
  const large = "x".repeat(2 ** 20);
  expect(await wire.pipelined([["SET", "a", large], "GET a"])).toEqual([OK, bulk(large)]);
  const line = await wire.ask("CLIENT LIST");
  expect(line).toContain(` addr=${path}:0 laddr=${path}:0 `);
  expect(line).toContain(" flags=U ");
  expect(await wire.ask(MASTER)).toStartWith("-ERR Sentinel mode needs REDIS_PORT");

  using halfClosed = new Wire(path);
  halfClosed.socket.end(encode("INCR n").repeat(2));
  expect(await halfClosed.rest()).toBe(":1\r\n:2\r\n");
  using monitor = new Wire(path);
  await monitor.ask("MONITOR");
  void wire.ask("BLPOP jobs 0");
  expect(await monitor.reply()).toContain(`[0 unix:${path}] "BLPOP"`);
  expect((await node.stop()).code).toBe(0);
  expect(existsSync(path)).toBe(false);
  expect(logged(node, "node.started")).toMatchObject([{ redis: `unix://${path}` }]);
});

test("beside a port with TLS, the socket needs a token but no TLS", async () => {
  const path = newPath();
  const { env, tokens, authority } = nodes.credentials;
  const node = await nodes.alone({ ...env, REDIS_SOCKET: path, REDIS_SOCKET_MODE: "0777" });
  expect(modeOf(path)).toBe("777");
  using wire = new Wire(path);
  const replies = await wire.oneByOne(["GET a", "AUTH wrong", `AUTH ${tokens.app}`, "GET a"]);
  expect(replies.join("").match(/^\S+/gm)?.join()).toBe("-NOAUTH,-WRONGPASS,+OK,-NOPERM");
  await node.untilPrinted(`"from":"${path}"`);
  expect(await wire.ask(MASTER)).toEndWith(bulk(String(portOf(node))));
  using admin = dial(node, { ca: authority.cert });
  await admin.ask(`AUTH ${tokens.admin}`);
  expect(await admin.ask(`CLIENT KILL ADDR ${path}:0`)).toBe(":1\r\n");
  expect(await wire.rest()).toBe("");
});

test("a leftover socket is replaced, and nothing else is", async () => {
  const [path, file, unused] = [newPath(), newPath(), newPath()];
  await (await nodes.alone({ REDIS_SOCKET: path })).stop("SIGKILL");
  expect(existsSync(path)).toBe(true);
  const node = await nodes.alone({ REDIS_SOCKET: path });
  writeFileSync(file, "kept");
  for (const [message, ...flags] of [
    ["another process uses it", path],
    ["is not a socket", file],
    ["its directory does not exist", join(unused, "s")],
    ["choose another REDIS_PORT", unused, "--redis-port", String(portOf(node))],
  ] as const) {
    const args = ["--host", "127.0.0.1", "--port", "0", "--unixsocket", ...flags];
    const { code, stderr } = await runKvnode(args);
    expect([code, stderr]).toEqual([2, expect.stringContaining(message)]);
  }
  expect([readFileSync(file, "utf8"), existsSync(unused)]).toEqual(["kept", false]);
  using wire = new Wire(path);
  expect(await wire.ask("SET a 1")).toBe(OK);
});

test("workers that have only sockets share keys and messages", async () => {
  const own = () => ({ REDIS_PORT: "", REDIS_SOCKET: newPath() });
  const { workers } = await nodes.cluster(directory(), { HEARTBEAT_TIMEOUT: "60s" }, own);
  using one = new Wire(workers[0].env.REDIS_SOCKET ?? "");
  using other = new Wire(workers[1].env.REDIS_SOCKET ?? "");
  expect([await one.ask("SET a 1"), await other.ask("GET a")]).toEqual([OK, bulk("1")]);
  await one.ask("SUBSCRIBE news");
  await other.ask("PUBLISH news hello");
  expect(await one.reply()).toBe(encode("message news hello"));
});

test("a socket has no wider mode at the moment it is bound", () => {
  const [unix, mask] = [newPath(), process.umask()];
  using _ = listenWithMode(unix, 0o600, () => {
    const listener = Bun.listen({ unix, socket: { data() {} } });
    expect(modeOf(unix)).toBe("600");
    return listener;
  });
  expect(process.umask()).toBe(mask);
});

test("the nodes of a local cluster do not inherit a socket", () => {
  const environment = { REDIS_SOCKET: newPath(), UNIXSOCKET: newPath() };
  const plan = planGroup({ host: "127.0.0.1", port: 5_000, flags: {}, environment }, 1);
  expect(plan.settings.redisSocket).toBeUndefined();
});
