/** Automatic failover in a group of three real nodes with FAILOVER_TIMEOUT. */
import { describe, expect, test } from "bun:test";
import { call } from "../support/http/call.ts";
import { Credentials } from "../support/processes/credentials.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { Nodes } from "../support/processes/nodes.ts";
import { processFleet } from "../support/processes/process-fleet.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

/** A FAILOVER_TIMEOUT that no test outlasts, so only a detected crash can start an election. */
const NEVER = "600s";
const fleet = processFleet();

/** The first node is the first leader. */
const startThree = (FAILOVER_TIMEOUT = "2s") =>
  fleet.startThree(["group", "memory"], { FAILOVER_TIMEOUT });

/** Writes twenty keys, expects all to be acknowledged, and returns them. */
async function writeSome(node: GroupNode): Promise<string[]> {
  const keys = Array.from({ length: 20 }, (_, index) => `before-${index}`);
  const answers = await Promise.all(
    keys.map((key) => call("PUT", `${node.url}/kv/${key}`, { value: key })),
  );
  expect(answers.map(({ status }) => status)).toEqual(keys.map(() => 200));
  return keys;
}

/** Waits until one of these nodes is leader and acknowledges a write, and returns that node. */
function nextLeader(nodes: readonly GroupNode[]): Promise<GroupNode> {
  return waitUntil(
    async () => {
      for (const node of nodes) {
        const { body } = await call("GET", `${node.url}/status?data=false`);
        const leads = body.role === "leader";
        if (leads && (await call("PUT", `${node.url}/kv/after`, { value: 1 })).status === 200) {
          return node;
        }
      }
      return undefined;
    },
    { what: "a new leader", timeoutMs: 20_000 },
  );
}

async function expectAll(node: GroupNode, keys: readonly string[]): Promise<void> {
  const { body } = await call("GET", `${node.url}/kv?prefix=before-`);
  expect(body.items.map(({ key }: { key: string }) => key).toSorted()).toEqual(keys.toSorted());
}

describe("with automatic failover, a leader", () => {
  test("is replaced after it is killed, and no acknowledged write is lost", async () => {
    const [leader, ...others] = await startThree(NEVER);
    const keys = await writeSome(leader);
    leader.kill("SIGKILL");
    const next = await nextLeader(others);
    await expectAll(next, keys);
  });

  test("is replaced without the timeout after it is killed, also with TLS", async () => {
    await using nodes = new Nodes(new Credentials(fleet.newDirectory()));
    const [leader, other] = await nodes.group({
      ...nodes.credentials.env,
      FAILOVER_TIMEOUT: NEVER,
    });
    await leader.stop("SIGKILL");
    const write = () => nodes.ask(other, "PUT /kv/after", { as: "admin", body: { value: 1 } });
    await waitUntil(async () => (await write()).status === 200, { what: "a write to succeed" });
  });

  test("is replaced while it is frozen, and becomes a follower when it resumes", async () => {
    const [leader, ...others] = await startThree();
    const keys = await writeSome(leader);
    leader.kill("SIGSTOP");
    const next = await nextLeader(others);
    await expectAll(next, keys);
    leader.kill("SIGCONT");
    await waitUntil(
      async () => (await call("GET", `${leader.url}/status?data=false`)).body.leader === next.url,
      { what: "the old leader to follow", timeoutMs: 20_000 },
    );
  });

  test("hands over leadership on SIGTERM without failing any write", async () => {
    const [leader, ...others] = await startThree();
    const failures: unknown[] = [];
    let written = 0;
    let stopped = false;
    const writing = others.map(async ({ url }, writer) => {
      while (!stopped) {
        const { status, body } = await call("PUT", `${url}/kv/w${writer}`, { value: written });
        if (status === 200) written += 1;
        else failures.push(body);
      }
    });
    await waitUntil(() => written > 50, { what: "writes before the handover" });
    expect((await leader.stop()).code).toBe(0);
    const before = written;
    await waitUntil(() => written > before + 50, { what: "writes after the handover" });
    stopped = true;
    await Promise.all(writing);
    expect(failures).toEqual([]);
    expect(leader.stderr() + leader.stdout()).toContain("leader.handed_over");
  });
});

describe("with automatic failover, any node", () => {
  test("accepts key requests and PATCH /config, and returns the leader's response", async () => {
    const [leader, follower, other] = await startThree();
    const put = await call("PUT", `${follower.url}/kv/a`, { value: 1 });
    expect(put).toMatchObject({ status: 200, body: { key: "a", node: "node1" } });
    const read = await call("GET", `${other.url}/kv/a?level=linearizable`);
    expect(read.body).toMatchObject({ value: 1, version: put.body.version });
    const batch = await call("POST", `${follower.url}/batch`, { do: [{ add: "n", by: 2 }] });
    expect(batch.status).toBe(200);
    const change = await call("PATCH", `${other.url}/config`, { writeQuorum: 2 });
    expect(change).toMatchObject({ status: 200, body: { writeQuorum: 2 } });
    expect((await call("GET", `${leader.url}/config`)).body.writeQuorum).toBe(2);
    const removed = await call("DELETE", `${follower.url}/kv/a`);
    expect(removed.body).toMatchObject({ existed: true, node: "node1" });
  });

  test("holds a write for REPLICATION_TIMEOUT if there is no leader, then refuses it", async () => {
    const [leader, follower, other] = await startThree();
    // In the other order, the two followers could elect a leader in between.
    other.kill("SIGKILL");
    leader.kill("SIGKILL");
    await Promise.all([leader.finished, other.finished]);
    const lone = await call("PUT", `${follower.url}/kv/a`, { value: 1 });
    expect(lone).toMatchObject({ status: 503, body: { error: "recovering", outcome: "refused" } });
  });
});
