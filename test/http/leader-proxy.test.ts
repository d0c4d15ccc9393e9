/** `/via/leader/kv/{key}`, which a follower's page uses to write, tested on real nodes. */
import { afterAll, expect, test } from "bun:test";
import { pathOfKey } from "#server/console/keys/paths.ts";
import { call } from "../support/http/call.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";

const group = await startHttpGroup({ followers: 1, writeQuorum: 1 });
const via = `${group.followers[0]!.url}/via/leader`;
afterAll(() => group.stop());

test.each(["greeting", "a/b", "100 %/€?&#", "a/../b", ".", ".."])(
  "the key %p is written and deleted on the leader",
  async (key) => {
    const put = await call("PUT", pathOfKey(via, key), { value: { n: 1 }, ttl: "1h" });
    expect([put.status, put.body.node]).toEqual([200, "leader"]);
    const found = await call("GET", pathOfKey(group.leader.url, key));
    expect(found.body).toMatchObject({ key, value: { n: 1 }, version: put.body.version });
    const removed = await call("DELETE", pathOfKey(via, key));
    expect(removed.body).toMatchObject({ key, existed: true });
    expect((await call("GET", pathOfKey(group.leader.url, key))).status).toBe(404);
  },
);

test("the leader's errors are relayed unchanged", async () => {
  const answer = await call("PUT", `${via}/kv/a`, { value: 1, ttl: "soon" });
  expect([answer.status, answer.body.field]).toEqual([400, "ttl"]);
});

test("preconditions on a key are passed on", async () => {
  const create = () => call("PUT", `${via}/kv/once`, { value: 1 }, { "if-none-match": "*" });
  expect([(await create()).status, (await create()).status]).toEqual([200, 412]);
  const prefix = await call("DELETE", `${via}/kv?prefix=once`, undefined, { "if-match": "*" });
  expect(prefix.status).toBe(400);
});

test("only the console's requests are proxied, and no cross-site requests", async () => {
  for (const path of ["/hold", "/restore", "/kv/../hold", "/via/leader/kv/a"])
    expect([path, (await call("PUT", via + path, {})).status]).toEqual([path, 404]);
  const foreign = { "sec-fetch-site": "cross-site", origin: "https://example.org" };
  const answer = await call("PUT", `${via}/kv/foreign`, { value: 1 }, foreign);
  expect([answer.status, answer.body.error]).toEqual([403, "foreign_page"]);
});

test("a write is refused if the leader is down", async () => {
  await using pair = await startHttpGroup({ followers: 1, writeQuorum: 1 });
  await pair.leader.stop();
  const { url } = pair.followers[0]!;
  const { status, body } = await call("PUT", `${url}/via/leader/kv/a`, { value: 1 });
  expect([status, body.error, body.outcome]).toEqual([504, "leader_unreachable", "refused"]);
  expect(body.message).toContain(pair.leader.url);
});
