/** Nodes with JSON logs and quick timers, which are killed after each test. */
import { afterEach } from "bun:test";
import { FAST_ROOT, temporaryDirectories } from "../runner/temporary-directory.ts";
import type { GroupNode } from "./kvnode-process.ts";
import { type Env, memberSettings, Nodes, type Three } from "./nodes.ts";

/** The four kinds of deployment, for `test.each`. */
export const DEPLOYMENTS = [
  ["group", "memory"],
  ["group", "disk"],
  ["cluster", "memory"],
  ["cluster", "disk"],
] as const;

export type Deployment = (typeof DEPLOYMENTS)[number];

const CLUSTER = { PARTITIONS: "4", HEARTBEAT_INTERVAL: "250ms", HEARTBEAT_TIMEOUT: "2s" };

/** Call it at the top of a test file. `commandOf` may choose another program for a node. */
export function processFleet(commandOf?: (env: Env) => readonly string[] | undefined) {
  const newDirectory = temporaryDirectories(FAST_ROOT);
  const nodes = new Nodes();
  afterEach(() => nodes[Symbol.asyncDispose]());

  function start(env: Env, command = commandOf?.(env)): GroupNode {
    return nodes.start({ LOG_FORMAT: "json", ...env }, command);
  }

  /**
   * Three nodes that hold the same data. Resolves when all are ready. The first node of a group is
   * its leader. `shared` is for the controller of a cluster and its workers.
   */
  async function startThree(
    [kind, storage]: Deployment,
    env: Env | ((index: number) => Env) = {},
    shared: Env = {},
  ): Promise<Three> {
    const places: Env[] =
      kind === "group"
        ? memberSettings(3).map((place) => ({ ...place, FAILOVER_TIMEOUT: "2s" }))
        : Array(3).fill(startController(shared));
    const three = places.map((place, index) => {
      const disk: Env = storage === "disk" ? { DATA_DIR: newDirectory() } : {};
      const own = typeof env === "function" ? env(index) : env;
      return start({ ...place, NODE_ID: `node${index + 1}`, ...disk, ...own });
    }) as Three;
    await nodes.ready(...three);
    const url = three[0].env.CONTROLLER;
    if (url !== undefined) await nodes.placed({ url });
    return three;
  }

  /** Returns the settings of its workers. */
  function startController(env: Env = {}): Env {
    const shared = { ...CLUSTER, ...env };
    const own = { ROLE: "controller", NODE_ID: "controller", CHECK_INTERVAL: "100ms" };
    const { url } = start({ ...shared, ...own, DATA_DIR: newDirectory() });
    return { ...shared, ROLE: "worker", CONTROLLER: url };
  }

  return { nodes, start, startThree, startController, newDirectory };
}
