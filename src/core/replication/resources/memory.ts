/**
 * Tracks a process's memory against MAX_MEMORY, across all its replicas. A name with
 * `dataBytes` counts data bytes, and any other size process bytes; see memory-units.ts.
 *
 * Decisions use an estimate from the live entries, never the resident memory. Resident memory falls
 * long after a delete, so a full node would stay full, and it would make the simulator
 * nondeterministic.
 */

import type { KvError } from "#base/errors.ts";
import type { Logger } from "#base/logging/log.ts";
import { workBytesOf } from "#base/memory/shares.ts";
import type { EvictionPolicy, MemoryStatus } from "../../contracts/api/memory.ts";
import { COUNTED_BYTES_MIN } from "../../entries/counted-bytes.ts";
import { ALL_DATABASES, type EvictionScope } from "../../entries/keys/databases.ts";
import type { Replica } from "../../entries/replica.ts";
import { Evictors } from "./evictors.ts";
import { isOverfull, marginDataBytes, reclaimableDataBytesMax } from "./memory-allowances.ts";
import { limitsDiffer, outOfMemory, whyFull } from "./memory-messages.ts";
import { toDataBytes, toProcessBytes } from "./memory-units.ts";

/** The size of a cache is estimated from this many keys. */
const SIZE_SAMPLES = 256;
/** Limits this close count as equal, because the defaults of similar machines differ a little. */
const SIMILAR_SHARE = 1 / 20;

export interface MemorySettings {
  /** MAX_MEMORY; undefined for no limit. */
  readonly maxMemoryBytes: number | undefined;
  /** A lower limit for the data than MAX_MEMORY. Running requests still go by MAX_MEMORY. */
  readonly dataMemoryBytes?: number | undefined;
  readonly eviction: EvictionPolicy;
  /** The databases whose keys may be evicted; undefined for all. */
  readonly evictionDatabases: readonly number[] | undefined;
}

export class Memory {
  readonly limited: boolean;
  /** MAX_MEMORY. */
  readonly processLimitBytes: number;
  /** What `usedBytes` may reach. It is MAX_MEMORY, unless the data has a lower limit. */
  limitBytes = 0;
  /** The same limit, as the data that fits within it. */
  limitDataBytes = 0;
  eviction: EvictionPolicy = "none";
  readonly evictionDatabases: readonly number[] | undefined;
  scope: EvictionScope;
  evictsByUse = false;
  /** Whether the node is a cache, for which being full and evicting keys is normal. */
  isCache = false;
  readonly evictors = new Evictors();
  readonly replicas: () => readonly Replica[];
  /** Every group of this process. */
  readonly groups = new Set<{ readonly reclaimableBytes: number }>();
  /**
   * The EVICTION_DATABASES of other nodes, by address. It lists only the nodes that exempt a
   * database from eviction that this node does not exempt.
   */
  readonly otherDatabases = new Map<string, readonly number[]>();
  /** Whether the data has reached its limit. */
  full = false;
  evictedKeys = 0;
  expiredKeys = 0;
  refusedWrites = 0;
  readonly #logger: Logger;
  readonly #residentBytes: () => number;
  #dataBytes = 0;
  #dataBytesMax = 0;
  /** An estimate of the evictable part of `dataBytes`, as of the last tick. */
  #cacheDataBytes = 0;
  #refusedAtTick = 0;
  /** Whether `memory.full` was logged, and `memory.available` not yet. */
  #warned = false;
  /** By node, the last MAX_MEMORY that was logged as differing from this node's. */
  readonly #otherLimits = new Map<string, number>();

  /** `residentBytes` is used only for the status, never for a decision. */
  constructor(
    settings: MemorySettings,
    logger: Logger,
    residentBytes = () => 0,
    replicas = (): readonly Replica[] => [],
  ) {
    this.limited = settings.maxMemoryBytes !== undefined;
    this.processLimitBytes = settings.maxMemoryBytes ?? Number.MAX_SAFE_INTEGER;
    this.evictionDatabases = settings.evictionDatabases;
    this.scope = { databases: this.evictionDatabases ?? ALL_DATABASES, needsTtl: true };
    this.setLimit(settings.dataMemoryBytes ?? this.processLimitBytes);
    this.setEviction(settings.eviction);
    this.#logger = logger;
    this.#residentBytes = residentBytes;
    this.replicas = replicas;
  }

  /** Changes the limit. After this method or `setEviction`, call `Group.memorySettingsChanged`. */
  setLimit(limitBytes: number): void {
    const dataBytes = toDataBytes(limitBytes);
    this.limitBytes = limitBytes;
    // If no key fits, even an empty node is full.
    this.limitDataBytes = dataBytes < COUNTED_BYTES_MIN ? 0 : dataBytes;
    this.add(0);
  }

  setEviction(eviction: EvictionPolicy): void {
    this.eviction = eviction;
    this.scope = { ...this.scope, needsTtl: eviction !== "lru" };
    this.evictsByUse = eviction === "lru" || eviction === "expiring-lru";
    this.isCache =
      this.evictsByUse || (eviction !== "none" && this.evictionDatabases !== undefined);
  }

  /** The size of all replicas, including those that are being built. */
  get dataBytes(): number {
    return this.#dataBytes;
  }

  /** How much more data fits. It is negative above the limit. */
  get roomDataBytes(): number {
    return this.limitDataBytes - this.#dataBytes;
  }

  /** The memory that the node will free without eviction: deleted data and droppable tombstones. */
  get reclaimableDataBytes(): number {
    let dataBytes = 0;
    for (const group of this.groups) dataBytes += group.reclaimableBytes;
    return dataBytes;
  }

  /** The estimate of the whole process's memory. */
  get usedBytes(): number {
    return toProcessBytes(this.#dataBytes);
  }

  /** The highest `usedBytes` so far. */
  get peakBytes(): number {
    return toProcessBytes(this.#dataBytesMax);
  }

  /** The memory that one request may use while it runs. */
  get workBytesMax(): number {
    const { processLimitBytes } = this;
    return workBytesOf(processLimitBytes, Math.max(0, processLimitBytes - this.usedBytes));
  }

  /**
   * Infinite unless the data has a lower limit than the process. The room counts too, because
   * `lendRoom` can raise it above the limit while a file is loaded.
   */
  get largestValueDataBytes(): number {
    if (this.limitBytes === this.processLimitBytes) return Number.POSITIVE_INFINITY;
    return Math.max(this.limitDataBytes, this.roomDataBytes);
  }

  get status(): MemoryStatus {
    const { limitBytes, usedBytes, full, eviction, evictedKeys, refusedWrites } = this;
    const residentBytes = this.#residentBytes();
    const counts = { evictedKeys, refusedWrites, expiredKeys: this.expiredKeys };
    const cache = {
      ...(this.evictionDatabases && { evictionDatabases: this.evictionDatabases }),
      ...(this.isCache && {
        cacheBytes: usedBytes - toProcessBytes(Math.max(0, this.#dataBytes - this.#cacheDataBytes)),
      }),
    };
    return { limitBytes, usedBytes, residentBytes, full, eviction, ...cache, ...counts };
  }

  /**
   * Returns the bytes that a worker leaves out of its memory report to this replica's primary,
   * because the worker can free them in time: its cache, and deleted data in other partitions.
   */
  yieldingDataBytes(replica: Replica): number {
    let deleted = 0;
    for (const other of this.replicas()) if (other !== replica) deleted += other.deletedBytes;
    deleted = Math.min(deleted, reclaimableDataBytesMax(this.limitBytes));
    return (isOverfull(this) ? 0 : this.#cacheDataBytes) + deleted;
  }

  heard(address: string, databases: readonly number[]): void {
    const allowsAll = this.scope.databases.every((database) => databases.includes(database));
    if (allowsAll) this.otherDatabases.delete(address);
    else this.otherDatabases.set(address, databases);
  }

  /** Records that a group's replicas have grown, or shrunk if `dataBytes` is negative. */
  add(dataBytes: number): void {
    this.#dataBytes += dataBytes;
    if (this.#dataBytes > this.#dataBytesMax) this.#dataBytesMax = this.#dataBytes;
    this.full = this.#dataBytes >= this.limitDataBytes;
  }

  /** Lets the data exceed its limit by this much, until the result is disposed of. */
  lendRoom(dataBytes: number): Disposable {
    this.add(-dataBytes);
    return { [Symbol.dispose]: () => this.add(dataBytes) };
  }

  /** Counts a refused write and returns its error; see `outOfMemory`. */
  refuse(node: string, follower?: { readonly limitBytes: number }): KvError {
    this.refusedWrites += 1;
    return outOfMemory(this, node, follower);
  }

  /**
   * Updates the cache estimate, and logs when the node becomes full or has free memory again.
   * Called periodically. A node that hovers around its limit logs only once.
   */
  tick(): void {
    const replicas = this.isCache ? this.replicas() : [];
    const samples = Math.ceil(SIZE_SAMPLES / replicas.length);
    this.#cacheDataBytes = 0;
    for (const replica of replicas) {
      this.#cacheDataBytes += replica.evictable(this.scope).estimateBytes(samples);
    }
    const isNormal = this.isCache && this.refusedWrites === this.#refusedAtTick;
    this.#refusedAtTick = this.refusedWrites;
    const isNews = this.full && !this.#warned && !isNormal;
    if (isNews && this.reclaimableDataBytes <= -this.roomDataBytes) {
      this.#warned = true;
      this.#logger.warn("memory.full", { reason: whyFull(this) });
    } else if (this.#warned && this.roomDataBytes > marginDataBytes(this.limitBytes)) {
      this.#warned = false;
      this.#logger.info("memory.available");
    }
  }

  /** Warns once if another node's limit differs from this one's. */
  compare(node: string, limitBytes: number): void {
    const differs = Math.abs(limitBytes - this.limitBytes) > SIMILAR_SHARE * this.limitBytes;
    if (!this.limited || !differs || this.#otherLimits.get(node) === limitBytes) return;
    this.#otherLimits.set(node, limitBytes);
    this.#logger.warn("memory.differs", { reason: limitsDiffer(this, node, limitBytes) });
  }
}
