/** `kvnode member remove --all-except` on real processes, as a deployment hook runs it. */
import { expect, test } from "bun:test";
import type { MemberList } from "#core/contracts/api/members.ts";
import { CuttingProxy } from "../../support/faults/cutting-proxy.ts";
import { Credentials } from "../../support/processes/credentials.ts";
import { freePort } from "../../support/processes/free-port.ts";
import { type GroupNode, runKvnode, startKvnode } from "../../support/processes/kvnode-process.ts";
import { processFleet } from "../../support/processes/process-fleet.ts";
import { LONG_SUITE } from "../../support/runner/tier.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { ChangingGroup } from "./changing-group.ts";
import { StrictWriters } from "./strict-writers.ts";

const fleet = processFleet();
/** A busy test machine must not count as a fault. */
const PATIENT = { FAILOVER_TIMEOUT: "10s", REPLICATION_TIMEOUT: "10s" };
const COMMAND = ["member", "remove", "--all-except"];

type Five = [GroupNode, GroupNode, GroupNode, GroupNode, GroupNode];

const keeping = (...nodes: readonly GroupNode[]) => [...COMMAND, ...nodes.map(({ url }) => url)];
const removedIn = (stdout: string) => stdout.match(/^\S+(?= .* was removed)/gm);

async function listAt(group: ChangingGroup, node: GroupNode): Promise<MemberList> {
  return (await group.ask(node, "GET", "/members")).body;
}

/** Adds a learner that can never catch up, because only the leader's first check reaches it. */
async function addStalled(group: ChangingGroup, proxy: CuttingProxy): Promise<string> {
  const port = freePort();
  proxy.connectionsLeft = 1;
  const ADDRESS = await proxy.listen(port);
  const { url } = fleet.start({ ROLE: "follower", NODE_ID: "stalled", PORT: `${port}`, ADDRESS });
  await waitUntil(() => fetch(`${url}/health`), { what: "the learner to listen" });
  const added = await group.ask(await group.leader(), "POST", "/members", { address: ADDRESS });
  expect(added.status, added.text).toBe(200);
  return ADDRESS;
}

test("a member that is down goes first and the leader last, while no write fails", async () => {
  const credentials = new Credentials(fleet.newDirectory());
  const options = { failover: "automatic", credentials, env: PATIENT } as const;
  const group = await new ChangingGroup(options).create(5);
  const leader = await group.leader();
  const [down, kept, other, up] = group.members.filter((node) => node !== leader) as Five;
  await down.stop("SIGKILL");
  const isDown = async () => (await listAt(group, leader)).members.some((m) => m.state === "down");
  await waitUntil(isDown, { what: "the leader to notice" });
  const writers = new StrictWriters(group, kept);
  await writers.progress();

  // The addresses have the form of MEMBERS, and the command talks to a node that it removes.
  const args = [...COMMAND, `${kept.url},${other.url}`.replaceAll("https://", "")];
  const { code, stdout, stderr } = await group.run(args, up);
  expect([code, removedIn(stdout)], stderr).toEqual([0, [down.id, up.id, leader.id]]);
  expect(stdout).toEndWith("The group has 2 voters, and writes need 1 follower.\n");
  const keys = await writers.stop();
  for (const node of [down, up, leader]) group.expectGone(node);
  await group.settled();
  expect(await group.converged()).toBe(keys);

  const again = await group.run([...args, "--json"], leader);
  expect([again.code, again.stderr]).toEqual([0, ""]);
  expect(JSON.parse(again.stdout)).toMatchObject({ changed: false, removed: [], writeQuorum: 1 });
});

test("a wrong list changes nothing, and a learner is canceled first", async () => {
  const env = { WRITE_QUORUM: "1", REPLICATION_TIMEOUT: "10s" };
  const group = await new ChangingGroup({ failover: "manual", env }).create(3);
  const [first, second, third] = group.members as Five;
  const reader = await group.add("--read-only");
  using proxy = new CuttingProxy();
  const learner = await addStalled(group, proxy);
  const stranger = `http://127.0.0.1:${freePort()}`;
  const all = [...keeping(...group.members), learner];
  const cases = [
    [[...keeping(first, second), stranger], 1, `${stranger} is not a member; list only addresses`],
    [[...keeping(...group.members), stranger], 1, `stalled (${learner}) was not removed`],
    [keeping(reader), 1, "only read-only members would remain"],
    [keeping(first), 1, "too high for 1 voter; lower it first with kvnode quorum 0"],
    [[...keeping(first, second), learner, "--timeout", "3s"], 4, "has made no progress"],
    // A deployment that grows lists its new members before they run.
    [[...all, stranger], 0, `${stranger} is not a member.`],
  ] as const;
  for (const [args, code, text] of cases) {
    const ended = await group.run(args, second);
    expect([ended.code, ended.stderr]).toEqual([code, expect.stringContaining(text)]);
    expect((await listAt(group, first)).members).toHaveLength(5);
  }

  const { stdout } = await group.run([...keeping(first, second), "--json"], second);
  expect(JSON.parse(stdout)).toMatchObject({
    changed: true,
    removed: [learner, reader.url, third.url],
    members: [{ name: first.id }, { name: second.id }],
  });
});

test("without a leader, it succeeds only if no member knows one to remove", async () => {
  const env = { WRITE_QUORUM: "1", REPLICATION_TIMEOUT: "10s" };
  const group = await new ChangingGroup({ failover: "manual", env }).create(3);
  const [leader, informed, outdated] = group.members as Five;
  const founders = keeping(...group.members);
  await outdated.stop("SIGKILL");
  group.expectGone(outdated);
  const added = await group.add("--read-only");
  for (const node of [leader, added, informed]) await node.stop("SIGKILL");
  const restart = async (node: GroupNode) => {
    const started = group.start(node);
    const lists = async () => (await listAt(group, node)).members;
    await waitUntil(lists, { what: `${node.id} to list its members` });
    return started;
  };
  const unreachable = await group.run(founders, outdated);
  expect([unreachable.code, unreachable.stdout]).toEqual([3, ""]);

  await restart(outdated);
  expect((await listAt(group, outdated)).members).toHaveLength(3);
  expect(await group.run(founders, outdated)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("There is no member to remove."),
    stderr: expect.stringContaining("The group has no leader"),
  });

  await restart(informed);
  const refused = await group.run([...founders, "--timeout", "3s"], outdated);
  expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining("has no leader")]);
});

test.if(LONG_SUITE)("a second run completes what a killed run and leader began", async () => {
  // Each step of a removal takes this long, so that the kills arrive before the last one.
  const env = { MIN_DELAY: "100ms", MAX_DELAY: "150ms", REPLICATION_TIMEOUT: "10s" };
  const group = await new ChangingGroup({ failover: "automatic", env }).create(5);
  const leader = await group.leader();
  const [kept, other, ...surplus] = group.members.filter((node) => node !== leader) as Five;
  const args = keeping(kept, other);
  const hook = startKvnode([...args, "--node", kept.url]);
  await leader.untilPrinted("member.demoted");
  await Promise.all([hook.stop("SIGKILL"), leader.stop("SIGKILL")]);
  const { code, stderr } = await group.run(args, kept);
  expect(code, stderr).toBe(0);
  for (const node of [leader, ...surplus]) group.expectGone(node);
  await group.settled();
});

test.each([
  [[], "Give either the member to remove, or --all-except"],
  [["node2", "--all-except", "db1:5000"], "Give either the member to remove, or --all-except"],
  [["--all-except"], "argument missing"],
  [["--all-except", "db1:5000", ""], "Expected the addresses of the members to keep"],
  [["--all-except", "node1"], "the port is missing"],
])("member remove %j is invalid usage", async (args, text) => {
  const node = `127.0.0.1:${freePort()}`;
  const { code, stderr } = await runKvnode(["member", "remove", "--node", node, ...args]);
  expect([code, stderr]).toEqual([2, expect.stringContaining(text)]);
});
