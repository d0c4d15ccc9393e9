/** Redis: one primary and its replicas, without snapshots. */
import { freePorts, HOST } from "../cluster/node-process.ts";
import { Processes } from "../cluster/processes.ts";
import { runLoad } from "../load/run-load.ts";
import { type Deployment, type DeployOptions, fromProcesses, localTarget } from "./deployment.ts";

/** Resolves when every replica acknowledges writes. */
export async function startRedis(options: DeployOptions, onDisk = false): Promise<Deployment> {
  const { directory, followers } = options;
  const ports = freePorts(followers + 1);
  const targets = ports.map(localTarget);
  await using onError = new AsyncDisposableStack();
  const processes = onError.use(new Processes(options.logDirectory));
  for (const [index, port] of ports.entries()) {
    processes.start(`redis${index}`, [
      ...["redis-server", "--bind", HOST, "--port", String(port), "--dir", directory],
      ...["--save", "", "--dbfilename", `${port}.rdb`, "--appendfilename", `${port}.aof`],
      ...["--appendonly", onDisk ? "yes" : "no", "--appendfsync", "always"],
      // Large values would otherwise cause log rewrites and disconnect a lagging replica.
      ...["--auto-aof-rewrite-percentage", "0", "--client-output-buffer-limit", "replica 0 0 0"],
      // By default, the first synchronization starts after five seconds.
      ...["--repl-diskless-sync", "yes", "--repl-diskless-sync-delay", "0"],
      ...(index === 0 ? [] : ["--replicaof", HOST, String(ports[0])]),
    ]);
  }
  await processes.until("Redis and its replicas to start", async () => {
    const protocol = { name: "redis", replicas: followers, waitMs: 100 } as const;
    const workload = { keys: 1, valueBytes: 1, prefix: "ready", fill: true };
    return (await runLoad({ protocol, targets, clients: 1, seconds: 1, workload })).served === 1;
  });
  const version = /v=(\S+)/.exec(await Bun.$`redis-server --version`.text())?.[1];
  onError.move();
  return {
    ...fromProcesses(processes),
    description:
      `Redis ${version} ${onDisk ? "with appendfsync always" : "in memory"}, ` +
      `replicas: ${followers}, WAIT ${options.quorum}`,
    onBun: false,
    // Replicas reject writes and may be stale, so the follower workloads go to the primary.
    async connect({ quorum = options.quorum, valueBytes }) {
      return { protocol: { name: "redis", replicas: quorum, valueBytes }, targets };
    },
  };
}
