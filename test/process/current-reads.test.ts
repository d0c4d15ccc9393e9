/** With automatic failover, a default read at any real node is current, or it fails. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { findStaleReads } from "../linearizability/current.ts";
import { startRecording } from "../linearizability/recorder.ts";
import { call } from "../support/http/call.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { type LabCluster, startLabCluster } from "../support/processes/lab-cluster.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const NAMES = ["leader", "follower1", "follower2"];
let lab: LabCluster;
let urls: string[];

beforeAll(async () => {
  // Each write reaches one follower well after its acknowledgement.
  const delays = ["--min-delay", "1ms", "--max-delay", "20ms"];
  const flags = ["--write-quorum", "1", "--replication-timeout", "500ms", ...delays];
  // Only a promotion replaces a leader, which therefore never gives up by itself.
  lab = await startLabCluster({ flags, env: { FAILOVER_TIMEOUT: "600s" } });
  const nodes = await lab.see();
  urls = NAMES.map((name) => nodes[name]?.url ?? "");
});

afterAll(() => lab.stop());

async function cutOff(name: string): Promise<void> {
  for (const other of NAMES.filter((each) => each !== name)) {
    await lab.post("/lab/link", { from: name, to: other, cut: true });
    await lab.post("/lab/link", { from: other, to: name, cut: true });
  }
}

const routesOf = (key: string) => [
  `/kv/${key}?`,
  `/kv/${key}?atleast=0.0`,
  `/kv/${key}?wait=1ms`,
  `/kv?prefix=${key}`,
  `/usage?prefix=${key}`,
  "/databases?",
  "/keys?",
  `/get/${key}?`,
  `/read?key=${key}`,
];

test("every read route at a follower shows the write that was just acknowledged", async () => {
  for (const [index] of routesOf("").entries()) {
    const key = `route${index}`;
    expect((await call("PUT", `${urls[0]}/kv/${key}`, { value: 1 })).status).toBe(200);
    const path = routesOf(key)[index];
    const [atLeader, ...atFollowers] = await Promise.all(
      urls.map(async (url) => {
        const { status, body } = await call("GET", `${url}${path}`);
        return { path, status, body: { ...body, node: undefined } };
      }),
    );
    expect(atLeader?.status).toBe(200);
    for (const answer of atFollowers) expect<unknown>(answer).toEqual(atLeader);
  }
});

test("no read is stale while leaders are promoted, cut off and replaced", async () => {
  const recording = startRecording({
    // Clients stay at their nodes, so that some keep reading at a leader that has been replaced.
    targetOf: (kind, client) => (kind === "read" ? urls[client % 3] : urls[2]) as string,
    level: "default",
    clients: 9,
    operations: Number.POSITIVE_INFINITY,
    keys: ["a", "b"],
    random: createSeededRandom(1),
    timeoutMs: 5_000,
    answered: () => Bun.sleep(2),
  });
  const progress = () => {
    const goal = (recording.statuses.get(200) ?? 0) + 100;
    return waitUntil(() => (recording.statuses.get(200) ?? 0) >= goal, { what: "100 answers" });
  };
  await progress();
  await lab.post("/lab/promote", { node: "follower1" });
  await progress();
  await cutOff("follower1");
  await lab.post("/lab/promote", { node: "follower2" });
  await progress();
  recording.stop();
  expect(findStaleReads(await recording.history)).toEqual([]);
});

test("a node that is cut off fails every default read, and still serves local ones", async () => {
  await cutOff("follower1");
  const checked = routesOf("route0").map(async (path) => {
    const { status } = await call("GET", `${urls[1]}${path}`);
    expect([path, status === 503 || status === 504]).toEqual([path, true]);
    if (path.includes("wait=")) return;
    const local = await call("GET", `${urls[1]}${path}${path.endsWith("?") ? "" : "&"}level=local`);
    expect([path, local.status]).toEqual([path, 200]);
  });
  const exported = runKvnode(["export", "-", "--stale", "--node", urls[1] as string]);
  const got = runKvnode(["get", "route0", "--node", urls[1] as string]);
  await Promise.all(checked);
  expect(await got).toMatchObject({ code: 3, stdout: "" });
  expect(await exported).toMatchObject({ code: 0, stdout: expect.stringContaining("route0") });
});
