/** A worker's listings, usage, watches and backups, which span partitions. */

import { refusal } from "#base/errors.ts";
import type { Held, HoldCall } from "../contracts/api/hold.ts";
import type { ForwardPort } from "../contracts/interfaces/forward-port.ts";
import type { UsageOptions } from "../contracts/requests/prefixes.ts";
import type {
  BackupStream,
  ReplicasWatch,
  ReplicasWatchOptions,
  Watch,
  WatchOptions,
} from "../contracts/requests/watch.ts";
import { EVERY_DATABASE } from "../entries/keys/internal-keys.ts";
import type { ListOptions } from "../entries/replica.ts";
import { cutOffError } from "../replication/group/contact.ts";
import { measureUsage } from "../routing/prefixes/usage.ts";
import type { Router } from "../routing/router.ts";
import type { Ranges } from "../routing/service.ts";
import { holdHere } from "./hold-here.ts";
import { listEverywhere, listLed } from "./listing.ts";
import { noReplica } from "./refusals.ts";
import type { TopologyParts, WorkerTopology } from "./topology.ts";
import { readUsage } from "./usage.ts";
import { ClusterBackup } from "./watching/cluster-backup.ts";
import { ClusterWatch } from "./watching/cluster-watch.ts";
import { OwnReplicas } from "./watching/own-replicas.ts";

/** For forwarded requests: lists the partitions that this worker leads, and watches one replica. */
export function ownRanges(parts: RangeParts): Ranges {
  const { topology } = parts;
  return {
    list: (page) => listLed(parts, page),
    watch(options) {
      const partition = topology.partitionOf(options.prefix);
      const group = topology.readable(partition);
      if (group === undefined) throw noReplica(partition);
      return group.watches.watch(options);
    },
    usage: () => Promise.reject(notForwardable("usage")),
    streamBackup: () => Promise.reject(notForwardable("backup")),
    streamChanges,
  };
}

/** The writes of different partitions have no common order, so no mark could name a state. */
async function streamChanges(): Promise<never> {
  throw refusal(
    "invalid_request",
    "A partitioned cluster can't be archived; take ordinary backups of it instead.",
    { field: "follow" },
  );
}

function notForwardable(what: string) {
  return refusal(
    "invalid_request",
    `A ${what} request can't be forwarded; send it without the x-kvnode-forwarded header.`,
  );
}

export interface RangeParts extends TopologyParts {
  readonly forward: ForwardPort;
  readonly topology: WorkerTopology;
  readonly router: Router;
}

/** The listings and the usage of the whole cluster. */
function clusterScans({ map, clock, topology, router }: RangeParts, own: Ranges) {
  async function list(page: ListOptions) {
    return map.cluster === undefined ? own.list(page) : listEverywhere(router, own, page);
  }

  async function usage(options: UsageOptions) {
    const partitions = topology.partitionsWith(options.prefix);
    return measureUsage({ clock, partitions, read: (step) => readUsage(router, step) }, options);
  }

  return { list, usage };
}

/** For clients: covers the whole cluster, by asking the other workers. */
export function clusterRanges(parts: RangeParts, own: Ranges) {
  const { node, clock, forward, topology, router, outdated } = parts;
  const { address, nodeId } = node.settings;
  const watches = new Set<Watch>();
  let moments = 0;
  const primaryOf = (partition: number) => router.route(partition).primary;
  const workersWith = (partition: number) => topology.workersWith(partition);
  const hold = (call: HoldCall) => holdHere(node, topology.gate, call);

  /** Watches the whole cluster, or a single partition if it holds every key with the prefix. */
  function watch(options: WatchOptions): Watch {
    const { exact, prefix } = options;
    const partitions = exact ? [topology.partitionOf(prefix)] : topology.partitionsWith(prefix);
    if (options.requireLeader && isCutOffFrom(parts, partitions)) throw cutOffError();
    return watchAt(options, partitions, workersWith);
  }

  async function streamBackup(): Promise<BackupStream> {
    const partitions = topology.partitionsWith("");
    const primaries = () => new Set(partitions.flatMap((each) => primaryOf(each) ?? []));
    moments += 1;
    const id = `${nodeId} ${moments} ${clock.nowMs()}`;
    const watch = watchAt({ prefix: EVERY_DATABASE, after: undefined }, partitions, (partition) => {
      const primary = primaryOf(partition);
      return primary === undefined ? [] : [primary];
    });
    const options = { clock, partitions: partitions.length, id, watch, primaries, ask };
    return { watch: new ClusterBackup(options), onProgress: watch.onProgress };
  }

  async function ask(to: string, call: HoldCall): Promise<Held | undefined> {
    if (to === address) return hold(call);
    const sent = await forward.hold(to, call);
    return sent.kind === "answer" ? sent.answer : undefined;
  }

  function watchAt(
    options: WatchOptions,
    partitions: readonly number[],
    sources: (partition: number) => readonly string[],
  ): ClusterWatch {
    const opened: ClusterWatch = new ClusterWatch(
      {
        clock,
        address,
        outdated,
        partitions,
        workersWith: sources,
        open: (to, asked) => (to === address ? watchReplicas(asked) : forward.watch(to, asked)),
        closed: () => watches.delete(opened),
      },
      options,
    );
    watches.add(opened);
    return opened;
  }

  function watchReplicas(asked: ReplicasWatchOptions): ReplicasWatch {
    // A backup reopens its streams while it pauses writes, to get the last changes. Those scans are
    // urgent, because clients are waiting.
    const isUrgent = asked.prefix === EVERY_DATABASE && topology.gate.closed !== undefined;
    return new OwnReplicas({ ...asked, isUrgent, groupOf: (each) => topology.readable(each) });
  }

  function stop(): void {
    for (const each of watches) each.close();
  }

  const streams = { watch, streamBackup, streamChanges, watchReplicas };
  return { ...clusterScans(parts, own), ...streams, hold, stop };
}

/** Whether this worker has replicas of these partitions, and all have lost their primary. */
function isCutOffFrom({ node, topology }: RangeParts, partitions: readonly number[]): boolean {
  const groups = partitions
    .filter((partition) => topology.workersWith(partition).includes(node.settings.address))
    .flatMap((partition) => node.groups.get(partition) ?? []);
  return groups.length > 0 && groups.every((group) => group.cutOff && !group.follower.leadership);
}
