/** A partitioned cluster as one worker sees it. */

import { KvError } from "#base/errors.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import { partitionIn, partitionOfPrefix } from "../contracts/placement.ts";
import { SILENCE_MAX_MS } from "../links/peer-connection.ts";
import type { Group } from "../replication/group.ts";
import { stopping } from "../routing/refusals.ts";
import type { Route, Topology } from "../routing/topology.ts";
import { PendingBudget } from "./pending-budget.ts";
import type { ReadinessOptions } from "./readiness.ts";
import { noPrimary, notMember, notPrimary, notRegistered, routeOf } from "./refusals.ts";
import { WriteGate } from "./write-gate.ts";

export interface TopologyParts extends ReadinessOptions {
  readonly clock: ProcessClock;
  /** Called when a request suggests that the map is outdated. */
  readonly outdated: () => void;
}

export class WorkerTopology implements Topology {
  /** Every write to a partition that this worker leads goes through this gate. */
  readonly gate: WriteGate;
  readonly outdated: () => void;
  readonly #parts: TopologyParts;
  readonly #pending: PendingBudget;

  constructor(parts: TopologyParts) {
    this.gate = new WriteGate(parts.clock);
    this.outdated = parts.outdated;
    this.#parts = parts;
    this.#pending = new PendingBudget(parts.node);
  }

  partitionOf(key: string): number {
    const { map, controller, contact } = this.#parts;
    if (map.cluster !== undefined) return partitionIn(map.cluster, key);
    throw notRegistered(controller(), contact());
  }

  partitionToWrite(key: string): number {
    if (this.#parts.node.stopping) throw stopping();
    return this.partitionOf(key);
  }

  partitionsWith(prefix: string): readonly number[] {
    const only = this.partitionOf(prefix);
    const { cluster } = this.#parts.map;
    if (cluster === undefined || partitionOfPrefix(cluster, prefix) !== undefined) return [only];
    return Array.from({ length: cluster.partitions }, (_, partition) => partition);
  }

  route(partition: number): Route {
    return routeOf(partition, this.#parts.map.get(partition));
  }

  /** A worker may have no links, because it shares no partition with a live one. */
  isConnected(): boolean {
    const { node, contact } = this.#parts;
    return node.silentMs === 0 || (node.silentMs > SILENCE_MAX_MS && contact().state === "heard");
  }

  /** An empty or incomplete replica serves no reads. */
  replicaOf(partition: number): Group | undefined {
    const group = this.#parts.node.groups.get(partition);
    return group === undefined || group.empty || group.reads.showsPartlyApplied ? undefined : group;
  }

  /** Like `replicaOf`, but throws like `checkReadable` if there is a replica. */
  readable(partition: number): Group | undefined {
    const group = this.replicaOf(partition);
    if (group !== undefined) this.checkReadable();
    return group;
  }

  /** This worker's replica, in any state. Throws `not_member` if it has none. */
  copyOf(partition: number): Group {
    const group = this.#parts.node.groups.get(partition);
    if (group === undefined) throw notMember(partition);
    return group;
  }

  /** The URLs of the partition's members that may be able to serve a watch. */
  workersWith(partition: number): readonly string[] {
    const { map, node } = this.#parts;
    const { address } = node.settings;
    const workers = (map.get(partition)?.members ?? []).map((member) => member.address);
    return workers.filter((to) => to !== address || node.groups.get(partition)?.empty === false);
  }

  checkReadable(): void {
    const { failure } = this.#parts.node.journal;
    if (failure === undefined) return;
    // Memory may be ahead of the disk, and a crash would lose entries that clients have read.
    const message = `${failure.message} Read from another worker until that is fixed.`;
    throw new KvError({ code: "storage_failed", message });
  }

  admitWrite(): Promise<void> | undefined {
    if (this.gate.closed === undefined) this.#pending.check();
    return this.gate.closed;
  }

  notLeader(partition: number): KvError {
    this.outdated();
    return notPrimary(this.route(partition));
  }

  noLeader(where: Route): KvError {
    const { primary } = where;
    if (primary === undefined) return noPrimary(where, "the controller has not assigned one yet");
    return primary === this.#parts.node.settings.address
      ? noPrimary(where, "this worker is still being elected")
      : noPrimary(where, `${primary} can't be reached`);
  }

  leaderFields({ partition, primary }: Route): KvError["details"] {
    return { partition, primary };
  }
}
