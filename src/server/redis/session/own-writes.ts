/** The writes of one connection that WAIT and WAITAOF must cover; see DESIGN.md. */

import type { Clock } from "#base/clock.ts";
import { KvError } from "#base/errors.ts";
import { EPOCHS_KEPT } from "#core/contracts/protocol/group-record.ts";
import type { Version } from "#core/entries/formats/version.ts";

/** A write's reply says how many followers have the write. WAIT reuses that count for this long. */
const TRUSTED_MS = 10;

/** The writes to one partition. */
export class Written {
  /** The version of the last write of each epoch, oldest first. */
  readonly versions: Version[] = [];
  /**
   * Whether the client may have made later writes whose versions are unknown. To include those
   * writes, a wait must use the leader's current position.
   */
  isOpen = false;
  /** How many followers had all of these writes at `countedAtMs`. */
  holders = 0;
  countedAtMs = 0;

  get sequence(): number {
    return this.versions.at(-1)?.sequence ?? 0;
  }

  add(version: Version, holders = 0): void {
    const { versions } = this;
    const isSameEpoch = versions.at(-1)?.epoch === version.epoch;
    versions[versions.length - Number(isSameEpoch)] = version;
    // A leader remembers only the last EPOCHS_KEPT epochs. Of the writes from before those epochs,
    // only the oldest needs to be kept.
    if (versions.length > EPOCHS_KEPT + 2) versions.splice(1, 1);
    this.isOpen = false;
    this.holders = versions.length === 1 ? holders : 0;
  }
}

export class OwnWrites {
  readonly byPartition = new Map<number, Written>();
  readonly #clock: Clock;
  /**
   * Set if a write may have been lost. It changes from `untold` to `told` when WAIT reports that to
   * the client. After `told`, the next write clears it.
   */
  #doubt: "untold" | "told" | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Records a write. `holders` is the number of followers that have all of the partition's writes
   * up to and including this write.
   */
  add(partition: number, version: Version, holders = 0): void {
    if (this.#doubt === "told") this.#doubt = undefined;
    const written = this.#at(partition);
    written.add(version, holders);
    written.countedAtMs = this.#clock.nowMs();
  }

  /** Records a request that reports no version, although it may have written. */
  addUnseen(partition: number): void {
    if (this.#doubt !== "told") this.#at(partition).isOpen = true;
  }

  /** Records a failed write if its outcome is indeterminate. Returns the same error. */
  failed(error: unknown): unknown {
    if (error instanceof KvError && error.outcome === "indeterminate") this.#doubt = "untold";
    return error;
  }

  get isInDoubt(): boolean {
    return this.#doubt !== undefined;
  }

  /** Called when WAIT tells the client that no node has its writes. Forgets those writes. */
  forgetAsLost(): void {
    this.#doubt = "told";
    this.byPartition.clear();
  }

  /**
   * Returns how many followers have all of the client's writes, according to the replies to those
   * writes. Returns undefined if the counts are missing or too old.
   */
  recentHolders(): number | undefined {
    const sinceMs = this.#clock.nowMs() - TRUSTED_MS;
    let fewest: number | undefined;
    for (const { holders, countedAtMs, isOpen } of this.byPartition.values()) {
      if (isOpen || countedAtMs < sinceMs) return undefined;
      fewest = Math.min(holders, fewest ?? holders);
    }
    return fewest;
  }

  #at(partition: number): Written {
    return (
      this.byPartition.get(partition) ?? this.byPartition.getOrInsert(partition, new Written())
    );
  }
}
