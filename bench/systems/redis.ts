/** Redis: one primary and its replicas. */
import { rm } from "node:fs/promises";
import { Redis } from "ioredis";
import { sum } from "simple-statistics";
import { freePorts, HOST } from "../../test/support/processes/free-port.ts";
import { redisCommand } from "../../test/support/processes/redis-server.ts";
import { residentBytes } from "../cluster/process-use.ts";
import { Processes } from "../cluster/processes.ts";
import { runLoad } from "../load/run-load.ts";
import { BenchError } from "../runner/bench-error.ts";
import type { Recoverable } from "../runner/recovery.ts";
import { type DeployOptions, fromProcesses, localTarget } from "./deployment.ts";

const PROMPT_MS = 20;

export function redisVersion(program = "redis-server"): string {
  return /v=(\S+)/.exec(`${Bun.spawnSync([program, "--version"]).stdout}`)?.[1] ?? "0.0.0";
}

/** Resolves when every replica acknowledges writes. */
export async function startRedis(
  options: DeployOptions & { readonly program?: string },
  onDisk = false,
): Promise<Recoverable> {
  const { directory, followers, program = "redis-server" } = options;
  const ports = freePorts(followers + 1);
  const targets = ports.map(localTarget);
  await using onError = new AsyncDisposableStack();
  const processes = onError.use(new Processes(options.logDirectory));
  const [primary = 0] = ports;
  // A replica may acknowledge a write to WAIT before it has synced it. WAITAOF is new in 7.2.
  const synced = onDisk && Bun.semver.satisfies(redisVersion(program), ">=7.2");
  const replicationPort = options.proxy?.open(primary) ?? primary;
  const launch = (index: number) => {
    const port = ports[index] ?? 0;
    const flags = [
      ...["--dbfilename", `${port}.rdb`, "--appendfilename", `${port}.aof`],
      ...["--appendonly", onDisk ? "yes" : "no", "--appendfsync", "always"],
      // Large values would otherwise cause log rewrites and disconnect a lagging replica.
      ...["--auto-aof-rewrite-percentage", "0", "--client-output-buffer-limit", "replica 0 0 0"],
      // By default, the first synchronization starts after five seconds.
      ...["--repl-diskless-sync", "yes", "--repl-diskless-sync-delay", "0"],
      ...(index === 0 ? [] : ["--replicaof", HOST, String(replicationPort)]),
    ];
    processes.startProgram(`redis${index}`, redisCommand({ port, directory, program, flags }));
  };
  const untilReady = () =>
    processes.until("Redis and its replicas to start", async () => {
      const protocol = { name: "redis", replicas: followers, waitMs: 100 } as const;
      const workload = { keys: 1, valueBytes: 1, prefix: "ready", fill: true };
      return (await runLoad({ protocol, targets, clients: 1, seconds: 1, workload })).served === 1;
    });
  for (const index of ports.keys()) launch(index);
  await untilReady();
  if (synced && followers > 0) onError.use(promptReplicas(primary));
  const running = onError.move();
  return {
    ...fromProcesses(processes, () => ports.map((_, index) => `redis${index}`)),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
    usage: () =>
      Promise.all(ports.map((port, at) => usageOf(port, processes.processOf(`redis${at}`).pid))),
    async takeDown(slots, outage) {
      for (const slot of slots) {
        const port = ports[slot] ?? 0;
        // Redis has no log here, so it needs a snapshot to survive a crash too.
        if (outage === "lost disk") await removeFiles(directory, port);
        else await ask(port, "SAVE");
      }
      await processes.kill(slots.map((slot) => `redis${slot}`));
    },
    async bringBack(slots) {
      for (const slot of slots) launch(slot);
      await untilReady();
    },
    countKeys: (slot) => ask(ports[slot] ?? 0, "DBSIZE"),
    description:
      `Redis ${redisVersion(program)} ${onDisk ? "with appendfsync always" : "in memory"}, ` +
      `replicas: ${followers}, ${synced ? "WAITAOF 1" : "WAIT"} ${options.quorum}`,
    onBun: false,
    // Replicas reject writes and may be stale, so the follower workloads go to the primary.
    async connect({ quorum = options.quorum, valueBytes }) {
      return { protocol: { name: "redis", replicas: quorum, synced, valueBytes }, targets };
    },
  };
}

/**
 * A replica reports what it has synced when a waiting client makes the primary ask, and otherwise
 * once a second. Without this writer, the last WAITAOF of every load would wait for that second.
 */
function promptReplicas(port: number): Disposable {
  const client = new Redis({ host: HOST, port, protocol: 2 }).on("error", () => {});
  const timer = setInterval(() => {
    void client.pipeline().set("prompt", 1).call("WAIT", 1, 1).exec();
  }, PROMPT_MS);
  return {
    [Symbol.dispose]() {
      clearInterval(timer);
      client.disconnect();
    },
  };
}

async function removeFiles(directory: string, port: number): Promise<void> {
  const paths = new Bun.Glob(`**/${port}.{rdb,aof*}`).scanSync({ cwd: directory, absolute: true });
  for (const path of [...paths]) await rm(path);
}

/** INFO includes the child processes that send snapshots. */
async function usageOf(port: number, processId: number) {
  const info = await ask<string>(port, "INFO", "cpu");
  const times = info.match(/(?<=used_cpu_(?:sys|user)(?:_children)?:)[\d.]+/g) ?? [];
  return { cpuSeconds: sum(times.map(Number)), residentBytes: residentBytes(processId) };
}

/** Sends one command on a new connection. */
export async function ask<Reply>(
  port: number,
  command: string,
  ...words: string[]
): Promise<Reply> {
  const once = { retryStrategy: null, enableReadyCheck: false, disableClientInfo: true };
  const client = new Redis({ host: HOST, port, protocol: 2, ...once }).on("error", () => {});
  try {
    return (await client.call(command, ...words)) as Reply;
  } catch (error) {
    throw new BenchError(`The server at port ${port} did not answer ${command}: ${error}`);
  } finally {
    client.disconnect();
  }
}
