/**
 * Tests deploy/compose/etcd.yml as a user runs it, with real ports and signals. Only `npm run
 * test:compose` runs it, and it is skipped without Docker.
 */

import { describe, expect, test } from "bun:test";
import type { ControllerStatus } from "#core/contracts/api/status.ts";
import { writeEveryPartition } from "../support/checks/write-every-partition.ts";
import { call } from "../support/http/call.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { expectExitCodeZero, MINUTES, untilHealthy, useStack } from "./docker.ts";

const ETCD = ["etcd1", "etcd2", "etcd3"];
const CONTROLLERS = ["controller1", "controller2"];
const WORKERS = ["worker1", "worker2", "worker3", "worker4"];
const PARTITIONS = 64;
/** How soon every partition must accept writes after a controller and a worker have failed. */
const FAILOVER_MS_MAX = 20_000;

const onCluster = await useStack({
  file: "deploy/compose/etcd.yml",
  project: "kvnode-etcd-test",
  namesContainers: false,
});

function urlOf(node: string): string {
  return `http://127.0.0.1:${CONTROLLERS.includes(node) ? 810 : 800}${node.at(-1)}`;
}

async function containersOf(services: readonly string[]): Promise<readonly string[]> {
  return (await onCluster("ps", "--all", "--quiet", ...services)).split("\n");
}

/** Waits until this controller reports that these workers are up and every partition is ok. */
function untilSettled(controller: string, up = WORKERS): Promise<ControllerStatus> {
  const settled = async () => {
    const answer = await call("GET", `${urlOf(controller)}/status`);
    if (answer.status !== 200) throw new Error(answer.body.message);
    const status: ControllerStatus = answer.body;
    const running = status.workers.filter((worker) => worker.status === "up");
    const ok = status.partitions.filter(({ state }) => state === "ok");
    return running.length === up.length && ok.length === PARTITIONS ? status : undefined;
  };
  const what = `${up.length} workers`;
  return waitUntil(settled, { what, timeoutMs: 2 * MINUTES, intervalMs: 250 });
}

function write(value: string): Promise<readonly string[]> {
  const options = { partitions: PARTITIONS, value, timeoutMs: FAILOVER_MS_MAX };
  return writeEveryPartition(urlOf("worker1"), options);
}

async function expectStored(worker: string, keys: readonly string[], value: string) {
  for (const key of keys) {
    expect((await call("GET", `${urlOf(worker)}/kv/${key}`)).body).toMatchObject({ key, value });
  }
}

describe("etcd, two controllers and four workers as containers", () => {
  test(
    "become healthy, and both controllers name the same leader",
    async () => {
      const [one, other] = await Promise.all(CONTROLLERS.map((each) => untilSettled(each)));
      expect(CONTROLLERS).toContain(one?.election?.leader?.id ?? "");
      expect(other?.election?.leader).toEqual(one?.election?.leader);
      await untilHealthy(await containersOf([...ETCD, ...CONTROLLERS, ...WORKERS]));
    },
    3 * MINUTES,
  );

  test(
    "accept writes again after the leading controller and a worker are killed",
    async () => {
      const leader = (await untilSettled("controller1")).election?.leader?.id ?? "";
      const standby = CONTROLLERS.find((each) => each !== leader) ?? "";
      await onCluster("kill", leader, "worker2");
      const keys = await write("without worker2");
      const { election } = await untilSettled(standby, ["worker1", "worker3", "worker4"]);
      expect(election?.leader?.id).toBe(standby);
      await onCluster("start", leader, "worker2");
      await untilSettled(leader);
      await expectStored("worker2", keys, "without worker2");
    },
    4 * MINUTES,
  );

  test(
    "keep accepting writes while etcd is down",
    async () => {
      await onCluster("kill", ...ETCD);
      for (const controller of CONTROLLERS) {
        const isUnready = async () => (await fetch(`${urlOf(controller)}/ready`)).status === 503;
        await waitUntil(isUnready, { what: `${controller} to notice`, timeoutMs: 30_000 });
      }
      await expectStored("worker3", await write("without etcd"), "without etcd");
      await onCluster("start", ...ETCD);
      await untilSettled("controller1");
    },
    3 * MINUTES,
  );

  test(
    "exit with code 0 on SIGTERM, and keep their data when all containers are replaced",
    async () => {
      const keys = await write("before down");
      const { mapVersion } = await untilSettled("controller1");
      await onCluster("stop");
      await expectExitCodeZero(await containersOf([...CONTROLLERS, ...WORKERS]));
      await onCluster("down");
      await onCluster("up", "--detach");
      expect((await untilSettled("controller2")).mapVersion).toBeGreaterThanOrEqual(mapVersion);
      await expectStored("worker4", keys, "before down");
    },
    4 * MINUTES,
  );
});
