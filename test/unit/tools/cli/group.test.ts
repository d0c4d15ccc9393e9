/** How commands discover a group's members from any one node. */
import { describe, expect, test } from "bun:test";
import { type Group, nameOf } from "#server/diagnosis/group.ts";
import { findGroup } from "#tools/cli/nodes/discovery.ts";
import { NodeClient } from "#tools/cli/nodes/node-client.ts";
import { candidateUrls, requestAtLeader } from "#tools/cli/nodes/reach.ts";
import {
  type ScriptedNode,
  startScriptedNode,
  statusOf,
} from "../../../support/stand-ins/scripted-node.ts";

/** A scripted node. The `members` of its status are filled in once all nodes have started. */
function node(fields: Record<string, unknown>): ScriptedNode & { status: Record<string, unknown> } {
  const status = statusOf(fields);
  const started = startScriptedNode((call) =>
    call === "GET /status" ? Response.json(status) : undefined,
  );
  status.address ??= started.url;
  return { ...started, status };
}

function introduce(nodes: readonly { url: string; status: Record<string, unknown> }[]): void {
  for (const { status } of nodes) status.members = nodes.map(({ url }) => url);
}

const urls = ({ members }: Group) => members.map(({ url }) => url);

describe("a group", () => {
  test("is discovered from any member, even without a leader", async () => {
    const nodes = ["a", "b", "c"].map((name) => node({ node: name }));
    introduce(nodes);
    for (const { url } of nodes) {
      const group = await findGroup(new NodeClient(url, 1_000));
      expect(urls(group)).toEqual(nodes.map((each) => each.url));
      expect(group).toMatchObject({ leader: undefined, reportedLeader: null });
    }
  });

  test("is discovered through the nodes that respond, and includes unreachable ones", async () => {
    const gone = "http://127.0.0.1:1";
    const far = node({ node: "far", members: [gone] });
    const near = node({ node: "near", leader: far.url });
    const group = await findGroup(new NodeClient(near.url, 1_000));
    expect(urls(group)).toEqual([near.url, far.url, gone]);
    expect(group.members[2]?.status).toBeUndefined();
    expect(group.members[2]?.problem).toContain("Can't connect to");
    expect(group.members.map(nameOf)).toEqual(["near", "far", "127.0.0.1:1"]);
  });

  test("has the node with the highest epoch as its leader if several claim to be", async () => {
    const old = node({ node: "old", role: "leader", epoch: 1 });
    const now = node({ node: "now", role: "leader", epoch: 8 });
    const third = node({ node: "third", leader: old.url });
    const view = { node: "third", address: third.url, connected: true, synced: true };
    now.status.followers = [view];
    introduce([old, now, third]);
    const group = await findGroup(new NodeClient(third.url, 1_000));
    expect(group.leader?.url).toBe(now.url);
    expect(group.reportedLeader).toBe(old.url);
    expect(urls(group)).toEqual([now.url, old.url, third.url]);
    expect(group.members[2]?.follower).toEqual(view as never);
  });

  test("lists the first node once, whichever name it was reached by", async () => {
    const leader = node({ node: "leader", role: "leader" });
    introduce([leader]);
    leader.status.leader = leader.url;
    const group = await findGroup(
      new NodeClient(leader.url.replace("127.0.0.1", "localhost"), 1_000),
    );
    expect(group.members).toHaveLength(1);
    expect(group.members[0]).toMatchObject({
      address: leader.url,
      url: leader.url.replace("127.0.0.1", "localhost"),
    });
  });

  test("is found on the first node's host if its host names do not resolve", async () => {
    const leader = node({ node: "leader", role: "leader" });
    const follower = node({ node: "follower" });
    const address = leader.url.replace("127.0.0.1", "leader.invalid");
    const lost = "http://follower2.invalid:1";
    leader.status.address = address;
    leader.status.members = [address, follower.url, lost];
    follower.status.leader = address;
    const group = await findGroup(new NodeClient(follower.url, 1_000));
    expect(urls(group)).toEqual([leader.url, follower.url, lost]);
    expect(group.leader).toMatchObject({ address });
    expect(group.members[2]).toMatchObject({ isHostUnknown: true });
    expect(group.members[2]?.status).toBeUndefined();
  });

  test("lists a follower once even if it reports its own address as 127.0.0.1", async () => {
    const view = { node: "f1", address: "http://f1.invalid:1", connected: true, synced: true };
    const leader = node({ node: "leader", role: "leader", followers: [view] });
    const follower = node({ node: "f1", leader: leader.url });
    const group = await findGroup(new NodeClient(follower.url, 1_000));
    expect(group.members.map(({ address }) => address)).toEqual([leader.url, view.address]);
  });

  test("is limited in size if its nodes keep listing new ones", async () => {
    let next = 2;
    const endless = startScriptedNode(() =>
      Response.json(statusOf({ members: [`http://127.0.0.1:${next++}`] })),
    );
    expect((await findGroup(new NodeClient(endless.url, 200))).members.length).toBeLessThan(100);
  });

  test("is not read from a server that is not a kvnode", async () => {
    const stranger = startScriptedNode(() => Response.json({ role: "boss" }));
    await expect(findGroup(new NodeClient(stranger.url, 1_000))).rejects.toThrow(
      "not a compatible kvnode",
    );
  });
});

test("a write goes to the leader on the same host, not to an unrelated node", async () => {
  const statuses: Record<string, unknown> = {};
  const leader = startScriptedNode((call) => {
    return Response.json(call === "GET /status" ? statuses : { acks: 1 });
  });
  const named = leader.url.replace("127.0.0.1", "leader.invalid");
  const follower = startScriptedNode(() =>
    Response.json({ error: "not_leader", leader: named }, { status: 409 }),
  );
  const write = () =>
    requestAtLeader(
      new NodeClient(follower.url, 1_000),
      { method: "PUT", path: "/kv/a", body: "{}" },
      () => {},
    );
  await expect(write()).rejects.toThrow(`${named}, which does not resolve here`);
  statuses.address = named;
  expect(await write()).toMatchObject({ body: { acks: 1 } });
  expect(leader.asked).toEqual(["GET /status", "GET /status", "PUT /kv/a"]);
});

test.each([
  ["http://127.0.0.1:5000", "http://localhost:5001", ["127.0.0.1:5000", "localhost:5000"]],
  ["http://leader:5000", "http://127.0.0.1:5001", ["leader:5000", "127.0.0.1:5000"]],
  ["http://leader:5000", "http://127.0.0.1:5000", ["leader:5000"]],
  ["http://127.0.0.1:5000", "http://10.0.0.7:5001", ["10.0.0.7:5000"]],
  ["http://127.0.0.1:5000", "http://10.0.0.7:5000", []],
  ["http://leader:5000", "https://kv.example.org", ["leader:5000"]],
])("the candidate URLs for %s when it is reported by %s", (address, asked, urls) => {
  expect(candidateUrls(address, asked)).toEqual(urls.map((url) => `http://${url}`));
});
