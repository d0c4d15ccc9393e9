/** Collections of all types on real nodes with disks: catch-up, a rebuild, and a restart. */
import { expect, test } from "bun:test";
import { call } from "../../support/http/call.ts";
import { freePort } from "../../support/processes/free-port.ts";
import { type GroupNode, stopAll } from "../../support/processes/kvnode-process.ts";
import { processFleet } from "../../support/processes/process-fleet.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { dial } from "../nodes.ts";
import { times } from "../wire.ts";

const { start, newDirectory } = processFleet();
const DATABASES = [0, 5];
/** Binary, and longer than the part of a name that its key holds. */
const LONG = "\xff\x00".repeat(100);
const TOMBSTONE_BYTES = 65_536;

const inEachDatabase = (lines: string[]) => DATABASES.flatMap((db) => [`SELECT ${db}`, ...lines]);

const READS = inEachDatabase([
  ...["HGETALL hash", "SMEMBERS set", "ZRANGE zset 0 -1 WITHSCORES", "LRANGE list 0 -1"],
  ...["HGETALL packed", "XRANGE stream - +", "SMEMBERS renamed", "EXISTS temporary"],
]);

/** Adds, changes and removes members of each type. The lists fill several catch-up pages. */
function changes(round: number): string[] {
  return inEachDatabase([
    `HSET hash f${round} ${LONG} ${LONG} ${round}`,
    `HDEL hash f${round - 2}`,
    ...["hash", "packed"].map((key) => `HSETEX ${key} EX 9000 FIELDS 1 timed${round} 1`),
    `SADD set m${round} ${LONG}${round}`,
    `SREM set m${round - 1}`,
    `ZADD zset ${-round} ${LONG} ${round} m${round}`,
    ...times(4, (at) => `RPUSH list ${`${round}.${at}`.repeat(20_000)}`),
    "LPOP list",
    `XADD stream MAXLEN 2 ${round}-1 field ${LONG}`,
    `SADD temporary a${round} b`,
    "RENAME temporary renamed",
  ]);
}

async function write(node: GroupNode, lines: string[]): Promise<void> {
  using wire = dial(node);
  expect((await wire.pipelined(lines)).filter((reply) => reply.startsWith("-"))).toEqual([]);
}

interface Contents {
  readonly replies: readonly string[];
  readonly digest: string;
}

const digestOf = async ({ url }: GroupNode) => (await call("GET", `${url}/digest`)).body.digest;

/** What the node's own replica holds. */
async function contentsOf(node: GroupNode): Promise<Contents> {
  using wire = dial(node);
  return { replies: await wire.pipelined(["READONLY", ...READS]), digest: await digestOf(node) };
}

/** Retries the reads, because a node that forwards them may have no leader yet. */
function untilHolds(node: GroupNode, expected: Contents, what: string) {
  const holds = async () =>
    (await digestOf(node)) === expected.digest && Bun.deepEquals(await contentsOf(node), expected);
  return waitUntil(holds, { what });
}

test("collections survive a catch-up, a rebuild, and a restart of all nodes", async () => {
  const up = async (node: GroupNode) => {
    const isReady = async () => (await fetch(`${node.url}/ready`).catch(() => undefined))?.ok;
    await waitUntil(async () => (await isReady()) === true, { what: `${node.id} to be ready` });
    return node;
  };
  const create = (NODE_ID: string, env: Record<string, string>) =>
    start({
      NODE_ID,
      PORT: String(freePort()),
      REDIS_PORT: String(freePort()),
      ...env,
      DATA_DIR: newDirectory(),
      WRITE_QUORUM: "1",
      REPLICATION_TIMEOUT: "20s",
      TOMBSTONE_MAX_BYTES: String(TOMBSTONE_BYTES),
      LOG_LEVEL: "debug",
    });
  const other = create("other", { ROLE: "follower" });
  let away = create("away", { ROLE: "follower" });
  const leader = create("leader", { FOLLOWERS: `${other.url},${away.url}` });
  await Promise.all([leader, other, away].map(up));
  await write(leader, changes(1));
  await untilHolds(away, await contentsOf(leader), "the first writes");

  await away.stop("SIGKILL");
  await write(leader, [...changes(2), ...changes(3)]);
  away = await up(start(away.env));
  await untilHolds(away, await contentsOf(leader), "the catch-up");
  expect(away.stdout()).not.toContain('"follower.stale"');

  await away.stop("SIGKILL");
  const members = times(3_000, String).join(" ");
  await write(leader, [...changes(4), `SADD large ${members}`, `SREM large ${members}`]);
  const isPurged = async () =>
    (await call("GET", `${leader.url}/status?data=false`)).body.tombstoneBytes <= TOMBSTONE_BYTES;
  await waitUntil(isPurged, { what: "the purge" });
  away = await up(start(away.env));
  await untilHolds(away, await contentsOf(leader), "the rebuild");
  await waitUntil(() => away.stdout().includes('"follower.stale"'), { what: "its log of that" });

  const expected = await contentsOf(leader);
  // Each list has had 16 pushes and 4 pops.
  expect(expected.replies.filter((reply) => reply.startsWith("*12\r\n")).length).toBe(2);
  await stopAll([leader, other, away], "SIGKILL");
  const restarted = await Promise.all([leader, other, away].map(({ env }) => up(start(env))));
  for (const node of restarted) await untilHolds(node, expected, `the restart of ${node.id}`);
});
