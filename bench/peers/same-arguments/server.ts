/** One Redis or `kvnode redis-server`. Both are started and observed in the same way. */
import { cp, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { sum } from "simple-statistics";
import { freePort, HOST } from "../../../test/support/processes/free-port.ts";
import { childrenCpuSeconds, cpuSeconds, writtenBytes } from "../../cluster/process-use.ts";
import { Processes } from "../../cluster/processes.ts";
import type { Target } from "../../load/load-spec.ts";
import type { Session } from "../../runner/session.ts";
import { type Deployment, fromProcesses, localTarget } from "../../systems/deployment.ts";
import { ask } from "../../systems/redis.ts";
import { createSlowDisk, type SlowDisk } from "../../systems/slow-disk.ts";
import { type Setup, SYNC_DELAY_MS, saves } from "./plan.ts";

export const REDIS = "Redis";
export const KVNODE = "kvnode";
export const OTHER = "other build";

const START_MS_MAX = 300_000;
/** Servers are quiet if together they use less than this share of a core for `QUIET_MS`. */
const QUIET_CORES = 0.1;
const QUIET_MS = 100;
const SETTLE_MS_MAX = 30_000;

export interface Program {
  readonly system: string;
  readonly command: readonly string[];
}

export interface Server extends Deployment {
  readonly system: string;
  readonly target: Target;
  readonly processId: number;
  readonly directory: string;
  readonly slowDisk: SlowDisk | undefined;
  readonly saves: boolean;
}

export interface ServerOptions extends Setup {
  readonly args: readonly string[];
  /** The server starts with a copy of this directory. */
  readonly files?: string | undefined;
}

/** Resolves when the server has loaded its files. */
export async function startServer(
  session: Session,
  { system, command }: Program,
  { configuration, disk, args, files }: ServerOptions,
): Promise<Server> {
  const { signal } = session;
  signal.throwIfAborted();
  const directory = resolve(await session.makeDirectory());
  if (files !== undefined) await cp(files, directory, { recursive: true });
  const slowDisk =
    disk === "slow" ? createSlowDisk(await session.makeDirectory(), SYNC_DELAY_MS) : undefined;
  const target = localTarget(freePort());
  await using onError = new AsyncDisposableStack();
  onError.defer(() => rm(directory, { recursive: true, force: true }));
  const processes = onError.use(
    new Processes(join(session.bench.logDirectory, `${configuration}-${disk}`)),
  );
  const place = ["--bind", HOST, "--port", `${target.port}`, "--dir", directory];
  processes.startProgram(system, [...(slowDisk?.prefix ?? []), ...command, ...place, ...args]);
  const isReady = async () => signal.aborted || (await ask<number>(target.port, "DBSIZE")) >= 0;
  await processes.until(`${system} to start`, isReady, {
    timeoutMs: START_MS_MAX,
    intervalMs: QUIET_MS,
  });
  signal.throwIfAborted();
  const running = onError.move();
  return {
    ...fromProcesses(processes),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
    system,
    target,
    processId: processes.processOf(system).pid,
    directory,
    slowDisk,
    saves: saves(configuration),
    description: system,
    onBun: system !== REDIS,
    connect: async ({ valueBytes }) => ({
      protocol: { name: "redis", replicas: 0, valueBytes },
      targets: [target],
    }),
  };
}

/** The totals since the start. They include the children in which Redis has saved its data. */
export function costsOf({ processId }: Server) {
  return {
    cpuSeconds: cpuSeconds(processId) + childrenCpuSeconds(processId),
    diskBytes: writtenBytes(processId),
  };
}

/** Waits for the work that the servers have put off, so that it slows no other server's round. */
export async function settle(servers: readonly Server[]): Promise<void> {
  const usedMs = () => 1_000 * sum(servers.map(({ processId }) => cpuSeconds(processId)));
  for (let waitedMs = 0; waitedMs < SETTLE_MS_MAX; waitedMs += QUIET_MS) {
    const before = usedMs();
    await Bun.sleep(QUIET_MS);
    if (usedMs() - before >= QUIET_CORES * QUIET_MS) continue;
    if (!(await Promise.all(servers.map(isSaving))).includes(true)) return;
  }
}

async function isSaving({ target }: Server): Promise<boolean> {
  return /(bgsave|rewrite)_in_progress:1/.test(await ask(target.port, "INFO", "persistence"));
}
