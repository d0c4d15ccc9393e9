/**
 * What a group knows of itself beside its quorum, as an entry of its own. The entry is there as
 * soon as the group holds anything that builds before it can't keep: batches, sealed values, keys
 * of its own.
 */
import type { Entry } from "./entry.ts";
import { INTERNAL_PREFIX } from "./internal-keys.ts";

/** The key of that entry. */
export const METADATA_KEY = `${INTERNAL_PREFIX}facts`;

export interface GroupMetadata {
  /**
   * The group's clock in ms: it goes on while a leader lives, and never faster than real time.
   * Whatever ends in the group ends by it, so no two nodes have to agree on the time.
   */
  readonly clockMs: number;
  /**
   * The newest request whose idempotency key was forgotten was carried out then; 0: none was.
   */
  readonly forgottenMs: number;
}

const NO_METADATA: GroupMetadata = { clockMs: 0, forgottenMs: 0 };

/** What the entry says; where there is none, a group that has just begun. */
export function metadataOf(entry: Entry | undefined): GroupMetadata {
  return entry?.value === undefined ? NO_METADATA : { ...NO_METADATA, ...JSON.parse(entry.value) };
}

/** The value of the entry at FACTS_KEY, as JSON text. */
export function metadataToValue({ clockMs, forgottenMs }: GroupMetadata): string {
  return JSON.stringify({ clockMs: Math.floor(clockMs), forgottenMs: Math.floor(forgottenMs) });
}
