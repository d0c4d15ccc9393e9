/** A node is away while sessions expire, and then returns. */
import { expect, test } from "bun:test";
import type { ReplicaUpkeep } from "#core/contracts/api/status.ts";
import { call } from "../support/http/call.ts";
import { untilStatus } from "../support/http/until-answer.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { DEPLOYMENTS, processFleet } from "../support/processes/process-fleet.ts";
import { byTier, LONG_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const { start, startThree } = processFleet();
const LIMIT_BYTES = 4_096;
const SESSIONS = 400;
/** The kept keys fill several catch-up pages. */
const LARGE = "v".repeat(100_000);

/** The node's replica, or all of a worker's. */
async function replicasOf({ url }: GroupNode): Promise<ReplicaUpkeep[]> {
  const { body } = await call("GET", `${url}/status?data=false`);
  return body.partitions ?? [body];
}

async function tombstoneBytesOf(node: GroupNode): Promise<number> {
  return (await replicasOf(node)).reduce((sum, { tombstoneBytes = 0 }) => sum + tombstoneBytes, 0);
}

const digestOf = async ({ url }: GroupNode) => (await call("GET", `${url}/digest`)).body.digest;

/** Retries while a partition's primary is being replaced. */
function change(node: GroupNode, method: string, key: string, body?: object) {
  return untilStatus(200, method, `${node.url}/kv/${key}`, body);
}

test.each(byTier({ all: [DEPLOYMENTS[1]], long: [...DEPLOYMENTS] }))(
  "tombstones stay bounded for an absent node, which is ready once it is rebuilt (%s, %s)",
  async (kind, storage) => {
    const [first, second, away] = await startThree([kind, storage], {
      TOMBSTONE_MAX_BYTES: String(LIMIT_BYTES),
      LOG_LEVEL: "debug",
    });
    const old = Array.from({ length: 20 }, (_, index) => `old${index}`);
    await Promise.all(old.map((key) => change(first, "PUT", key, { value: 1 })));
    await waitUntil(async () => (await digestOf(away)) === (await digestOf(first)));
    away.kill("SIGSTOP");
    const isMissed = (node: GroupNode) => node.stdout().includes('"follower.lost"');
    await waitUntil(() => isMissed(first) || isMissed(second), { what: "the link to close" });

    await Promise.all(old.map((key) => change(first, "DELETE", key)));
    for (let index = 0; index < 20; index++) {
      await change(first, "PUT", `kept${index}`, { value: LARGE });
      const sessions = Array.from({ length: SESSIONS / 20 }, (_, at) => `session${index}-${at}`);
      await Promise.all(sessions.map((key) => change(first, "PUT", key, { value: 1, ttl: "1ms" })));
    }
    for (const node of [first, second]) {
      const isSmall = async () =>
        (await call("GET", `${node.url}/status?data=false`)).body.keys === 20 &&
        (await tombstoneBytesOf(node)) <= LIMIT_BYTES;
      await waitUntil(isSmall, { what: `${node.id} to purge its tombstones` });
    }

    const expected = await digestOf(first);
    away.kill("SIGCONT");
    await waitUntil(() => away.stdout().includes('"follower.stale"'), {
      what: "the rebuild to start",
      intervalMs: 1,
    });
    await waitUntil(async () => (await fetch(`${away.url}/ready`)).ok, {
      what: "the node to be ready",
      intervalMs: 1,
    });
    expect(await digestOf(away)).toBe(expected);
    expect((await call("GET", `${away.url}/kv/old0`)).status).toBe(404);
  },
);

test.if(LONG_SUITE)("a full node is rebuilt without holding two states in memory", async () => {
  const limits = { MAX_MEMORY: "160MiB", TOMBSTONE_MAX_BYTES: "1KiB", REPLICATION_TIMEOUT: "20s" };
  const [leader, , away] = await startThree(["group", "disk"], limits);
  const fill = async (prefix: string) => {
    const keys: string[] = [];
    const put = (key: string) => call("PUT", `${leader.url}/kv/${key}`, { value: LARGE });
    while ((await put(`${prefix}${keys.length}`)).status !== 507) {
      keys.push(`${prefix}${keys.length}`);
    }
    return keys;
  };
  const old = await fill("old");
  await waitUntil(async () => (await digestOf(away)) === (await digestOf(leader)));
  await away.stop("SIGKILL");
  for (const key of old) await change(leader, "DELETE", key);
  await fill("new");
  await waitUntil(async () => (await tombstoneBytesOf(leader)) <= 1_024, { what: "the purge" });

  const returned = start(away.env);
  let peakShare = 0;
  const isRebuilt = async () => {
    const { ready, memory } = (await call("GET", `${returned.url}/status?data=false`)).body;
    peakShare = Math.max(peakShare, memory.usedBytes / memory.limitBytes);
    return ready;
  };
  await waitUntil(isRebuilt, { what: "the rebuild", intervalMs: 1 });
  expect(returned.stdout()).toContain('"follower.stale"');
  expect(peakShare).toBeLessThan(1.1);
  expect(await digestOf(returned)).toBe(await digestOf(leader));
});
