/**
 * Runs in a pod. Each of six connections to the Service appends 1, 2, 3… to its own list, and never
 * repeats a write. The pod answers the requests of writers.ts over HTTP.
 */
import { Cluster, Redis, ReplyError } from "ioredis";
import { Ledger, type Verdict } from "./ledger.ts";

const WRITERS = 6;
const INTERVAL_MS = 100;
/** The pod's name keeps its lists apart from those of other pods. */
const { HOSTNAME, SERVICE = "", PASSWORD, CLIENT } = process.env;

export interface Period {
  /** By the pod's clock. */
  readonly endMs: number;
  readonly writes: number;
  /** The longest time for which any one writer got no acknowledgment, less its interval. */
  readonly pauseMs: number;
  readonly errors: Readonly<Record<string, number>>;
}

const ledgers = Array.from({ length: WRITERS }, () => new Ledger());
let errors: Record<string, number> = {};
let periodStartMs = performance.now();

/** The timeout of commands is the one that the docs advise. */
async function connect(host: string): Promise<Redis | Cluster> {
  const redisOptions = { password: PASSWORD, connectTimeout: 2_000, commandTimeout: 10_000 };
  const common = { lazyConnect: true, enableReadyCheck: false };
  const redis =
    CLIENT === "cluster"
      ? new Cluster([{ host }], { ...common, redisOptions, clusterRetryStrategy: () => null })
      : new Redis({ ...common, ...redisOptions, host, retryStrategy: () => null });
  // The failed call reports the error.
  redis.on("error", () => {});
  await redis.connect();
  return redis;
}

/** A replica in cluster mode sends a plain client on to the owner, as it does `redis-cli -c`. */
async function connectToOwner(host: string): Promise<Redis | Cluster> {
  const redis = await connect(host);
  const owner = await redis.exists("any").then(() => undefined, ownerIn);
  if (owner === undefined) return redis;
  redis.disconnect();
  return connect(owner);
}

function ownerIn({ message }: Error): string | undefined {
  return /^MOVED \d+ (.*):\d+$/.exec(message)?.[1];
}

/**
 * ioredis stays `ready` for some milliseconds after it has read that the server closed the
 * connection. A command in that time fails without being sent.
 */
function isOpen(redis: Redis | Cluster): boolean {
  return redis.status === "ready" && (redis instanceof Cluster || redis.stream.writable);
}

async function write(ledger: Ledger, index: number): Promise<void> {
  let redis: Redis | Cluster | undefined;
  for (let number = 1; ; number++) {
    try {
      if (redis === undefined || !isOpen(redis)) redis = await connectToOwner(SERVICE);
      await redis.rpush(`${HOSTNAME}:${index}`, number);
      ledger.acknowledge(number, performance.now());
    } catch (error) {
      const isReply = error instanceof ReplyError;
      const kind = isReply ? (error as Error).message.replace(/ .*/s, "") : "connection";
      errors[kind] = (errors[kind] ?? 0) + 1;
      ledger.fail(number, kind);
      if ((!isReply || kind === "MOVED") && redis?.status === "ready") redis.disconnect();
    }
    await Bun.sleep(INTERVAL_MS);
  }
}

function areAllWriting(): boolean {
  const nowMs = performance.now();
  return ledgers.every((ledger) => ledger.activity(nowMs - 1_000, nowMs).writes > 0);
}

function endPeriod(): Period {
  const endMs = performance.now();
  const all = ledgers.map((ledger) => ledger.activity(periodStartMs, endMs));
  const pauseMs = Math.max(...all.map(({ gapMs }) => gapMs)) - INTERVAL_MS;
  const period = { endMs, writes: sum(all.map(({ writes }) => writes)), pauseMs, errors };
  periodStartMs = endMs;
  errors = {};
  return period;
}

async function judge(host: string, asOfMs: number): Promise<Verdict> {
  const redis = await connectToOwner(host);
  const verdicts = await Promise.all(
    ledgers.map(async (ledger, index) => {
      const list = await redis.lrange(`${HOSTNAME}:${index}`, 0, -1);
      return ledger.judge(list.map(Number), asOfMs);
    }),
  ).finally(() => redis.disconnect());
  const total = (field: keyof Verdict) => sum(verdicts.map((verdict) => verdict[field]));
  return { checked: total("checked"), lost: total("lost"), extra: total("extra") };
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

Bun.serve({
  port: 8080,
  routes: {
    "/now": () => Response.json(performance.now()),
    "/writing": () => Response.json(areAllWriting()),
    "/period": () => Response.json(endPeriod()),
    "/judge/:host/:asOfMs": async ({ params }) =>
      Response.json(await judge(params.host, Number(params.asOfMs))),
  },
});
await Promise.all(ledgers.map(write));
