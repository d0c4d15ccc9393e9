/** Real nodes join by themselves, and return on their old directories. */
import { expect, test } from "bun:test";
import { Wire } from "../../redis/wire.ts";
import { AS_REDIS_SERVER, type GroupNode } from "../../support/processes/kvnode-process.ts";
import type { Env } from "../../support/processes/nodes.ts";
import { LONG_SUITE } from "../../support/runner/tier.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { ChangingGroup } from "./changing-group.ts";
import { StrictWriters } from "./strict-writers.ts";

const PEER_SECRET = "0123456789abcdef0123456789abcdef";
/** A leader looks for nodes to add twice in this time. */
const TWO_CHECKS_MS = 1_200;

function createGroup(size: number, env: Env = {}): Promise<ChangingGroup> {
  // A busy test machine must not count as a fault.
  const patient = { FAILOVER_TIMEOUT: "10s", REPLICATION_TIMEOUT: "10s" };
  const all = { AUTO_JOIN: "true", PEER_SECRET, ...patient, ...env };
  return new ChangingGroup({ failover: "automatic", env: all }).create(size);
}

async function joinTwo(group: ChangingGroup): Promise<GroupNode[]> {
  const nodes = await Promise.all([group.startEmpty(), group.startEmpty()]);
  for (const node of nodes) group.expectMember(node);
  await group.settled();
  return nodes;
}

test("one node grows to three by itself, and a removed one returns when it restarts", async () => {
  const group = await createGroup(1);
  const first = await group.leader();
  await group.ask(first, "PUT", "/kv/price", { value: "old" });
  const [, removed] = (await joinTwo(group)) as [GroupNode, GroupNode];
  await group.remove(removed);
  await removed.untilPrinted("member.removed");
  await group.ask(first, "DELETE", "/kv/price");
  await group.ask(first, "PUT", "/kv/stock", { value: 1 });
  await removed.stop();
  const returned = group.start(removed);
  group.expectMember(returned);
  await group.settled();
  expect(await group.converged()).toBe(1);
  expect(returned.stdout()).toContain("member.returned");
  expect(returned.stdout()).not.toContain("possible.loss");
});

test.if(LONG_SUITE)("no write fails from 3 to 5 to 3 to 5 members on old directories", async () => {
  const group = await createGroup(3);
  const writers = group.members.map((node) => new StrictWriters(group, node));
  const surplus = await joinTwo(group);
  for (const node of surplus) await group.remove(node);
  for (const node of surplus) await node.untilPrinted("member.removed");
  await Bun.sleep(TWO_CHECKS_MS);
  expect((await group.settled()).writeQuorum).toBe(1);
  await Promise.all([surplus[0]?.stop(), surplus[1]?.stop("SIGKILL")]);
  for (const node of surplus) group.expectMember(group.start(node));
  expect((await group.settled()).writeQuorum).toBe(2);
  let keys = 0;
  for (const each of writers) keys += await each.stop();
  expect(await group.converged()).toBe(keys);
});

test.if(LONG_SUITE)("a removed member returns under kvnode redis-server", async () => {
  const group = await createGroup(1, AS_REDIS_SERVER);
  const [, removed] = (await joinTwo(group)) as [GroupNode, GroupNode];
  await group.ask(await group.leader(), "PUT", "/kv/price", { value: "old" });
  await group.remove(removed);
  await removed.untilPrinted("member.removed");
  await removed.stop();
  await group.ask(await group.leader(), "PUT", "/kv/price", { value: "new" });
  group.expectMember(group.start(removed));
  await group.settled();
  expect(await group.converged()).toBe(1);
});

test.if(LONG_SUITE)("a removed process that is added again serves subscribers", async () => {
  const group = await createGroup(3);
  const [first, , last] = group.members as [GroupNode, GroupNode, GroupNode];
  await group.remove(last);
  await last.untilPrinted("member.removed");
  await group.complete(["member", "add", last.url]);
  group.expectMember(last);
  await group.settled();
  using subscriber = new Wire(Number(last.env.REDIS_PORT));
  using publisher = new Wire(Number(first.env.REDIS_PORT));
  await subscriber.ask("SUBSCRIBE news");
  let message = "";
  void subscriber.reply().then((reply) => (message = reply));
  await waitUntil(() => publisher.ask("PUBLISH news hello").then(() => message));
  expect(message).toContain("hello");
});

test("a node that returns at once disconnects the subscribers that it had", async () => {
  const group = await createGroup(3);
  const [first, , last] = group.members as [GroupNode, GroupNode, GroupNode];
  using subscriber = new Wire(Number(last.env.REDIS_PORT));
  await subscriber.ask("SUBSCRIBE news");
  // Commands would take so long that the node's periodic check would notice the removal.
  await group.ask(first, "DELETE", `/members/${last.id}`);
  await waitUntil(async () => {
    return (await group.ask(first, "POST", "/members", { address: last.url })).body.changed;
  });
  await last.untilPrinted("member.returned");
  expect(await subscriber.ask("PING")).toBe("");
});

test("a leader that also admits nodes without the secret adds none by itself", async () => {
  const group = await createGroup(1, { AUTO_JOIN: "false", PEER_SECRET: `${PEER_SECRET},` });
  const leader = await group.leader();
  const empty = await group.startEmpty();
  await empty.stop("SIGKILL");
  const asking = group.start(empty, { AUTO_JOIN: "true", PEER_SECRET });
  await asking.untilPrinted("member.applying");
  await Bun.sleep(TWO_CHECKS_MS);
  const { body } = await group.ask(leader, "GET", "/status?data=false");
  expect(body.members).toEqual([leader.url]);
});
