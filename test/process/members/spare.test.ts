/** `kvnode health --spare` on real processes, as a pod's preStop hook runs it. */
import { expect, onTestFinished, test } from "bun:test";
import { Credentials } from "../../support/processes/credentials.ts";
import { freePort } from "../../support/processes/free-port.ts";
import { type GroupNode, runKvnode, startKvnode } from "../../support/processes/kvnode-process.ts";
import type { Env, Three } from "../../support/processes/nodes.ts";
import { processFleet } from "../../support/processes/process-fleet.ts";
import { LONG_SUITE } from "../../support/runner/tier.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { serveLocally } from "../../support/stand-ins/local-server.ts";
import { ChangingGroup } from "./changing-group.ts";

const fleet = processFleet();
/** A test hangs if the command waits although that can't help. */
const WAIT = ["--wait", "1h"];

/** Runs the command with the node's own settings, as in its container. */
function startHook({ env }: GroupNode, flags: readonly string[], more: Env = {}) {
  const hook = startKvnode(["health", "--spare", ...flags], { env: { ...env, ...more } });
  onTestFinished(() => hook.kill("SIGKILL"));
  return hook;
}

async function leaderFirst(group: ChangingGroup): Promise<Three> {
  const leader = await group.leader();
  return [leader, ...group.members.filter((node) => node !== leader)] as Three;
}

test("it waits through an election until a voter is back, but not without a quorum", async () => {
  const credentials = new Credentials(fleet.newDirectory());
  const group = await new ChangingGroup({ failover: "automatic", credentials }).create(3);
  const [leader, own, other] = await leaderFirst(group);
  const token = { KVNODE_TOKEN: credentials.tokens.read };
  expect(await startHook(leader, WAIT, token).finished).toMatchObject({
    code: 0,
    stdout: `${leader.url} can be spared: the group needs 2 ready voters and has 2 without it.\n`,
  });
  const denied = await startHook(own, WAIT).finished;
  expect([denied.code, denied.stderr]).toEqual([1, expect.stringContaining("set KVNODE_TOKEN")]);

  await leader.stop("SIGKILL");
  const waiting = startHook(own, WAIT, token);
  const needed = await startHook(own, ["--json", "--wait", "300ms"], token).finished;
  const reason = expect.stringContaining(`${leader.id} (${leader.url}) is unreachable`);
  expect([needed.code, JSON.parse(needed.stdout)]).toEqual([
    1,
    { url: own.url, spare: false, reason },
  ]);
  await waiting.untilPrinted("Waiting: the group needs 2 ready voters");
  const back = group.start(leader);
  expect((await waiting.finished).code).toBe(0);

  // The verdict is true: the other two commit a write, and the stopped node can't be judged.
  await own.stop("SIGTERM");
  const put = async () => (await group.ask(back, "PUT", "/kv/a", { value: 1 })).status === 200;
  await waitUntil(put, { what: "a write without the node" });
  const down = await startHook(own, WAIT, token).finished;
  expect([down.code, down.stderr]).toEqual([1, expect.stringContaining("Can't connect")]);

  const last = startHook(other, WAIT, token);
  await last.untilPrinted("Waiting: ");
  await back.stop("SIGKILL");
  const alone = await last.finished;
  expect([alone.code, alone.stderr]).toEqual([1, expect.stringContaining("has no quorum")]);
});

test.if(LONG_SUITE)("it goes by the stored members, and not by MEMBERS", async () => {
  const group = await new ChangingGroup({ failover: "automatic" }).create(1);
  const [first] = group.members as Three;
  const only = await startHook(first, WAIT).finished;
  expect([only.code, only.stderr]).toEqual([1, expect.stringContaining("needs its only voter")]);
  const reader = await group.add("--read-only");
  const second = await group.add();
  const two = await startHook(first, WAIT).finished;
  expect([two.code, two.stderr]).toEqual([1, expect.stringContaining("needs all 2 voters")]);
  expect((await startHook(reader, WAIT).finished).code).toBe(0);

  const third = await group.startEmpty();
  const outside = { code: 0, stdout: expect.stringContaining("it is not a member of a group") };
  expect(await startHook(third, []).finished).toMatchObject(outside);
  await group.complete(["member", "add", third.url], first);
  expect((await startHook(first, WAIT).finished).code).toBe(0);
  await group.remove(second);
  await second.untilPrinted("member.removed");
  expect(await startHook(second, []).finished).toMatchObject(outside);
});

test("a ready stranger at a voter's address neither counts nor gets the token", async () => {
  const group = await new ChangingGroup({ failover: "automatic" }).create(3);
  const [leader, , gone] = await leaderFirst(group);
  await gone.stop("SIGKILL");
  const isDown = async () => (await group.ask(leader, "GET", "/members")).text.includes('"down"');
  await waitUntil(isDown, { what: "the leader to notice" });
  const tokens: (string | null)[] = [];
  const answer = ({ url, headers }: Request) => {
    if (url.endsWith("/ready")) tokens.push(headers.get("authorization"));
    return Response.json({ ready: true, node: gone.id });
  };
  const stranger = serveLocally(answer, Number(gone.env.PORT));
  onTestFinished(() => stranger.stop(true));
  const { code, stderr } = await startHook(leader, [], { KVNODE_TOKEN: "secret" }).finished;
  expect([code, stderr]).toEqual([1, expect.stringContaining(`(${gone.url}) is down`)]);
  expect(tokens).toEqual([null]);
});

test("it works while a rolling restart changes TLS and the tokens", async () => {
  const old = new Credentials(fleet.newDirectory());
  const env = { TLS_CA: old.tls.TLS_CA, ...old.access };
  const nodes = await fleet.startThree(["group", "disk"], env);
  const next = new Credentials(fleet.newDirectory());
  const changes = {
    ...old.tls,
    TLS_LINKS: "optional",
    TOKENS_FILE: next.env.TOKENS_FILE as string,
  };
  const restarted: GroupNode[] = [];
  for (const node of nodes) {
    const { code, stderr } = await startHook(node, WAIT, { KVNODE_TOKEN: old.tokens.read })
      .finished;
    expect(code, stderr).toBe(0);
    await node.stop("SIGTERM");
    restarted.push(fleet.start({ ...node.env, ...changes }));
  }
  const token = { KVNODE_TOKEN: next.tokens.read };
  expect((await startHook(restarted[0] as GroupNode, WAIT, token).finished).code).toBe(0);
});

test.if(LONG_SUITE)("a frozen leader does not count, and does not end the wait", async () => {
  const group = await new ChangingGroup({ failover: "automatic" }).create(3);
  const [leader, own] = await leaderFirst(group);
  leader.kill("SIGSTOP");
  const waiting = startHook(own, WAIT);
  await waiting.untilPrinted(`(${leader.url}) is unreachable`);
  await group.leader(group.members.filter((node) => node !== leader));
  leader.kill("SIGCONT");
  expect((await waiting.finished).code).toBe(0);
});

test("a partitioned cluster is invalid usage", async () => {
  const { CONTROLLER = "" } = fleet.startController();
  await waitUntil(async () => (await fetch(`${CONTROLLER}/status`)).ok, { what: "a controller" });
  const { code, stderr } = await runKvnode(["health", "--spare", ...WAIT, "--node", CONTROLLER]);
  expect([code, stderr]).toEqual([2, expect.stringContaining("--spare is only for groups")]);
});

test.each([
  [["--spare", "--ready"], 1, "cannot be used with"],
  [["--spare", "--wait", "soon"], 1, "--wait"],
  [["--spare"], 2, "with a single --node URL"],
])("health %j with %d nodes is invalid usage", async (flags, count, text) => {
  const nodes = Array.from({ length: count }, () => `127.0.0.1:${freePort()}`);
  const { code, stderr } = await runKvnode(["health", ...flags, "--node", nodes.join()]);
  expect([code, stderr]).toEqual([2, expect.stringContaining(text)]);
});
