/** Real controllers and workers on a real etcd. */
import { call } from "../../support/http/call.ts";
import { untilBody } from "../../support/http/until-answer.ts";
import { freePort } from "../../support/processes/free-port.ts";
import { type GroupNode, waitUntilReady } from "../../support/processes/kvnode-process.ts";
import type { Env } from "../../support/processes/nodes.ts";
import type { processFleet } from "../../support/processes/process-fleet.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";

export const FAST = { HEARTBEAT_INTERVAL: "200ms", HEARTBEAT_TIMEOUT: "2s" };
const FAST_CONTROLLER = { ...FAST, CHECK_INTERVAL: "100ms" };

type Addressed = Pick<GroupNode, "id" | "url">;

export function etcdCluster({ start, newDirectory }: ReturnType<typeof processFleet>) {
  function startController(id: string, env: Env, timers: Env = FAST_CONTROLLER): GroupNode {
    const place = { NODE_ID: id, PORT: String(freePort()), DATA_DIR: newDirectory() };
    return start({ ROLE: "controller", PARTITIONS: "8", ...timers, ...place, ...env });
  }

  /** Resolves when all three are ready. */
  async function startWorkers(controllers: readonly GroupNode[], env: Env = FAST) {
    const CONTROLLER = controllers.map(({ url }) => url).join();
    const workers = ["w1", "w2", "w3"].map((NODE_ID) => {
      return start({ NODE_ID, PORT: String(freePort()), PARTITIONS: "8", CONTROLLER, ...env });
    });
    await untilSettled(controllers[0] as GroupNode);
    await Promise.all(workers.map(waitUntilReady));
    return workers as [GroupNode, GroupNode, GroupNode];
  }

  return { startController, startWorkers };
}

/** Waits until every partition has three members and nothing moves, and returns the status. */
export function untilSettled(controller: Addressed, isLost = (_worker: string) => false) {
  // A lost worker is listed as away for an hour after it was replaced.
  const counts = ({ id, role }: { id: string; role: string }) => role !== "away" || !isLost(id);
  return untilBody(`${controller.url}/status`, ({ partitions = [] }) => {
    const isSettled = (each: { state: string; members: { id: string; role: string }[] }) =>
      each.state === "ok" && each.members.filter(counts).length === 3;
    return partitions.length > 0 && partitions.every(isSettled);
  });
}

export function untilLeading(controller: GroupNode) {
  return untilBody(`${controller.url}/ready`, ({ election }) => election?.leads === true);
}

/** Enough keys to reach each of the eight partitions. */
const KEYS = Array.from({ length: 40 }, (_, index) => `key${index}`);

/** Resolves when every key has been written, retrying as needed. */
export async function writeEverywhere({ url }: GroupNode, value: string): Promise<void> {
  const write = async (key: string) => (await call("PUT", `${url}/kv/${key}`, { value })).status;
  await Promise.all(
    KEYS.map((key) => {
      return waitUntil(async () => (await write(key)) === 200, { what: key, intervalMs: 200 });
    }),
  );
}
