/** The routes under `/members`, on a real group without automatic failover. */
import { afterAll, describe, expect, test } from "bun:test";
import type { MemberStatus } from "#core/contracts/api/members.ts";
import { call } from "../support/http/call.ts";
import { ApiDocument } from "../support/http/openapi.ts";
import { type HttpNode, startHttpGroup, startHttpNode } from "../support/in-process/http-group.ts";
import { freePort } from "../support/processes/free-port.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const extra: { stop(): Promise<void> }[] = [];

const group = await startHttpGroup({ followers: 1, writeQuorum: 1 });
/** The members' route at a follower, which forwards to the leader. */
const members = `${group.followers[0]!.url}/members`;
await call("PUT", `${group.leader.url}/kv/a`, { value: 1 });
const isUpgraded = async () => (await call("GET", `${group.leader.url}/status`)).body.upgraded;
await waitUntil(isUpgraded, { what: "the feature level" });
afterAll(() => Promise.all([group, ...extra].map((each) => each.stop())));

function startEmpty(id: string): HttpNode {
  const node = startHttpNode({ id, addresses: undefined, writeQuorum: 1 });
  extra.push(node);
  return node;
}

async function listed(): Promise<string[]> {
  const all: MemberStatus[] = (await call("GET", members)).body.members;
  return all.map(({ name, role, state }) => `${name} ${role} ${state}`);
}

async function untilListed(line: string): Promise<void> {
  await waitUntil(async () => (await listed()).includes(line), { what: line });
}

describe("bad input changes nothing", () => {
  const unchanged = ["leader leader up", "follower1 voter up"];

  test.each<[unknown, string]>([
    [{}, '"address" must be a string'],
    [{ address: "db4" }, "the port is missing"],
    [{ address: "db4:5000/kv" }, 'remove "/kv"'],
    [{ address: "redis://db4:5000" }, "not redis"],
    [{ address: `${"a.".repeat(130)}b:5000` }, "at most 256 characters"],
    [{ address: "db4:5000", readOnly: "yes" }, "true or false"],
    [{ address: "db4:5000", voter: true }, '"voter" is unknown'],
  ])("POST %j", async (body, message) => {
    const answer = await call("POST", members, body);
    expect([answer.status, answer.body.message]).toEqual([400, expect.stringContaining(message)]);
  });

  test("nothing listens, or the node belongs to another group", async () => {
    const other = await startHttpGroup({ followers: 0, writeQuorum: 0 });
    extra.push(other);
    const cases = [
      [`127.0.0.1:${freePort()}`, "can't be reached"],
      [other.leader.url, "another group"],
    ] as const;
    for (const [address, problem] of cases) {
      const { body } = await call("POST", members, { address });
      expect(body).toMatchObject({ error: "cannot_join", outcome: "refused" });
      expect(body.message).toContain(problem);
    }
    const last = await call("DELETE", `${other.leader.url}/members/leader`);
    expect(last.body.message).toContain("is the last voter");
    expect(await listed()).toEqual(unchanged);
  });

  test.each([
    ["nobody", "unknown_member"],
    ["", "invalid_request"],
    ["%zz", "invalid_request"],
    ["follower1", "unsafe"],
  ])("DELETE %j", async (node, error) => {
    expect((await call("DELETE", `${members}/${node}`)).body.error).toBe(error);
    expect(await listed()).toEqual(unchanged);
  });
});

test("a member is added and removed through a follower, as documented and repeatably", async () => {
  const api = await ApiDocument.of(group.leader.url);
  async function documented(method: string, path: string, body?: unknown) {
    const template = path === "" ? "/members" : "/members/{node}";
    const operation = api.operations.find((one) => one.method === method && one.path === template);
    const answer = await call(method, members + path, body);
    expect([answer.status, api.violationsOf(operation!, answer, true)]).toEqual([200, []]);
    return answer.body;
  }
  const { url, port } = startEmpty("third");
  const spelled = { address: `HTTPS://127.0.0.1:${port}/` };
  expect(await documented("POST", "", spelled)).toMatchObject({ changed: true, address: url });
  await untilListed("third voter up");
  const alias = { address: `localhost:${port}` };
  expect(await documented("POST", "", alias)).toMatchObject({ changed: false, address: url });
  expect((await documented("GET", "")).members).toHaveLength(3);

  const watch = await fetch(`${url}/watch`);
  const path = `/${encodeURIComponent(url)}`;
  expect(await documented("DELETE", path)).toMatchObject({ changed: true, address: url });
  expect(await documented("DELETE", "/third")).toMatchObject({ changed: false });
  // This resolves only when the removed node has ended the stream.
  await watch.text();
  for (const read of ["/kv/a", "/kv", "/dump", "/watch", "/members", "/backup"]) {
    const { status, text } = await call("GET", url + read);
    expect([read, status, text]).toEqual([read, 503, expect.stringContaining("was removed")]);
  }
  const { body } = await call("GET", `${url}/status`);
  expect([body.removed, body.data]).toEqual([true, body.keys === 0 ? {} : undefined]);
  expect((await call("DELETE", `${url}/members/third`)).body.changed).toBe(false);
});

test("a read-only member is not a voter in the status, metrics or write trace", async () => {
  const { url } = startEmpty("distant");
  const leader = group.leader.url;
  await call("POST", members, { address: url, readOnly: true });
  await untilListed("distant read-only up");
  expect((await call("GET", `${leader}/status`)).body).toMatchObject({
    members: group.nodes.map((node) => node.url),
    learners: [url],
    readOnly: [url],
    followers: [{ node: "follower1" }, { node: "distant", learner: true }],
  });
  const { text } = await call("GET", `${leader}/metrics`);
  expect(text).toContain(`kvnode_follower_learner{follower="distant",address="${url}"} 1`);
  await call("GET", `${leader}/lab/write`);
  await call("PUT", `${leader}/kv/a`, { value: 2 });
  const { copies } = (await call("GET", `${leader}/lab/write`)).body.write;
  expect(copies).toMatchObject([{ node: "follower1" }]);
});
