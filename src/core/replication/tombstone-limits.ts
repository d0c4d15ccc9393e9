/**
 * Finds the tombstones that exceed TOMBSTONE_MAX_AGE or TOMBSTONE_MAX_BYTES.
 *
 * A tombstone has no timestamp, so each replica notes from time to time how far it has committed.
 * Followers do so too, or every election would make all tombstones young again.
 */
import type { Replica } from "../entries/replica.ts";

export interface TombstoneSettings {
  readonly tombstoneMaxAgeMs: number;
  /** The limit for the whole process. If undefined, the limit depends on the size of the data. */
  readonly tombstoneMaxBytes: number | undefined;
}

export interface TombstoneLimitsOptions extends TombstoneSettings {
  readonly memory: { readonly limitDataBytes: number };
  /** How many replicas share the process. */
  replicaCount(): number;
}

/**
 * While a follower catches up, the tombstones that it needs are kept at any age, up to this
 * multiple of the byte limit.
 */
const CATCH_UP_FACTOR = 4;
/** A small store's default tombstone limit, capped at DATA_SHARE of the memory for data. */
const SMALL_STORE_BYTES = 16 * 1024 ** 2;
/**
 * A large store's default tombstone limit, as a share of its data. A large store keeps more
 * tombstones because its members take longer to restart, and catching them up by snapshot costs
 * more.
 */
const DATA_SHARE = 1 / 16;
/** The age of a tombstone is known to within this share of TOMBSTONE_MAX_AGE. */
const AGE_PRECISION = 1 / 32;
/** How many tombstones are examined at once, which takes about two milliseconds. */
const EXAMINED_MAX = 131_072;

interface Sample {
  readonly atMs: number;
  readonly commitWatermark: number;
}

export class TombstoneLimits {
  readonly #options: TombstoneLimitsOptions;
  readonly #maxAgeMs: number;
  /** Samples of the commit watermark over time, oldest first; at most 1 / AGE_PRECISION + 2. */
  readonly #samples: Sample[] = [];
  #nowMs = 0;

  constructor(options: TombstoneLimitsOptions) {
    this.#options = options;
    this.#maxAgeMs = options.tombstoneMaxAgeMs;
  }

  tick(nowMs: number, commitWatermark: number): void {
    const samples = this.#samples;
    this.#nowMs = nowMs;
    const lastMs = samples.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY;
    if (nowMs - lastMs >= this.#maxAgeMs * AGE_PRECISION) {
      samples.push({ atMs: nowMs, commitWatermark });
    }
    while ((samples[1]?.atMs ?? nowMs) < nowMs - this.#maxAgeMs) {
      samples.shift();
    }
  }

  /**
   * Returns the sequence number up to which tombstones exceed the age or size limit. Tombstones
   * above `neededAbove` get a higher size limit and no age limit, because a follower's catch-up
   * needs them. If they could expire, a slow catch-up would keep restarting and never finish.
   */
  exceededUpTo(replica: Replica, neededAbove: number): number {
    const bornByMs = this.#nowMs - this.#maxAgeMs;
    const old = this.#samples.findLast(({ atMs }) => atMs <= bornByMs)?.commitWatermark ?? 0;
    const exceeded = Math.max(old, this.#tooManyUpTo(replica, 1));
    return Math.max(Math.min(exceeded, neededAbove), this.#tooManyUpTo(replica, CATCH_UP_FACTOR));
  }

  #tooManyUpTo(replica: Replica, factor: number): number {
    const { tombstones, tombstoneBytes } = replica;
    const excessBytes = tombstoneBytes - factor * this.#maxBytesOf(replica);
    if (excessBytes <= 0) {
      return 0;
    }
    const excess = Math.ceil((tombstones * excessBytes) / tombstoneBytes);
    return replica.oldestTombstonesEnd(Math.min(excess, EXAMINED_MAX));
  }

  #maxBytesOf({ bytes, tombstoneBytes }: Replica): number {
    const { tombstoneMaxBytes, memory, replicaCount } = this.#options;
    if (tombstoneMaxBytes !== undefined) {
      return tombstoneMaxBytes / replicaCount();
    }
    const least = Math.min(SMALL_STORE_BYTES, DATA_SHARE * memory.limitDataBytes);
    return Math.max(least / replicaCount(), DATA_SHARE * (bytes - tombstoneBytes));
  }
}
