/** TTLs on real nodes that are all killed and then restarted from their disks. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { readUntil } from "#base/text/until.ts";
import { dial, redisNodes } from "../redis/nodes.ts";
import { hasMovableClock, MovableClock } from "../support/faults/movable-clock.ts";
import { call } from "../support/http/call.ts";
import { type GroupNode, runKvnode, stopAll } from "../support/processes/kvnode-process.ts";
import { logged } from "../support/processes/nodes.ts";
import { FULL_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const { nodes, directory } = redisNodes();
nodes.endWith("each test");

const SESSION_MS = 2_000;
const HOUR_MS = 3_600_000;
/** Enough keys to have some in most partitions. */
const SESSIONS = ["a", "b", "c", "d", "e", "f"].map((name) => `session/${name}`);
const onDisk = () => ({ DATA_DIR: join(directory(), "data"), LOG_FORMAT: "json" });

/**
 * Writes the sessions and the key `long`, kills all nodes, and resolves when the sessions' TTL has
 * passed.
 */
async function writeAndSwitchOff(all: readonly GroupNode[], { url }: GroupNode) {
  for (const node of all) {
    const isUpgraded = () => logged(node, "upgrade.complete").length > 0;
    await waitUntil(isUpgraded, { what: `the feature level at ${node.url}` });
  }
  const put = async (key: string, ttlMs: number) => {
    const { status } = await call("PUT", `${url}/kv/${key}`, { value: 1, ttl: `${ttlMs}ms` });
    expect(status).toBe(200);
  };
  await put("long", HOUR_MS);
  await nodes.replicated(...all.filter(({ env }) => env.ROLE !== "controller"));
  await Promise.all(SESSIONS.map((key) => put(key, SESSION_MS)));
  const writtenMs = performance.now();
  await stopAll(all, "SIGKILL");
  await waitUntil(() => performance.now() > writtenMs + SESSION_MS, { what: "the TTL to pass" });
}

/** Reads the sessions from the node's first response on, until it says that all are absent. */
async function expectSessionsGone(node: GroupNode): Promise<void> {
  const seen = new Set<number>();
  const areAbsent = async () => {
    const reads = SESSIONS.map((key) => call("GET", `${node.url}/kv/${key}`));
    const statuses = (await Promise.all(reads)).map(({ status }) => status);
    for (const status of statuses) seen.add(status);
    return statuses.every((status) => status === 404);
  };
  await waitUntil(areAbsent, { what: `the sessions to be absent at ${node.url}` });
  expect(seen).not.toContain(200);
  await nodes.ready(node);
  using redis = dial(node);
  const [session, long = ""] = await redis.oneByOne([`GET ${SESSIONS[0]}`, "PTTL long"]);
  expect(session).toBe("$-1\r\n");
  expect(Number(long.slice(1))).toBeWithin(HOUR_MS - 120_000, HOUR_MS - SESSION_MS / 2);
}

test("sessions that expire while a single node is down do not come back", async () => {
  const node = await nodes.alone(onDisk());
  await writeAndSwitchOff([node], node);
  const restarted = nodes.start(node.env);
  await expectSessionsGone(restarted);
  await stopAll([restarted], "SIGKILL");
});

test.if(FULL_SUITE)("sessions that expire while the group is off come back nowhere", async () => {
  const group = await nodes.group(onDisk);
  await writeAndSwitchOff(group, group[0]);

  const alone = nodes.start(group[1].env);
  const get = (path: string) => call("GET", `${alone.url}/kv${path}?level=local`);
  await waitUntil(async () => (await get("/long")).status === 200, { what: "a local read" });
  expect((await get(`/${SESSIONS[0]}`)).status).toBeOneOf([404, 503]);
  expect((await get("")).body.items).toMatchObject([{ key: "long" }]);

  const { stdout } = await runKvnode(["export", "--stale", "--node", alone.url]);
  const expiryOf = (line: string) => readUntil(JSON.parse(line).ttl) ?? Infinity;
  expect(
    stdout
      .trim()
      .split("\n")
      .filter((it) => expiryOf(it) > Date.now()),
  ).toHaveLength(1);

  const restarted = [alone, nodes.start(group[0].env), nodes.start(group[2].env)];
  await Promise.all(restarted.map(expectSessionsGone));
  await stopAll(restarted, "SIGKILL");
});

test.if(FULL_SUITE)("sessions expire while a partitioned cluster is off", async () => {
  const env = { LOG_FORMAT: "json" };
  const { controller, workers } = await nodes.cluster(join(directory(), "data"), env, onDisk);
  const all = [controller, ...workers];
  await writeAndSwitchOff(all, workers[0]);
  const restarted = all.map(({ env }) => nodes.start(env));
  await Promise.all(restarted.slice(1).map(expectSessionsGone));
  await stopAll(restarted, "SIGKILL");
});

test.if(FULL_SUITE && hasMovableClock())("a leader's wrong clock expires nothing", async () => {
  using clock = new MovableClock();
  clock.setOffset(365 * 24 * HOUR_MS);
  const group = await nodes.group(onDisk);
  await writeAndSwitchOff(group, group[0]);
  const leader = nodes.start({ ...group[0].env, ...clock.env });
  const status = async () => (await call("GET", `${leader.url}/kv/long?level=local`)).status;
  expect(await waitUntil(status, { what: "a response" })).toBe(503);
  using redis = dial(leader);
  await redis.ask("READONLY");
  for (const reply of await redis.oneByOne(["GET long", "MGET none long", "EXISTS long"])) {
    expect(reply).toMatch(/^-[A-Z]+ This key may have expired/);
  }
  expect((await call("GET", `${leader.url}/backup?level=local`)).text).toContain('"long"');
  const restarted = [leader, ...group.slice(1).map(({ env }) => nodes.start(env))];
  await Promise.all(restarted.map(expectSessionsGone));
  await stopAll(restarted, "SIGKILL");
});
