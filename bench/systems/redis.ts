/** Redis in memory: one primary and its replicas, without snapshots or an append-only file. */
import { freePorts, HOST } from "../cluster/node-process.ts";
import { Processes } from "../cluster/processes.ts";
import { runLoad } from "../load/run-load.ts";
import { type Deployment, type DeployOptions, fromProcesses, localTarget } from "./deployment.ts";

/** Resolves when every replica acknowledges writes. */
export async function startRedis(options: DeployOptions): Promise<Deployment> {
  const { directory, followers } = options;
  const ports = freePorts(followers + 1);
  const targets = ports.map(localTarget);
  await using onError = new AsyncDisposableStack();
  const processes = onError.use(new Processes(options.logDirectory));
  for (const [index, port] of ports.entries()) {
    processes.start(`redis${index}`, [
      ...["redis-server", "--bind", HOST, "--port", String(port), "--dir", directory],
      ...["--save", "", "--appendonly", "no", "--dbfilename", `${port}.rdb`],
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
    description: `Redis ${version} in memory, replicas: ${followers}, WAIT ${options.quorum}`,
    onBun: false,
    // Replicas reject writes, so the follower workloads go to the primary.
    async connect({ quorum = options.quorum }) {
      return { protocol: { name: "redis", replicas: quorum }, targets };
    },
  };
}
