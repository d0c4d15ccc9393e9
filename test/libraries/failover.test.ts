/** A lock library and a rate limiter at every node of a group whose leader is killed. */
import { expect, test } from "bun:test";
import { RateLimiterRedis } from "rate-limiter-flexible";
import Redlock from "redlock";
import { portOf, redisNodes } from "../redis/nodes.ts";
import { waitUntil } from "../support/wait-until.ts";
import { Connections } from "./npm/connections.ts";
import { tryLock } from "./npm/redlock.ts";

const { nodes } = redisNodes();
/** With random delays, the newest acknowledged writes are on only one of the two followers. */
const SETTINGS = { WRITE_QUORUM: "1", FAILOVER_TIMEOUT: "1s", MAX_DELAY: "20ms" };
const STEPS = 20;

/** Two clients at each node. Those of the killed node move to another, as behind a proxy. */
async function startGroup(open: Connections) {
  const group = await nodes.group(SETTINGS);
  for (const node of group) open.defer(() => node.kill("SIGKILL"));
  const clients = [...group, ...group].map((node) => open.ioredis(portOf(node)));
  for (const client of clients) client.on("error", () => {});
  const findLeader = async () => {
    const states = await Promise.all(group.map((node) => nodes.ask(node, "GET /status")));
    return group.find((_, index) => states[index]?.body.role === "leader");
  };
  const killLeader = async () => {
    // A stall may have caused an election already.
    const leader = await waitUntil(findLeader, { what: "a leader" });
    const survivor = leader === group[0] ? group[1] : group[0];
    for (const { options } of clients) {
      if (options.port === portOf(leader)) options.port = portOf(survivor);
    }
    leader.kill("SIGKILL");
    await leader.finished;
  };
  return { clients, killLeader };
}

/** Runs all `steps` in parallel: STEPS times before the kill, during it, and STEPS times after. */
async function repeatThrough(kill: () => Promise<void>, steps: (() => Promise<void>)[]) {
  const underWay = Promise.withResolvers<void>();
  let killed = false;
  const killing = underWay.promise.then(kill).finally(() => {
    killed = true;
  });
  const repeat = async (step: () => Promise<void>) => {
    for (let done = 1, afterKill = 0; afterKill < STEPS; done++) {
      if (killed) afterKill++;
      await step();
      if (done === STEPS) underWay.resolve();
    }
  };
  await Promise.all([killing, ...steps.map(repeat)]);
}

/** Repeats a call that fails, as it does while the group has no leader. */
async function untilAnswered<T>(call: () => Promise<T>): Promise<T> {
  const probe = async () => ({ answer: await call() });
  return (await waitUntil(probe, { what: "an answer", timeoutMs: 60_000 })).answer;
}

test("redlock never gives a lock to two holders if the leader is killed", async () => {
  using open = new Connections();
  const { clients, killLeader } = await startGroup(open);
  // The clients race for one lock after another. No lock is released or expires, so a second
  // grant is a violation whenever it happens. A lock whose reply was lost has no holder.
  const grants: { name: string; value: string }[] = [];
  const contenders = clients.map((client) => {
    const redlock = new Redlock([client]);
    return async (name: string) => {
      const lock = await untilAnswered(() => tryLock(redlock, [name]));
      if (lock) grants.push({ name, value: lock.value });
    };
  });
  const steps = contenders.map((contend) => {
    let next = 0;
    return () => contend(`lock${next++}`);
  });
  await repeatThrough(killLeader, steps);
  const names = grants.map(({ name }) => name);
  await Promise.all(contenders.flatMap((contend) => names.map(contend)));

  expect(names.length).toBeGreaterThan(STEPS);
  expect(grants.map(({ name }) => name)).toEqual([...new Set(names)]);
  // A transaction reads at the leader, even if this node has just lost it.
  const stored = await untilAnswered(async () => await clients[0]?.multi().mget(names).exec());
  expect(stored).toEqual([[null, grants.map(({ value }) => value)]]);
});

test("rate-limiter-flexible loses no acknowledged increment if the leader is killed", async () => {
  using open = new Connections();
  const { clients, killLeader } = await startGroup(open);
  const counts: number[] = [];
  let sent = 0;
  const steps = clients.map((storeClient) => {
    // After reconnecting, ioredis resends the command in flight, which may then count twice.
    storeClient.on("reconnecting", () => sent++);
    const limiter = new RateLimiterRedis({ storeClient, points: 1e9, duration: 600 });
    const consume = () => {
      sent++;
      return limiter.consume("user");
    };
    return async () => void counts.push((await untilAnswered(consume)).consumedPoints);
  });
  await repeatThrough(killLeader, steps);
  await steps[0]?.();

  // If an increment were lost, a later one would return the same count again.
  expect(counts.filter((count, index) => counts.indexOf(count) !== index)).toEqual([]);
  expect(counts.at(-1)).toBe(Math.max(...counts));
  expect(counts.at(-1)).toBeWithin(counts.length, sent + 1);
});
