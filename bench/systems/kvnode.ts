/** kvnode as one group or as a partitioned cluster, without simulated delay. */

import { freePorts } from "../../test/support/processes/free-port.ts";
import { Group, type GroupOptions } from "../cluster/group.ts";
import { Lab } from "../cluster/lab.ts";
import { Metrics } from "../cluster/metrics.ts";
import { HAS_CPU_CLOCKS } from "../cluster/process-use.ts";
import { nodeCommand } from "../cluster/processes.ts";
import type { Security } from "../cluster/security.ts";
import { toTarget } from "../load/load.ts";
import type { Target } from "../load/load-spec.ts";
import { PartitionedCluster } from "../partitioned/cluster.ts";
import type { Recoverable } from "../runner/recovery.ts";
import { isPlain } from "../workloads.ts";
import { type Deployment, type DeployOptions, localTarget, readUsage } from "./deployment.ts";

export interface KvnodeOptions
  extends Pick<
    GroupOptions,
    | "executable"
    | "security"
    | "leaderSettings"
    | "settingsOf"
    | "failoverTimeout"
    | "numbered"
    | "proxy"
  > {
  /** Clients use the Redis protocol instead of HTTP. */
  readonly resp?: boolean;
  readonly onDisk?: boolean;
  /** Enables automatic failover. Without it, followers reject HTTP writes. */
  readonly failover?: boolean;
}

export interface KvnodeDeployment extends Recoverable {
  readonly group: Group;
  /** Where clients connect, by slot. */
  readonly targets: readonly Target[];
}

/** Long enough that a busy machine does not cause an election. */
const FAILOVER = { FAILOVER_TIMEOUT: "30s" };

/** Resolves when every node is ready. */
export async function startKvnode(
  options: DeployOptions & KvnodeOptions,
): Promise<KvnodeDeployment> {
  const { followers, resp, onDisk, security } = options;
  const redisPorts = resp ? freePorts(followers + 1) : undefined;
  await using onError = new AsyncDisposableStack();
  const group = onError.use(
    await Group.start({
      ...options,
      writeQuorum: options.quorum,
      dataDirectory: onDisk ? options.directory : undefined,
      settingsOf: (slot) => ({
        ...options.settingsOf?.(slot),
        ...(options.failover && FAILOVER),
        ...(redisPorts && { REDIS_PORT: String(redisPorts[slot]) }),
      }),
    }),
  );
  await Promise.all(group.running.map((slot) => group.ready(slot)));
  onError.move();
  const targets = redisPorts?.map(localTarget) ?? group.addresses.map(toTarget);
  let writeQuorum = options.quorum;
  return {
    group,
    targets,
    description:
      `kvnode ${onDisk ? "on disk" : "in memory"} over ${resp ? "RESP" : "HTTP"}, ` +
      `followers: ${followers}, write quorum: ${writeQuorum}`,
    onBun: true,
    async connect({ quorum = options.quorum, atFollower, conditional = false, ...point }) {
      // Without FAILOVER_TIMEOUT, a follower's HTTP port would read locally by default.
      const { valueBytes, readPath = atFollower ? "/kv/{key}?level=linearizable" : undefined } =
        point;
      if (quorum !== writeQuorum) {
        writeQuorum = quorum;
        await new Lab(group.leader, []).configure({ writeQuorum, minDelayMs: 0, maxDelayMs: 0 });
      }
      if (!isPlain(point)) {
        const isUpgraded = async () => (await group.statusOf(0))?.upgraded !== false;
        await group.until("the group to enable its new features", isUpgraded);
      }
      const http = { name: "kvnode", conditional, readPath, token: security?.token } as const;
      return {
        protocol: resp ? { name: "redis", replicas: quorum, valueBytes } : http,
        targets: atFollower ? targets.slice(1) : targets,
        ca: security?.ca,
      };
    },
    async takeDown(slots, outage) {
      await (outage === "stop" ? group.end(slots) : group.kill(slots));
      if (outage === "lost disk") await group.removeDisks(slots);
    },
    async bringBack(slots) {
      group.launch(slots);
      for (const slot of slots) await group.ready(slot);
      await group.synced();
    },
    countKeys: (slot) => group.countKeys(slot),
    processIds: () => group.processIds,
    usage: async () =>
      HAS_CPU_CLOCKS ? group.processIds.map(readUsage) : await usageOf(group.active, security),
    check: () => group.check(),
    [Symbol.asyncDispose]: () => group.stop(),
  };
}

/** 64 partitions with up to three replicas each, two of which must acknowledge a write. */
export async function startPartitioned(
  options: Pick<DeployOptions, "directory"> & { workers: number; durable: boolean },
): Promise<Deployment & { readonly cluster: PartitionedCluster }> {
  const { workers, durable } = options;
  const replicas = Math.min(3, workers);
  const shape = { partitions: 64, replicas, writeQuorum: Math.min(2, workers) };
  const cluster = await PartitionedCluster.start({ ...options, ...shape });
  return {
    cluster,
    description:
      `${nodeCommand().name} ${durable ? "on disk" : "in memory"}, workers: ${workers}, ` +
      `replicas per partition: ${replicas}`,
    onBun: true,
    async connect() {
      const { addresses } = cluster;
      const { partitions } = await cluster.map();
      const primaries = partitions.map(({ primary }) => addresses.indexOf(primary ?? ""));
      return { protocol: { name: "kvnode" }, targets: addresses.map(toTarget), primaries };
    },
    processIds: () => [],
    usage: () => usageOf(cluster.addresses),
    check: () => cluster.check(),
    [Symbol.asyncDispose]: () => cluster.stop(),
  };
}

/** Works on any system, but the request itself costs each node a few milliseconds. */
async function usageOf(addresses: readonly string[], security?: Security) {
  const all = await Promise.all(addresses.map((address) => Metrics.of(address, security)));
  return all.map((metrics) => ({
    cpuSeconds: metrics.max("process_cpu_seconds_total"),
    residentBytes: metrics.max("process_resident_memory_bytes"),
  }));
}
