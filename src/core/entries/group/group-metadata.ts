/**
 * A group's metadata other than its quorum, stored as an internal entry. The entry exists as soon
 * as the group holds more than plain writes: batches, TTLs, raw bytes and
 * internal keys.
 */
import type { Entry } from "../formats/entry.ts";
import { PackedEntry } from "../formats/packed-entry.ts";
import { INTERNAL_PREFIX } from "../keys/internal-keys.ts";

/** The key of the metadata entry. Its name is part of the stored format. */
export const METADATA_KEY = `${INTERNAL_PREFIX}facts`;

/** Whether this is the metadata entry. It decodes no ordinary key. */
export function isMetadata(entry: Entry): boolean {
  const isOrdinary = entry instanceof PackedEntry && entry.bytes[entry.keyStart] !== 0;
  return !isOrdinary && entry.key === METADATA_KEY;
}

export interface GroupMetadata {
  /**
   * The group clock in milliseconds. It never advances faster than real time. Keys expire by this
   * clock, so the nodes' own clocks need not agree. Only in a single `kvnode redis-server` does it
   * follow the steps of the wall clock.
   */
  readonly clockMs: number;
  /**
   * How much of `clockMs` is downtime or such steps, which may make it negative. Idempotency keys
   * age by the rest, the *request clock*.
   */
  readonly downtimeMs: number;
  /** By the request clock, the time of the newest request whose key was evicted; 0 if none was. */
  readonly forgottenMs: number;
  /**
   * The epoch of the leader that wrote this. An election may change the entry's own epoch. Absent
   * in data from before 0.3.
   */
  readonly epoch?: number | undefined;
  /**
   * The wall-clock time at which that leader's clock would have shown 0. It is the latest according
   * to at least two members, so one wrong clock cannot make it too early.
   */
  readonly originMs?: number | undefined;
}

const NO_METADATA: GroupMetadata = { clockMs: 0, downtimeMs: 0, forgottenMs: 0 };

/** Decodes the metadata entry. Without one, it returns the values of a new group. */
export function metadataOf(entry: Entry | undefined): GroupMetadata {
  return entry?.value === undefined ? NO_METADATA : { ...NO_METADATA, ...JSON.parse(entry.value) };
}

export function metadataToValue(metadata: Partial<GroupMetadata>): string {
  const { clockMs = 0, forgottenMs = 0, downtimeMs, epoch, originMs } = metadata;
  const times = { clockMs: Math.floor(clockMs), forgottenMs: Math.floor(forgottenMs) };
  return JSON.stringify({ ...times, downtimeMs: downtimeMs || undefined, epoch, originMs });
}
