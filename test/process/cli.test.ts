/** The CLI commands as a user or script runs them, against real processes. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { expectExit } from "../support/checks/expect-outcome.ts";
import { untilStatus } from "../support/http/until-answer.ts";
import { freePort, freePorts } from "../support/processes/free-port.ts";
import { logged } from "../support/processes/guarded-nodes.ts";
import {
  type Group,
  isGone,
  type KvnodeProcess,
  runKvnode,
  startGroup,
  startKvnode,
  startNode,
  stopAll,
  waitUntilReady,
} from "../support/processes/kvnode-process.ts";
import { addressesToOpen } from "../support/processes/lab-cluster.ts";
import { startLocalCluster } from "../support/processes/local-cluster.ts";
import { startAlone } from "../support/processes/long-command.ts";
import { runShell } from "../support/processes/shell.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { startScriptedNode, statusOf } from "../support/stand-ins/scripted-node.ts";

const newDirectory = temporaryDirectories();
const REFUSED = /^kvnode: [^\n]+\n$/;

describe("the command line", () => {
  test("prints its version", async () => {
    expect(await runKvnode(["--version"])).toMatchObject({ code: 0, stderr: "" });
  });

  test.each([
    ["", ["cluster", "First steps", "--redis-port 6379", "Exit codes"]],
    ["serve", ["--write-quorum", "WRITE_QUORUM", "Examples"]],
    ["cluster", ["--followers", "--verbose", "Examples", "Exit codes"]],
    ["get", ["--level", "Examples", "Exit codes"]],
    ["put", ["--string", "--json-value", "Examples", "Exit codes"]],
    ["delete", ["Examples", "Exit codes"]],
    ["list", ["--prefix", "--all", "Examples", "Exit codes"]],
    ["watch", ["--state", "--exec", "Examples", "Exit codes"]],
    ["lock", ["--ttl", "--no-wait", "KVNODE_LOCK_TOKEN", "Examples", "Exit codes"]],
    ["status", ["Examples", "Exit codes"]],
    ["check", ["--wait", "Examples", "Exit codes"]],
    ["promote", ["--force-unclean", "Examples", "Exit codes"]],
    ["health", ["--ready", "Examples", "Exit codes"]],
  ])("prints help for kvnode %s --help", async (command, parts) => {
    const { code, stdout } = await runKvnode([command, "--help"].filter(Boolean));
    expect(code).toBe(0);
    for (const part of parts) expect(stdout).toContain(part);
  });

  test.each([
    [["frobnicate"], "There is no command"],
    [["get"], "missing required argument 'key'"],
    [["get", "a", "b"], "too many arguments"],
    [["get", "a", "--colour"], "unknown option '--colour'"],
    [["cluster", "--nodes", "3"], "(see kvnode cluster --help)"],
    [["get", "a", "--level", "some"], "Allowed choices are local, linearizable"],
    [["get", ""], "The key is empty."],
    [["get", "a", "--node", "ftp://a:1"], "Expected a node's URL"],
    [["get", "-a"], "put -- before a key or value that starts with -"],
    [["put", "a", "two", "words"], "quote arguments that contain spaces"],
    [["serve", "--followers", "a:1,", "b:1"], "quote arguments that contain spaces"],
    [["WRITE_QUORUM=1"], "put WRITE_QUORUM=1 before kvnode"],
    [["get", "a", "\u2014node", "b:1"], "starts with a typographic dash: use --node"],
    [["get", "a", "--timeout", "soon"], "Expected a duration"],
    [["put", "a", "{broken"], "The value is not JSON"],
    [["list", "--limit", "0"], "Expected a whole number from 1 to 1000"],
    [["serve", "--write-quorum", "2.5"], '--write-quorum "2.5" is not allowed'],
    [["--write-quorum", "-1"], '--write-quorum "-1" is not allowed'],
    [["serve", "--role", "worker"], "CONTROLLER is missing"],
    [["--requirepass=hunter2"], "kvnode: --requirepass is an option of Redis: kvnode redis-server"],
    [["cluster", "--save", ""], "kvnode redis-server"],
    [["/etc/redis.conf"], "reads no configuration file"],
    [["redis-server", "--appendonly", "on"], "expected one of yes, no"],
    [["get", "a", "--dir"], "unknown option '--dir'"],
    [["cluster", "--auto-failover", "--followers", "1"], "use --followers 2 or more"],
    [["cluster", "--followers", "31"], "Expected a whole number from 0 to 30"],
    [["cluster", "--write-quorum", "6"], "is not allowed"],
    [["cluster", "--min-delay", "0.0001"], "write 0.1ms"],
  ])("refuses %p with one sentence and exit code 2", async (args, expectedMessage) => {
    const { code, stdout, stderr } = await runKvnode(args);
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    expect(stderr).toMatch(REFUSED);
    expect(stderr).toContain(expectedMessage);
  });

  test("refuses a key that is not valid UTF-8 instead of using a different key", async () => {
    const script = 'kvnode get "$(printf "caf\\351")"';
    expectExit(await runShell(script), 2, 'The argument "caf\ufffd" is not valid UTF-8');
    // This is how the npm launcher passes the same bytes.
    const env = { KVNODE_CALLED: "npx kvnode" };
    expect(await runKvnode(["get", "caf\ufffd"], { env })).toMatchObject({ code: 2 });
  });

  test("refuses a node URL with an API path, which would address different keys", async () => {
    const node = await startAlone();
    const put = await runKvnode(["put", "k", "1", "--node", `${node.url}/kv`]);
    expect(put).toMatchObject({ code: 2, stdout: "" });
    expect(put.stderr).toContain('remove "/kv"');
    await node.stop();
  });

  test("refuses an invalid setting in the environment before it listens", async () => {
    const { code, stderr } = await runKvnode([], { env: { WRITE_QUORUM: "three" } });
    expect(code).toBe(2);
    expect(stderr).toBe(
      'kvnode: WRITE_QUORUM="three" is not allowed: expected a whole number from 0 to 30.\n',
    );
  });

  test.each([
    "get a",
    "put a 1",
    "delete a",
    "list",
    "status",
    "check --wait 0s",
    "promote",
    "prove",
    "watch",
    "lock a -- echo ran",
  ])("kvnode %s reports an unreachable node in one sentence, with exit code 3", async (line) => {
    const node = `http://127.0.0.1:${freePort()}`;
    const advice = "start the node, or use --node URL to select another.";
    const [command = "", ...args] = line.split(" ");
    expect(await runKvnode([command, "--node", node, ...args])).toEqual({
      code: 3,
      stdout: "",
      stderr: `kvnode: Can't connect to ${node}: ${advice}\n`,
    });
  });

  test("check waits for a node that is not up yet", async () => {
    const port = freePort();
    const asked = Promise.withResolvers<void>();
    const open = (socket: { end(): void }) => {
      socket.end();
      asked.resolve();
    };
    const before = Bun.listen({ hostname: "127.0.0.1", port, socket: { open, data() {} } });
    const args = ["check", "--wait", "60s", "--node", `http://127.0.0.1:${port}`];
    const check = runKvnode(args);
    await asked.promise;
    before.stop(true);
    const node = startNode({ PORT: String(port), NODE_ID: "late", WRITE_QUORUM: "0" });
    const { code, stdout } = await check;
    await node.stop();
    expect({ code, output: stdout.trimEnd().split("\n").at(-1) }).toEqual({
      code: 0,
      output: "The only node has 0 keys.",
    });
  });

  test("detects a server that is not a kvnode", async () => {
    using server = Bun.serve({ port: freePort(), fetch: () => new Response("<html>") });
    const finished = await runKvnode(["get", "a", "--node", server.url.href]);
    expectExit(finished, 3, "is not a kvnode (HTTP 200)");
  });

  test("never suggests replacing a leader that only this client cannot reach", async () => {
    const leader = "http://leader.invalid:1";
    const status = statusOf({ leader, members: [leader], ready: true });
    const follower = startScriptedNode(() => Response.json(status));
    const { code, stdout, stderr } = await runKvnode(["status", "--node", follower.url]);
    expect(code).toBe(0);
    expect(stdout).toContain(`following ${leader}`);
    expect(stderr).toContain("does not resolve here");
    expect(stderr).not.toContain("promote");
  });

  test("reports a write as indeterminate if the connection breaks midway", async () => {
    const socket = { data: (client: Bun.Socket) => void client.end() };
    using server = Bun.listen({ hostname: "127.0.0.1", port: freePort(), socket });
    const node = `127.0.0.1:${server.port}`;
    const write = await runKvnode(["put", "a", "1", "--node", node]);
    const read = await runKvnode(["get", "a", "--node", node]);
    expect([write.code, read.code]).toEqual([4, 3]);
    expect(write.stderr).toContain("may or may not have been applied");
  });

  test("times out on a node that does not respond", async () => {
    using server = Bun.listen({ hostname: "127.0.0.1", port: freePort(), socket: { data() {} } });
    const node = `127.0.0.1:${server.port}`;
    const finished = await runKvnode(["get", "a", "--node", node, "--timeout", "200ms"]);
    expectExit(finished, 3, "did not respond within 200 ms");
  });
});

describe("the commands with a group of three", () => {
  let group: Group;
  let leader: string;
  let follower: string;

  const run = (args: readonly string[], stdin?: string | Buffer) =>
    runKvnode(args, { env: { KVNODE_URL: leader }, ...(stdin === undefined ? {} : { stdin }) });

  beforeAll(async () => {
    group = await startGroup({ followers: 2, env: { WRITE_QUORUM: "2" } });
    leader = group.leader.url;
    follower = group.followers[0]!.url;
  });

  afterAll(() => group.stop());

  test("write, read and remove a key", async () => {
    const put = await run(["put", "greeting", "hello"]);
    expect(put).toMatchObject({ code: 0, stderr: "" });
    expect(put.stdout).toMatch(/^greeting = "hello" {2}version \d+\.\d+, confirmed by 2 followers/);
    expect(await run(["get", "greeting"])).toEqual({ code: 0, stdout: '"hello"\n', stderr: "" });
    expect(await run(["get", "greeting", "--raw"])).toMatchObject({ stdout: "hello\n" });
    expect(await run(["delete", "greeting"])).toMatchObject({ code: 0 });
    const gone = await run(["get", "greeting"]);
    expect(gone).toMatchObject({ code: 1, stdout: "" });
    expect(gone.stderr).toBe(`kvnode: There is no key greeting at ${leader}.\n`);
    expect(await run(["delete", "greeting"])).toMatchObject({ code: 1 });
  });

  test.each([
    ["a/b"],
    ["a/../b"],
    ["."],
    [".."],
    ["100% %2F"],
    ["emoji 😀"],
    ["?q=1#f"],
    ["-dash"],
  ])("the key %p round-trips unchanged", async (key) => {
    expect(await run(["put", "--json", "--", key, "7"])).toMatchObject({ code: 0 });
    const { stdout } = await run(["get", "--json", "--", key]);
    expect(JSON.parse(stdout)).toMatchObject({ key, value: 7 });
  });

  test("a value keeps its exact digits, also when read from standard input", async () => {
    const value = '{"price":1.10,"b":1,"1":2.50}';
    await run(["put", "exact", "-"], `${value}\n`);
    expect(await run(["get", "exact"])).toMatchObject({ stdout: `${value}\n` });
    const { stdout } = await run(["list", "--prefix", "exact", "--json"]);
    expect(stdout).toContain(`"value":${value}`);
  });

  test("a file is decoded according to its byte-order mark", async () => {
    const text = '\ufeff{"city":"Zürich"}\r\n';
    for (const bytes of [Buffer.from(text), Buffer.from(text, "utf16le")]) {
      await run(["put", "file", "-"], bytes);
      expect(await run(["get", "file"])).toMatchObject({ stdout: '{"city":"Zürich"}\n' });
    }
  });

  test("a write to a follower is redirected to the leader once, with a note", async () => {
    const put = await run(["put", "via", "1", "--node", follower]);
    expect(put.code).toBe(0);
    expect(put.stderr).toBe(`${follower} is a follower; writing to its leader ${leader}.\n`);
    const quiet = await run(["put", "via", "2", "--node", follower, "--json"]);
    expect(quiet).toMatchObject({ code: 0, stderr: "" });
    expect(JSON.parse(quiet.stdout)).toMatchObject({ key: "via", acks: 2, required: 2 });
    expect(await run(["get", "via", "--level", "linearizable", "--node", follower])).toMatchObject({
      stdout: "2\n",
    });
  });

  test("list returns keys in order, in pages or all at once", async () => {
    for (const key of ["page/c", "page/a", "page/b"]) await run(["put", key, "1"]);
    const first = await run(["list", "--prefix", "page/", "--limit", "2"]);
    expect(first.stdout).toMatch(/^KEY +VERSION +VALUE\npage\/a .*\npage\/b .*\n$/);
    expect(first.stderr).toBe("2 keys; more: --after page/b or --all\n");
    const rest = await run(["list", "--prefix", "page/", "--after", "page/b"]);
    expect(rest.stdout).toContain("page/c");
    const all = await run(["list", "--prefix", "page/", "--limit", "2", "--all", "--json"]);
    const { items, next } = JSON.parse(all.stdout);
    expect(items.map(({ key }: { key: string }) => key)).toEqual(["page/a", "page/b", "page/c"]);
    expect(next).toBeNull();
  });

  test("a value that cannot be stored exactly is a usage error", async () => {
    expectExit(await run(["put", "id", "12345678901234567890"]), 2, REFUSED);
  });

  test("status shows every node, whichever node is queried", async () => {
    for (const node of [leader, follower]) {
      const { code, stdout } = await run(["status", "--node", node, "--json"]);
      expect(code).toBe(0);
      const { nodes } = JSON.parse(stdout);
      expect(nodes.map(({ role }: { role: string }) => role)).toEqual([
        "leader",
        "follower",
        "follower",
      ]);
    }
    const table = await run(["status"]);
    expect(table.stdout).toContain("write quorum 2 of 2");
    expect(table.stdout).toMatch(/follower2 +http:\/\/\S+ +follower .*synced/);
  });

  test("check reports that all nodes are equal", async () => {
    const { code, stdout } = await run(["check"]);
    expect(code).toBe(0);
    expect(stdout).toMatch(/All 3 nodes are equal: \d+ keys\.\n$/);
  });

  test("check lists the extra keys on a follower", async () => {
    const body = '{"key":"by hand","value":1,"version":1}';
    const headers = { "content-type": "application/json" };
    const reply = await fetch(`${follower}/replicate`, { method: "POST", headers, body });
    expect(reply.status).toBe(200);
    const textOutput = await run(["check", "--wait", "0s"]);
    expect(textOutput.code).toBe(1);
    expect(textOutput.stdout).toContain("follower1 extra: by hand\n");
    expect(textOutput.stderr).toBe("kvnode: The nodes differ.\n");
    const { stdout } = await run(["check", "--wait", "0s", "--json"]);
    const { equal, nodes } = JSON.parse(stdout);
    expect(equal).toBe(false);
    expect(nodes[1]).toMatchObject({ missing: [], extra: ["by hand"], stale: [] });
    // The leader's entry overrides the manual one, so the nodes become equal again.
    await run(["put", "by hand", "2"]);
    expect(await run(["check"])).toMatchObject({ code: 0 });
  });

  test("health checks the given node, or else the one on PORT, even if quoted", async () => {
    expect(await run(["health"])).toMatchObject({ code: 0, stdout: `${leader} is healthy\n` });
    const env = { PORT: `"${new URL(follower).port}"`, HOST: '"127.0.0.1"', KVNODE_URL: "" };
    expect(await runKvnode(["health", "--ready"], { env })).toMatchObject({
      code: 0,
      stdout: `${follower} is ready\n`,
    });
    expectExit(await runKvnode(["health"], { env: { PORT: String(freePort()) } }), 1, REFUSED);
  });

  test("writes are refused while a follower is down, and status and check show why", async () => {
    const [gone] = group.followers;
    await gone!.stop("SIGKILL");
    const put = await waitUntil(
      async () => {
        const tried = await run(["put", "late", "1", "--timeout", "5s"]);
        return tried.code === 1 ? tried : undefined;
      },
      { what: "the write to be refused" },
    );
    expect(put.stderr).toMatch(REFUSED);
    const table = await run(["status"]);
    expect(table.code).toBe(0);
    expect(table.stdout).toMatch(/follower1 .*unreachable/);
    expectExit(await run(["check", "--wait", "0s"]), 3, "follower1");
    expect(await run(["health", "--ready"])).toMatchObject({ code: 1 });

    const again = startNode(gone!.env);
    group.followers[0] = again;
    await waitUntilReady(again);
    expect(await run(["check"])).toMatchObject({ code: 0 });
  });
});

describe("kvnode serve", () => {
  test("logs the parsed value of every setting", async () => {
    const port = String(freePort());
    const node = startNode({ PORT: port, NODE_ID: "a", LOG_FORMAT: "json", REPL_TIMEOUT: "1.5" });
    await waitUntilReady(node);
    expect(logged(node, "node.started")[0]).toMatchObject({
      PORT: port,
      REPLICATION_TIMEOUT: "1.5s",
      DATA_DIR: "none: in memory",
    });
    await node.stop();
  });

  test("reports a wrong ADDRESS in the follower's log and to the writing client", async () => {
    const [port = 0, leaderPort = 0] = freePorts(2);
    const follower = startNode({ ROLE: "follower", NODE_ID: "f1", PORT: String(port) });
    const leader = startNode({
      PORT: String(leaderPort),
      NODE_ID: "leader",
      FOLLOWERS: `localhost:${port}`,
      ADDRESS: follower.url,
    });
    await waitUntilReady(leader);
    const put = await runKvnode(["put", "k", "1", "--node", follower.url]);
    expectExit(put, 1, "set ADDRESS on the leader");
    expect(follower.stdout()).toContain("address.misleading");
    await stopAll([leader, follower]);
  });

  test("does not share its port with another node", async () => {
    const port = String(freePort());
    const first = startNode({ NODE_ID: "first", PORT: port, WRITE_QUORUM: "0" });
    await waitUntilReady(first);
    const finished = await runKvnode(["serve", "--port", port]);
    await first.stop();
    expectExit(finished, 2, REFUSED, port);
  });
});

describe("kvnode cluster", () => {
  /** Starts a leader and two followers. */
  async function startCluster(args: readonly string[] = []) {
    const cluster = await startLocalCluster(["--followers", "2", ...args]);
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

  test("reports a node's exit and how to restart it, and keeps running", async () => {
    const { cluster, port, url, pids } = await startCluster(["--write-quorum", "1"]);
    process.kill(pids[1]!, "SIGKILL");
    await cluster.untilPrinted("exited on SIGKILL");
    expect(cluster.stderr()).toContain(`follower1 (process ${pids[1]}) exited`);
    expect(cluster.stderr()).not.toContain("NODE_ID=");
    // The node ID is on the command line so that `pkill -f` can find the restarted node.
    expect(cluster.stderr()).toContain("serve --node-id follower1\n");
    expect(cluster.stderr()).toContain(`PORT=${port + 1}`);
    const put = await runKvnode(["put", "a", "1", "--node", url]);
    expect(put.code).toBe(0);
    expect((await cluster.stop()).code).toBe(0);
    expect(pids.map(isGone)).not.toContain(false);
  });

  test("leaves no node running after SIGKILL", async () => {
    const { cluster, pids } = await startCluster();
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

  test("reports on exit that a manually started node is still running", async () => {
    const { cluster, port, pids } = await startCluster();
    process.kill(pids[2]!, "SIGKILL");
    await cluster.untilPrinted("exited on SIGKILL");
    const env = { HOST: "127.0.0.1", PORT: String(port + 2), ROLE: "follower", NODE_ID: "again" };
    const again = startNode(env);
    await untilStatus(200, "GET", `${again.url}/health`);
    const { stderr } = await cluster.stop("SIGINT");
    expect(stderr).not.toContain("all nodes are stopped");
    expect(stderr).toContain(`process ${again.pid} (`);
    expect(stderr).toContain(`on port ${port + 2}. To stop it too: kill ${again.pid}\n`);
    await again.stop();
  });

  test("restarts on different ports with its data and original number of followers", async () => {
    const directory = newDirectory();
    const first = await startCluster(["--data-dir", directory]);
    expect((await runKvnode(["put", "a", "1", "--node", first.url])).code).toBe(0);
    await first.cluster.stop();
    const again = await startLocalCluster(["--data-dir", directory]);
    const node = again.url;
    expect((await runKvnode(["put", "b", "2", "--node", node])).code).toBe(0);
    expect((await runKvnode(["get", "a", "--node", node])).stdout).toBe("1\n");
    expect(pidsOf(again)).toHaveLength(3);
    expect(again.stderr()).toContain("starting a leader and 2 followers");
    expect(again.stderr()).not.toContain("warn");
    await again.stop();
  });

  test("describes the stored members after a restart", async () => {
    const flags = ["--data-dir", newDirectory()];
    const first = await startCluster(flags);
    const remove = () => fetch(`${first.url}/members/follower2`, { method: "DELETE" });
    await waitUntil(async () => (await remove()).ok, { what: "the removal" });
    await first.cluster.stop();
    const { cluster, port } = await startCluster(flags);
    const [table = "", examples] = cluster.stdout().split("Try from");
    expect(table).toMatch(/write quorum 1 of 1.*Removed from the group: follower2/s);
    expect(examples).toContain(`:${port + 1}/kv/greeting`);
    expect(examples).toContain("# stops follower1");
    expect(examples).toMatch(/^Start here .*\nFaults page: \S+$/m);
    expect(addressesToOpen(cluster.stdout())).toHaveLength(1);
    await cluster.stop();
  });

  test("exits with 1 when every node has exited", async () => {
    const { cluster, pids } = await startCluster();
    for (const pid of pids) process.kill(pid, "SIGKILL");
    const { code, stderr } = await cluster.finished;
    expect(code).toBe(1);
    expect(stderr).toEndWith("kvnode: All nodes have exited.\n");
  });

  test("shows all log lines with --verbose", async () => {
    const { cluster } = await startCluster(["--verbose"]);
    expect(cluster.stderr()).toMatch(/^leader \| info node\.started /m);
    await cluster.stop();
  });
});
