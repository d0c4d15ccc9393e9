/**
 * The service of every node that stores keys: it finds a request's partition, and serves the
 * request here or forwards it to the partition's leader. A group is a cluster with one partition.
 */

import type { ReadSource } from "../contracts/interfaces/proposer.ts";
import type {
  FoundEntry,
  KvService,
  NodeCounters,
  Rescue,
} from "../contracts/interfaces/service.ts";
import type {
  DeletedBatch,
  DeletePrefixOptions,
  DeleteStep,
} from "../contracts/requests/prefixes.ts";
import { sizeOfResults } from "../contracts/requests/retry-id.ts";
import { Timing } from "../contracts/requests/timing.ts";
import {
  type InDoubtRequest,
  keysIn,
  type Settlement,
  type Transaction,
  type TransactionAnswer,
  transactionOf,
} from "../contracts/requests/transaction.ts";
import type { Wait, Waiting } from "../contracts/requests/wait.ts";
import { mayWrite } from "../engine/operations/table.ts";
import type { BodyBytes } from "../entries/formats/body.ts";
import { INCOMPLETE } from "../entries/formats/chunks.ts";
import type { ReadEntry } from "../entries/formats/reading.ts";
import type { Version } from "../entries/formats/version.ts";
import type { DatabaseStats } from "../entries/indexes/database-counts.ts";
import type { Node } from "../replication/node/node.ts";
import { requestTimeoutOf } from "../replication/options.ts";
import { blockHere } from "./blocking/routed-wait.ts";
import { RoutedWaits } from "./blocking/routed-waits.ts";
import { deleteBatch } from "./prefixes/delete-batch.ts";
import { deletePrefix } from "./prefixes/delete-prefix.ts";
import { behind, manyPartitions, PAUSED } from "./refusals.ts";
import { sumOver, walkEntries } from "./replicas.ts";
import { type LeaderCall, RoutedRequest } from "./routed-request.ts";
import type { Router } from "./router.ts";
import { SharedWrites } from "./shared-writes.ts";
import type { Topology } from "./topology.ts";

/** The requests for a range of keys, which may span partitions. */
export type Ranges = Pick<KvService, "list" | "usage" | "watch" | "streamBackup" | "streamChanges">;

/** The requests about the node itself. */
export type Admin = Omit<KvService, keyof Service | keyof Ranges> & { counters(): NodeCounters };

const READ_LINEARIZABLE: LeaderCall<string, FoundEntry | undefined> = {
  writes: false,
  here: (leader, key, timing) => leader.engine.read(key, timing),
  there: (port, to, key) => port.read(to, key, "linearizable"),
};

const REPEATS: Required<LeaderCall<Transaction, TransactionAnswer>>["repeats"] = {
  onlyReads: ({ operations, once }) => once === undefined && !operations.some(mayWrite),
  // Listing the fields, unlike a spread, gives all forwarded transactions the same object shape,
  // which keeps property access fast.
  withAttempt: (it, attempt): Required<Omit<Transaction, "silent">> => ({
    conditions: it.conditions,
    operations: it.operations,
    once: it.once,
    unversioned: it.unversioned,
    valuesOnly: it.valuesOnly,
    bytesMax: it.bytesMax,
    partition: it.partition,
    shared: it.shared,
    client: it.client,
    attempt,
  }),
  sizeOf: ({ results }) => sizeOfResults(results),
};

/** Serves the requests that belong to one partition. With Ranges and Admin, it is a KvService. */
export class Service {
  readonly nodeId: string;
  readonly readLevel: KvService["readLevel"];
  readonly #node: Node;
  readonly #topology: Topology;
  readonly #router: Router | undefined;
  readonly #waits: RoutedWaits | undefined;
  readonly #shared: SharedWrites | undefined;

  /** Without a router, it never forwards or waits: it refuses requests for another leader. */
  constructor(node: Node, topology: Topology, router?: Router) {
    this.nodeId = node.settings.nodeId;
    this.readLevel = node.settings.readLevel;
    this.#node = node;
    this.#topology = topology;
    this.#router = router;
    this.#waits = router && new RoutedWaits(router);
    this.#shared = router && new SharedWrites(router, this.#execute);
  }

  get storeId(): string | undefined {
    return this.#node.storeId;
  }

  get warning(): string | undefined {
    return this.#node.warning;
  }

  execute(transaction: Transaction, timing?: Timing): Promise<TransactionAnswer> {
    if (timing !== undefined) timing.transaction = transaction;
    const partition = this.#partitionOfAll(transaction);
    const shared = this.#shared?.add(partition, transaction, timing);
    return shared ?? this.#atLeader(partition, this.#execute, transaction, timing);
  }

  readonly #execute: LeaderCall<Transaction, TransactionAnswer> = {
    writes: true,
    recovers: true,
    repeats: REPEATS,
    here: (leader, transaction, timing, recovery) => {
      const paused = this.#topology.admitWrite();
      if (paused === undefined) return leader.engine.execute(transaction, timing, recovery);
      // The transaction already has a retry ID, and routing it again would allocate a second
      // one. Instead, fail this attempt after the pause, so that its RoutedRequest retries.
      if (this.#router && transaction.attempt) return paused.then(() => Promise.reject(PAUSED));
      // The leader may change during the pause, so the request is routed again.
      return this.#after(paused, this.execute.bind(this, transaction, timing), timing);
    },
    there: (port, to, transaction, sender) => port.execute(to, transaction, sender),
  };

  block(wait: Wait): Waiting {
    const partition = wait.holders?.partition ?? this.#partitionOfAll(transactionOf(wait.call));
    this.#shared?.runHeld();
    if (this.#waits !== undefined) return this.#waits.start(partition, wait);
    const leader = this.#node.groups.get(partition)?.leader;
    if (leader === undefined) throw this.#topology.notLeader(partition);
    return blockHere(leader, wait, this.#topology);
  }

  settle(request: InDoubtRequest, timing?: Timing): Promise<Settlement> {
    const partition = this.#topology.partitionToWrite(request.key);
    return this.#atLeader(partition, this.#settle, request, timing);
  }

  readonly #settle: LeaderCall<InDoubtRequest, Settlement> = {
    writes: true,
    here: (leader, request, timing) => {
      const paused = this.#topology.admitWrite();
      if (paused === undefined) return leader.engine.settle(request, timing);
      return this.#after(paused, this.settle.bind(this, request, timing), timing);
    },
    there: (port, to, request) => port.settle(to, request),
  };

  async deletePrefix(options: DeletePrefixOptions): Promise<number> {
    const { clock } = this.#node;
    const partitions = this.#topology.partitionsWith(options.prefix);
    const deleteBatch = (step: DeleteStep) => this.deleteBatch(step, new Timing(options.origin));
    return deletePrefix({ clock, partitions, deleteBatch }, options);
  }

  deleteBatch(step: DeleteStep, timing?: Timing): Promise<DeletedBatch> {
    return this.#atLeader(step.partition, this.#deleteBatch, step, timing);
  }

  readonly #deleteBatch: LeaderCall<DeleteStep, DeletedBatch> = {
    writes: true,
    here: (leader, step, timing) =>
      this.#topology.admitWrite()?.then(() => this.deleteBatch(step, timing)) ??
      deleteBatch(leader, step, {
        steps: this.#node.clock.scheduler.pacer.shared,
        admitWrite: () => this.#topology.admitWrite(),
      }),
    there: (port, to, step) => port.deleteBatch(to, step),
  };

  readLinearizable(key: string, timing?: Timing): Promise<FoundEntry | undefined> {
    return this.#atLeader(this.#topology.partitionOf(key), READ_LINEARIZABLE, key, timing);
  }

  readLocal(
    key: string,
    timing?: Timing,
  ): FoundEntry | undefined | Promise<FoundEntry | undefined> {
    const partition = this.#topology.partitionOf(key);
    const group = this.#topology.replicaOf(partition);
    if (group === undefined) return this.#atLeader(partition, this.#readLocal, key, timing);
    this.#topology.checkReadable();
    try {
      return group.reads.read(key);
    } catch (error) {
      if (error !== INCOMPLETE || this.#router === undefined) throw error;
      return this.#atLeader(partition, this.#readLocal, key, timing);
    }
  }

  readonly #readLocal: LeaderCall<string, FoundEntry | undefined> = {
    writes: false,
    here: async (_leader, key) =>
      this.#node.groups.get(this.#topology.partitionOf(key))?.reads.read(key),
    there: (port, to, key) => port.read(to, key, "local"),
  };

  peekLocal(key: string): BodyBytes | undefined {
    this.#topology.checkReadable();
    return this.#topology.replicaOf(this.#topology.partitionOf(key))?.reads.peek(key);
  }

  readSource([key = ""]: readonly string[]): ReadSource | undefined {
    this.#topology.checkReadable();
    return this.#topology.replicaOf(this.#topology.partitionOf(key))?.reads.readSource();
  }

  async waitForVersion(key: string, version: Version): Promise<void> {
    const timeoutMs = requestTimeoutOf(this.#node.settings);
    const group = this.#topology.replicaOf(this.#topology.partitionOf(key));
    // Without a local replica, the read goes to the leader, which has all its writes.
    if (group !== undefined && !(await group.watches.waitForVersion(version, timeoutMs))) {
      throw behind(version, timeoutMs);
    }
  }

  entries(database?: number): Iterable<ReadEntry | undefined> {
    this.#topology.checkReadable();
    return walkEntries(this.#node, database);
  }

  rescue(partition = 0): Rescue | undefined {
    return this.#node.groups.get(partition)?.reads.rescue();
  }

  isCoveredByLeader(): boolean {
    return this.#node.group.reads.isCoveredByLeader;
  }

  backupLines(): number {
    const lines = sumOver(this.#node, ({ replica: { keys, collections } }) => {
      return keys + collections.members - collections.chunks;
    });
    // On a removed member, `partitionsWith` would throw.
    if (this.#node.settings.role !== "worker") return lines;
    return (lines * this.#topology.partitionsWith("").length) / Math.max(1, this.#node.groups.size);
  }

  databaseStats(database: number): DatabaseStats {
    const total = { keys: 0, expiring: 0, totalTtlMs: 0 };
    for (const group of this.#node.groups.values()) {
      const { keys, expiring, totalTtlMs } = group.reads.databaseStats(database);
      total.keys += keys;
      total.expiring += expiring;
      total.totalTtlMs += totalTtlMs;
    }
    return total;
  }

  countsHiddenKeys(database: number): boolean {
    return this.#node.groups.values().some(({ replica }) => replica.countsHiddenKeys(database));
  }

  #atLeader<R, A>(
    partition: number,
    call: LeaderCall<R, A>,
    request: R,
    timing?: Timing,
  ): Promise<A> {
    const router = this.#router;
    this.#shared?.runHeld();
    if (router) return new RoutedRequest(router, partition, call, request).start(timing);
    const leader = this.#node.groups.get(partition)?.leader;
    if (leader === undefined) throw this.#topology.notLeader(partition);
    return call.here(leader, request, timing);
  }

  #after<A>(paused: Promise<void>, again: () => Promise<A>, timing?: Timing): Promise<A> {
    const { clock } = this.#node;
    timing?.start("queue", clock.nowMs());
    return paused.then(() => {
      timing?.stop(clock.nowMs());
      return again();
    });
  }

  /** Throws `many_partitions` unless all keys of the transaction are in one partition. */
  #partitionOfAll(transaction: Transaction): number {
    const only = transaction.operations.length === 1 ? transaction.operations[0] : undefined;
    if (only !== undefined && only.do !== "call" && transaction.conditions.length === 0) {
      return this.#topology.partitionToWrite(only.key);
    }
    const keys = keysIn(transaction);
    const first = keys[0] ?? "";
    const partition = this.#topology.partitionToWrite(first);
    if (first === "" && keys.length <= 1) return transaction.partition ?? partition;
    if (this.#node.settings.role !== "worker") return partition;
    for (const key of keys.slice(1)) {
      if (this.#topology.partitionOf(key) !== partition) throw manyPartitions(first, key);
    }
    return partition;
  }
}
