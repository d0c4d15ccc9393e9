/** A partitioned cluster on disk, whose nodes are named `controller`, `worker1` and so on. */
import { freePorts } from "../support/processes/free-port.ts";
import { addressesOf, type Env, type Nodes } from "../support/processes/nodes.ts";

/** Short timers, so that a failure is detected within two seconds. */
const FAST = { HEARTBEAT_INTERVAL: "250ms", HEARTBEAT_TIMEOUT: "1500ms", CHECK_INTERVAL: "100ms" };

/** Starts four workers and their controller. Resolves to that when all partitions are placed. */
export async function startCluster(nodes: Nodes, partitions: number) {
  const start = (ROLE: string, NODE_ID: string, env: Env) =>
    nodes.start({ ...FAST, ROLE, NODE_ID, DATA_DIR: nodes.newDirectory(), ...env });
  const ports = freePorts(4);
  const shape = { PARTITIONS: `${partitions}`, WORKERS: addressesOf(ports) };
  const controller = start("controller", "controller", shape);
  for (const [index, port] of ports.entries()) {
    start("worker", `worker${index + 1}`, { PORT: `${port}`, CONTROLLER: controller.url });
  }
  await nodes.placed(controller, { timeoutMs: 20_000 });
  return controller;
}
