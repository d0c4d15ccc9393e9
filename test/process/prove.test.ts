/** `kvnode prove` passes on correct real nodes and detects incorrect behavior. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { startCluster } from "../browser/cluster-processes.ts";
import { startFaultServer } from "../support/faults/fault-server.ts";
import { call } from "../support/http/call.ts";
import { untilReplicated } from "../support/http/until-replicated.ts";
import { runKvnode, startKvnode } from "../support/processes/kvnode-process.ts";
import { startLabCluster, startPartitionedLab } from "../support/processes/lab-cluster.ts";
import { type Group, startGroup } from "../support/processes/leader-group.ts";
import { Nodes } from "../support/processes/nodes.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { FULL_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { serveLocally } from "../support/stand-ins/local-server.ts";

const newDirectory = temporaryDirectories();

async function keysAt(url: string): Promise<unknown> {
  return (await call("GET", `${url}/kv?prefix=kvnode-prove`)).body.items;
}

function startKiller(nodes: Nodes) {
  return startFaultServer({ kill: (id) => nodes.kill([id]), start: (id) => nodes.restart(id) });
}

describe("kvnode prove, with faults", () => {
  test("kills the leader, promotes another node and finds no violation", async () => {
    const group = await startGroup({ followers: 3, env: { WRITE_QUORUM: "2" } });
    const desk = startKiller(group.nodes);
    const report = join(newDirectory(), "report.html");
    const options = ["--node", group.leader.url, "--for", "4s", "--report", report];
    const { code, stdout, stderr } = await runKvnode(["prove", ...options, ...desk.flags]);
    expect({ code, stderr }).toEqual({ code: 0, stderr: expect.stringContaining("promoted") });
    expect(stdout).toContain("All guarantees held");
    expect(desk.done.slice(0, 2)).toEqual(["kill leader", "start leader"]);
    expect(desk.done.filter((deed) => deed.startsWith("kill")).length * 2).toBe(desk.done.length);
    expect(readFileSync(report, "utf8")).toContain("leader killed, up to date again after");
    await untilReplicated([group.leader, ...group.followers]);
    expect(await keysAt(group.leader.url)).toEqual([]);
    await Promise.all([desk.stop(), group.stop()]);
  });

  test("reverts all faults and cleans up on Ctrl-C", async () => {
    const group = await startGroup({ followers: 3, env: { WRITE_QUORUM: "2" } });
    const desk = startFaultServer({
      freeze: (id) => group.nodes.freeze(id),
      thaw: (id) => group.nodes.thaw(id),
    });
    const options = ["--node", group.leader.url, "--for", "10m"];
    const proving = startKvnode(["prove", ...options, ...desk.flags]);
    await waitUntil(() => desk.done.length > 0, { what: "a frozen node", timeoutMs: 20_000 });
    const { code, stdout } = await proving.stop("SIGINT");
    expect([code, stdout]).toEqual([130, expect.stringContaining("guarantees held")]);
    expect(desk.done).toEqual(["freeze leader", "thaw leader"]);
    await untilReplicated([group.leader, ...group.followers]);
    expect(await keysAt(group.leader.url)).toEqual([]);
    await Promise.all([desk.stop(), group.stop()]);
  });

  test.if(FULL_SUITE).each([
    ["leader", () => startLabCluster(), /leader (killed|frozen|isolated)/, 3],
    ["controller", startPartitionedLab, /(worker\d|controller) (killed|frozen|isolated)/, 5],
  ])("injects faults through the page of a cluster with a %s", async (at, start, fault, size) => {
    const lab = await start();
    const options = ["--node", (await lab.see())[at]?.url ?? "", "--lab", lab.url, "--for", "4s"];
    const { code, stdout, stderr } = await runKvnode(["prove", ...options]);
    expect([code, stdout]).toEqual([0, expect.stringContaining("guarantees held")]);
    expect(stderr).toMatch(fault);
    const states = Object.values(await lab.see()).map(({ state }) => state);
    expect(states).toEqual(Array(size).fill("running"));
    await lab.stop();
  });

  test.if(FULL_SUITE)(
    "kills workers of a partitioned cluster, whose controller handles failover",
    async () => {
      await using nodes = new Nodes();
      const controller = await startCluster(nodes, 8);
      const desk = startKiller(nodes);
      const options = ["--node", controller.url, "--for", "3s"];
      const { code, stdout } = await runKvnode(["prove", ...options, ...desk.flags]);
      expect([code, stdout]).toEqual([0, expect.stringContaining("guarantees held")]);
      expect(desk.done.length).toBeGreaterThan(1);
      await desk.stop();
    },
  );
});

describe("kvnode prove", () => {
  let group: Group;

  beforeAll(async () => {
    group = await startGroup({ followers: 1 });
  });

  afterAll(() => group.stop());

  test("detects a node that returns stale values, and draws the violation", async () => {
    const first = new Map<string, string>();
    const staleServer = serveLocally(async (request) => {
      const { pathname, search } = new URL(request.url);
      const { method } = request;
      const body = method === "GET" ? null : await request.text();
      const answer = await fetch(group.leader.url + pathname + search, { method, body });
      const text = await answer.text();
      const isRead = method === "GET" && pathname.startsWith("/kv/") && answer.ok;
      if (isRead && !first.has(pathname)) first.set(pathname, text);
      const old = isRead ? first.get(pathname) : undefined;
      return new Response(old ?? text, { status: answer.status });
    });
    const report = join(newDirectory(), "report.html");
    const node = staleServer.url.origin;
    const options = ["--node", node, "--for", "1s", "--report", report];
    const { code, stdout } = await runKvnode(["prove", ...options]);
    await staleServer.stop(true);
    const [, key = ""] =
      /violated: the results for (\S+) are not linearizable\.\n$/.exec(stdout) ?? [];
    expect({ code, key }).toEqual({ code: 1, key: expect.stringMatching(/^kvnode-prove\//) });
    const page = readFileSync(report, "utf8");
    expect(page).toContain(`<code>${key}</code>`);
    expect(page).toContain("<b>B</b>");
    expect(await keysAt(group.leader.url)).toEqual([]);
  });

  test("refuses a fault that it could not revert", async () => {
    const refused = async (...args: readonly string[]) => {
      const { code, stderr } = await runKvnode(["prove", "--node", group.leader.url, ...args]);
      return `${code} ${stderr}`;
    };
    expect(await refused("--kill", "kill {node}")).toMatch(/^2 .*--kill and --start must be used/);
    expect(await refused("--kill", "kill 1", "--start", "x")).toMatch(/^2 .*identify the node/);
    expect(await refused("--for", "long")).toMatch(/^2 .*expected a duration/i);
    expect(await refused("--report", newDirectory())).toMatch(/^2 .*it is a directory/);
  });
});
