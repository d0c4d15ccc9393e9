/** `npm run bench:cache`: the hit ratio of EVICTION=lru, Redis and an exact LRU cache. */
import { Redis } from "ioredis";
import { mean } from "simple-statistics";
import { freePorts, HOST } from "../../test/support/processes/free-port.ts";
import { redisCommand } from "../../test/support/processes/redis-server.ts";
import { Group } from "../cluster/group.ts";
import { Processes } from "../cluster/processes.ts";
import type { Bench } from "../runner/bench.ts";
import { BenchError } from "../runner/bench-error.ts";
import { defineBenchmark } from "../runner/benchmark.ts";
import { common, flag, integer } from "../runner/options.ts";
import { terminalTable } from "../runner/tables.ts";
import { ask } from "../systems/redis.ts";
import { batchesOf, exactHitRatio, PATTERNS, type Pattern } from "./traffic.ts";

const VALUE = "v".repeat(1_000);
const SETTINGS = { MAX_MEMORY: "128MiB", EVICTION: "lru" };
/** Redis counts idle time in seconds, so it would evict at random if its keys lived for less. */
const REDIS_READS_PER_SECOND = 4_000;
const BELOW_EXACT_MAX = 0.02;

interface Measured {
  readonly hitRatio: number;
  /** How many keys the cache held on average. */
  readonly keys: number;
}

interface Row extends Measured {
  readonly pattern: Pattern;
  readonly system: string;
  readonly exact: number;
}

export const cache = defineBenchmark({
  command: "bench:cache",
  about:
    "Measures the hit ratio of EVICTION=lru at a leader and at a follower, beside Redis with " +
    "allkeys-lru and an exact LRU cache of as many keys. Takes about two minutes.",
  options: {
    only: common.only(PATTERNS),
    requests: integer("--requests <count>", "reads that count", [25_000, 1e7], [50_000, 25_000]),
    redis: flag("--no-redis", "leave out Redis"),
    quick: flag("--quick", "use fewer reads"),
    out: common.out("output directory", "bench/out/cache"),
  },
  exitsOnSignal: true,
  begin: (): Row[] => [],
  async measure(rows, { only, requests, redis }, bench) {
    const add = (pattern: Pattern, system: string, measured: Measured) => {
      const exact = exactHitRatio(batchesOf(pattern, requests), measured.keys);
      rows.push({ pattern, system, exact, ...measured });
    };
    for (const pattern of only) {
      for (const place of ["leader", "follower"] as const) {
        add(pattern, place, await measureKvnode({ pattern, requests, bench }, place));
      }
    }
    const keys = Math.round(mean(rows.map((row) => row.keys)));
    const measureOne = async (pattern: Pattern) =>
      add(pattern, "Redis", await measureRedis({ pattern, requests, bench }, keys));
    if (redis) await Promise.all(only.map(measureOne));
  },
  report(rows) {
    if (rows.length === 0) return undefined;
    const percent = (ratio: number) => (100 * ratio).toFixed(1);
    const head = ["traffic", "read at", "keys", "hits (%)", "exact LRU (%)"];
    const cells = PATTERNS.flatMap((pattern) => rows.filter((row) => row.pattern === pattern)).map(
      (row) => [row.pattern, row.system, row.keys, percent(row.hitRatio), percent(row.exact)],
    );
    const redis = rows.find(({ pattern, system }) => pattern === "scan" && system === "Redis");
    const failed = rows.some(({ pattern, system, hitRatio, exact }) => {
      const losesScan = pattern === "scan" && hitRatio <= (redis?.hitRatio ?? 0);
      return system !== "Redis" && (losesScan || hitRatio < exact - BELOW_EXACT_MAX);
    });
    return {
      csv: { cache: [head, ...cells] },
      text: terminalTable(head, cells, ["left", "left", "right", "right", "right"]),
      errorText: failed ? "kvnode is two points below exact LRU, or below Redis in a scan." : "",
      failed,
    };
  },
});

interface Run {
  readonly pattern: Pattern;
  readonly requests: number;
  readonly bench: Bench;
}

async function measureKvnode(run: Run, place: "leader" | "follower"): Promise<Measured> {
  const ports = freePorts(3);
  await using group = await Group.start({
    followers: 2,
    writeQuorum: 1,
    numbered: true,
    failoverTimeout: "5s",
    logDirectory: `${run.bench.logDirectory}/${run.pattern}-${place}`,
    settingsOf: (slot) => ({ ...SETTINGS, REDIS_PORT: String(ports[slot]) }),
  });
  await group.upgraded();
  const findPort = async () => {
    const { slot } = await group.findLeader();
    const chosen = place === "leader" ? slot : group.running.find((each) => each !== slot);
    return ports[chosen ?? 0] as number;
  };
  return await play(run, await findPort(), async () => {
    await group.kill([(await group.findLeader()).slot]);
    return findPort();
  });
}

/** A primary whose `maxmemory` holds this many keys, and a replica for the failover. */
async function measureRedis(run: Run, keys: number): Promise<Measured> {
  const [primary = 0, replica = 0] = freePorts(2);
  const directory = await run.bench.makeDirectory(run.bench.logDirectory);
  await using processes = new Processes(`${run.bench.logDirectory}/${run.pattern}-redis`);
  for (const port of [primary, replica]) {
    const flags = ["--maxmemory-policy", "allkeys-lru", "--repl-diskless-sync-delay", "0"];
    if (port === replica) flags.push("--replicaof", HOST, String(primary));
    processes.startProgram(`redis${port}`, redisCommand({ port, directory, flags }));
  }
  await processes.until("Redis and its replica to start", async () => {
    return /link_status:up/.test(await ask<string>(replica, "INFO").catch(() => ""));
  });
  const fill = "for i = 1, ARGV[1] do redis.call('SET', 'key:' .. i, ARGV[2]) end";
  await ask(primary, "EVAL", fill, "0", String(keys), VALUE);
  const info = await ask<string>(primary, "INFO", "memory");
  const field = (name: string) => Number(new RegExp(`${name}:(\\d+)`).exec(info)?.[1]);
  const usedBytes = String(field("used_memory") - field("mem_not_counted_for_evict"));
  await ask(primary, "FLUSHALL");
  for (const port of [primary, replica]) await ask(port, "CONFIG", "SET", "maxmemory", usedBytes);
  const failOver = async () => {
    await processes.kill([`redis${primary}`]);
    await ask(replica, "REPLICAOF", "NO", "ONE");
    return replica;
  };
  return await play(run, primary, failOver, REDIS_READS_PER_SECOND);
}

/** Reads each batch, and writes the keys that were missing. `failOver` returns the next port. */
async function play(
  { pattern, requests }: Run,
  port: number,
  failOver: () => Promise<number>,
  readsPerSecond = Number.POSITIVE_INFINITY,
): Promise<Measured> {
  const dial = (at: number) => new Redis({ host: HOST, port: at, retryStrategy: null });
  let client = dial(port);
  let [hits, reads] = [0, 0];
  const sizes: number[] = [];
  try {
    for (const { keys, counts } of batchesOf(pattern, requests)) {
      if (pattern === "failover" && counts && reads === 0) {
        client.disconnect();
        client = dial(await failOver());
      }
      const paced = Bun.sleep((1_000 * keys.length) / readsPerSecond);
      const values = await send(client, [...keys.map((key) => ["get", key]), ["dbsize"]]);
      const missing = keys.filter((_, at) => values[at] === null);
      await send(
        client,
        [...new Set(missing)].map((key) => ["set", key, VALUE]),
      );
      await paced;
      if (!counts) continue;
      hits += keys.length - missing.length;
      reads += keys.length;
      sizes.push(values.at(-1) as number);
    }
  } finally {
    client.disconnect();
  }
  return { hitRatio: hits / reads, keys: Math.round(mean(sizes)) };
}

async function send(client: Redis, commands: string[][]): Promise<unknown[]> {
  return ((await client.pipeline(commands).exec()) ?? []).map(([error, reply]) => {
    if (error !== null) throw new BenchError(`A command failed: ${error.message}`);
    return reply;
  });
}
