/**
 * The half of a worker's service that sends nothing on: it answers from the worker's own replicas,
 * writes and linearizable reads only where it is the primary, and else says who is.
 *
 * What was put into a replica by hand was never written in the cluster: only reads of that very
 * replica show it.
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
import { manyPartitions, notMember, notPrimary, notRegistered, whereaboutsOf } from "./refusals.ts";
import type { WorkerMap } from "./worker-map.ts";
import type { WriteGate } from "./write-gate.ts";

export interface LocalServiceOptions {
  readonly node: Node;
  readonly map: WorkerMap;
  /** URL of the controller, for sentences. */
  readonly controller: string;
  readonly contact: () => Contact;
  readonly pending: PendingBudget;
  /** Every write to what this worker leads passes here. */
  readonly gate: WriteGate;
  /** Called when a request shows that the map may be old. */
  readonly outdated: () => void;
}

export class LocalService implements KvService {
  readonly nodeId: string;
  protected readonly options: LocalServiceOptions;

  constructor(options: LocalServiceOptions) {
    this.options = options;
    this.nodeId = options.node.settings.nodeId;
  }

  /** Throws `recovering` while this worker has no cluster. */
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
    // Without a replica the primary is asked, which holds what it has written.
    if (group !== undefined && !(await group.holds(version, replicationTimeoutMs))) {
      throw behind(version, replicationTimeoutMs);
    }
  }

  /** One key, where this worker has a copy of it. */
  watch(options: WatchOptions): Watch {
    const partition = this.partitionOf(options.prefix);
    const group = this.readableGroup(partition);
    if (group === undefined) {
      throw notMember(partition);
    }
    return group.watch(options);
  }

  /** Everybody's moment is found by WorkerService. */
  async moment(): Promise<Watch> {
    throw refusal("invalid_request", "Ask for a backup without the mark of another worker.");
  }

  async transact(transaction: Transaction): Promise<TransactionAnswer> {
    return this.transactAt(this.#leader(this.keyOf(transaction)), transaction);
  }

  async settle(doubtful: InDoubtRequest): Promise<Settled> {
    return this.options.gate.pass(() => this.#leader(doubtful.key).settle(doubtful));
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
      if (isMadeByHand(entry)) {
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

  /** As KvService.entries, of one partition; throws `not_member` where it has no replica. */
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

  /** Throws `not_member` where it has no replica. */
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

  /** The sums over all replicas; fields that mean nothing for a worker are 0 or empty. */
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
        "The write quorum is the cluster's and stays as it was when the cluster began.",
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
      "In a partitioned cluster the controller decides who leads; kvnode drain empties a worker.",
    );
  }

  readiness(): Readiness {
    return readinessOf(this.options);
  }

  async replicateByHand(item: { key: string; value: string; version?: number }): Promise<void> {
    const partition = this.partitionOf(item.key);
    const group = this.#copyOf(partition);
    if (group.leader !== undefined) {
      throw refusal(
        "not_follower",
        `This worker is the primary of partition ${partition}, and only its other copies take ` +
          "entries made by hand.",
      );
    }
    await group.putByHand(item);
  }

  /** A key of the transaction; throws `many_partitions` where they belong to more than one. */
  protected keyOf({ conditions, operations }: Transaction): string {
    const keys = [...conditions, ...operations].map(({ key }) => key);
    const [first = ""] = keys;
    const partition = this.partitionOf(first);
    const stranger = keys.find((key) => this.partitionOf(key) !== partition);
    if (stranger !== undefined) {
      throw manyPartitions(first, stranger);
    }
    return first;
  }

  /** As GroupLeader.transact, but refused where too much waits at all partitions together. */
  protected transactAt(leader: GroupLeader, transaction: Transaction): Promise<TransactionAnswer> {
    const { gate, pending } = this.options;
    if (gate.closed !== undefined) {
      return gate.pass(() => this.transactAt(leader, transaction));
    }
    pending.check();
    return leader.transact(transaction);
  }

  /** As GroupLeader.write, but refused where too much waits at all partitions together. */
  protected writeAt(leader: GroupLeader, key: string, value: string): Promise<WriteAnswer> {
    const { gate, pending } = this.options;
    if (gate.closed !== undefined) {
      return gate.pass(() => this.writeAt(leader, key, value));
    }
    pending.check();
    return leader.write(key, value);
  }

  /** This worker's replica of the partition; undefined where it has none, or a blank one. */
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
    return notPrimary(whereaboutsOf(partition, this.options.map.get(partition)));
  }

  /**
   * Refuses reads while the disk fails: a crash would take away what is only in memory, and clients
   * may have read it.
   */
  #checkDisk(): void {
    const { failure } = this.options.node.journal;
    if (failure !== undefined) {
      throw new KvError({
        code: "storage_failed",
        message: `${failure.message} Read at another worker until that is mended.`,
      });
    }
  }
}

/** Removes the key at its primary; an absent key costs no write. */
export async function removeAt(leader: GroupLeader, key: string): Promise<RemoveAnswer> {
  for (;;) {
    const standing = leader.replica.get(key);
    if (standing?.value !== undefined && !isMadeByHand(standing)) {
      return leader.remove(key);
    }
    const entry = await readAt(leader, key);
    if (entry?.value === undefined) {
      return { existed: false, entry, acks: 0, required: 0 };
    }
  }
}

/** A linearizable read at the primary. */
export async function readAt(leader: GroupLeader, key: string): Promise<ReadEntry | undefined> {
  const entry = await leader.readLinearizable(key);
  return entry !== undefined && isMadeByHand(entry) ? undefined : entry;
}

function isMadeByHand({ epoch }: Entry): boolean {
  return epoch === 0;
}

function sumOf<T>(items: readonly T[], count: (item: T) => number): number {
  return items.reduce((sum, item) => sum + count(item), 0);
}
