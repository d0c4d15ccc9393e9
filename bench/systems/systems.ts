/** The systems that `bench:peers` and `bench:limit` compare. */
import { DEFAULTS, type ResolvedPoint } from "../workloads.ts";
import type { Deployment, DeployOptions } from "./deployment.ts";
import { startEtcd } from "./etcd.ts";
import { type KvnodeOptions, startKvnode } from "./kvnode.ts";
import { startRedis } from "./redis.ts";
import { startRelay } from "./relay/start.ts";

export interface System {
  readonly start: (options: DeployOptions & KvnodeOptions) => Promise<Deployment>;
  /** Whether it can run this point; default: it can run all. */
  readonly supports?: (point: ResolvedPoint) => boolean;
  /** The system that its ratios refer to. */
  readonly baseline?: string;
  /** The program that it needs, which is also the name of its Debian service. */
  readonly program?: keyof typeof PACKAGES;
}

/** The Debian package of each program. */
export const PACKAGES = { "redis-server": "redis-server", etcd: "etcd-server" } as const;

const overResp = (point: ResolvedPoint) => !point.conditional && !point.readPath;

const etcd = (members: number): System => ({
  start: (options) => startEtcd(members, options),
  supports: ({ quorum, ttlSeconds, increment, pipeline, atFollower, readPath }) =>
    [quorum, ttlSeconds, increment, pipeline, atFollower, readPath].every((each) => !each),
  program: "etcd",
});

const relay = (protocol: "RESP" | "HTTP"): System => ({
  start: (options) => startRelay(protocol, options),
  supports: ({ workload, quorum, valueBytes }) =>
    workload === "writes" && quorum === undefined && valueBytes === DEFAULTS.valueBytes,
  baseline: "redis",
});

const kvnode = (own: KvnodeOptions, baseline: string): System => ({
  start: (options) => startKvnode({ ...options, ...own, failover: true }),
  baseline,
});

/** kvnode has one group per protocol, so that one protocol does not warm up the other's code. */
const TABLE = {
  "kvnode-resp": { ...kvnode({ resp: true }, "redis"), supports: overResp },
  "kvnode-memory": kvnode({}, "redis"),
  "kvnode-disk": kvnode({ onDisk: true }, "etcd-5"),
  redis: { start: startRedis, supports: overResp, program: "redis-server" },
  "etcd-5": etcd(5),
  "etcd-3": etcd(3),
  "relay-resp": relay("RESP"),
  "relay-http": relay("HTTP"),
} satisfies Record<string, System>;

export type SystemName = keyof typeof TABLE;
export const SYSTEMS: Readonly<Record<SystemName, System>> = TABLE;
export const SYSTEM_NAMES = Object.keys(SYSTEMS) as SystemName[];

export function isInstalled(program: string | undefined): boolean {
  return program === undefined || Bun.which(program) !== null;
}

/** Shell commands that install these programs on Debian. */
export function installLines(programs: readonly (keyof typeof PACKAGES)[]): string {
  if (programs.length === 0) return "# All packages are installed.";
  const packages = programs.map((program) => PACKAGES[program]).join(" ");
  return [
    `sudo apt-get update && sudo apt-get install -y --no-install-recommends ${packages}`,
    "# Debian starts these as services, which would compete with the benchmark for the CPU:",
    `sudo systemctl disable --now ${programs.join(" ")}`,
  ].join("\n");
}
