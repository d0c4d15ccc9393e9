/** Commands with several addresses in --node or KVNODE_URL, against real nodes. */
import { afterAll, expect, onTestFinished, test } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import { startLosingProxy } from "../support/faults/losing-proxy.ts";
import { commandLine } from "../support/in-process/command-line.ts";
import { freePorts } from "../support/processes/free-port.ts";
import { runKvnode, startKvnode, stopAll } from "../support/processes/kvnode-process.ts";
import { startAlone } from "../support/processes/long-command.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const newDirectory = temporaryDirectories();
const [DEAD = "", OTHER_DEAD = ""] = freePorts(2).map((port) => `http://127.0.0.1:${port}`);
/** It accepts connections and never responds, like a frozen process. */
const frozen = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
const FROZEN = `http://127.0.0.1:${frozen.port}`;

const node = await startAlone();
afterAll(async () => {
  frozen.stop(true);
  await node.stop();
});

test("commands skip a dead and a frozen node without waiting for the timeout", async () => {
  const launch = { cwd: newDirectory(), env: { KVNODE_URL: `${DEAD}, ${FROZEN},${node.url},` } };
  const run = async (command: string, ...args: string[]) => {
    const finished = await runKvnode([...command.split(" "), "--timeout", "1h", ...args], launch);
    expect([command, finished]).toMatchObject([command, { code: 0 }]);
    return finished.stdout;
  };
  await run("put", "city", "Oslo");
  const [value] = await Promise.all([
    run("get", "city"),
    ...["status", "check", "list", "member list", "export"].map((command) => run(command)),
    run("backup", "all.kvbackup"),
    // The backup may contain this lock, and the restore then brings it back until it expires.
    run("lock", "beside-backup", "--", "true"),
  ]);
  expect(value).toBe('"Oslo"\n');
  await run("delete", "city");
  await run("restore", "all.kvbackup");
  expect(await (await fetch(`${node.url}/kv/city`)).json()).toMatchObject({ value: "Oslo" });
});

test("every --node option takes a list, and the last one wins", () => {
  const all = (command: Command): Command[] => [command, ...command.commands.flatMap(all)];
  const commands = all(commandLine()).filter(({ options }) => {
    return options.some(({ long }) => long === "--node");
  });
  expect(commands.length).toBeGreaterThan(20);
  for (const command of commands) {
    command.parseOptions(["--node", "c:9", "--node", "a:1,b:2,3,a:1"]);
    expect(command.opts().node).toEqual(["http://a:1", "http://b:2", "http://127.0.0.1:3"]);
  }
});

test("--node replaces KVNODE_URL, and an error names every node", async () => {
  const args = ["put", "k", "v", "--node", `${DEAD},${OTHER_DEAD},${FROZEN}`];
  const env = { KVNODE_URL: node.url };
  const { code, stderr } = await runKvnode([...args, "--timeout", "500ms"], { env });
  expect(code).toBe(3);
  expect(stderr).toMatch(/^kvnode: None of the nodes can be reached: [^\n]+\n$/);
  for (const url of [DEAD, OTHER_DEAD]) expect(stderr).toContain(`${url} (`);
  expect(stderr).toContain(`${FROZEN} (did not respond within 500 ms)`);
});

test("a read whose response is lost is repeated at the next node, but a write is not", async () => {
  const seen: string[] = [];
  const loseFirst = (call: string) => {
    if (!call.includes("/kv/")) return undefined;
    return seen.push(call) === seen.indexOf(call) + 1 ? "lose-answer" : undefined;
  };
  const proxies = await Promise.all([1, 2].map(() => startLosingProxy(node.url, loseFirst)));
  const env = { KVNODE_URL: proxies.map(({ url }) => url).join(",") };
  onTestFinished(() => Promise.all(proxies.map((proxy) => proxy.stop())));
  expect(await runKvnode(["put", "once", "1"], { env })).toMatchObject({ code: 4 });
  expect(await runKvnode(["get", "once"], { env })).toMatchObject({ code: 0, stdout: "1\n" });
  expect(seen).toEqual(["PUT /kv/once", "GET /kv/once", "GET /kv/once"]);
  for (const { asked } of proxies) expect(asked).toContain("GET /kv/once");
});

test("health checks every listed node", async () => {
  const args = ["health", "--timeout", "1h", "--node", `${DEAD},${node.url}`];
  const [text, json] = await Promise.all([runKvnode(args), runKvnode([...args, "--json"])]);
  expect(text).toMatchObject({ code: 1, stdout: `${node.url} is healthy\n` });
  expect(text.stderr).toContain(`Can't connect to ${DEAD}`);
  expect(Bun.JSONL.parse(json.stdout)).toMatchObject([
    { url: DEAD, error: "unreachable" },
    { url: node.url, status: "ok" },
  ]);
});

test("promote refuses to choose among several nodes", async () => {
  const { code, stderr } = await runKvnode(["promote", "--node", `${DEAD},${node.url}`]);
  expect(code).toBe(2);
  expect(stderr).toContain("Select the node to promote with a single --node URL");
});

test("watch and lock continue at a listed node that they cannot discover", async () => {
  // Two proxies that are up in turn. Without /status, the commands discover no other address.
  let hasSwitched = false;
  const relay = (isUp: () => boolean) =>
    Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      idleTimeout: 0,
      fetch(request) {
        const { pathname, search } = new URL(request.url);
        if (!isUp() || pathname === "/status") return new Response("", { status: 502 });
        const { method, headers, body, signal } = request;
        return fetch(node.url + pathname + search, { method, headers, body, signal }).catch(() => {
          return new Response("", { status: 502 });
        });
      },
    });
  using first = relay(() => !hasSwitched);
  using second = relay(() => hasSwitched);
  const cwd = newDirectory();
  const launch = { cwd, env: { KVNODE_URL: `${first.url.origin},${second.url.origin}` } };
  const watch = startKvnode(["watch", "note"], launch);
  const script = "touch held; until [ -e done ]; do sleep 0.05; done";
  const lock = startKvnode(["lock", "job", "--ttl", "1h", "--", "sh", "-c", script], launch);
  onTestFinished(() => stopAll([watch, lock]));
  await waitUntil(() => watch.stderr().includes("Watching") && existsSync(join(cwd, "held")));
  hasSwitched = true;
  await first.stop(true);
  await runKvnode(["put", "note", "1", "--node", node.url]);
  await waitUntil(() => watch.stdout().includes('"key":"note"'), { what: "the change" });
  writeFileSync(join(cwd, "done"), "");
  expect(await lock.finished).toMatchObject({ code: 0, stderr: "" });
  expect((await fetch(`${node.url}/kv/job`)).status).toBe(404);
});
