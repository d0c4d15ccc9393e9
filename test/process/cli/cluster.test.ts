/** `kvnode cluster` and the processes that it starts. */
import { describe, expect, test } from "bun:test";
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expectExit, REFUSED } from "../../support/checks/expect-outcome.ts";
import { untilStatus } from "../../support/http/until-answer.ts";
import { freePort, freePorts } from "../../support/processes/free-port.ts";
import {
  AS_REDIS_SERVER,
  isGone,
  type KvnodeProcess,
  runKvnode,
  startKvnode,
  startNode,
  waitUntilReady,
} from "../../support/processes/kvnode-process.ts";
import { addressesToOpen } from "../../support/processes/lab-cluster.ts";
import { startLocalCluster } from "../../support/processes/local-cluster.ts";
import { startAlone } from "../../support/processes/long-command.ts";
import { logged } from "../../support/processes/nodes.ts";
import { temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";

/** The flags for the smallest cluster of each kind. */
const SMALLEST = {
  group: ["--followers", "0"],
  autoFailover: ["--auto-failover", "--followers", "2"],
  partitioned: ["--partitioned", "--workers", "1", "--replicas", "1", "--partitions", "1"],
};
const newDirectory = temporaryDirectories();

describe("kvnode cluster", () => {
  async function startCluster(followers: number, args: readonly string[] = []) {
    const cluster = await startLocalCluster(["--followers", String(followers), ...args]);
    return { cluster, port: cluster.port, url: cluster.url, pids: pidsOf(cluster) };
  }

  function pidsOf(cluster: KvnodeProcess): number[] {
    const rows = cluster.stdout().matchAll(/^(?:leader|follower\d) +http:\/\/\S+ +(\d+)$/gm);
    return [...rows].map(([, pid]) => Number(pid));
  }

  test("accepts a first write, prints next steps and stops all its nodes", async () => {
    const [port = 0] = freePorts(6);
    const cluster = startKvnode(["cluster", "--port", String(port)]);
    const headers = { "content-type": "application/json" };
    const write = { method: "PUT", headers, body: '{"value":1}' };
    const isWritten = async () => (await fetch(`http://127.0.0.1:${port}/kv/first`, write)).ok;
    await waitUntil(isWritten, { what: "the first write", intervalMs: 5 });
    await cluster.untilPrinted("Ctrl-C");
    const pids = pidsOf(cluster);
    expect(pids).toHaveLength(6);
    expect(addressesToOpen(cluster.stdout())).toHaveLength(1);
    expect((await cluster.stop("SIGINT")).code).toBe(0);
    expect(pids.map(isGone)).not.toContain(false);
  });

  test("outlives a node, says how to restart it, and names the new process on exit", async () => {
    const { cluster, port, url, pids } = await startCluster(2, ["--write-quorum", "1"]);
    process.kill(pids[1]!, "SIGKILL");
    await cluster.untilPrinted("exited on SIGKILL");
    expect(cluster.stderr()).toContain(`follower1 (process ${pids[1]}) exited`);
    expect(cluster.stderr()).not.toContain("NODE_ID=");
    // The node ID is on the command line so that `pkill -f` can find the restarted node.
    expect(cluster.stderr()).toContain("serve --node-id follower1\n");
    expect(cluster.stderr()).toContain(`PORT=${port + 1}`);
    const put = await runKvnode(["put", "a", "1", "--node", url]);
    expect(put.code).toBe(0);

    const env = { HOST: "127.0.0.1", PORT: String(port + 1), ROLE: "follower", NODE_ID: "again" };
    const again = startNode(env);
    await untilStatus(200, "GET", `${again.url}/health`);
    const { code, stderr } = await cluster.stop();
    expect(code).toBe(0);
    expect(pids.map(isGone)).not.toContain(false);
    expect(stderr).not.toContain("all nodes are stopped");
    expect(stderr).toContain(`process ${again.pid} (`);
    expect(stderr).toContain(`on port ${port + 1}. To stop it too: kill ${again.pid}\n`);
    await again.stop();
  });

  test("leaves no node running after SIGKILL", async () => {
    const { cluster, pids } = await startCluster(1);
    await cluster.stop("SIGKILL");
    await waitUntil(() => pids.every(isGone), { what: "every node to exit", timeoutMs: 5_000 });
  });

  test("starts nothing when a port is taken", async () => {
    const [port = 0] = freePorts(3);
    using _ = Bun.listen({ hostname: "127.0.0.1", port: port + 2, socket: { data() {} } });
    const args = ["cluster", "--port", String(port), "--followers", "2"];
    const { code, stdout, stderr } = await runKvnode(args);
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    expect(stderr).toMatch(REFUSED);
    expect(stderr).toContain(`already listening on port ${port + 2}.`);
  });

  test("names the process that is using its port", async () => {
    const port = String(freePort());
    const node = await startAlone({ PORT: port });
    const finished = await runKvnode(["cluster", "--port", port, "--followers", "0"]);
    await node.stop();
    expectExit(finished, 2, `process ${node.pid} (`);
  });

  test("restarts on different ports with its data and its stored members", async () => {
    const flags = ["--data-dir", newDirectory()];
    const first = await startCluster(2, flags);
    expect((await runKvnode(["put", "a", "1", "--node", first.url])).code).toBe(0);
    await first.cluster.stop();

    const again = await startLocalCluster(flags);
    const node = again.url;
    expect((await runKvnode(["put", "b", "2", "--node", node])).code).toBe(0);
    expect((await runKvnode(["get", "a", "--node", node])).stdout).toBe("1\n");
    expect(pidsOf(again)).toHaveLength(3);
    expect(again.stderr()).toContain("starting a leader and 2 followers");
    expect(again.stderr()).not.toContain("warn");
    const remove = () => fetch(`${node}/members/follower2`, { method: "DELETE" });
    await waitUntil(async () => (await remove()).ok, { what: "the removal" });
    await again.stop();

    const { cluster, port } = await startCluster(2, flags);
    const [table = "", examples] = cluster.stdout().split("Try from");
    expect(table).toMatch(/write quorum 1 of 1.*Removed from the group: follower2/s);
    expect(examples).toContain(`:${port + 1}/kv/greeting`);
    expect(examples).toContain("# stops follower1");
    expect(examples).toMatch(/^Start here .*\nFaults page: \S+$/m);
    expect(addressesToOpen(cluster.stdout())).toHaveLength(1);
    await cluster.stop();
  });

  test("says once that it starts empty beside the data of a single node", async () => {
    const directory = newDirectory();
    await (await startAlone({ DATA_DIR: directory })).stop();
    const flags = ["--auto-failover", "--data-dir", directory];
    expect((await (await startCluster(2, flags)).cluster.stop()).stderr).toContain(
      `the data of a single node, run \`kvnode --data-dir ${directory}\``,
    );
    expect((await (await startCluster(2, flags)).cluster.stop()).stderr).not.toContain("empty");
  });

  test("names the command for the data of another kind of cluster", async () => {
    const directory = newDirectory();
    const run = async (flags: readonly string[]) => {
      const others = readdirSync(directory);
      const cluster = await startLocalCluster([...flags, "--data-dir", directory]);
      const { stderr } = await cluster.stop();
      // The next cluster then finds only the data of this one.
      for (const name of others) rmSync(join(directory, name), { recursive: true });
      return stderr;
    };
    const adviceFor = (flags: string) => `run \`kvnode cluster ${flags} ${directory}\``;
    await run(SMALLEST.group);
    expect(await run(SMALLEST.autoFailover)).toContain(adviceFor("--data-dir"));
    expect(await run(SMALLEST.partitioned)).toContain(adviceFor("--auto-failover --data-dir"));
    expect(await run(SMALLEST.group)).toContain(adviceFor("--partitioned --data-dir"));
  });

  test("a single node says once which commands use the other data in its directory", async () => {
    const DATA_DIR = newDirectory();
    const adviceOf = async (env = {}) => {
      const node = startNode({ HOST: "127.0.0.1", PORT: `${freePort()}`, DATA_DIR, ...env });
      await waitUntilReady(node);
      await node.stop();
      return logged(node, "storage.other_data")[0]?.reason;
    };
    await (await startLocalCluster([...SMALLEST.group, "--data-dir", DATA_DIR])).stop();
    const asRedis = { ...AS_REDIS_SERVER, REDIS_PORT: `${freePort()}` };
    expect(await adviceOf(asRedis)).toContain(`kvnode cluster --data-dir ${DATA_DIR}`);
    const advice = await adviceOf();
    expect(advice).toContain(`kvnode cluster --data-dir ${DATA_DIR}`);
    expect(advice).toContain(`kvnode redis-server --dir ${DATA_DIR}`);
    expect(advice).toContain("kvnode restore");
    expect(await adviceOf()).toBeUndefined();
  });

  test("exits with 1 when every node has exited", async () => {
    const { cluster, pids } = await startCluster(1);
    await cluster.untilPrinted("Their data is then lost, unless you start with --data-dir.");
    for (const pid of pids) process.kill(pid, "SIGKILL");
    const { code, stderr } = await cluster.finished;
    expect(code).toBe(1);
    expect(stderr).toEndWith("kvnode: All nodes have exited.\n");
  });

  test("shows all log lines with --verbose", async () => {
    const { cluster } = await startCluster(0, ["--verbose"]);
    expect(cluster.stderr()).toMatch(/^leader \| info node\.started /m);
    await cluster.stop();
  });
});
