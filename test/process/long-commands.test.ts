/** Commands that take several failover timeouts, with TLS, PEER_SECRET and DATA_DIR. */
import { expect, test } from "bun:test";
import { FEATURE_LEVEL_MAX } from "#core/contracts/protocol/protocol.ts";
import { dial, redisNodes } from "../redis/nodes.ts";
import { bulk, type Line, OK } from "../redis/wire.ts";
import { CuttingProxy } from "../support/faults/cutting-proxy.ts";
import { freePorts } from "../support/processes/free-port.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { logged } from "../support/processes/nodes.ts";
import { byTier, LONG_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const { nodes, directory } = redisNodes();
nodes.endWith("each test");
const { tls, access, authority } = nodes.credentials;
const SECURE = { ...tls, PEER_SECRET: access.PEER_SECRET, REPLICATION_TIMEOUT: "2s" };
const SCRIPTS = { SCRIPT_TIMEOUT: "4s" };
const MEMBERS = byTier({ all: 10_000, long: 100_000 });
const FILL = `for i = 1, ${MEMBERS} do redis.call('zadd', KEYS[1], i, i) end return 1`;
/** Less than the batch of `FILL`, and far more than the heartbeats before it. */
const PART_BYTES = 20 * MEMBERS;
const SLOW_READ = `ZINTERCARD 10${" large".repeat(10)}`;
/** Short enough that each client has a write waiting during nearly all of a long command. */
const WRITE_PAUSE_MS = 20;
const ENDLESS = ["EVAL", "redis.call('set', KEYS[1], 1) while true do end", "1", "{a}half"];

async function ask(node: GroupNode, line: Line): Promise<string> {
  using wire = dial(node, { ca: authority.cert });
  return await wire.ask(line);
}

/** Runs `command` while a client at each node writes, and another one is blocked. */
async function amongClients(all: readonly GroupNode[], command: () => Promise<void>) {
  let isOver = false;
  const clients = all.map(async (node, index) => {
    const popped = ask(node, `BLPOP {a}list${index} 0`);
    using wire = dial(node, { ca: authority.cert });
    for (let count = 1; !isOver; count++) {
      expect(await wire.ask(`INCR {a}count${index}`)).toBe(`:${count}\r\n`);
      await Bun.sleep(WRITE_PAUSE_MS);
    }
    await wire.ask(`RPUSH {a}list${index} job`);
    expect(await popped).toEndWith(bulk("job"));
  });
  await Promise.all([...clients, command().finally(() => (isOver = true))]);
  const events = ["leader.lost", "follower.lost", "progress.failed", "forward.failed"];
  expect(all.flatMap((node) => events.flatMap((event) => logged(node, event)))).toEqual([]);
}

function untilBlocked({ url }: GroupNode) {
  const probe = () =>
    fetch(`${url}/health`, { tls: { ca: authority.cert }, signal: AbortSignal.timeout(200) });
  const fails = async () => (await probe().catch(() => undefined)) === undefined;
  return waitUntil(fails, { what: "the command to start" });
}

async function startGroup(ownEnv = (_index: number): Record<string, string> => ({})) {
  const group = await nodes.group((index) => ({
    ...SECURE,
    ...SCRIPTS,
    FAILOVER_TIMEOUT: "1s",
    DATA_DIR: directory(),
    ...ownEnv(index),
  }));
  for (const node of group) await node.untilPrinted(`"featureLevel":${FEATURE_LEVEL_MAX}`);
  return group;
}

test("a leader is kept while it works, and replaced if it freezes in the middle", async () => {
  const group = await startGroup();
  const [leader, follower] = group;
  await amongClients(group, async () => {
    expect(await ask(follower, ENDLESS)).toStartWith("-ERR The script took more than 4s");
    expect(await ask(follower, ["EVAL", FILL, "1", "large"])).toBe(":1\r\n");
  });

  ask(leader, ENDLESS).catch(() => {});
  await untilBlocked(leader);
  leader.kill("SIGSTOP");
  await waitUntil(async () => (await ask(follower, "SET after 1")) === OK);
  expect(await ask(follower, "EXISTS {a}half")).toBe(":0\r\n");
  expect(await ask(follower, "ZCARD large")).toBe(`:${MEMBERS}\r\n`);
});

test.if(LONG_SUITE)(
  "followers replace a frozen leader after a few slow reads at most",
  async () => {
    const [leader, ...followers] = await startGroup();
    await ask(leader, ["EVAL", FILL, "1", "large"]);
    await nodes.replicated(leader, ...followers);
    let reads = 0;
    let isOver = false;
    const readers = [...followers, ...followers].map(async (node) => {
      using wire = dial(node, { ca: authority.cert });
      await wire.ask("READONLY");
      for (; !isOver; reads++) expect(await wire.ask(SLOW_READ)).toBe(`:${MEMBERS}\r\n`);
    });
    await waitUntil(() => reads > readers.length, { what: "slow reads" });
    leader.kill("SIGSTOP");
    const before = reads;
    await waitUntil(() => followers.some((node) => logged(node, "leader.leads").length > 0));
    isOver = true;
    expect(reads - before).toBeLessThanOrEqual(5 * followers.length);
    await Promise.all(readers);
  },
);

/** Starts a group whose followers are reached through `proxies`. */
async function startBehind(proxies: readonly CuttingProxy[]) {
  const ports = freePorts(3);
  const urls = await Promise.all(proxies.map((proxy, at) => proxy.listen(ports[at + 1]!)));
  const addresses = [`127.0.0.1:${ports[0]}`, ...urls.map((url) => new URL(url).host)];
  return await startGroup((at) => ({
    PORT: String(ports[at]),
    ADDRESS: addresses[at]!,
    MEMBERS: addresses.join(),
    // On a push, the proxies share the CPUs with other tests, which must not cause an election.
    FAILOVER_TIMEOUT: byTier({ all: "3s", long: "1s" }),
  }));
}

/** Passes on the start of the next batch, and resolves once some of its rest is lost. */
function untilPartlySent(proxy: CuttingProxy) {
  proxy.bytesLeft = PART_BYTES;
  return waitUntil(() => proxy.bytesLeft < 0, { what: "a part of the batch to be sent" });
}

const NOBODY_HAS_ALL = "if both followers have a part";
const ONE_HAS_ALL = "if one follower has all and the other a part";
/** Only a large batch blocks a follower for long enough to be noticed. */
const APPLYING = "while a follower applies it";
const MOMENTS = [NOBODY_HAS_ALL, ONE_HAS_ALL];

test.each(byTier({ all: MOMENTS, long: [...MOMENTS, APPLYING] }))(
  "a leader that is killed in the middle leaves all or nothing, %s",
  async (moment) => {
    using first = new CuttingProxy();
    using second = new CuttingProxy();
    const [leader, ...followers] = await startBehind([first, second]);
    const reply = ask(leader, ["EVAL", FILL, "1", "large"]);
    if (moment === APPLYING) await Promise.race([reply, untilBlocked(followers[0])]);
    else if (moment === ONE_HAS_ALL) await Promise.all([untilPartlySent(first), reply]);
    else await Promise.all([first, second].map(untilPartlySent));
    await leader.stop("SIGKILL");
    for (const proxy of [first, second].filter(({ bytesLeft }) => bytesLeft < 0)) {
      proxy.cut();
      proxy.bytesLeft = Number.POSITIVE_INFINITY;
    }

    expect(["", ":1\r\n"]).toContain(await reply);
    if (moment !== APPLYING) expect(await reply).toBe(moment === ONE_HAS_ALL ? ":1\r\n" : "");
    await waitUntil(async () => (await ask(followers[0], "SET after 1")) === OK);
    const count = ["EVAL", "return #redis.call('zrange', KEYS[1], 0, -1)", "1", "large"];
    const size = await ask(followers[0], count);
    expect([`:${MEMBERS}\r\n`, (await reply) === "" && ":0\r\n"]).toContain(size);
    for (const node of followers) expect(await ask(node, "ZCARD large")).toBe(size);
  },
);

test("the controller keeps a primary that works", async () => {
  const env = { ...SECURE, HEARTBEAT_TIMEOUT: "2s", CHECK_INTERVAL: "100ms" };
  const { controller, workers } = await nodes.cluster(directory(), env, () => SCRIPTS);
  for (const node of workers) await node.untilPrinted(`"featureLevel":${FEATURE_LEVEL_MAX}`);
  await amongClients(workers, async () => {
    expect(await ask(workers[0], ENDLESS)).toStartWith("-ERR The script took more than 4s");
  });
  expect(controller.stdout()).not.toContain("worker_down");
});
