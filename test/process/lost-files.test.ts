/** Removes the directories of running nodes, and follows their advice word by word. */
import { expect, test } from "bun:test";
import { readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expectExit } from "../support/checks/expect-outcome.ts";
import { call } from "../support/http/call.ts";
import { untilFormed } from "../support/http/until-answer.ts";
import { start } from "../support/processes/beside-files.ts";
import { type GroupNode, stopAll, waitUntilReady } from "../support/processes/kvnode-process.ts";
import { type Env, logged, memberSettings } from "../support/processes/nodes.ts";
import { processFleet } from "../support/processes/process-fleet.ts";
import { runShell } from "../support/processes/shell.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const fleet = processFleet();
const { newDirectory } = fleet;
const put = ({ url }: GroupNode, key: string) => call("PUT", `${url}/kv/${key}`, { value: "kept" });
const read = async ({ url }: GroupNode, key: string) =>
  (await call("GET", `${url}/kv/${key}?level=linearizable`)).body.value;

function startIn(env: Env = {}): GroupNode {
  return fleet.start({ DATA_DIR: join(newDirectory(), "data"), ...env });
}

function remove({ env }: GroupNode, name = ""): void {
  rmSync(join(`${env.DATA_DIR}`, name), { recursive: true });
}

/** Waits until /ready reports the loss, and returns its advice. */
function adviceOf({ url }: GroupNode): Promise<string> {
  return waitUntil(async () => {
    const { status, body } = await call("GET", `${url}/ready`);
    return status === 503 && body.error === "storage_failed" ? body.message : undefined;
  });
}

/** Follows the advice up to the new start. `restore` runs its last command. */
async function follow(node: GroupNode) {
  const advice = await adviceOf(node);
  const [backup = "false", restore = "false"] = advice.match(/(?<=run `)[^`]+/g) ?? [];
  const cwd = newDirectory();
  expectExit(await runShell(backup, { cwd }), 0);
  expectExit(await node.stop(), 0);
  const directory = /move any files that are left in (\S+) elsewhere/.exec(advice)?.[1];
  expect(directory).toBe(`${node.env.DATA_DIR}`);
  expectExit(await runShell(`[ ! -d ${directory} ] || mv ${directory}/* .`, { cwd }), 0);
  return { node: fleet.start(node.env), restore: () => runShell(restore, { cwd }) };
}

test("a single node refuses writes, and has all of its data after the advice", async () => {
  const first = startIn();
  await waitUntilReady(first);
  await put(first, "a");
  remove(first);
  const advice = await adviceOf(first);
  expect(await put(first, "b")).toMatchObject({ status: 503, body: { message: advice } });
  expect(logged(first, "storage.files_lost")).toMatchObject([{ reason: advice }]);
  const { node, restore } = await follow(first);
  await waitUntilReady(node);
  expectExit(await restore(), 0);
  expect(await read(node, "a")).toBe("kept");
  await node.stop();
});

test("a group survives the loss at its leader, and then at all members at once", async () => {
  const timeouts = { FAILOVER_TIMEOUT: "1s", REPLICATION_TIMEOUT: "1s" };
  const nodes = memberSettings(3).map((place) => startIn({ ...timeouts, ...place }));
  await fleet.nodes.ready(...nodes);
  const roles = await Promise.all(nodes.map(({ url }) => call("GET", `${url}/status`)));
  const at = roles.findIndex(({ body }) => body.role === "leader");
  const [leader, other] = [nodes[at]!, nodes[(at + 1) % 3]!];
  await put(leader, "a");
  remove(leader, "kvnode.db");
  await adviceOf(leader);
  await waitUntil(async () => (await put(other, "b")).status === 200);
  nodes[at] = (await follow(leader)).node;
  await fleet.nodes.ready(...nodes);

  for (const node of nodes) remove(node);
  await Promise.all(nodes.map(adviceOf));
  const restarted = await Promise.all(nodes.map(follow));
  await Promise.all(restarted.map(({ node }) => waitUntilReady(node)));
  const { node, restore } = restarted[(at + 1) % 3]!;
  expectExit(await restore(), 0);
  expect([await read(node, "a"), await read(node, "b")]).toEqual(["kept", "kept"]);
  await stopAll(restarted.map((it) => it.node));
});

test("a worker is rebuilt, and a controller continues once its files are back", async () => {
  const liveness = { HEARTBEAT_INTERVAL: "100ms", HEARTBEAT_TIMEOUT: "1s" };
  const controller = startIn({ ...liveness, ROLE: "controller" });
  const shared = { ROLE: "worker", CONTROLLER: controller.url, REPLICAS: "3", PARTITIONS: "4" };
  const startWorker = (NODE_ID: string) => startIn({ ...shared, ...liveness, NODE_ID });
  const [first, ...others] = ["w1", "w2", "w3"].map(startWorker) as [GroupNode, ...GroupNode[]];
  await fleet.nodes.ready(controller, first, ...others);
  await untilFormed(controller.url);
  expect((await put(first, "a")).status).toBe(200);
  remove(first);
  const { node } = await follow(first);
  await waitUntilReady(node);
  await waitUntil(async () => (await read(node, "a")) === "kept");

  const directory = `${controller.env.DATA_DIR}`;
  renameSync(directory, `${directory}.away`);
  expect(await adviceOf(controller)).toContain("If you only moved files, move them back.");
  renameSync(`${directory}.away`, directory);
  await waitUntilReady(controller);
});

test("a member, a worker and a controller save their data at a stop", async () => {
  const follower = startIn({ ROLE: "follower" });
  const members = [startIn({ FOLLOWERS: follower.url, WRITE_QUORUM: "1" }), follower];
  const liveness = { HEARTBEAT_INTERVAL: "100ms", HEARTBEAT_TIMEOUT: "1s" };
  const controller = startIn({ ...liveness, ROLE: "controller" });
  const joining = { ROLE: "worker", CONTROLLER: controller.url, REPLICAS: "1", PARTITIONS: "4" };
  const worker = startIn({ ...joining, ...liveness, NODE_ID: "w" });
  await fleet.nodes.ready(...members, controller, worker);
  await untilFormed(controller.url);
  for (const node of [members[0]!, worker]) {
    for (const key of "abcdef") await waitUntil(async () => (await put(node, key)).status === 200);
  }
  async function rescue(node: GroupNode) {
    remove(node);
    expectExit(await node.stop(), 0);
    return logged(node, "storage.rescued")[0] as { file: string; reason: string };
  }

  const { reason } = await rescue(controller);
  expectExit(await runShell(/run `([^`]+)`/.exec(reason)?.[1] ?? "false"), 0);
  const next = fleet.start(controller.env);
  await waitUntilReady(next);
  expectExit(await runShell(`kvnode check --wait 20s --node ${next.url}`), 0);
  expect(logged(next, "storage.rescue_found")).toHaveLength(1);

  for (const { file, reason } of await Promise.all([...members, worker].map(rescue))) {
    // The file may be in the very directory that the operator is about to empty.
    expect(reason).toContain("Copy it to a safe place");
    const { stdout } = await runShell(`kvnode restore --verify --json ${file}`);
    expect(JSON.parse(stdout)).toMatchObject({ entries: 6 });
  }
  await next.stop();
});

test("after SAVE, a single redis-server has its data even if it is killed", async () => {
  const directory = newDirectory();
  const flags = ["--appendonly", "yes"];
  await using first = await start(directory, flags);
  await first.ask("SET a kept");
  for (const name of readdirSync(directory)) rmSync(join(directory, name), { recursive: true });
  await first.untilPrinted("first run SAVE. Once that has succeeded, restart kvnode");
  expect(await first.ask("SAVE")).toBe("OK");
  await first.stop("SIGKILL");
  await using next = await start(directory, flags);
  expect([await next.ask("GET a"), await next.ask("SET b 1")]).toEqual(["kept", "OK"]);
});
