/** Unmodified libraries at a group whose leader is killed. */
import { expect, test } from "bun:test";
import { Redis } from "ioredis";
import { RateLimiterRedis } from "rate-limiter-flexible";
import Redlock from "redlock";
import { portOf, redisNodes } from "../redis/nodes.ts";
import { type KvnodeProcess, startKvnode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { DOCKET, findProgram, MESSENGER } from "./interpreters.ts";
import { Connections } from "./npm/connections.ts";
import { tryLock } from "./npm/redlock.ts";
import { createChat } from "./npm/socket-io.ts";
import { HOST } from "./places.ts";

const { nodes } = redisNodes();
nodes.endWith("each test");
/** With random delays, the newest acknowledged writes are on only one of the two followers. */
const SETTINGS = { WRITE_QUORUM: "1", FAILOVER_TIMEOUT: "1s", MAX_DELAY: "20ms" };
const STEPS = 20;

/** Two clients at each node. Those of the killed node move to another, as behind a proxy. */
async function startGroup(open: Connections) {
  const group = await nodes.group(SETTINGS);
  for (const node of group) open.defer(() => node.kill("SIGKILL"));
  const clients = [...group, ...group].map((node) => open.ioredis(portOf(node)));
  for (const client of clients) client.on("error", () => {});
  const killLeader = async () => {
    // A stall may have caused an election already.
    const leader = await nodes.leaderAmong(group);
    const survivor = leader === group[0] ? group[1] : group[0];
    for (const { options } of clients) {
      if (options.port === portOf(leader)) options.port = portOf(survivor);
    }
    await leader.stop("SIGKILL");
  };
  /** The leader's port comes first. */
  const findPorts = async () => {
    await nodes.upgraded(...group);
    const leader = await nodes.leaderAmong(group);
    const [first = 0, second = 0] = group.filter((node) => node !== leader).map(portOf);
    return [portOf(leader), first, second] as const;
  };
  return { clients, killLeader, findPorts };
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

for (const [title, program] of Object.entries({ Symfony: MESSENGER, pydocket: DOCKET })) {
  const { command, skip } = findProgram(program);

  test.skipIf(skip)(
    `${title} runs every job and reclaims a pending one in a failover`,
    async () => {
      using open = new Connections();
      const { findPorts, killLeader } = await startGroup(open);
      const [leader, first, second] = await findPorts();
      const children: KvnodeProcess[] = [];
      /** Each process prints the numbers of the jobs that it has sent or started. */
      const start = (ROLE: "send" | "hold" | "work" | "rescue", port: number) => {
        const child = startKvnode([`redis://${HOST}:${port}`], { command, env: { ROLE } });
        children.push(open.adopt(child, () => child.kill("SIGKILL")));
        return { ...child, jobs: () => child.stdout().split("\n").slice(0, -1).map(Number) };
      };
      const errors = () => children.map(({ stderr }) => stderr()).join("");
      const until = async (what: string, holds: () => unknown) => {
        await waitUntil(() => errors() || holds(), { what });
        expect(errors()).toBe("");
      };
      const [producer, holder] = [start("send", first), start("hold", leader)];
      await until("a pending job", holder.stdout);
      const workers = [start("work", first), start("work", second)];
      await until("both workers", () => workers.every(({ stdout }) => stdout()));
      holder.kill("SIGKILL");
      await killLeader();
      const count = producer.jobs().length + STEPS;
      await until("new jobs", () => producer.jobs().length >= count);
      producer.kill("SIGKILL");

      const ran = () => workers.flatMap(({ jobs }) => jobs()).filter((job) => job < count);
      await until("the other jobs", () => new Set(ran()).size === count - 1);
      // Only this worker has a short redelivery timeout, so any repeat above is the server's doing.
      const rescuer = start("rescue", second);
      await until("the reclaimed job", rescuer.stdout);
      expect([holder.jobs(), rescuer.jobs()[0]]).toEqual([[0], 0]);
      expect(ran().sort((a, b) => a - b)).toEqual(producer.jobs().slice(1, count));
    },
  );
}

/** Not a published library: it uses functions and a consumer group as streaq and glide-mq do. */
const QUEUE = `#!lua name=queue
redis.register_function('add', function(keys, args)
  pcall(redis.call, 'xgroup', 'create', keys[1], 'workers', 0, 'mkstream')
  if redis.call('set', keys[1] .. ':' .. args[1], 1, 'nx') then
    redis.call('xadd', keys[1], '*', 'job', args[1])
  end
end)
redis.register_function('take', function(keys, args)
  local new = redis.call('xreadgroup', 'group', 'workers', 'w', 'count', 1, 'streams', keys[1], '>')
  if new then return new[1][2][1] end
  return redis.call('xautoclaim', keys[1], 'workers', 'w', 0, 0, 'count', 1)[2][1]
end)
redis.register_function('finish', function(keys, args)
  if redis.call('xack', keys[1], 'workers', args[1]) == 1 then
    redis.call('rpush', 'done', args[2])
  end
end)`;

test("a queue on functions finishes each accepted job once if the leader is killed", async () => {
  using open = new Connections();
  const { clients, findPorts, killLeader } = await startGroup(open);
  await findPorts();
  const first = clients[0] as Redis;
  await untilAnswered(() => first.function("LOAD", "REPLACE", QUEUE));
  const call = (client: Redis, name: string, ...args: string[]) =>
    untilAnswered(() => client.fcall(name, 1, "jobs", ...args));
  const work = async (client: Redis) => {
    const job = (await call(client, "take")) as [string, [string, string]] | null;
    if (job !== null) await call(client, "finish", job[0], job[1][1]);
    return job;
  };
  const accepted = ["abandoned"];
  await call(first, "add", "abandoned");
  await call(first, "take");
  const steps = clients.slice(0, 3).map((client) => async () => {
    const name = crypto.randomUUID();
    await call(client, "add", name);
    accepted.push(name);
    await work(client);
  });
  await repeatThrough(killLeader, steps);
  await waitUntil(async () => (await work(first)) === null, { what: "an empty queue" });
  const done = await untilAnswered(() => first.lrange("done", 0, -1));
  expect(done.sort()).toEqual(accepted.sort());
});

for (const adapter of ["sharded", "streams"] as const) {
  test(`Socket.IO's ${adapter} adapter keeps broadcasting if the leader is killed`, async () => {
    using open = new Connections();
    const { findPorts, killLeader } = await startGroup(open);
    const ports = await findPorts();
    const sentinels = ports.map((port) => ({ host: HOST, port }));
    await using chat = createChat(open, adapter, "chat");
    const { io } = await chat.serve(() => open.nodeRedis(ports[1]));
    const atFollower = await chat.serve(() => open.nodeRedis(ports[2]));
    const atLeader = await chat.serve(() => {
      const client = new Redis({ name: "mymaster", sentinels }).on("error", () => {});
      return open.adopt(client, () => client.disconnect());
    });
    await atFollower.join("stays", "red");
    await atLeader.join("moves", "red");
    await chat.reachAll(io);

    const sent: number[] = [];
    const broadcast = async () => {
      io.to("red").emit("news", sent.length);
      sent.push(sent.length);
      await waitUntil(() => chat.received.stays?.length === sent.length, { what: "the news" });
    };
    await repeatThrough(killLeader, [broadcast]);
    await chat.reachAll(io);
    expect(chat.received.stays).toEqual(sent);
    // Pub/sub keeps nothing for a subscriber that is reconnecting.
    if (adapter === "streams") expect(chat.received.moves).toEqual(sent);
  });
}
