/** A leader fails, is replaced and rejoins, as an operator sees it from the command line. */
import { describe, expect, test } from "bun:test";
import { orNextPorts } from "#tools/cli/commands/status.ts";
import { NodeClient } from "#tools/cli/nodes/node-client.ts";
import { call } from "../support/http/call.ts";
import { untilBody, untilStatus } from "../support/http/until-answer.ts";
import { untilReplicated } from "../support/http/until-replicated.ts";
import {
  type GroupNode,
  runKvnode,
  stopAll,
  waitUntilReady,
} from "../support/processes/kvnode-process.ts";
import { type Group, startGroup } from "../support/processes/leader-group.ts";
import { startLocalCluster } from "../support/processes/local-cluster.ts";
import { runShell } from "../support/processes/shell.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const makeDirectory = temporaryDirectories();

/** Five followers with write quorum 3, so an election needs 3 of 6 votes. */
async function startSix(): Promise<Group> {
  const group = await startGroup({ followers: 5, env: { WRITE_QUORUM: "3" } });
  for (let index = 0; index < 50; index++) {
    const { status } = await call("PUT", `${group.leader.url}/kv/${index}`, { value: index });
    expect(status).toBe(200);
  }
  return group;
}

const on = (node: GroupNode, ...args: string[]) => runKvnode([...args, "--node", node.url]);

async function expectAllThere(node: GroupNode): Promise<void> {
  const { body } = await call("GET", `${node.url}/kv?limit=1000`);
  const found = new Map(body.items.map((item: { key: string; value: number }) => [item.key, item]));
  for (let index = 0; index < 50; index++) {
    expect(found.get(String(index))).toMatchObject({ value: index });
  }
}

describe("a leader that was killed", () => {
  test("is replaced by promote, which commands follow, and rejoins as a follower", async () => {
    await using group = await startSix();
    const [first, second] = group.followers as [GroupNode, GroupNode];
    await group.leader.stop("SIGKILL");

    const lost = await on(second, "status");
    expect(lost.code).toBe(0);
    // Any node lists all six members, including the failed one.
    expect(lost.stdout.match(/http:\/\/127/g)).toHaveLength(6);
    expect(lost.stdout).toContain("unreachable");
    expect(lost.stderr).toContain("kvnode promote --node");
    const { reason } = (await call("GET", `${second.url}/ready`)).body;
    const cause = `Its leader ${group.leader.url} is not responding`;
    expect(reason).toStartWith(`${cause}: kvnode status --node http`);
    expect(lost.stderr).toContain(`not ready: ${cause}. (reported by follower1, `);
    const leaderless = await on(second, "put", "before", "1");
    expect(leaderless.code).toBe(3);
    expect(leaderless.stderr).toContain(
      `The leader at ${group.leader.url} is not responding: start`,
    );

    const promoted = await on(first, "promote");
    expect(promoted.stderr).toBe("");
    expect(promoted.stdout).toMatch(/^follower1 \(http:\S+\) is the leader in epoch (\d+)\.\n$/);
    const epoch = Number(/epoch (\d+)/.exec(promoted.stdout)?.[1]);
    expect(epoch).toBeGreaterThan(1);
    expect(promoted.stdout).toContain(first.url);
    await expectAllThere(first);

    await untilBody(`${second.url}/status?data=false`, ({ leader }) => leader === first.url);
    const put = await on(second, "put", "after", "1");
    expect(put).toMatchObject({ code: 0 });
    expect(put.stderr).toBe(`${second.url} is a follower; writing to its leader ${first.url}.\n`);
    expect(put.stdout).toContain(`version ${epoch}.`);

    const back = group.nodes.restart(group.leader.id);
    await waitUntilReady(back);
    const status = await on(back, "status", "--json");
    const { leader, nodes } = JSON.parse(status.stdout);
    expect(leader).toBe(first.url);
    const own = nodes.find(({ address }: { address: string }) => address === back.url);
    expect(own).toMatchObject({ role: "follower", leader: first.url, epoch });
    expect(await on(back, "check")).toMatchObject({ code: 0 });
    const refused = await call("PUT", `${back.url}/kv/x`, { value: 1 });
    expect([refused.status, refused.body.leader]).toEqual([403, first.url]);
    back.kill("SIGTERM");
  });

  test("can be replaced by a node with too few followers for writes, with a warning", async () => {
    await using group = await startSix();
    const [first, second, third, ...others] = group.followers as [...GroupNode[], GroupNode];
    await stopAll([group.leader, ...others], "SIGKILL");
    const promoted = await on(first as GroupNode, "promote");
    expect(promoted.code).toBe(0);
    expect(promoted.stderr).toContain(
      "2 of 3 required followers are connected and synced; start any",
    );
    // The advice for permanently lost nodes must work.
    const [advised = "false"] = /kvnode quorum .*/.exec(promoted.stderr) ?? [];
    expect(await runShell(advised)).toMatchObject({ code: 0 });
    expect((await on(second as GroupNode, "put", "after", "1")).code).toBe(0);
    expect((await call("GET", `${third?.url}/ready`)).status).toBe(200);
  });

  test("is not replaced if a write could be lost, unless forced", async () => {
    await using group = await startSix();
    await untilReplicated([group.leader, ...group.followers]);
    const [first, second, ...others] = group.followers as [GroupNode, GroupNode, ...GroupNode[]];
    await stopAll([group.leader, ...others], "SIGKILL");

    const refused = await on(first, "promote");
    expect({ code: refused.code, stdout: refused.stdout }).toEqual({ code: 1, stdout: "" });
    expect(refused.stderr).toMatch(/^kvnode: [^\n]+\n$/);
    for (const { url } of [group.leader, ...others]) expect(refused.stderr).toContain(url);
    expect(refused.stderr).not.toContain(second.url);
    const before = (await call("GET", `${first.url}/status?data=false`)).body;
    expect(before).toMatchObject({ role: "follower", possibleLoss: [] });
    await expectAllThere(first);

    const forced = await on(first, "promote", "--force-unclean");
    expect(forced.code).toBe(0);
    expect(forced.stderr).toStartWith("warning:");
    const status = await on(first, "status");
    expect(status.stderr).toContain("warning: ");
    expect((await call("GET", `${first.url}/metrics`)).text).toMatch(
      /^kvnode_possible_losses [1-9]/m,
    );
  });

  test("reports pending writes as indeterminate when fenced, then becomes a follower", async () => {
    const env = { WRITE_QUORUM: "2", REPLICATION_TIMEOUT: "20s" };
    await using group = await startGroup({ followers: 2, env });
    const [first, second] = group.followers as [GroupNode, GroupNode];
    // The write waits for the second follower, which learns of the new leader before it can
    // respond.
    second.kill("SIGSTOP");
    const waiting = call("PUT", `${group.leader.url}/kv/waits`, { value: 1 });
    await untilStatus(200, "GET", `${first.url}/kv/waits`);
    const promoted = await on(first, "promote");
    expect(promoted.code).toBe(0);
    const { status, body } = await waiting;
    expect([status, body.error, body.outcome]).toEqual([504, "leader_changed", "indeterminate"]);
    second.kill("SIGCONT");
    await waitUntilReady(group.leader);
    expect((await call("GET", `${group.leader.url}/status`)).body).toMatchObject({
      role: "follower",
      leader: first.url,
    });
    expect(await on(second, "check")).toMatchObject({ code: 0 });
  });
});

describe("a lower quorum that can't be committed", () => {
  test("names the missing nodes, and takes effect immediately if forced", async () => {
    await using group = await startGroup({ followers: 2, env: { WRITE_QUORUM: "2" } });
    const [first] = group.followers as [GroupNode, GroupNode];
    await first.stop("SIGKILL");
    // A change sent before the leader notices the loss would stay pending instead of being refused.
    await untilStatus(503, "GET", `${group.leader.url}/ready`);
    const config = `${group.leader.url}/config`;
    const refused = await untilStatus(503, "PATCH", config, { writeQuorum: 1 });
    expect(refused.body.error).toBe("not_enough_replicas");
    expect(JSON.stringify(refused.body)).toContain(first.url);
    expect((await call("GET", config)).body.writeQuorum).toBe(2);
    const forced = await call("PATCH", config, { writeQuorum: 1, force: true });
    expect([forced.status, forced.body.writeQuorum]).toEqual([200, 1]);
    expect((await call("PUT", `${group.leader.url}/kv/a`, { value: 1 })).status).toBe(200);
  });
});

describe("kvnode cluster --data-dir", () => {
  test("recovers all data after all six nodes are killed with SIGKILL", async () => {
    const directory = makeDirectory();
    const before = await startLocalCluster(["--data-dir", directory]);
    const { url, port } = before;
    expect(before.stdout()).toContain(`data in ${directory}`);
    for (let index = 0; index < 100; index++) {
      expect((await call("PUT", `${url}/kv/${index}`, { value: index })).status).toBe(200);
    }
    expect((await call("DELETE", `${url}/kv/99`)).status).toBe(200);
    const pids = before.stdout().matchAll(/^(?:leader|follower\d) +http:\/\/\S+ +(\d+)$/gm);
    for (const [, pid] of pids) process.kill(Number(pid), "SIGKILL");
    expect((await before.finished).code).toBe(1);

    const after = await startLocalCluster(["--data-dir", directory], { port });
    const { body } = await call("GET", `${url}/kv?limit=1000`);
    expect(body.items).toHaveLength(99);
    expect((await call("GET", `${url}/kv/99`)).status).toBe(404);
    const status = (await call("GET", `${url}/status?data=false`)).body;
    expect(status).toMatchObject({ durable: true, blank: false, possibleLoss: [] });
    const check = await runKvnode(["check", "--node", url, "--wait", "20s"]);
    expect(check).toMatchObject({ code: 0 });
    expect(check.stdout).toContain("All 6 nodes are equal: 99 keys.");
    expect((await call("PUT", `${url}/kv/again`, { value: 1 })).status).toBe(200);
    expect((await after.stop()).code).toBe(0);
  });
});

test("after a kill, status finds a follower, and the cluster prints the new leader", async () => {
  const cluster = await startLocalCluster([]);
  process.kill(cluster.pidOf("leader"), "SIGKILL");
  await cluster.untilPrinted("To start it again");
  const found = await orNextPorts(new NodeClient(cluster.url, 2_000), +new URL(cluster.url).port);
  expect((await found.status()).node).toStartWith("follower");
  await runKvnode(["promote", "--node", cluster.worker(2)]);
  await cluster.untilPrinted(`follower2 is now the leader (process ${cluster.pidOf("follower2")},`);
  await cluster.stop("SIGINT");
});
