/**
 * The part of a worker's service that never forwards. It serves requests from the worker's own
 * replicas. Writes and linearizable reads succeed only on the primary; other workers refuse them
 * and name the primary.
 *
 * Entries that were injected into a replica (`/replicate`, `/pull`) are not cluster writes, so only
 * local reads of that replica show them.
 */

import { partitionIn } from "../api/placement.ts";
import type {
  FoundEntry,
  KvService,
  LabConfig,
  ListPage,
  NodeCounters,
  PartitionDigest,
  Readiness,
  RemoveAnswer,
  WriteAnswer,
} from "../api/service.ts";
import type { NodeStatus, PartitionGeneration } from "../api/status.ts";
import type {
  InDoubtRequest,
  Settled,
  Transaction,
  TransactionAnswer,
} from "../api/transaction.ts";
import type { Watch, WatchOptions } from "../api/watch.ts";
import { KvError, refusal } from "../base/errors.ts";
import { Digest } from "../entries/digest.ts";
import type { Entry } from "../entries/entry.ts";
import { generationOf } from "../entries/epoch.ts";
import type { ExpiryStats } from "../entries/expiry-totals.ts";
import type { ListOptions } from "../entries/replica.ts";
import type { ReadEntry } from "../entries/sealed-value.ts";
import type { Version } from "../entries/version.ts";
import type { Group } from "../replication/group.ts";
import type { GroupLeader } from "../replication/leader/group-leader.ts";
import type { Node } from "../replication/node.ts";
import { behind, checkDelays, invalid, stopping } from "../replication/service.ts";
import type { Contact } from "./heartbeats.ts";
import { mergeOrdered } from "./ordered-merge.ts";
import type { PendingBudget } from "./pending-budget.ts";
import { readinessOf } from "./readiness.ts";
import { manyPartitions, notMember, notPrimary, notRegistered, routeOf } from "./refusals.ts";
import type { WorkerMap } from "./worker-map.ts";
import type { WriteGate } from "./write-gate.ts";

export interface LocalServiceOptions {
  readonly node: Node;
  readonly map: WorkerMap;
  /** The controller's URL, for messages. */
  readonly controller: string;
  readonly contact: () => Contact;
  readonly pending: PendingBudget;
  /** Every write to a partition that this worker leads goes through this gate. */
  readonly gate: WriteGate;
  /** Called when a request suggests that the map is outdated. */
  readonly outdated: () => void;
}

export class LocalService implements KvService {
  readonly nodeId: string;
  protected readonly options: LocalServiceOptions;

  constructor(options: LocalServiceOptions) {
    this.options = options;
    this.nodeId = options.node.settings.nodeId;
  }

  /** Throws `recovering` until this worker has joined a cluster. */
  partitionOf(key: string): number {
    const { map, controller, contact } = this.options;
    if (map.cluster === undefined) {
      const how = contact();
      throw notRegistered(controller, "reason" in how ? how.reason : undefined);
    }
    return partitionIn(map.cluster, key);
  }

  write(key: string, value: string): Promise<WriteAnswer> {
    return this.writeAt(this.#leader(key), key, value);
  }

  async holds(key: string, version: Version): Promise<void> {
    const { replicationTimeoutMs } = this.options.node.settings;
    const group = this.readableGroup(this.partitionOf(key));
    // Without a local replica, the read goes to the primary, which has all its writes.
    if (group !== undefined && !(await group.holds(version, replicationTimeoutMs))) {
      throw behind(version, replicationTimeoutMs);
    }
  }

  /** Watches one key, if this worker has a replica of its partition. */
  watch(options: WatchOptions): Watch {
    const partition = this.partitionOf(options.prefix);
    const group = this.readableGroup(partition);
    if (group === undefined) {
      throw notMember(partition);
    }
    return group.watch(options);
  }

  /** A cluster-wide backup is coordinated by WorkerService. */
  async moment(): Promise<Watch> {
    throw refusal(
      "invalid_request",
      "A backup request can't be forwarded; send it without the x-kvnode-forwarded header.",
    );
  }

  async transact(transaction: Transaction): Promise<TransactionAnswer> {
    return this.transactAt(this.#leader(this.keyOf(transaction)), transaction);
  }

  async settle(request: InDoubtRequest): Promise<Settled> {
    return this.options.gate.pass(() => this.#leader(request.key).settle(request));
  }

  async remove(key: string): Promise<RemoveAnswer> {
    return this.options.gate.pass(() => removeAt(this.#leader(key), key));
  }

  async readLinearizable(key: string): Promise<FoundEntry | undefined> {
    return readAt(this.#leader(key), key);
  }

  readLocal(key: string): FoundEntry | undefined | Promise<FoundEntry | undefined> {
    const group = this.readableGroup(this.partitionOf(key));
    if (group === undefined) {
      throw this.#notPrimary(this.partitionOf(key));
    }
    return group.read(key);
  }

  /** Lists the keys of the partitions that this worker leads. */
  list({ prefix, after, limit }: ListOptions): ListPage | Promise<ListPage> {
    this.#checkDisk();
    const partitions: PartitionGeneration[] = [];
    const sources: Iterable<ReadEntry>[] = [];
    for (const [partition, group] of this.options.node.groups) {
      const { leader } = group;
      if (leader !== undefined) {
        partitions.push({ partition, generation: generationOf(leader.epoch) });
        sources.push(group.readAll(leader.replica.ordered({ prefix, after })));
      }
    }
    const items: ReadEntry[] = [];
    for (const entry of mergeOrdered(sources)) {
      if (isInjected(entry)) {
        continue;
      }
      if (items.length === limit) {
        return { items, next: items[items.length - 1]?.key ?? null, partitions };
      }
      items.push(entry);
    }
    return { items, next: null, partitions };
  }

  *entries(): Generator<ReadEntry> {
    this.#checkDisk();
    for (const group of this.options.node.groups.values()) {
      yield* group.readAll(group.replica.live());
    }
  }

  /** Like KvService.entries, for one partition. Throws `not_member` without a local replica. */
  entriesOf(partition: number): Iterable<ReadEntry> {
    this.#checkDisk();
    const group = this.#copyOf(partition);
    return group.readAll(group.replica.live());
  }

  *digest(): Generator<undefined, { keys: number; digest: string }> {
    this.#checkDisk();
    const digest = new Digest();
    for (const { replica } of this.options.node.groups.values()) {
      digest.addAll(yield* replica.digesting());
    }
    return { keys: digest.keys, digest: digest.toHex() };
  }

  /** Throws `not_member` if this worker has no replica of the partition. */
  *digestOf(partition: number): Generator<undefined, PartitionDigest> {
    const group = this.#copyOf(partition);
    const digest = yield* group.replica.digesting();
    const { leader } = group;
    const watermark = leader?.sequence ?? group.follower.core.summary.watermark;
    const generation = group.report().synced;
    const { keys } = digest;
    return { partition, generation, watermark, keys, digest: digest.toHex() };
  }

  expiryStats(): readonly ExpiryStats[] {
    return [...this.options.node.groups.values()].map((group) => group.expiryStats);
  }

  /** Totals over all replicas. Fields that don't apply to a worker are 0 or empty. */
  status(): NodeStatus {
    const { node, map } = this.options;
    const { settings, lab, durable } = node;
    const groups = [...node.groups.values()];
    return {
      node: settings.nodeId,
      role: "worker",
      leader: null,
      epoch: 0,
      synced: this.readiness().ready,
      watermark: 0,
      commitWatermark: 0,
      writeQuorum: map.cluster?.writeQuorum ?? null,
      minDelayMs: lab.minDelayMs,
      maxDelayMs: lab.maxDelayMs,
      keys: sumOf(groups, ({ replica }) => replica.keys),
      followers: [],
      blank: map.cluster === undefined,
      durable,
      promised: 0,
      members: [],
      possibleLoss: groups.flatMap(({ possibleLoss }) => possibleLoss),
    };
  }

  counters(): NodeCounters {
    const groups = [...this.options.node.groups.values()];
    return {
      elections: sumOf(groups, ({ elections }) => elections),
      fenced: sumOf(groups, ({ deposed }) => deposed),
      pendingWrites: sumOf(groups, ({ leader }) => leader?.pendingCount ?? 0),
      pendingBytes: sumOf(groups, ({ leader }) => leader?.pendingBytes ?? 0),
      pendingLosses: sumOf(groups, ({ pendingLosses }) => pendingLosses),
      copies: groups.length,
      primaries: sumOf(groups, ({ leader }) => (leader === undefined ? 0 : 1)),
    };
  }

  config(): LabConfig {
    const { node, map } = this.options;
    return { ...node.lab, writeQuorum: map.cluster?.writeQuorum ?? node.settings.writeQuorum };
  }

  async configure(change: Partial<LabConfig>): Promise<LabConfig> {
    if (change.writeQuorum !== undefined) {
      throw invalid(
        "writeQuorum",
        "The write quorum of a partitioned cluster is fixed when the cluster is created.",
      );
    }
    const wanted = { ...this.config(), ...change };
    checkDelays(wanted);
    const { lab } = this.options.node;
    lab.minDelayMs = wanted.minDelayMs;
    lab.maxDelayMs = wanted.maxDelayMs;
    return this.config();
  }

  async promote(): Promise<void> {
    throw refusal(
      "unsafe",
      "In a partitioned cluster the controller chooses the primaries; use kvnode drain to " +
        "move partitions off a worker.",
    );
  }

  readiness(): Readiness {
    return readinessOf(this.options);
  }

  async replicateManually(item: { key: string; value: string; version?: number }): Promise<void> {
    const partition = this.partitionOf(item.key);
    const group = this.#copyOf(partition);
    if (group.leader !== undefined) {
      throw refusal(
        "not_follower",
        `This worker is the primary of partition ${partition}; send injected entries to one ` +
          "of the other replicas.",
      );
    }
    await group.putManually(item);
  }

  /** Returns one key of the transaction. Throws `many_partitions` if its keys span partitions. */
  protected keyOf({ conditions, operations }: Transaction): string {
    const keys = [...conditions, ...operations].map(({ key }) => key);
    const [first = ""] = keys;
    const partition = this.partitionOf(first);
    const outsider = keys.find((key) => this.partitionOf(key) !== partition);
    if (outsider !== undefined) {
      throw manyPartitions(first, outsider);
    }
    return first;
  }

  /** Like GroupLeader.transact, but refused if all partitions together have too much pending. */
  protected transactAt(leader: GroupLeader, transaction: Transaction): Promise<TransactionAnswer> {
    const { gate, pending } = this.options;
    if (gate.closed !== undefined) {
      return gate.pass(() => this.transactAt(leader, transaction));
    }
    pending.check();
    return leader.transact(transaction);
  }

  /** Like GroupLeader.write, but refused if all partitions together have too much pending. */
  protected writeAt(leader: GroupLeader, key: string, value: string): Promise<WriteAnswer> {
    const { gate, pending } = this.options;
    if (gate.closed !== undefined) {
      return gate.pass(() => this.writeAt(leader, key, value));
    }
    pending.check();
    return leader.write(key, value);
  }

  /** This worker's replica of the partition, or undefined if it is missing, empty or incomplete. */
  protected readableGroup(partition: number): Group | undefined {
    const group = this.options.node.groups.get(partition);
    if (group === undefined || group.blank || group.showsHalf) {
      return undefined;
    }
    this.#checkDisk();
    return group;
  }

  #copyOf(partition: number): Group {
    const group = this.options.node.groups.get(partition);
    if (group === undefined) {
      throw notMember(partition);
    }
    return group;
  }

  #leader(key: string): GroupLeader {
    if (this.options.node.stopping) {
      throw stopping();
    }
    const partition = this.partitionOf(key);
    const leader = this.options.node.groups.get(partition)?.leader;
    if (leader === undefined) {
      throw this.#notPrimary(partition);
    }
    return leader;
  }

  #notPrimary(partition: number): KvError {
    this.options.outdated();
    return notPrimary(routeOf(partition, this.options.map.get(partition)));
  }

  /**
   * Refuses reads while the disk is failing, because clients could otherwise read data that is only
   * in memory and that a crash would lose.
   */
  #checkDisk(): void {
    const { failure } = this.options.node.journal;
    if (failure !== undefined) {
      throw new KvError({
        code: "storage_failed",
        message: `${failure.message} Read from another worker until that is fixed.`,
      });
    }
  }
}

/** Deletes the key on its primary. If the key is absent, nothing is written. */
export async function removeAt(leader: GroupLeader, key: string): Promise<RemoveAnswer> {
  for (;;) {
    const current = leader.replica.get(key);
    if (current?.value !== undefined && !isInjected(current)) {
      return leader.remove(key);
    }
    const entry = await readAt(leader, key);
    if (entry?.value === undefined) {
      return { existed: false, entry, acks: 0, required: 0 };
    }
  }
}

/** A linearizable read on the primary. */
export async function readAt(leader: GroupLeader, key: string): Promise<ReadEntry | undefined> {
  const entry = await leader.readLinearizable(key);
  return entry !== undefined && isInjected(entry) ? undefined : entry;
}

function isInjected({ epoch }: Entry): boolean {
  return epoch === 0;
}

function sumOf<T>(items: readonly T[], count: (item: T) => number): number {
  return items.reduce((sum, item) => sum + count(item), 0);
}
