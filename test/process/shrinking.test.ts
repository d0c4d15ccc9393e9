/** Real nodes with the shipped settings return memory and disk space once keys are gone. */
import { afterEach, expect, test } from "bun:test";
import { join } from "node:path";
import { Redis } from "ioredis";
import { storedBytes } from "#core/storage/database/data-directory.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { RUNTIME_ENVIRONMENT } from "#tools/lab/cluster/runtime-environment.ts";
import { untilFormed } from "../support/http/until-answer.ts";
import { freePorts } from "../support/processes/free-port.ts";
import { type GroupNode, runKvnode } from "../support/processes/kvnode-process.ts";
import { Nodes } from "../support/processes/nodes.ts";
import { MEMORY_AS_SHIPPED } from "../support/processes/runtime-tuning.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { LONG_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const MIB = 1024 ** 2;
/** Neighbors share a hash tag, because a pipeline waits whenever the partition changes. */
const KEYS = Array.from({ length: 5_000 }, (_, at) => `{${Math.floor(at / 100)}}/${at}`);
/** 78 MiB in all, in records that are small enough to share segments. */
const VALUE = "x".repeat(16 * 1024);
const DATA_BYTES = KEYS.length * VALUE.length;
/** What a process takes for compiled code and buffers once it has been busy. */
const WARM_BYTES = 64 * MIB;
const random = createSeededRandom(1);
const SURVIVORS = new Set(KEYS.filter(() => random.next() < 0.1));
const DOOMED = KEYS.filter((key) => !SURVIVORS.has(key));

const newDirectory = temporaryDirectories(FAST_ROOT);
const started = new Nodes();
let redis: Redis;
afterEach(async () => {
  redis.disconnect();
  await started[Symbol.asyncDispose]();
});

type Shape = "group" | "cluster";

/** Starts two nodes, which in a cluster hold `replicas` copies of each partition. */
async function start(shape: Shape, options: { durable: boolean; replicas?: number }) {
  const { durable, replicas = 2 } = options;
  const [controllerPort, redisPort = 0, ...ports] = freePorts(4);
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const directory = newDirectory();
  const common = { ...RUNTIME_ENVIRONMENT, ...MEMORY_AS_SHIPPED };
  const controller = `127.0.0.1:${controllerPort}`;
  const cluster = { PARTITIONS: "8", REPLICAS: `${replicas}`, WRITE_QUORUM: `${replicas}` };
  const worker = { ...cluster, ROLE: "worker", CONTROLLER: controller };
  const roles =
    shape === "group"
      ? [{ ROLE: "leader", FOLLOWERS: `${addresses[1]}` }, { ROLE: "follower" }]
      : [worker, worker];
  if (shape !== "group") {
    started.start({
      ...common,
      ...cluster,
      ROLE: "controller",
      NODE_ID: "controller",
      PORT: `${controllerPort}`,
      WORKERS: addresses.join(),
      CHECK_INTERVAL: "100ms",
      DATA_DIR: join(directory, "controller"),
    });
  }
  const nodes = roles.map((role, at) =>
    started.start({
      ...common,
      ...role,
      NODE_ID: `node${at}`,
      PORT: `${ports[at]}`,
      ...(at === 0 && { REDIS_PORT: `${redisPort}` }),
      ...(durable && { DATA_DIR: join(directory, `node${at}`) }),
    }),
  );
  await started.ready(...nodes);
  if (shape !== "group") await untilFormed(`http://${controller}`);
  redis = new Redis(redisPort, "127.0.0.1");
  const emptyBytes = Math.max(...(await Promise.all(nodes.map(residentBytes))));
  await forAll(KEYS, (key) => redis.set(key, VALUE));
  return { nodes, controller, emptyBytes };
}

async function forAll(keys: readonly string[], send: (key: string) => Promise<unknown>) {
  for (let at = 0; at < keys.length; at += 100) {
    await Promise.all(keys.slice(at, at + 100).map(send));
  }
}

async function residentBytes({ url }: GroupNode): Promise<number> {
  const response = await fetch(`${url}/status?data=false`);
  return ((await response.json()) as { memory: { residentBytes: number } }).memory.residentBytes;
}

/** Polls rarely, so that the node stays idle. */
function fallsTo(limitBytes: number, what: string, read: () => number | Promise<number>) {
  const hasFallen = async () => {
    const bytes = await read();
    if (bytes > limitBytes) throw new Error(`it is ${Math.round(bytes / MIB)} MiB`);
    return true;
  };
  const mebibytes = Math.round(limitBytes / MIB);
  return waitUntil(hasFallen, { what: `${what} to fall to ${mebibytes} MiB`, intervalMs: 200 });
}

interface Case {
  readonly shape: Shape;
  readonly durable: boolean;
  readonly how: "deletes" | "expiry";
}

async function checkShrinks({ shape, durable, how }: Case): Promise<void> {
  const { nodes, emptyBytes } = await start(shape, { durable });
  for (const node of nodes) expect(await residentBytes(node)).toBeGreaterThan(1.3 * DATA_BYTES);
  await forAll(DOOMED, (key) => (how === "deletes" ? redis.del(key) : redis.pexpire(key, 200)));
  const leftBytes = SURVIVORS.size * VALUE.length;
  for (const node of nodes) {
    const limitBytes = emptyBytes + WARM_BYTES + leftBytes;
    await fallsTo(limitBytes, `the memory of ${node.id}`, () => residentBytes(node));
    const { DATA_DIR } = node.env;
    if (DATA_DIR === undefined) continue;
    await fallsTo(2 * leftBytes + MIB, `the files of ${node.id}`, () => storedBytes(DATA_DIR));
  }
  await forAll([...SURVIVORS], async (key) => expect(await redis.get(key)).toBe(VALUE));
}

test("a group on disk shrinks after deletes", () =>
  checkShrinks({ shape: "group", durable: true, how: "deletes" }));

test.if(LONG_SUITE)("a group in memory shrinks after expiry", () =>
  checkShrinks({ shape: "group", durable: false, how: "expiry" }),
);

test.if(LONG_SUITE)("a cluster on disk shrinks after expiry", () =>
  checkShrinks({ shape: "cluster", durable: true, how: "expiry" }),
);

test.if(LONG_SUITE)("a cluster in memory shrinks after deletes", () =>
  checkShrinks({ shape: "cluster", durable: false, how: "deletes" }),
);

test.if(LONG_SUITE)("a worker whose partitions have moved away shrinks", async () => {
  const options = { durable: true, replicas: 1 };
  const { nodes, controller, emptyBytes } = await start("cluster", options);
  const drained = nodes[1] as GroupNode;
  expect(await runKvnode(["drain", drained.id, "--node", controller])).toMatchObject({ code: 0 });
  await fallsTo(emptyBytes + WARM_BYTES, "the memory", () => residentBytes(drained));
  await fallsTo(3 * MIB, "the files", () => storedBytes(drained.env.DATA_DIR as string));

  // The partitions were large enough to be staged in key order.
  const receiver = nodes[0] as GroupNode;
  redis.disconnect();
  await receiver.stop("SIGKILL");
  await started.ready(started.start(receiver.env));
  expect(await (await fetch(`${receiver.url}/digest`)).json()).toMatchObject({ keys: KEYS.length });
});
