/** A member is identified by its data directory, wherever and with whatever settings it starts. */
import { expect, test } from "bun:test";
import { cpSync } from "node:fs";
import { freePorts } from "../../support/processes/free-port.ts";
import { type GroupNode, stopAll } from "../../support/processes/kvnode-process.ts";
import type { Env } from "../../support/processes/nodes.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { ChangingGroup, type Failover } from "./changing-group.ts";
import { untilSaid } from "./operator.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const FAILOVERS = ["automatic", "manual"] as const;

function groupOfThree(failover: Failover, env: Env = {}): Promise<ChangingGroup> {
  return new ChangingGroup({ failover, env: { WRITE_QUORUM: "1", ...env } }).create(3);
}

/** Repeats the write until it is acknowledged, because a stall can cost the leader its quorum. */
async function put(group: ChangingGroup, key: string): Promise<void> {
  const write = async () => {
    const answer = await group.ask(await group.leader(), "PUT", `/kv/${key}`, { value: 1 });
    expect(answer.status, answer.text).toBe(200);
    return true;
  };
  await waitUntil(write, { what: `a write of ${key}` });
}

async function votingFollowers(group: ChangingGroup): Promise<[GroupNode, GroupNode]> {
  const { members } = await group.settled();
  const names = members.filter(({ role }) => role === "voter").map(({ name }) => name);
  return group.members.filter(({ id }) => names.includes(id)) as [GroupNode, GroupNode];
}

async function restartAll(group: ChangingGroup): Promise<void> {
  await stopAll(group.members, "SIGKILL");
  for (const node of group.members) group.start(node);
  await group.settled();
}

test.each(FAILOVERS)("members return at other addresses (%s failover)", async (failover) => {
  const group = await groupOfThree(failover);
  await put(group, "before");
  // The group has never changed, and the quorum needs the node that moves.
  const [moving, down] = await votingFollowers(group);
  await down.stop("SIGKILL");
  await group.move(moving);
  await put(group, "needed");
  group.start(down);
  await group.settled();

  const readOnly = await group.add("--read-only");
  await group.move(readOnly);
  await group.move(await group.leader());
  await group.settled();
  await put(group, "moved");

  // The other nodes' settings still have the first addresses.
  await restartAll(group);
  expect(await group.converged()).toBe(3);
});

test("an empty node at an added member's address is readmitted, and a copy is not", async () => {
  const group = await groupOfThree("manual");
  const [first, second] = await votingFollowers(group);
  const added = await group.add();
  await group.remove(first);
  await put(group, "before");
  await added.stop("SIGKILL");
  const emptied = group.start(added, { DATA_DIR: newDirectory() });
  await group.settled();
  expect(await group.converged()).toBe(1);

  await Promise.all([emptied.stop("SIGKILL"), second.stop("SIGKILL")]);
  const DATA_DIR = newDirectory();
  cpSync(emptied.env.DATA_DIR as string, DATA_DIR, { recursive: true });
  group.start(second);
  const original = group.start(emptied);
  await group.settled();
  const leader = await group.leader();
  await group.complete(["quorum", "2"], leader);
  await (group.members.find(({ id }) => id === second.id) as GroupNode).stop("SIGKILL");
  const [PORT = "", REDIS_PORT = ""] = freePorts(2).map(String);
  const copy = group.start(original, { NODE_ID: "copy", DATA_DIR, PORT, REDIS_PORT });
  const reasonOfCopy = async () => (await group.ask(copy, "GET", "/ready")).body.reason ?? "";
  await untilSaid(reasonOfCopy, `data directory of the member ${original.url}, or on a copy`);
  const refused = await group.ask(leader, "PUT", "/kv/twice", { value: 1 });
  expect(refused.body.error).toBe("not_enough_replicas");
  group.start(second);
  await group.settled();
});

test.each(FAILOVERS)("stored members win over old settings (%s failover)", async (failover) => {
  // A stall must not cause an election, while the removed nodes are quick to try one.
  const timeout = (FAILOVER_TIMEOUT: string): Env =>
    failover === "automatic" ? { FAILOVER_TIMEOUT } : {};
  const group = await groupOfThree(failover, timeout("20s"));
  const [first, second] = group.members as [GroupNode, GroupNode];
  await group.add();
  await group.add();
  await put(group, "before");
  await group.remove(second);
  await second.stop("SIGKILL");
  await restartAll(group);

  // The first node would create a group. It is down during its removal, so it is not told.
  const stale = group.members.find(({ id }) => id === first.id) as GroupNode;
  await group.complete(["promote"]);
  await stale.stop("SIGKILL");
  await group.remove(stale);
  await group.settled();
  const leader = await group.leader();
  const epochOf = async () => (await group.ask(leader, "GET", "/status")).body.epoch;
  const epoch = await epochOf();
  for (const node of [first, second].map((each) => group.start(each, timeout("2s")))) {
    const says = async () => (await group.ask(node, "GET", "/ready")).text.includes("was removed");
    await waitUntil(says, { what: `${node.id} to say that it was removed` });
    expect((await group.ask(node, "PUT", "/kv/refused", { value: 1 })).status).not.toBe(200);
    expect((await group.run(["promote"], node)).stderr).toContain("was removed");
  }
  await put(group, "after");
  expect([await epochOf(), await group.converged()]).toEqual([epoch, 2]);
});

test("MEMBERS moves all members of a group that has changed", async () => {
  const group = await groupOfThree("automatic");
  await group.add();
  await group.remove(group.members[0] as GroupNode);
  await put(group, "before");
  await group.converged();
  await stopAll(group.members, "SIGKILL");
  const ports = freePorts(3).map(String);
  const MEMBERS = ports.map((port) => `127.0.0.1:${port}`).join();
  for (const [index, node] of group.members.entries()) {
    group.start(node, { MEMBERS, PORT: ports[index] as string });
  }
  await group.settled();
  await put(group, "after");
  expect(await group.converged()).toBe(2);
});
