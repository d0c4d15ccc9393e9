/** `kvnode member`, and what new and removed nodes say, on real processes. */
import { afterAll, describe, expect, test } from "bun:test";
import type { MemberList } from "#core/contracts/api/members.ts";
import { OK, Wire } from "../redis/wire.ts";
import { CuttingProxy } from "../support/faults/cutting-proxy.ts";
import { call } from "../support/http/call.ts";
import { Credentials } from "../support/processes/credentials.ts";
import { freePort, freePorts } from "../support/processes/free-port.ts";
import { type GroupNode, runKvnode, startKvnode } from "../support/processes/kvnode-process.ts";
import { logged, Nodes } from "../support/processes/nodes.ts";
import { runShell } from "../support/processes/shell.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { byTier } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const makeDirectory = temporaryDirectories(FAST_ROOT);
const credentials = new Credentials(makeDirectory());
const nodes = new Nodes(credentials);
const env = { KVNODE_TOKEN: credentials.tokens.admin, KVNODE_CA: credentials.tls.TLS_CA };
afterAll(() => nodes[Symbol.asyncDispose]());

function kvnode({ url }: GroupNode, ...args: string[]) {
  return runKvnode([...args, "--node", url], { env });
}

async function rolesAt(node: GroupNode): Promise<string[]> {
  const { members }: MemberList = (await nodes.ask(node, "GET /members", { as: "read" })).body;
  return members.map(({ name, role }) => `${name} ${role}`);
}

/** Runs the command in a waiting node's log, exactly as printed. */
async function runPrinted(node: GroupNode) {
  await node.untilPrinted("To join it, run: ");
  const [, command] = /To join it, run: ([^"]+)/.exec(node.stdout()) ?? [];
  return runShell(command!, { env });
}

test("a waiting node replaces the leader, with TLS, tokens and a peer secret", async () => {
  const shared = { ...credentials.env, FAILOVER_TIMEOUT: "2s" };
  const [first, second] = await nodes.group(shared);
  const fresh = nodes.start({ ...shared, NODE_ID: "node4", MEMBERS: first.env.MEMBERS! });
  expect(await runPrinted(fresh)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining(`node4 (${fresh.url}) is now a voter. The group has 4 voters`),
  });
  expect((await kvnode(second, "member", "replace", "node1", fresh.url)).code).toBe(0);
  const audit = { who: "admin", what: expect.stringMatching(/^DELETE \/members\//) };
  for (const node of [first, second]) {
    await node.untilPrinted("DELETE /members/");
    expect(logged(node, "audit").at(-1)).toMatchObject({ ...audit, outcome: "done" });
  }

  await first.untilPrinted("member.removed");
  const [again, status, check] = await Promise.all([
    kvnode(first, "member", "replace", "node1", fresh.url),
    kvnode(first, "status"),
    kvnode(first, "check"),
  ]);
  expect([again.code, again.stdout]).toEqual([0, expect.stringContaining("already a voter")]);
  expect(status.stdout).toMatch(/^node1 .* removed .* not a member$/m);
  expect(status.stderr).toContain("This node was removed");
  expect(check.stdout).toContain("All 3 nodes are equal");
});

describe("without automatic failover", () => {
  async function startAlone(settings: Record<string, string> = {}): Promise<GroupNode> {
    const leader = nodes.start({ WRITE_QUORUM: "0", ...settings });
    await nodes.ready(leader);
    return leader;
  }

  async function startEmpty(NODE_ID: string, settings: Record<string, string> = {}) {
    const node = nodes.start({ ROLE: "follower", NODE_ID, ...settings });
    await waitUntil(() => fetch(`${node.url}/health`), { what: `${NODE_ID} to listen` });
    return node;
  }

  test("a read-only member forwards writes until it is removed", async () => {
    const redisPort = freePort();
    const [leader, distant] = await Promise.all([
      startAlone(),
      startEmpty("distant", { REDIS_PORT: String(redisPort) }),
    ]);
    const added = await kvnode(leader, "member", "add", distant.url, "--read-only");
    expect(added.stdout).toContain("is now a read-only member. The group has 1 voter");
    expect((await call("PUT", `${distant.url}/kv/a`, { value: "1" })).body.node).toBe("leader");
    using redis = new Wire(redisPort);
    const replies = await redis.oneByOne(["SET a 2", "GET a", "WAIT 1 20"]);
    expect(replies).toEqual([OK, "$1\r\n2\r\n", ":0\r\n"]);
    const atLeader = await redis.ask(["EVAL", "return redis.call('INFO', 'replication')", "0"]);
    expect(atLeader).toMatch(/connected_slaves:0\r\n.*kvnode_role:leader/s);
    const [list, status] = await Promise.all([
      kvnode(distant, "member", "list"),
      kvnode(distant, "status"),
    ]);
    expect(list.stdout).toMatch(/^distant +http\S+ +read-only +up +0$/m);
    expect(status.stdout).toMatch(/^write quorum 0 of 0.*^distant +\S+ +read-only/ms);

    await call("DELETE", `${distant.url}/members/distant`);
    await distant.untilPrinted("member.removed");
    const reads = await redis.oneByOne(["GET a", "DBSIZE", "SCAN 0"]);
    for (const reply of [...reads, ...(await redis.pipelined(["SET a 3", "INCR a"]))]) {
      expect(reply).toStartWith("-TRYAGAIN This node was removed");
    }
    expect(await redis.rest()).toBe("");
    expect((await call("PUT", `${distant.url}/kv/a`, { value: 3 })).body).toMatchObject({
      outcome: "refused",
      message: expect.stringContaining("was removed"),
    });
  });

  test("a new node waits, whatever its MEMBERS and WRITE_QUORUM", async () => {
    const leader = await startAlone();
    // Only a node that is listed first could create a second group.
    const lists = byTier({ all: ["NEW,OLD"], long: ["OLD", "NEW,OLD", "OLD,NEW"] });
    const shapes = lists.flatMap((shape) => [
      { MEMBERS: shape },
      { MEMBERS: shape, FAILOVER_TIMEOUT: "5s" },
    ]);
    const waiting = freePorts(shapes.length).map((port, index) => {
      const shape = shapes[index]!;
      const MEMBERS = shape.MEMBERS.replace("OLD", leader.url).replace("NEW", `127.0.0.1:${port}`);
      return nodes.start({ ...shape, MEMBERS, PORT: String(port), WRITE_QUORUM: "0" });
    });
    for (const node of waiting) {
      expect((await runPrinted(node)).code).toBe(0);
      expect(logged(node, "group.founded")).toEqual([]);
    }
    expect(await rolesAt(leader)).toHaveLength(1 + shapes.length);
    for (const node of [leader, ...waiting]) node.kill("SIGKILL");
  });

  test("add says how to resume or cancel if the node stalls", async () => {
    const port = freePort();
    // Only the leader's check of the new node gets through, so the learner can never catch up.
    using proxy = new CuttingProxy();
    proxy.connectionsLeft = 1;
    const stalled = await proxy.listen(port);
    const [leader, next] = await Promise.all([
      startAlone(),
      startEmpty("next"),
      startEmpty("stalled", { PORT: String(port), ADDRESS: stalled }),
    ]);
    await call("POST", `${leader.url}/members`, { address: stalled });
    expect(await rolesAt(leader)).toEqual(["leader leader", "stalled learner"]);
    const cancel = `cancel with kvnode member remove ${stalled} --node ${leader.url}.`;
    const gaveUp = await kvnode(leader, "member", "add", stalled, "--wait", "100ms");
    expect([gaveUp.code, gaveUp.stderr]).toEqual([4, expect.stringContaining(cancel)]);

    const waiting = startKvnode(["member", "add", stalled, "--node", leader.url]);
    await waiting.untilPrinted("not connected");
    const interrupted = await waiting.stop("SIGINT");
    expect([interrupted.code, interrupted.stderr]).toEqual([130, expect.stringContaining(cancel)]);

    const second = await kvnode(leader, "member", "add", next.url);
    expect([second.code, second.stderr]).toEqual([1, expect.stringContaining("still being added")]);
    expect((await kvnode(leader, "member", "remove", stalled)).code).toBe(0);
    expect(await rolesAt(leader)).toEqual(["leader leader"]);
  });

  test("replace checks the old member first, and accepts its address", async () => {
    const [leader, old, twin] = await Promise.all([
      startAlone({ DATA_DIR: makeDirectory() }),
      startEmpty("old"),
      startEmpty("old"),
    ]);
    const replace = (node: string, url: string) => kvnode(leader, "member", "replace", node, url);
    const typo = await replace("odl", old.url);
    expect([typo.code, typo.stderr]).toEqual([1, expect.stringContaining("odl is not a member")]);
    expect(await rolesAt(leader)).toEqual(["leader leader"]);

    await kvnode(leader, "member", "add", old.url, "--read-only");
    // The new node has the old one's name, so the second run must not remove it.
    for (let run = 0; run < 2; run++) {
      expect((await replace("old", twin.url)).code).toBe(0);
      expect(await rolesAt(leader)).toEqual(["leader leader", "old read-only"]);
    }
    await twin.stop("SIGKILL");
    await nodes.ready(nodes.start({ ...twin.env, NODE_ID: "renamed" }));
    expect((await replace("old", twin.url)).code).toBe(0);
    expect(await rolesAt(leader)).toEqual(["leader leader", "renamed read-only"]);
  });
});
