/** The errors that an operator sees after misconfiguring a node of a partitioned cluster. */

import { describe, expect, test } from "bun:test";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { expectExit } from "../support/checks/expect-outcome.ts";
import { call } from "../support/http/call.ts";
import { untilBody, untilFormed } from "../support/http/until-answer.ts";
import { freePort } from "../support/processes/free-port.ts";
import {
  type GroupNode,
  runKvnode,
  startNode,
  stopAll,
  waitUntilReady,
} from "../support/processes/kvnode-process.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const ONE_LINE = /^kvnode: [^\n]+\.\n$/;
const LIVENESS = { HEARTBEAT_INTERVAL: "100ms", HEARTBEAT_TIMEOUT: "1s", LOG_FORMAT: "json" };

function startController(directory: string, env: Readonly<Record<string, string>> = {}) {
  const own = { ROLE: "controller", NODE_ID: "controller", CHECK_INTERVAL: "100ms" };
  const place = { HOST: "127.0.0.1", PORT: String(freePort()), DATA_DIR: directory };
  return startNode({ ...own, ...place, ...LIVENESS, ...env });
}

function workerEnv(id: string, controller: GroupNode, directory: string) {
  return {
    ROLE: "worker",
    NODE_ID: id,
    CONTROLLER: controller.url,
    DATA_DIR: directory,
    HOST: "127.0.0.1",
    PORT: String(freePort()),
    REPLICAS: "2",
    PARTITIONS: "8",
    ...LIVENESS,
  };
}

/** Starts two workers, with two replicas of each partition. */
async function startTwo() {
  const root = newDirectory();
  const controller = startController(join(root, "controller"));
  const workers = ["w1", "w2"].map((id) => startNode(workerEnv(id, controller, join(root, id))));
  await Promise.all([controller, ...workers].map(waitUntilReady));
  await untilFormed(controller.url);
  return { root, controller, workers: workers as [GroupNode, GroupNode] };
}

/** Returns the controller's reason for refusing this worker, as the worker reports it. */
async function refusalOf(worker: GroupNode): Promise<string> {
  const status = await untilBody(`${worker.url}/status`, (it) => it.controllerState === "refused");
  return status.controllerReason;
}

describe("a running cluster", () => {
  test("protects its settings, node IDs and data from misconfigured nodes", async () => {
    const { root, controller, workers } = await startTwo();
    const [first, second] = workers;
    expect((await call("PUT", `${first.url}/kv/a`, { value: 1 })).status).toBe(200);

    // An ID that is in use is refused by name, and the worker that has it is unaffected.
    const taken = startNode(workerEnv("w1", controller, join(root, "another")));
    const reason = await refusalOf(taken);
    expect(reason).toContain("w1");
    expect(reason).toContain(first.url);
    const ready = await call("GET", `${taken.url}/ready`);
    expect([ready.status, ready.body.reason]).toEqual([503, reason]);
    const write = await call("PUT", `${taken.url}/kv/a`, { value: 2 });
    expect([write.status, write.body.outcome]).toEqual([503, "refused"]);
    const { refused } = (await call("GET", `${controller.url}/status`)).body;
    expect(refused).toMatchObject([{ id: "w1", address: taken.url, error: "id_taken" }]);
    expect((await call("GET", `${second.url}/kv/a`)).body.value).toBe(1);

    // A worker with a different CLUSTER is refused too.
    const env = { ...workerEnv("w3", controller, join(root, "w3")), CLUSTER: "other" };
    const stranger = startNode(env);
    expect(await refusalOf(stranger)).toContain("other");
    expect(await stopAll([taken, stranger])).toMatchObject([{ code: 0 }, { code: 0 }]);

    // A worker does not start if PARTITIONS differs from the value in its directory.
    expect((await second.stop()).code).toBe(0);
    const changed = await runKvnode(["serve"], { env: { ...second.env, PARTITIONS: "16" } });
    expectExit(changed, 2, ONE_LINE, "PARTITIONS", "16", "8");
    expect(changed.stdout).toBe("");

    // A controller that lost its directory counts as another cluster, so workers keep their data.
    await controller.stop("SIGKILL");
    rmSync(join(root, "controller"), { recursive: true });
    const blank = startNode(controller.env);
    const back = startNode(second.env);
    const advice = await refusalOf(back);
    expect(advice).toContain("start the controller with the DATA_DIR of");
    expect(advice).toContain("Keep the data on w2");
    expect(advice).not.toMatch(/empty|delete|remove/);
    const status = await runKvnode(["status", "--node", blank.url]);
    expect(status.stdout).toContain(`w2 was rejected: ${advice}`);
    await untilBody(`${back.url}/kv/a?level=local`, ({ value }) => value === 1);
    await stopAll([first, back, blank], "SIGKILL");
  });
});

test("a worker of another cluster at a worker's address gets none of its requests", async () => {
  const root = newDirectory();
  const shape = { REPLICAS: "1", WRITE_QUORUM: "1", REPLICATION_TIMEOUT: "1s" };
  // The first cluster must keep its lost worker in the map.
  const patient = { HEARTBEAT_TIMEOUT: "60s" };
  const ports = [freePort(), freePort()];
  const listed = { WORKERS: ports.map((port) => `127.0.0.1:${port}`).join() };
  const ours = startController(join(root, "ours"), { ...patient, ...listed });
  const theirs = startController(join(root, "theirs"));
  const lostEnv = { ...workerEnv("w2", ours, join(root, "w2")), ...shape, PORT: String(ports[1]) };
  const asked = startNode({
    ...workerEnv("w1", ours, join(root, "w1")),
    ...shape,
    PORT: String(ports[0]),
  });
  const lost = startNode(lostEnv);
  await Promise.all([asked, lost].map(waitUntilReady));
  await untilFormed(ours.url);
  await untilBody(`${asked.url}/status`, ({ upgraded }) => upgraded);
  let key = "";
  const writesAtLost = async () => {
    key += "k";
    return (await call("PUT", `${asked.url}/kv/${key}`, { value: "ours" })).body.node === "w2";
  };
  await waitUntil(writesAtLost, { what: "a key of w2" });
  lost.kill("SIGKILL");
  await lost.finished;

  const stranger = startNode({ ...lostEnv, CONTROLLER: theirs.url, DATA_DIR: join(root, "other") });
  await waitUntilReady(stranger);
  const writesThere = async () =>
    (await call("PUT", `${stranger.url}/kv/${key}`, { value: "theirs" })).status === 200;
  await waitUntil(writesThere, { what: "the other cluster" });
  const [read, write, list, deletePrefix] = await Promise.all(
    [
      call("GET", `${asked.url}/kv/${key}`),
      call("PUT", `${asked.url}/kv/${key}`, { value: "misdirected" }),
      call("GET", `${asked.url}/kv`),
      call("DELETE", `${asked.url}/kv?prefix=k`),
    ].map(async (answer) => (await answer).body.error),
  );
  const refused = "recovering";
  expect({ read, write, list, deletePrefix }).toEqual({
    read: refused,
    write: refused,
    list: refused,
    deletePrefix: refused,
  });
  expect((await call("GET", `${stranger.url}/kv/${key}`)).body.value).toBe("theirs");
  await untilBody(`${asked.url}/status`, (it) => JSON.stringify(it).includes("another cluster"));
  await stopAll([stranger, theirs]);

  const renamed = await runKvnode(["serve"], { env: { ...lostEnv, NODE_ID: "w3" } });
  expect(renamed).toMatchObject({ code: 2, stderr: expect.stringContaining('the worker "w2"') });
  const back = startNode(lostEnv);
  await untilBody(`${asked.url}/kv/${key}`, ({ value }) => value === "ours");
  await stopAll([asked, back, ours]);
});
