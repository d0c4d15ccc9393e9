/**
 * A process's memory against MAX_MEMORY, across all its replicas.
 *
 * Decisions rest on an estimate from the live entries, never on resident memory. That falls long
 * after a delete, so a full node would stay full, and it would make the simulator nondeterministic.
 */
import type { Eviction, MemoryStatus } from "../api/memory.ts";

const MIB = 1024 ** 2;
/** The runtime, the code and the buffers of a busy process without data. */
const PROCESS_BYTES = 112 * MIB;
/** The memory that one byte of `Replica.bytes` takes, with its garbage and allocator slack. */
const DATA_FACTOR = 1.2;

export interface MemorySettings {
  /** MAX_MEMORY; unlimited by default. */
  readonly maxMemoryBytes?: number | undefined;
  readonly eviction?: Eviction | undefined;
}

export class Memory {
  readonly limitBytes: number;
  /** How many `Replica.bytes` fit within the limit. */
  readonly dataLimitBytes: number;
  readonly eviction: Eviction;
  /** See MemoryStatus. */
  evictedKeys = 0;
  refusedWrites = 0;
  readonly #residentBytes: () => number;
  #dataBytes = 0;

  /** `residentBytes` is only reported. */
  constructor(settings: MemorySettings, residentBytes: () => number = () => 0) {
    this.limitBytes = settings.maxMemoryBytes ?? Number.MAX_SAFE_INTEGER;
    this.dataLimitBytes = Math.floor((this.limitBytes - PROCESS_BYTES) / DATA_FACTOR);
    this.eviction = settings.eviction ?? "none";
    this.#residentBytes = residentBytes;
  }

  /** The `Replica.bytes` of all replicas, including those that are being built. */
  get dataBytes(): number {
    return this.#dataBytes;
  }

  /** The estimate of the whole process's memory. */
  get usedBytes(): number {
    return Math.ceil(PROCESS_BYTES + DATA_FACTOR * this.#dataBytes);
  }

  get full(): boolean {
    return this.#dataBytes >= this.dataLimitBytes;
  }

  get status(): MemoryStatus {
    const { limitBytes, usedBytes, full, eviction, evictedKeys, refusedWrites } = this;
    const residentBytes = this.#residentBytes();
    return { limitBytes, usedBytes, residentBytes, full, eviction, evictedKeys, refusedWrites };
  }

  /** Records that a group's replicas have grown, or shrunk if `bytes` is negative. */
  add(bytes: number): void {
    this.#dataBytes += bytes;
  }
}
