/** The lag of `npm run test:lag` applies to every kind of group, and the barrier covers it. */
import { expect, test } from "bun:test";
import { redisNodes } from "../redis/nodes.ts";
import { LAG_MS } from "../support/faults/lagging-follower.ts";
import { call } from "../support/http/call.ts";
import { untilReplicated } from "../support/http/until-replicated.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { startGroup } from "../support/processes/leader-group.ts";
import { startLocalCluster } from "../support/processes/local-cluster.ts";
import { PATIENT } from "../support/processes/nodes.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const { nodes: fleet, directory } = redisNodes();
fleet.endWith("each test");

const IS_LAG_RUN = LAG_MS > 0;
const EXPECTED_MS = LAG_MS || 300;
/** In `npm run test:lag`, the nodes must lag without being told to. */
const ENV = { ...PATIENT, ...(!IS_LAG_RUN && { TEST_LAG_MS: String(EXPECTED_MS) }) };

/** The first node must accept writes. */
async function expectLagAndBarrier(nodes: readonly { readonly url: string }[]): Promise<void> {
  const readAll = () => Promise.all(nodes.map(({ url }) => call("GET", `${url}/kv/a?level=local`)));
  const write = async (method: string, body?: object) =>
    expect(await call(method, `${nodes[0]?.url}/kv/a`, body)).toMatchObject({ status: 200 });
  await untilReplicated(nodes);

  // A busy machine can only lengthen this time. The barrier would add a wait of its own.
  const sentAtMs = performance.now();
  await write("PUT", { value: 1 });
  await waitUntil(async () => (await readAll()).every(({ status }) => status === 200));
  expect(performance.now() - sentAtMs).toBeGreaterThanOrEqual(EXPECTED_MS);

  await write("PATCH", { ttl: "1h" });
  await untilReplicated(nodes);
  for (const { body } of await readAll()) expect(body.ttl).toBeString();

  await write("DELETE");
  await untilReplicated(nodes);
  for (const { status } of await readAll()) expect(status).toBe(404);
}

test("a follower lags in a group with MEMBERS", async () => {
  await expectLagAndBarrier(await fleet.group(ENV));
});

test("a replica lags in a partitioned cluster", async () => {
  const { workers } = await fleet.cluster(directory(), { ...ENV, REPLICAS: "3" });
  await expectLagAndBarrier(workers);
});

test.if(IS_LAG_RUN)("a follower lags in a group with FOLLOWERS", async () => {
  await using group = await startGroup({ followers: 2, env: { ...ENV, WRITE_QUORUM: "1" } });
  await expectLagAndBarrier([group.leader, ...group.followers]);
});

test.if(IS_LAG_RUN)("a follower lags under kvnode cluster", async () => {
  const flags = ["--followers", "2", "--write-quorum", "1"];
  const cluster = await startLocalCluster(flags, { env: ENV });
  try {
    const ports = [0, 1, 2].map((offset) => cluster.port + offset);
    await expectLagAndBarrier(ports.map((port) => ({ url: `http://127.0.0.1:${port}` })));
  } finally {
    await cluster.stop();
  }
});

test.if(IS_LAG_RUN)("a follower lags in the test's own process", async () => {
  await using group = await startHttpGroup({ followers: 2, writeQuorum: 1 });
  await expectLagAndBarrier(group.nodes);
});
