/** Three real nodes that hold the same data: a group, or the workers of a partitioned cluster. */
import { afterEach } from "bun:test";
import { untilFormed } from "../http/until-answer.ts";
import { FAST_ROOT, temporaryDirectories } from "../runner/temporary-directory.ts";
import { freePort, freePorts } from "./free-port.ts";
import { type GroupNode, startNode, stopAll, waitUntilReady } from "./kvnode-process.ts";

export type Env = Readonly<Record<string, string>>;
export type Three = [GroupNode, GroupNode, GroupNode];

/** The four kinds of deployment, for `test.each`. */
export const DEPLOYMENTS = [
  ["group", "memory"],
  ["group", "disk"],
  ["cluster", "memory"],
  ["cluster", "disk"],
] as const;

export type Deployment = (typeof DEPLOYMENTS)[number];

const COMMON = { HOST: "127.0.0.1", LOG_FORMAT: "json" };
const CLUSTER = { PARTITIONS: "4", HEARTBEAT_INTERVAL: "250ms", HEARTBEAT_TIMEOUT: "2s" };

/** Call it at the top of a test file. Its processes are killed after each test. */
export function processFleet() {
  const newDirectory = temporaryDirectories(FAST_ROOT);
  const running: GroupNode[] = [];
  afterEach(() => stopAll(running.splice(0), "SIGKILL"));

  function start(env: Env, command?: readonly string[]): GroupNode {
    const node = startNode({ ...COMMON, ...env }, command);
    running.push(node);
    return node;
  }

  /** Resolves when all three are ready. The first node of a group is its leader. */
  async function startThree([kind, storage]: Deployment, env: Env = {}): Promise<Three> {
    const ports = freePorts(3);
    const shared = kind === "group" ? groupOf(ports) : startController();
    const nodes = ports.map((port, index) => {
      const place = { NODE_ID: `node${index + 1}`, PORT: String(port) };
      const disk: Env = storage === "disk" ? { DATA_DIR: newDirectory() } : {};
      return start({ ...shared, ...place, ...disk, ...env });
    });
    await Promise.all(nodes.map(waitUntilReady));
    if (shared.CONTROLLER !== undefined) await untilFormed(shared.CONTROLLER);
    return nodes as Three;
  }

  /** Returns the settings of its workers. */
  function startController(env: Env = {}): Env {
    const shared = { ...CLUSTER, ...env };
    const { url } = start({
      ...shared,
      ROLE: "controller",
      NODE_ID: "controller",
      CHECK_INTERVAL: "100ms",
      PORT: String(freePort()),
      DATA_DIR: newDirectory(),
    });
    return { ...shared, ROLE: "worker", CONTROLLER: url };
  }

  return { start, startThree, startController, newDirectory };
}

function groupOf(ports: readonly number[]): Env {
  return { MEMBERS: ports.map((port) => `127.0.0.1:${port}`).join(), FAILOVER_TIMEOUT: "2s" };
}
