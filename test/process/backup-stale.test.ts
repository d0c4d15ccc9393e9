/** Backup and export through one node, with and without a leader. */
import { afterAll, describe, expect, test } from "bun:test";
import { call } from "../support/http/call.ts";
import { untilReplicated } from "../support/http/until-replicated.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { startHttpWorkers } from "../support/in-process/http-workers.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { processFleet } from "../support/processes/process-fleet.ts";

const { startThree } = processFleet();
const stores: { stop(): Promise<void> }[] = [];
afterAll(() => Promise.all(stores.map((store) => store.stop())));

const ENTRIES = [
  { key: "bytes", base64: "AP8K" },
  ...Array.from({ length: 30 }, (_, index) => ({ key: `k${10 + index}`, value: index, ttl: "1h" })),
];
/** The entries as they appear in an export. */
const EXPORTED = ENTRIES.map((entry) =>
  "ttl" in entry ? { ...entry, ttl: expect.stringMatching(/^until:.*Z$/) } : entry,
);

async function fill(url: string): Promise<void> {
  for (const { key, ...fields } of ENTRIES) {
    const { status } = await call("POST", `${url}/batch`, { do: [{ put: key, ...fields }] });
    expect(status).toBe(200);
  }
}

async function exportFrom(url: string, ...flags: string[]) {
  const finished = await runKvnode(["export", "--format", "json", "--node", url, ...flags]);
  return { ...finished, entries: JSON.parse(finished.stdout || "null") as unknown };
}

test("with automatic failover, every node serves /backup and /restore", async () => {
  const nodes = await startThree(["group", "memory"]);
  for (const { url } of nodes) expect((await call("POST", `${url}/restore`)).status).toBe(200);
  await call("PUT", `${nodes[0]!.url}/kv/a`, { value: 1 });
  for (const { url } of nodes) {
    expect((await call("POST", `${url}/restore`)).body.error).toBe("not_empty");
    expect(await (await fetch(`${url}/backup`)).text()).toMatch(/"key":"a".*"sha256"/s);
  }
});

describe("--stale", () => {
  test("uses a follower's replica only when there is no leader, and warns about it", async () => {
    const group = await startHttpGroup({ followers: 1, writeQuorum: 1, hasRealTime: true });
    stores.push(group.followers[0]!);
    const { url } = group.followers[0]!;
    await fill(group.leader.url);
    await untilReplicated(group.nodes);
    expect((await exportFrom(url, "--stale")).stderr).toBe("Exported 31 entries.\n");

    await group.leader.stop();
    const refused = await runKvnode(["backup", "-", "--node", url]);
    expect(refused).toMatchObject({ code: 3, stdout: "" });
    expect(refused.stderr).toMatch(/^kvnode: No leader .*--stale.*\n$/);
    const exported = await exportFrom(url, "--stale");
    expect(exported).toMatchObject({ code: 0, entries: EXPORTED });
    expect(exported.stderr).toContain("may lack recent writes");
    const { stdout: stdin } = await runKvnode(["backup", "-", "--stale", "--node", url]);
    const verified = await runKvnode(["restore", "--verify", "-", "--json"], { stdin });
    expect(JSON.parse(verified.stdout)).toMatchObject({ entries: 31, stale: true });
  });

  test("gathers every partition of a cluster, or fails", async () => {
    const shape = { workers: 3, replicas: 2, writeQuorum: 1, replicationTimeoutMs: 700 };
    const { workers, controller } = await startHttpWorkers({ ...shape, failsFast: true });
    const [asked, second, third] = workers;
    stores.push(asked!);
    const { url } = asked!;
    await fill(url);
    await untilReplicated(workers);
    // Without the controller, no primary can be replaced.
    await controller.stop();
    await third!.stop();
    const refused = await exportFrom(url);
    expect(refused.stderr).toMatch(/^kvnode: No leader .*--stale.*\n$/);
    expect(await exportFrom(url, "--stale")).toMatchObject({ code: 0, entries: EXPORTED });

    await second!.stop();
    const partial = await exportFrom(url, "--stale");
    expect(partial).toMatchObject({ code: 1, stdout: "" });
    expect(partial.stderr).toMatch(/^kvnode: No reachable worker .* partition \d.*\n$/);
  });
});
