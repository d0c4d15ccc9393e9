/**
 * The workers of one partition in one process, with the test acting as the controller. They are
 * real nodes on the in-memory network and a virtual clock.
 */

import { silentLogger } from "#base/logging/log.ts";
import type { Storage } from "#core/contracts/interfaces/storage.ts";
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
import { createMemoryStorage } from "#core/storage/memory.ts";
import { PLAIN_SETTINGS } from "#playground/simulation/plain-settings.ts";
import { VirtualWorld } from "./virtual-world.ts";

/** The one partition. */
export const PARTITION = 7;

interface Running {
  readonly node: Node;
  stopListening(): void;
}

export class AppointedWorkers extends VirtualWorld {
  /** These two apply to the workers that start from now on. */
  settings: Partial<NodeSettings> = {};
  build: Build | undefined;
  readonly #cluster: ClusterIdentity;
  readonly #running = new Map<string, Running>();
  readonly #createStorage: (worker: string) => Storage;
  #assignment: Assignment | undefined;

  constructor(options: {
    readonly replicas: number;
    readonly writeQuorum: number;
    readonly createStorage?: (worker: string) => Storage;
  }) {
    super(10_000);
    const { replicas, writeQuorum } = options;
    this.#cluster = { id: "test", name: "test", partitions: 64, replicas, writeQuorum };
    this.#createStorage = options.createStorage ?? createMemoryStorage;
  }

  start(...workers: readonly string[]): void {
    for (const nodeId of workers) {
      const address = addressOf(nodeId);
      const node = new Node({
        createEngine,
        settings: {
          ...PLAIN_SETTINGS,
          nodeId,
          address,
          cluster: "test",
          role: "worker",
          followers: [],
          writeQuorum: 0,
          minDelayMs: 0,
          maxDelayMs: 0,
          replicationTimeoutMs: 2_000,
          linkQueueBytes: 16 * 1024 * 1024,
          pendingBytes: 64 * 1024 * 1024,
          ...this.settings,
        },
        build: this.build,
        clock: this.clock,
        network: this.network,
        random: this.nextRandom(),
        storage: this.#createStorage(nodeId),
        logger: silentLogger,
      });
      const stopListening = this.network.listen(address, node.accept);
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
    address: addressOf(worker),
    slot: worker.charCodeAt(0) - "a".charCodeAt(0),
    copy,
  }));
}

function addressOf(worker: string): string {
  return `http://${worker}`;
}
