/** The systems that `bench:peers` compares. */
import { isPlain, type ResolvedPoint } from "../workloads.ts";
import type { Deployment, DeployOptions } from "./deployment.ts";
import { startEtcd } from "./etcd.ts";
import { type KvnodeOptions, startKvnode } from "./kvnode.ts";
import { redisVersion, startRedis } from "./redis.ts";
import { startRelay } from "./relay/start.ts";

export interface System {
  readonly start: (options: DeployOptions & KvnodeOptions) => Promise<Deployment>;
  /** Whether it can run this point; default: it can run all. */
  readonly supports?: (point: ResolvedPoint) => boolean;
  /** Its ratios refer to the first of these systems that is running. */
  readonly baselines?: readonly string[];
  readonly onDisk?: boolean;
  /** The program that it needs, which is also the name of its Debian service. */
  readonly program?: keyof typeof PACKAGES;
}

/** The Debian package of each program. */
export const PACKAGES = { "redis-server": "redis-server", etcd: "etcd-server" } as const;

const overResp = (point: ResolvedPoint) => !point.conditional && !point.readPath;
const atLeader = (point: ResolvedPoint) => isPlain(point) && !point.atFollower && !point.quorum;
/** Published messages never reach a disk. */
const overRespWith = (onDisk: boolean) => (point: ResolvedPoint) =>
  overResp(point) && !(onDisk && point.subscribers);

const etcd = (members: number): System => ({
  start: (options) => startEtcd(members, options),
  supports: (point) =>
    atLeader(point) && !(point.ttlSeconds || point.increment || point.pipeline || point.readPath),
  program: "etcd",
  onDisk: true,
});

const relay = (protocol: "RESP" | "HTTP"): System => ({
  start: (options) => startRelay(protocol, options),
  supports: (point) =>
    protocol === "HTTP"
      ? point.workload === "writes" && !point.quorum
      : overResp(point) &&
        isPlain(point) &&
        !point.quorum &&
        !point.reads &&
        (point.readShare ?? 1) === 1,
  baselines: ["redis"],
});

const kvnode = (own: KvnodeOptions & Partial<DeployOptions>, ...baselines: string[]): System => ({
  start: (options) => startKvnode({ ...options, ...own, failover: own.followers !== 0 }),
  supports: own.resp ? overRespWith(own.onDisk ?? false) : isPlain,
  onDisk: own.onDisk ?? false,
  baselines,
});

const redis = (onDisk: boolean): System => ({
  start: (options) => startRedis(options, onDisk),
  supports: (point) =>
    overRespWith(onDisk)(point) &&
    (point.script !== "delex-lock" || Bun.semver.satisfies(redisVersion(), ">=8.4")),
  program: "redis-server",
  onDisk,
});

/** kvnode has one group per protocol, so that one protocol does not warm up the other's code. */
const TABLE = {
  "kvnode-resp": kvnode({ resp: true }, "redis", "relay-resp"),
  "kvnode-previous": kvnode({ resp: true }, "redis"),
  "kvnode-memory": kvnode({}, "redis", "relay-http"),
  "kvnode-single": { ...kvnode({ followers: 0, quorum: 0 }, "relay-http"), supports: atLeader },
  "kvnode-resp-disk": kvnode({ resp: true, onDisk: true }, "redis-disk"),
  "kvnode-disk": kvnode({ onDisk: true }, "etcd-5", "etcd-3", "redis-disk"),
  redis: redis(false),
  "redis-disk": redis(true),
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
