/**
 * Briefly pauses all writes in a partitioned cluster, to create a moment at which nothing changes.
 * The requester holds every primary, reads, and then releases them. If it fails to release them,
 * writes resume after a timeout.
 */
import type { PartitionGeneration } from "./status.ts";

/** Writes resume automatically after this time. */
export const HOLD_MS_MAX = 1_000;

export interface HoldCall {
  /** Identifies the requester. Several holds can be active at once. */
  readonly id: string;
  readonly does: "hold" | "release";
}

export interface Held {
  /** For a release: no write started here during the hold, and the worker led these partitions. */
  readonly held: boolean;
  /** The partitions that this worker leads. For a release, other members have confirmed that. */
  readonly partitions: readonly PartitionGeneration[];
  /** For a release: the backup format that the worker's data needs, unless it is the first. */
  readonly format?: number;
}
