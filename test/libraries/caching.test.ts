/** The client-side caches of node-redis and redis-py keep no old value through faults. */
import { expect, test } from "bun:test";
import { BasicClientSideCache, createClient } from "redis";
import { dial, portOf, redisNodes } from "../redis/nodes.ts";
import { OK, times } from "../redis/wire.ts";
import { freePort } from "../support/processes/free-port.ts";
import {
  type GroupNode,
  LINK_FAULTS,
  runKvnode,
  startKvnode,
} from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { findProgram, PYTHONS } from "./interpreters.ts";
import { HOST } from "./places.ts";

const { nodes, directory } = redisNodes();
const KEYS = times(12, (index) => `cached${index}`);
const CUT = { cut: true, delayMs: 0 };
const python = findProgram({
  file: "cached_reads.py",
  interpreters: PYTHONS,
  probe: ["-c", "import redis.cache"],
  needs: "redis-py 5.1 or newer, in python3 or TEST_PYTHON",
});

/** Returns a key's value, or null after an error, and the number of keys in the cache. */
type Cache = (key: string) => Promise<readonly [string | null, number]>;

async function openCaches(open: DisposableStack, node: GroupNode): Promise<Cache[]> {
  const clientSideCache = new BasicClientSideCache();
  const client = createClient({ url: `redis://${HOST}:${portOf(node)}`, RESP: 3, clientSideCache });
  open.adopt(await client.on("error", () => {}).connect(), () => client.destroy());
  const caches: Cache[] = [
    async (key) => [await client.get(key).catch(() => null), clientSideCache.size()],
  ];
  if (python.skip) return caches;
  const port = freePort();
  const program = startKvnode([`${port}`, `${portOf(node)}`], { command: python.command });
  open.defer(() => program.kill("SIGKILL"));
  await program.untilPrinted("ready");
  const read = async (key: string) => (await fetch(`http://${HOST}:${port}/${key}`)).json();
  return [...caches, read as Cache];
}

async function write(node: GroupNode, value: string): Promise<void> {
  for (const key of KEYS) {
    await waitUntil(async () => {
      using wire = dial(node);
      return (await wire.ask(`SET ${key} ${value}`)) === OK;
    });
  }
}

/** Waits until every cache holds all keys, with this value. */
async function untilCached(caches: readonly Cache[], value: string): Promise<void> {
  for (const read of caches) {
    await waitUntil(async () => {
      const found = [];
      for (const key of KEYS) found.push(await read(key));
      expect(found).toEqual(KEYS.map(() => [value, KEYS.length]));
      return true;
    });
  }
}

test.concurrent("no cache keeps an old value through a cut and a failover", async () => {
  using open = new DisposableStack();
  const settings = { ...LINK_FAULTS, FAILOVER_TIMEOUT: "1s", REPLICATION_TIMEOUT: "1s" };
  const group = await nodes.group(settings);
  await nodes.upgraded(...group);
  const leader = await nodes.leaderAmong(group);
  const [follower, other] = group.filter((node) => node !== leader) as [GroupNode, GroupNode];
  const caches = await openCaches(open, follower);
  await write(leader, "first");
  await untilCached(caches, "first");

  const cutFrom = ({ env }: GroupNode) => ({ ...CUT, port: Number(env.PORT), back: CUT });
  const cutAtMs = performance.now();
  follower.setLinkRules([leader, other].map(cutFrom));
  for (const node of [leader, other]) node.setLinkRules([cutFrom(follower)]);
  await Promise.all(group.map((node) => node.untilPrinted("these link rules hold")));
  await write(leader, "second");
  await Promise.all(
    caches.map(async (read) => {
      let startedAtMs = 0;
      await waitUntil(async () => {
        startedAtMs = performance.now();
        return (await read("cached0"))[0] !== "first";
      });
      expect(startedAtMs - cutAtMs).toBeLessThan(4_000);
      // The follower's own replica must not refill the cache.
      expect((await read("cached1"))[0]).toBeNull();
    }),
  );
  for (const node of group) node.setLinkRules([]);
  await untilCached(caches, "second");

  // The follower misses these changes, and the leader dies with them.
  follower.setLinkRules([cutFrom(leader)]);
  leader.setLinkRules([cutFrom(follower)]);
  await write(other, "third");
  await leader.stop("SIGKILL");
  await untilCached(caches, "third");
  await write(other, "fourth");
  await untilCached(caches, "fourth");
});

test.concurrent("no cache keeps an old value while partitions move", async () => {
  using open = new DisposableStack();
  const { controller, workers } = await nodes.cluster(directory(), {});
  await nodes.upgraded(...workers);
  const caches = await openCaches(open, workers[0]);
  let isMoving = true;
  const drained = runKvnode(["drain", "w2", "--node", controller.url]).finally(() => {
    isMoving = false;
  });
  for (let round = 0, roundsAfter = 0; roundsAfter < 2; round++) {
    if (!isMoving) roundsAfter++;
    await write(workers[2], `${round}`);
    await untilCached(caches, `${round}`);
  }
  expect(await drained).toMatchObject({ code: 0 });
});
