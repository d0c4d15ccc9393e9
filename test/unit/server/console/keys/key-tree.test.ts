/** The tree of the Keys view, against a real node. */
import { afterAll, afterEach, beforeAll, expect, test } from "bun:test";
import { KeyTree } from "#server/console/keys/key-tree.ts";
import type { Ask } from "#server/console/net/requests.ts";
import { call } from "../../../../support/http/call.ts";
import { type HttpGroup, startHttpGroup } from "../../../../support/in-process/http-group.ts";
import { waitUntil } from "../../../../support/runner/wait-until.ts";

let group: HttpGroup;
let tree: KeyTree;

beforeAll(async () => {
  group = await startHttpGroup({ followers: 0, writeQuorum: 0 });
  // 1,001 prefixes, of which the first is the smallest.
  const large = Array.from({ length: 1_000 }, (_, index) => ({ put: `u:${index}:a`, value: 1e9 }));
  await call("POST", `${group.leader.url}/batch`, { do: large });
  await call("PUT", `${group.leader.url}/kv/u:!:a`, { value: 1 });
});
afterEach(() => tree.stop());
afterAll(() => group.stop());

const ask: Ask = async ({ path }) => {
  const { status, text, body } = await call("GET", group.leader.url + path);
  return { status, ok: status === 200, text, body, ms: 0 };
};

function start(prefix: string, asking: Ask): void {
  tree = new KeyTree(prefix, { ask: asking, base: "", isLive: () => true, onChange() {} });
  tree.start();
}

test("a level does not wait for its count, and closing it aborts the count", async () => {
  const counts: (AbortSignal | undefined)[] = [];
  start("", (request) => {
    if (!request.path.startsWith("/usage?prefix=u")) return ask(request);
    counts.push(request.signal);
    return new Promise(() => {});
  });
  tree.setOpen("u:", true);
  await waitUntil(() => counts.length > 0, { what: "the count" });
  expect(tree.rows()).toHaveLength(102);
  expect(tree.rows().at(-1)?.kind).toBe("more");
  tree.setOpen("u:", false);
  expect(counts.map((signal) => signal?.aborted)).toEqual([true]);
});

test("a prefix that is not among the largest is counted too", async () => {
  start("u:", ask);
  const usage = await waitUntil(() => tree.root.sizes.get("u:!:"), { what: "its count" });
  expect(usage.keys).toBe(1);
  expect(tree.root.usage?.prefixes.map(({ prefix }) => prefix)).not.toContain("u:!:");
});
