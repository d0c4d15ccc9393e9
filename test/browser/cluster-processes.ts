/** A partitioned cluster of separate processes, which can be killed and restarted one by one. */

import { restartable } from "../support/faults/fault-server.ts";
import { freePorts } from "../support/processes/free-port.ts";
import { startNode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

/** Short timers, so that a failure is detected within two seconds. */
const FAST = {
  HEARTBEAT_INTERVAL: "250ms",
  HEARTBEAT_TIMEOUT: "1500ms",
  CHECK_INTERVAL: "100ms",
};

/** Starts the controller at `url` and its workers. Resolves when all partitions are placed. */
export async function startCluster(options: {
  readonly workers: number;
  readonly partitions: number;
  readonly makeDirectory: () => string;
}) {
  const { workers, partitions, makeDirectory } = options;
  const [port = 0, ...workerPorts] = freePorts(workers + 1);
  const url = `http://127.0.0.1:${port}`;
  const addresses = workerPorts.map((each) => `http://127.0.0.1:${each}`);
  const common = { HOST: "127.0.0.1", LOG_FORMAT: "json", ...FAST };
  const start = (env: Readonly<Record<string, string>>) =>
    startNode({ ...common, ...env, DATA_DIR: makeDirectory() });
  const controller = start({
    ROLE: "controller",
    NODE_ID: "controller",
    PORT: String(port),
    PARTITIONS: String(partitions),
    WORKERS: addresses.join(","),
  });
  const started = workerPorts.map((each, index) =>
    start({ ROLE: "worker", NODE_ID: `worker${index + 1}`, PORT: String(each), CONTROLLER: url }),
  );
  const nodes = restartable([controller, ...started]);
  /** Resolves when every partition has all its replicas. */
  const allWell = () =>
    waitUntil(() => isWell(url), { what: "all partitions to be ok", timeoutMs: 20_000 });
  await allWell();
  return { ...nodes, url, allWell, stop: () => nodes.stop("SIGKILL") };
}

async function isWell(url: string): Promise<boolean> {
  const { partitions } = (await (await fetch(`${url}/status`)).json()) as {
    partitions: readonly { readonly state: string }[];
  };
  return partitions.length > 0 && partitions.every(({ state }) => state === "ok");
}
