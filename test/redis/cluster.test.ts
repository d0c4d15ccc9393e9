/** The commands that start one node or a cluster in place of Redis. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { orNextPorts } from "#tools/cli/commands/status.ts";
import { NodeClient } from "#tools/cli/nodes/node-client.ts";
import { planAutoFailover, planGroup, planPartitioned } from "#tools/lab/cluster/plan.ts";
import { refuseTakenPorts } from "#tools/lab/cluster/ports.ts";
import { freePort, freePorts } from "../support/processes/free-port.ts";
import { runKvnode, startKvnode } from "../support/processes/kvnode-process.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { Wire } from "./wire.ts";

const host = "127.0.0.1";
const directory = temporaryDirectories();

function plannedPorts(flags: Record<string, string>) {
  const options = { host, port: 5000, flags, environment: { REDIS_PORT: "7000" } };
  const kinds = [
    planGroup(options, 1),
    planPartitioned(options, 2, "c"),
    planAutoFailover(options),
  ];
  return kinds.map(({ nodes }) => nodes.map((node) => node.env.REDIS_PORT ?? "-").join(" "));
}

test("every kind of cluster numbers ports up from the flag, and ignores the environment", () => {
  expect(plannedPorts({ REDIS_PORT: "11" })).toEqual(["11 12", "- 11 12", "13 12 11 14 15 16"]);
  expect(plannedPorts({})).toEqual(["- -", "- - -", "- - - - - -"]);
});

test("with a Redis port, the nodes have no simulated delay unless it is asked for", () => {
  const given = [{}, { REDIS_PORT: "11" }, { REDIS_PORT: "11", MAX_DELAY: "5ms" }];
  for (const plan of [planGroup, planAutoFailover]) {
    const plans = given.map((flags) => plan({ host, port: 5000, flags, environment: {} }, 2));
    expect(plans.map(({ settings }) => settings.maxDelayMs)).toEqual([1, 0, 5]);
  }
});

test("ports that overlap, are in use or are out of range are rejected", () => {
  using taken = Bun.listen({ hostname: host, port: freePort(), socket: { data() {} } });
  const port = freePort();
  expect(() => refuseTakenPorts([{ port, redisPort: port }], { host, args: [] })).toThrow(
    "further apart",
  );
  expect(() => refuseTakenPorts([{ port, redisPort: taken.port }], { host, args: [] })).toThrow(
    "--redis-port",
  );
  expect(() => plannedPorts({ REDIS_PORT: "65535" })).toThrow("range 1 to 65535");
});

test("the table shows the ports, and the fault page does not use them", async () => {
  const [port, , first = 0, second = 0] = freePorts(5);
  const line = `cluster --followers 1 --port ${port} --redis-port ${first}`;
  const cluster = startKvnode(line.split(" "));
  try {
    await cluster.untilPrinted("Ctrl-C");
    expect(cluster.stdout()).toMatch(new RegExp(`REDIS.*\n.* ${first}.*\n.* ${second}`));
    for (const [index, redisPort] of [first, second].entries()) {
      using wire = new Wire(redisPort);
      expect(await wire.ask("INCR visits")).toBe(`:${index + 1}\r\n`);
    }
  } finally {
    await cluster.stop();
  }
});

test("three nodes print addresses that outlive the leader, and restart as three", async () => {
  const [port, , , , , , first = 0] = freePorts(18);
  const line = `cluster --auto-failover --port ${port} --redis-port ${first} --data-dir data`;
  const cwd = directory();
  for (const [index, size] of [" --followers 2", ""].entries()) {
    const cluster = startKvnode((line + size).split(" "), { cwd });
    await using _ = { [Symbol.asyncDispose]: async () => void (await cluster.stop()) };
    await cluster.untilPrinted("Ctrl-C");
    expect(cluster.stdout()).toContain("1 follower confirms a write");
    expect(cluster.stdout()).toContain(
      `sentinels ${[0, 1, 2].map((n) => `${host}:${first + n}`)}\n`,
    );
    const printed = (pattern: RegExp) => Number(pattern.exec(cluster.stdout())?.[1]);
    const redisPort = printed(/redis:\S+:(\d+)/);
    if (index === 0) expect(redisPort).toBe(first);
    process.kill(printed(/kill -9 (\d+)/), "SIGKILL");
    await cluster.untilPrinted("is now the leader");
    expect(cluster.stdout()).toMatch(/, epoch \d+\): .* \(tried every 20 ms\)/);
    using wire = new Wire(redisPort);
    expect(await wire.ask("INCR visits")).toBe(`:${index + 1}\r\n`);
    const found = await orNextPorts(new NodeClient(`http://${host}:${first + 6}`, 2_000), port);
    expect((await found.status()).node).toStartWith("worker");
  }
});

test("one node prints its URL, keeps a password, and is not mistaken for HTTP", async () => {
  const [port, redisPort = 0] = freePorts(2);
  const launch = { cwd: directory(), env: { TOKENS_FILE: "tokens", HOST: host } };
  const keep = (name: string, stdin: string) =>
    runKvnode(["token", "create", name, "--role=admin", "--password-stdin"], { ...launch, stdin });
  expect(await keep("default", "hunter2\n")).toMatchObject({ code: 0, stdout: "" });
  expect((await keep("twin", "hunter2")).stderr).toContain("default has this password");
  expect((await keep("empty", "\n")).code).toBe(2);
  const node = startKvnode([`--port=${port}`, `--redis-port=${redisPort}`], launch);
  await using _ = { [Symbol.asyncDispose]: async () => void (await node.stop()) };
  await node.untilPrinted(`"redis://${host}:${redisPort}"`);
  using wire = new Wire(redisPort);
  expect(await wire.ask("AUTH hunter2")).toBe("+OK\r\n");
  const put = await runKvnode(["put", "a", "b", `--node=${redisPort}`]);
  expect(put).toMatchObject({ code: 3, stderr: expect.stringContaining("is a Redis port") });
});

test("a node warns of Redis's files only while it is empty", async () => {
  const [port, cwd] = [freePort(), directory()];
  writeFileSync(`${cwd}/dump.rdb`, "REDIS0010");
  for (const isEmpty of [true, false]) {
    const node = startKvnode([`--host=${host}`, `--port=${port}`, `--data-dir=${cwd}`]);
    await using _ = { [Symbol.asyncDispose]: async () => void (await node.stop()) };
    await node.untilPrinted("node.started");
    expect(/kvnode import \S*dump.rdb.*redis-server/.test(node.stdout())).toBe(isEmpty);
    await fetch(`http://${host}:${port}/kv/a?db=3`, { method: "PUT", body: '{"value":1}' });
  }
});

test("an import names its databases, and an export those that it leaves out", async () => {
  const port = freePort();
  const node = startKvnode([`--host=${host}`, `--port=${port}`]);
  await using _ = { [Symbol.asyncDispose]: async () => void (await node.stop()) };
  await node.untilPrinted("node.started");
  const said = async (line: string, stdin = "") =>
    (await runKvnode([...line.split(" "), `--node=${port}`], { stdin })).stderr;
  const lines = '{"key":"a","value":1,"db":10}\n{"key":"a","value":1}';
  expect(await said("import - --db 2", lines)).toContain("The keys go to databases 2 and 10.");
  expect(await said("export --format resp")).toMatch(/Database 2 .* -n 2 .*\nDatabase 10 /);
  expect(await said("export --format csv --db 2")).toMatch(/entry.\nDatabase 10 .*--db 10.\n$/);
});
