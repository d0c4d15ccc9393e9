/**
 * Libraries in Sentinel mode, with TLS and a token that has a prefix. The tests share one group,
 * which loses its nodes one by one.
 */
import { beforeAll, expect, test } from "bun:test";
import { join } from "node:path";
import { Redis } from "ioredis";
import { createSentinel } from "redis";
import { dial, loggedIn, portOf, redisNodes } from "../redis/nodes.ts";
import { bulk, encode } from "../redis/wire.ts";
import type { Holder } from "../support/processes/credentials.ts";
import { type GroupNode, startKvnode } from "../support/processes/kvnode-process.ts";
import { has, succeeds } from "../support/runner/needs.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const { nodes } = redisNodes();
const { authority, tokens, env, tls: files } = nodes.credentials;
const [host, name, password, tls] = ["127.0.0.1", "shop", tokens.app, { ca: authority.cert }];
const GET_MASTER = `SENTINEL get-master-addr-by-name ${name}`;
const PYTHON = process.env.TEST_PYTHON ?? "/usr/bin/python3";
const PROGRAMS = [
  { need: "redis-py", program: PYTHON, probe: ["-c", "import redis"], type: "py" },
  { need: "Predis", program: "php", probe: ["-r", "require 'Predis/autoload.php';"], type: "php" },
].filter(({ need, program, probe }) => has(need, succeeds(program, ...probe)));

let group: [GroupNode, GroupNode, GroupNode];
/** A node that was never added to the group. Every library has it as its first sentinel. */
let stranger: GroupNode;

const logIn = (node: GroupNode, holder: Holder = "app") =>
  loggedIn(dial(node, tls), tokens[holder]);

async function untilNamesNobody(node: GroupNode) {
  const wire = await waitUntil(() => logIn(node), { what: "the node to start" });
  const isEmpty = async () => (await wire.ask("SENTINEL masters")) === "*0\r\n";
  await waitUntil(isEmpty, { what: "the node to name nobody" });
  return wire;
}

beforeAll(async () => {
  stranger = nodes.start({ ...env, SENTINEL_NAME: name, ROLE: "follower" });
  group = await nodes.group({ ...env, SENTINEL_NAME: name, FAILOVER_TIMEOUT: "3s" });
  for (const node of group) {
    using wire = await logIn(node);
    const leader = encode(`${host} ${portOf(group[0])}`);
    await waitUntil(async () => (await wire.ask(GET_MASTER)) === leader, { what: "discovery" });
  }
});

test("a follower is a master without replicas, and lists the other nodes", async () => {
  using wire = await logIn(group[1]);
  expect(await wire.ask("ROLE")).toBe(`*3\r\n${bulk("master")}:0\r\n*0\r\n`);
  expect(await wire.ask(`SENTINEL replicas ${name}`)).toBe("*0\r\n");
  const both = async () => /^\*2\r.*/s.exec(await wire.ask(`SENTINEL sentinels ${name}`));
  const [others] = await waitUntil(both, { what: "two other sentinels" });
  expect(group.map((node) => others.includes(bulk(`${portOf(node)}`)))).toEqual([
    true,
    false,
    true,
  ]);
});

test("a missing token, an unknown name and a forged event are refused", async () => {
  using anonymous = dial(group[1], tls);
  expect(await anonymous.ask(GET_MASTER)).toStartWith("-NOAUTH");
  using wire = await logIn(group[1], "admin");
  expect(await wire.ask("SENTINEL get-master-addr-by-name other")).toBe("*-1\r\n");
  expect(await wire.ask("SENTINEL master other")).toMatch(/^-ERR No such master.*'shop'/);
  const script = ["EVAL", "return redis.call('PUBLISH', '+switch-master', 'x')", "0"];
  for (const line of ["PUBLISH +switch-master x", script]) {
    expect(await wire.ask(line)).toStartWith("-ERR Only nodes publish");
  }
});

test("CLIENT LIST shows a token its own connections at all nodes", async () => {
  using here = await logIn(group[1], "read");
  using there = await logIn(group[2], "read");
  using admin = await logIn(group[0], "admin");
  const ids = [await here.ask("CLIENT ID"), await there.ask("CLIENT ID")];
  const lines = [...(await here.ask("CLIENT LIST")).matchAll(/^id=(\d+) .* node=(\w+) /gm)];
  expect(lines.map(([, id, node]) => [`:${id}\r\n`, node])).toEqual([
    [ids[0], "node2"],
    [ids[1], "node3"],
  ]);
  expect(ids[0]).not.toBe(ids[1]);
  expect((await admin.ask("CLIENT LIST")).match(/ user=read /g)).toHaveLength(2);
});

test("a node that names nobody closes a connection after a refused write", async () => {
  using reader = await untilNamesNobody(stranger);
  expect(await reader.ask(GET_MASTER)).toStartWith("-IDONTKNOW This node has no leader");
  const repliesTo = async (commands: string) => {
    using wire = await logIn(stranger);
    await wire.send(`${commands.replaceAll("|", "\r\n")}\r\nPING\r\n`);
    return (await wire.rest()).match(/^[-+*]-?\w+/gm)?.join(" ");
  };
  const writes = {
    "SET app/a 1": "-TRYAGAIN",
    "MULTI|SET app/a 1|EXEC": "+OK +QUEUED -TRYAGAIN",
    "BLPOP app/a 0.1": "-LOADING",
    FLUSHDB: "-TRYAGAIN",
  };
  const [read, ...replies] = await Promise.all([
    reader.ask("GET app/a"),
    ...Object.keys(writes).map(repliesTo),
  ]);
  expect(replies).toEqual(Object.values(writes));
  expect([read?.slice(0, 9), await reader.ask("PING")]).toEqual(["-TRYAGAIN", "+PONG\r\n"]);
});

/** Returns a function for each client, which writes a key and returns the port of its node. */
async function connectFromNpm(stack: AsyncDisposableStack) {
  const sentinels = [stranger, ...group].map((node) => ({ host, port: portOf(node) }));
  const secure = { tls, sentinelTLS: tls, enableTLSForSentinelMode: true };
  const ioredis = new Redis({ name, sentinels, password, sentinelPassword: password, ...secure });
  stack.defer(() => ioredis.disconnect());
  const options = { password, socket: { tls: true as const, ...tls } };
  const nodeRedis = createSentinel({
    name,
    sentinelRootNodes: sentinels,
    nodeClientOptions: options,
    sentinelClientOptions: options,
  });
  stack.defer(() => nodeRedis.destroy());
  // They report each lost connection here. A failed command still rejects.
  ioredis.on("error", () => {});
  await nodeRedis.on("error", () => {}).connect();
  return [ioredis, nodeRedis].map((client) => async () => {
    await client.incr("app/npm");
    return Number(/tcp_port:(\d+)/.exec(String(await client.info()))?.[1]);
  });
}

test("every library finds the leader, and another node after it is killed", async () => {
  await using stack = new AsyncDisposableStack();
  const [first = 0, ...survivors] = group.map(portOf);
  const programs = PROGRAMS.map(({ program, type }) =>
    startKvnode([portOf(stranger), first, ...survivors].map(String), {
      command: [program, join(import.meta.dir, `programs/sentinel_client.${type}`)],
      env: { TOKEN: password, CA: files.TLS_CA },
    }),
  );
  const writers = await connectFromNpm(stack);
  for (const write of writers) expect(await write()).toBe(first);
  for (const { stdout, stderr } of programs) {
    const printed = await waitUntil(() => stdout() + stderr(), { what: "the first write" });
    expect(printed.trim()).toBe(String(first));
  }
  // What Jedis and go-redis send to a sentinel, according to their source.
  using jedis = await logIn(group[1]);
  await jedis.oneByOne([GET_MASTER, "SUBSCRIBE +switch-master"]);
  using goRedis = await logIn(group[2]);
  await goRedis.oneByOne(["HELLO 3", GET_MASTER, "SUBSCRIBE +switch-master +replica-reconf-done"]);
  expect(await goRedis.reply()).toEndWith(":2\r\n");

  await group[0].stop("SIGKILL");
  for (const write of writers) expect(survivors).toContain(await write());
  for (const { finished } of programs) {
    const { stdout, stderr } = await finished;
    expect(stdout + stderr).toMatch(new RegExp(`^${first}\n(${survivors.join("|")})\n$`));
  }
  const { body } = await nodes.ask(group[1], "GET /status", { as: "read" });
  const event = `${name} ${host} ${first} ${host} ${survivors[body.role === "leader" ? 0 : 1]}`;
  for (const wire of [jedis, goRedis]) expect(await wire.reply()).toEndWith(bulk(event));
});

test("a node that reaches no other disconnects its subscribers and refuses PUBLISH", async () => {
  using subscriber = await logIn(group[1]);
  using jedis = await logIn(group[1]);
  await subscriber.ask("SUBSCRIBE app/news");
  await jedis.ask("SUBSCRIBE +switch-master");
  for (const node of [group[0], group[2]]) node.kill("SIGKILL");
  expect(await subscriber.rest()).toBe("");
  expect(await jedis.ask("PING")).toContain("pong");
  using wire = await untilNamesNobody(group[1]);
  expect(await wire.ask("PUBLISH app/news x")).toStartWith("-TRYAGAIN This node reaches no other");
  expect(await wire.rest()).toBe("");
  using consumer = await logIn(group[1]);
  await consumer.send("BLPOP app/jobs 0.1\r\nPING\r\n");
  expect(await consumer.rest()).toBe("*-1\r\n");
});
