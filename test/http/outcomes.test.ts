/**
 * The three outcomes of a write, in the native API and the compatibility endpoints: acknowledged,
 * refused (not applied) and indeterminate (may have been applied).
 */
import { afterAll, describe, expect, test } from "bun:test";
import { LinkFaults } from "#server/transport/link-faults.ts";
import { call } from "../support/http/call.ts";
import { untilReplicated } from "../support/http/until-replicated.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";

const REPLICATION_TIMEOUT_MS = 100;

const faults = new LinkFaults();
const group = await startHttpGroup({
  followers: 2,
  writeQuorum: 2,
  replicationTimeoutMs: REPLICATION_TIMEOUT_MS,
  faults,
});
const url = group.leader.url;
afterAll(() => group.stop());

/** Every follower gets the write, but only after the client has its response. */
async function callWithLinksHeld(...request: Parameters<typeof call>) {
  const held = { cut: true, delayMs: 0 };
  faults.set(group.followers.map(({ port }) => ({ ...held, port, back: held })));
  try {
    return await call(...request);
  } finally {
    faults.set([]);
  }
}

describe("a write whose quorum times out", () => {
  const rows = [
    ["PUT", "/kv/canonical", { value: 1 }, 504],
    ["POST", "/set", { key: "via-set", value: 1 }, 500],
    ["POST", "/write", { key: "via-write", value: 1 }, 503],
    ["POST", "/put/via-put", { value: 1 }, 500],
  ] as const;
  for (const [method, path, body, status] of rows) {
    test(`is ${status} indeterminate for ${method} ${path}, and still replicates`, async () => {
      const key = "key" in body ? body.key : path.slice(path.lastIndexOf("/") + 1);
      const write = await callWithLinksHeld(method, url + path, body);
      expect(write.status).toBe(status);
      expect(write.body).toMatchObject({ outcome: "indeterminate", acks: 0, required: 2 });
      expect(write.body.version).toMatch(/^\d+\.\d+$/);
      if (path.startsWith("/put")) expect(write.body.replicas_confirmed).toBe(0);
      await untilReplicated(group.nodes);
      for (const node of group.nodes) {
        expect((await call("GET", `${node.url}/kv/${key}`)).body).toMatchObject({
          value: 1,
          version: write.body.version,
        });
      }
    });
  }

  test("is counted as indeterminate", async () => {
    const { text } = await call("GET", `${url}/metrics`);
    expect(text).toContain('kvnode_writes_total{outcome="indeterminate"} 4');
  });

  test("a delete also returns 504 indeterminate, and still replicates", async () => {
    const removed = await callWithLinksHeld("DELETE", `${url}/kv/canonical`);
    expect(removed.status).toBe(504);
    expect(removed.body).toMatchObject({ error: "quorum_timeout", outcome: "indeterminate" });
    await untilReplicated(group.nodes);
    for (const node of group.nodes) {
      expect((await call("GET", `${node.url}/kv/canonical`)).status).toBe(404);
    }
  });
});
