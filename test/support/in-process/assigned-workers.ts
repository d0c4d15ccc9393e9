/**
 * The workers of one partition in one process, with the test acting as the controller. They are
 * real nodes on the in-memory network and a virtual clock.
 */

import {
  type AssignedReplica,
  type Assignment,
  type ClusterIdentity,
  replicasOf,
} from "#core/contracts/protocol/assignment.ts";
import type { Build } from "#core/contracts/protocol/replica-state.ts";
import { createEngine } from "#core/engine/engine.ts";
import type { Group } from "#core/replication/group/group.ts";
import type { GroupLeader } from "#core/replication/leader/group-leader.ts";
import { Node } from "#core/replication/node/node.ts";
import type { NodeSettings } from "#core/replication/options.ts";
import { settingsOf } from "./node-settings.ts";
import { VirtualWorld, type WorldOptions } from "./virtual-world.ts";

/** The one partition. */
export const PARTITION = 7;

interface Options extends WorldOptions {
  readonly replicas: number;
  readonly writeQuorum: number;
}

export class AppointedWorkers extends VirtualWorld {
  /** These two apply to the workers that start from now on. */
  settings: Partial<NodeSettings> = {};
  build: Build | undefined;
  readonly #cluster: ClusterIdentity;
  readonly #running = new Map<string, { node: Node; stopListening(): void }>();
  #assignment: Assignment | undefined;

  constructor(options: Options) {
    super(10_000, options);
    const { replicas, writeQuorum } = options;
    this.#cluster = { id: "test", name: "test", partitions: 64, replicas, writeQuorum };
  }

  start(...workers: readonly string[]): void {
    for (const nodeId of workers) {
      const node = new Node({
        ...this.partsOf(nodeId),
        createEngine,
        settings: { ...settingsOf(nodeId), role: "worker", followers: [], ...this.settings },
        build: this.build,
      });
      const stopListening = this.network.listen(node.settings.address, node.accept);
      this.#running.set(nodeId, { node, stopListening });
      node.start();
      this.#tell(nodeId);
    }
  }

  upgrade(): void {
    for (const { node } of this.#running.values()) {
      node.builds.level.raise(node.builds.level.max);
    }
  }

  stop(...workers: readonly string[]): void {
    for (const worker of workers) {
      const running = this.#running.get(worker);
      this.#running.delete(worker);
      running?.stopListening();
      running?.node.stop();
    }
  }

  /** Makes a new assignment and sends it to these workers, or to all. */
  assign(
    change: Partial<Assignment> & Pick<Assignment, "generation" | "primary" | "members">,
    told: readonly string[] = [...this.#running.keys()],
  ): void {
    const revision = (this.#assignment?.revision ?? 0) + 1;
    const nothing = { earlier: [], begun: true, learners: [], retained: [] };
    this.#assignment = { partition: PARTITION, ...nothing, ...change, revision };
    for (const worker of told) {
      this.#tell(worker);
    }
  }

  node(worker: string): Node {
    const node = this.#running.get(worker)?.node;
    if (node === undefined) {
      throw new Error(`${worker} is not running`);
    }
    return node;
  }

  group(worker: string): Group {
    const group = this.node(worker).groups.get(PARTITION);
    if (group === undefined) {
      throw new Error(`${worker} has no replica`);
    }
    return group;
  }

  leader(worker: string): GroupLeader {
    const { leader } = this.group(worker);
    if (leader === undefined) {
      throw new Error(`${worker} does not lead`);
    }
    return leader;
  }

  /** Advances the clock until this worker leads and accepts writes. */
  async untilOpen(worker: string, timeoutMs?: number): Promise<void> {
    await this.untilHolds(() => this.group(worker).leader?.open === true, timeoutMs);
  }

  valueAt(worker: string, key: string): string | undefined {
    return this.group(worker).reads.read(key)?.value;
  }

  #tell(worker: string): void {
    const node = this.#running.get(worker)?.node;
    const assignment = this.#assignment;
    const own = assignment && replicasOf(assignment).find((copy) => copy.worker === worker);
    if (node === undefined || assignment === undefined) {
      return;
    }
    if (own === undefined) {
      node.discard(PARTITION);
    } else {
      node.open(PARTITION, own.copy).assign(assignment, this.#cluster);
    }
  }
}

/** A replica at each of these workers: "a" is slot 0, "b" is slot 1, and so on. */
export function copies(workers: string, copy = 1): readonly AssignedReplica[] {
  return [...workers].map((worker) => ({
    worker,
    address: settingsOf(worker).address,
    slot: worker.charCodeAt(0) - "a".charCodeAt(0),
    copy,
  }));
}
