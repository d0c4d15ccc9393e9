/** What the runner needs from a system under test: real processes on 127.0.0.1. */
import type { DelayingProxy } from "../cluster/delaying-proxy.ts";
import { cpuSeconds, residentBytes } from "../cluster/process-use.ts";
import type { Processes } from "../cluster/processes.ts";
import type { LoadSpec, Target } from "../load/load-spec.ts";
import type { ResolvedPoint } from "../workloads.ts";

export interface Usage {
  /** User and system time since the process started. */
  readonly cpuSeconds: number;
  readonly residentBytes: number;
}

export interface Deployment extends AsyncDisposable {
  /** The product, its version and its configuration. */
  readonly description: string;
  /** Runs on Bun, so it needs a long warm-up. */
  readonly onBun: boolean;
  /** Prepares the system for a point and returns how the driver reaches it. */
  connect(point: ResolvedPoint): Promise<Connection>;
  /** The leader's process comes first, here and in `usage`. */
  processIds(): readonly number[];
  usage(): Promise<Usage[]>;
  /** Throws BenchError if a process has exited. */
  check(): void;
}

export type Connection = Pick<LoadSpec, "protocol" | "targets" | "ca"> & {
  /** In a partitioned cluster, the target index of each partition's primary. */
  readonly primaries?: readonly number[];
};

export interface DeployOptions {
  /** An empty directory for the system's data. */
  readonly directory: string;
  readonly logDirectory: string;
  readonly followers: number;
  /** Followers that must acknowledge a write. */
  readonly quorum: number;
  /** Carries the traffic between the nodes. Only kvnode and Redis use it. */
  readonly proxy?: DelayingProxy | undefined;
}

/** The members that are the same for every system other than kvnode. */
export function fromProcesses(processes: Processes, names = () => processes.names) {
  const processIds = () => names().map((name) => processes.processOf(name).pid);
  return {
    processIds,
    usage: async () => processIds().map(readUsage),
    check: () => processes.check(),
    [Symbol.asyncDispose]: () => processes[Symbol.asyncDispose](),
  };
}

export function readUsage(processId: number): Usage {
  return { cpuSeconds: cpuSeconds(processId), residentBytes: residentBytes(processId) };
}

export function localTarget(port: number): Target {
  return { hostname: "127.0.0.1", port };
}
