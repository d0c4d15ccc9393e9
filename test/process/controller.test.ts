/** ROLE=controller as an operator sees it: kill -9, changed settings and a directory in use. */
import { describe, expect, test } from "bun:test";
import { truncateSync } from "node:fs";
import { join } from "node:path";
import { expectExit } from "../support/checks/expect-outcome.ts";
import { call } from "../support/http/call.ts";
import { untilStatus } from "../support/http/until-answer.ts";
import { beat } from "../support/in-process/http-controller.ts";
import { freePort } from "../support/processes/free-port.ts";
import { runKvnode, startNode } from "../support/processes/kvnode-process.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { ScriptedWorker, SETTINGS } from "../support/stand-ins/scripted-worker.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const ONE_LINE = /^kvnode: [^\n]+\.\n$/;

async function startIn(directory: string, env: Record<string, string> = {}) {
  const started = startNode({
    ROLE: "controller",
    HOST: "127.0.0.1",
    PORT: String(freePort()),
    DATA_DIR: directory,
    LOG_FORMAT: "json",
    HEARTBEAT_INTERVAL: "50ms",
    HEARTBEAT_TIMEOUT: "500ms",
    CHECK_INTERVAL: "50ms",
    ...env,
  });
  await untilStatus(200, "GET", `${started.url}/health`);
  return started;
}

function refusalIn(directory: string, env: Record<string, string> = {}) {
  const args = ["serve", "--role", "controller", "--port", String(freePort())];
  return runKvnode([...args, "--data-dir", directory], { env });
}

/** Sends heartbeats for the workers until all partitions are placed. */
async function place(url: string, workers: readonly ScriptedWorker[]): Promise<void> {
  await waitUntil(
    async () => {
      await beat(url, workers);
      const { partitions } = (await call("GET", `${url}/map`)).body;
      return partitions.every(({ state }: { state: string }) => state === "ok");
    },
    { what: "the partitions to be placed" },
  );
}

describe("a controller", () => {
  test("restarts after SIGKILL with the same cluster, map and generations", async () => {
    const directory = newDirectory();
    const workers = ["w1", "w2", "w3"].map((id) => new ScriptedWorker(id));
    const first = await startIn(directory);
    await place(first.url, workers);
    const { cluster } = (await call("GET", `${first.url}/status`)).body;
    const map = (await call("GET", `${first.url}/map`)).body;
    await first.stop("SIGKILL");
    const second = await startIn(directory);
    const status = (await call("GET", `${second.url}/status`)).body;
    expect(status.cluster).toEqual(cluster);
    expect(status.mapVersion).toBe(map.mapVersion);
    await place(second.url, workers);
    expect((await call("GET", `${second.url}/map`)).body).toEqual(map);
    const { code, stdout } = await second.stop();
    expect(code).toBe(0);
    expect(stdout).toContain("node.stopped");
  });

  test("refuses to start with changed settings, a directory in use or a damaged file", async () => {
    const directory = newDirectory();
    const first = await startIn(directory);
    await beat(first.url, [new ScriptedWorker("w1")]);
    const twice = await refusalIn(directory);
    expectExit(twice, 2, ONE_LINE, `is in use by the node controller (process ${first.pid})`);
    await first.stop();
    for (const [env, expectedMessage] of [
      [{ PARTITIONS: "9" }, `PARTITIONS="9" is not allowed: this cluster was created with 8`],
      [{ REPLICAS: "4" }, `REPLICAS="4" is not allowed: this cluster was created with 3`],
      [{ WRITE_QUORUM: "3" }, `WRITE_QUORUM="3" is not allowed: this cluster was created with 2`],
    ] as const) {
      expectExit(await refusalIn(directory, env), 2, ONE_LINE, expectedMessage);
    }
    const same = { PARTITIONS: String(SETTINGS.partitions), REPLICAS: "3", WRITE_QUORUM: "2" };
    const again = await startIn(directory, same);
    await again.stop();
    truncateSync(join(directory, "kvnode.db"), 4_096);
    const damaged = await refusalIn(directory);
    expectExit(damaged, 2, ONE_LINE, "restore the latest copy of its directory");
  });
});
