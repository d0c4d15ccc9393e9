/** The writes of one connection that WAIT and WAITAOF must cover; see DESIGN.md. */

import type { Clock } from "#base/clock.ts";
import { KvError } from "#base/errors.ts";
import { EPOCHS_KEPT } from "#core/contracts/protocol/group-record.ts";
import type { Version } from "#core/entries/formats/version.ts";

/** For so long, the followers that came with a write's reply are taken to have it still. */
const TRUSTED_MS = 10;

/** The writes to one partition. */
export class Written {
  /** The last one of each epoch, oldest first. See `mayHaveLost` for an infinite number. */
  readonly versions: Version[] = [];
  /** Whether there may be later ones, so that only the leader's position covers them all. */
  isOpen = false;
  /** How many followers had all of them at `countedAtMs`. */
  holders = 0;
  countedAtMs = 0;

  get sequence(): number {
    return this.versions.at(-1)?.sequence ?? 0;
  }

  add(version: Version, holders = 0): void {
    const { versions } = this;
    const isSameEpoch = versions.at(-1)?.epoch === version.epoch;
    versions[versions.length - Number(isSameEpoch)] = version;
    // Beyond a leader's history, the oldest write stands for those after it.
    if (versions.length > EPOCHS_KEPT + 2) versions.splice(1, 1);
    this.isOpen = !Number.isFinite(version.sequence);
    this.holders = versions.length === 1 ? holders : 0;
  }
}

export class OwnWrites {
  readonly byPartition = new Map<number, Written>();
  readonly #clock: Clock;
  /** Set if a write may not exist. The first write after WAIT has reported that clears it. */
  #doubt: "untold" | "told" | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `holders` followers have every write of the partition up to this one. */
  add(partition: number, version: Version, holders = 0): void {
    if (this.#doubt === "told") this.#doubt = undefined;
    const written = this.#at(partition);
    written.add(version, holders);
    written.countedAtMs = this.#clock.nowMs();
  }

  /** For a request that reports no version, although it may have written. */
  addUnseen(partition: number): void {
    if (this.#doubt !== "told") this.#at(partition).isOpen = true;
  }

  /** Takes the error of a write, and returns it. */
  failed(error: unknown): unknown {
    if (error instanceof KvError && error.outcome === "indeterminate") this.#doubt = "untold";
    return error;
  }

  get isInDoubt(): boolean {
    return this.#doubt !== undefined;
  }

  /** Called when a client is told that no node counts. Later counts cover only later writes. */
  writeOff(): void {
    this.#doubt = "told";
    this.byPartition.clear();
  }

  /** How many followers have all writes, going by the replies. Undefined if they don't tell. */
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
    return this.byPartition.getOrInsertComputed(partition, () => new Written());
  }
}
