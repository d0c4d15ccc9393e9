/** Chooses the records that a load keeps, and writes them; see ../DESIGN.md. */
import { InvariantError } from "#base/invariant.ts";
import type { TimeSlice } from "#base/scheduling/time-slice.ts";
import type { Proposer } from "#core/contracts/interfaces/proposer.ts";
import { overdraftDataBytes } from "#core/replication/resources/memory-allowances.ts";
import { toDataBytes } from "#core/replication/resources/memory-units.ts";
import { largestValueOf, memoryOf } from "../../redis-files/load-sizes.ts";
import { contentBytes } from "../../redis-files/parts.ts";
import {
  hasExpired,
  type LibraryRecord,
  type MembersRecord,
  type RecordSteps,
  type RedisFileError,
  type RedisRecord,
  type StringRecord,
  valueTooLarge,
} from "../../redis-files/records.ts";
import type { ExtensionParts } from "../../serving/extension.ts";
import { LoadBatch } from "./load-batch.ts";
import { isOutOfMemory, unsupported } from "./load-errors.ts";
import type { LoadRoom } from "./load-room.ts";

const BATCH_BYTES = 1024 * 1024;
/** The estimated bytes of garbage that writing a batch creates, per byte of the batch. */
const GARBAGE = 4;

type KeyRecord = Exclude<RedisRecord, LibraryRecord>;

export interface RecordLoadParts extends Pick<ExtensionParts, "node" | "server" | "garbage"> {
  readonly leader: Proposer;
  readonly slice: TimeSlice;
  readonly room: LoadRoom;
  /** Whether the keys that the eviction policy allows may be dropped. */
  readonly evicts: boolean;
}

export class RecordLoad {
  droppedKeys = 0;
  /** An estimate of the memory that the keys which were not written would take. */
  droppedBytes = 0;
  /**
   * Whether the keys that may not be dropped exceed the process's memory. The load then only
   * measures the rest, so that its error can name a limit.
   */
  isOverfull = false;
  /** The total size of all keys and values that were read, including expired ones. */
  contentBytes = 0;
  /** An estimate of the evictable keys' memory. */
  evictableBytes = 0;
  /** The error for the first evictable key whose value exceeds the size limit. */
  oversized: RedisFileError | undefined;
  readonly #parts: RecordLoadParts;
  /** The fixed time for expiry checks, so that both passes and all parts of a key agree. */
  readonly #startedAtMs = Date.now();
  #batch: LoadBatch;
  /** The estimated memory of each evictable key that spans several records, in file order. */
  readonly #largeKeys: number[] = [];

  constructor(parts: RecordLoadParts) {
    this.#parts = parts;
    this.#batch = new LoadBatch(parts.leader);
  }

  /**
   * The most data that the process can hold. It includes the overdraft, because the save of a full
   * node can exceed MAX_MEMORY.
   */
  get processBytes(): number {
    const { processLimitBytes } = this.#parts.node.memory;
    return toDataBytes(processLimitBytes) + overdraftDataBytes(processLimitBytes);
  }

  /**
   * The most bytes of data that a load keeps if it may evict keys. The data may use the overdraft
   * if all keys then fit. Otherwise it stays within the memory limit.
   */
  get cacheBytes(): number {
    const { node, leader } = this.#parts;
    const { limitDataBytes, limitBytes } = node.memory;
    const mostBytes = limitDataBytes + overdraftDataBytes(limitBytes);
    return leader.replica.bytes + this.evictableBytes <= mostBytes ? mostBytes : limitDataBytes;
  }

  /**
   * The first pass: writes the records that may not be evicted, and measures the others. Throws
   * RedisFileError.
   */
  async writeRequired(records: RecordSteps<unknown>): Promise<void> {
    const { server, node, slice } = this.#parts;
    // As in Redis, a load may exceed `maxmemory`, so raise the limit to that of the process.
    using _room = node.memory.lendRoom(this.processBytes - node.memory.limitDataBytes);
    for (const record of records) {
      if (slice.over) await slice.next();
      if (record !== undefined) this.contentBytes += contentBytes(record);
      if (record?.kind === "library") {
        if (this.#writes) await server.libraries.change({ do: "load", text: record.source });
      } else if (record !== undefined && !hasExpired(record, this.#startedAtMs)) {
        if (this.#isEvictable(record)) this.#measure(record);
        else this.#add(record);
        if (this.#batch.bytes >= BATCH_BYTES) await this.#flush();
      }
    }
    await this.#flush();
  }

  /** The second pass over the same records: writes the evictable keys that fit in `limitBytes`. */
  async writeEvictable(records: RecordSteps<unknown>, limitBytes: number): Promise<void> {
    const { node, leader, slice, room } = this.#parts;
    const { memory } = node;
    // Lift the memory limit. The sizes are only estimates, and the engine must not refuse a key
    // that is already half written.
    using _room = memory.lendRoom(memory.processLimitBytes);
    const largeKeys = this.#largeKeys.values();
    let usedBytes = leader.replica.bytes;
    let isKept = false;
    for (const record of records) {
      if (slice.over) await slice.next();
      if (record === undefined || record.kind === "library") continue;
      if (hasExpired(record, this.#startedAtMs) || !this.#isEvictable(record)) continue;
      const bytes = this.#memoryOf(record);
      if (record.kind !== "members" || record.isFirst) {
        const keyBytes = isWhole(record) ? bytes : (largeKeys.next().value as number);
        isKept = usedBytes + keyBytes <= limitBytes;
        if (!isKept) this.droppedKeys += 1;
      }
      if (!isKept) {
        this.droppedBytes += bytes;
        continue;
      }
      this.#add(record);
      usedBytes += bytes;
      if (this.#batch.bytes < BATCH_BYTES) continue;
      await this.#flush();
      if (!room.isLacking) usedBytes = leader.replica.bytes;
    }
    await this.#flush();
  }

  get #writes(): boolean {
    return !this.isOverfull && !this.#parts.room.isLacking;
  }

  #isEvictable(record: KeyRecord): boolean {
    const { evicts, node } = this.#parts;
    // Unsupported data, such as a module's, is never dropped: the application needs that feature.
    if (!evicts || (record.kind === "unsupported" && record.valueBytes === undefined)) return false;
    const { databases, needsTtl } = node.memory.scope;
    return databases.includes(record.db) && (!needsTtl || record.expiresAtMs !== undefined);
  }

  #measure(record: KeyRecord): void {
    const bytes = this.#memoryOf(record);
    if (Number.isFinite(bytes)) this.evictableBytes += bytes;
    else this.oversized ??= this.#refusalOf(record);
    if (record.kind !== "members" || isWhole(record)) return;
    const earlierBytes = record.isFirst ? 0 : (this.#largeKeys.pop() as number);
    this.#largeKeys.push(earlierBytes + bytes);
  }

  /** Estimates a record's memory. It is infinite if the record is unsupported or too large. */
  #memoryOf(record: KeyRecord): number {
    const { server, garbage } = this.#parts;
    if (record.kind === "unsupported") return Number.POSITIVE_INFINITY;
    const bytes = memoryOf(record);
    garbage.made(bytes);
    return largestValueOf(record) > server.maxValueBytes ? Number.POSITIVE_INFINITY : bytes;
  }

  #add(record: KeyRecord): void {
    const checked = this.#checked(record);
    this.#parts.room.sizes.add(checked);
    if (this.isOverfull) this.droppedBytes += memoryOf(checked);
    else this.#batch.add(checked);
  }

  #checked(record: KeyRecord): StringRecord | MembersRecord {
    const { maxValueBytes } = this.#parts.server;
    if (record.kind !== "unsupported" && largestValueOf(record) <= maxValueBytes) return record;
    throw this.#refusalOf(record);
  }

  #refusalOf(record: KeyRecord): RedisFileError {
    if (record.kind === "unsupported") return unsupported(record);
    const { maxValueBytes } = this.#parts.server;
    return unsupported({ ...record, ...valueTooLarge(largestValueOf(record), maxValueBytes) });
  }

  async #flush(): Promise<void> {
    const { leader, server, node, garbage, room } = this.#parts;
    try {
      if (this.#writes) await this.#batch.write(server.service);
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      if (isOutOfMemory(error)) {
        this.isOverfull = true;
        this.droppedBytes += this.#batch.bytes;
      } else room.noteFull(node.journal.failure ?? error);
    }
    garbage.made(GARBAGE * this.#batch.bytes);
    this.#batch = new LoadBatch(leader);
    this.isOverfull ||= node.memory.roomDataBytes < 0;
  }
}

function isWhole(record: KeyRecord): boolean {
  return record.kind !== "members" || (record.isFirst && record.isLast);
}
