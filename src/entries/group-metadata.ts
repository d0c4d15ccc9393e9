/**
 * A group's metadata other than its quorum, stored as an internal entry. The entry exists as soon
 * as the group holds anything that the first release can't store: batches, TTLs, raw bytes and
 * internal keys.
 */
import type { Entry } from "./entry.ts";
import { INTERNAL_PREFIX } from "./internal-keys.ts";

/** The key of the metadata entry. Its name is part of the stored format. */
export const METADATA_KEY = `${INTERNAL_PREFIX}facts`;

export interface GroupMetadata {
  /**
   * The group clock in milliseconds. It advances while there is a leader, and never faster than
   * real time. Everything expires by this clock, so the nodes' own clocks need not agree.
   */
  readonly clockMs: number;
  /** The time of the newest request whose idempotency key was evicted, or 0 if none was. */
  readonly forgottenMs: number;
}

const NO_METADATA: GroupMetadata = { clockMs: 0, forgottenMs: 0 };

/** Decodes the metadata entry. Without one, it returns the values of a new group. */
export function metadataOf(entry: Entry | undefined): GroupMetadata {
  return entry?.value === undefined ? NO_METADATA : { ...NO_METADATA, ...JSON.parse(entry.value) };
}

/** Encodes the value of the entry at METADATA_KEY. */
export function metadataToValue({ clockMs, forgottenMs }: GroupMetadata): string {
  return JSON.stringify({ clockMs: Math.floor(clockMs), forgottenMs: Math.floor(forgottenMs) });
}
