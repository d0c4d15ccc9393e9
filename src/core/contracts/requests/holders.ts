/** What a leader knows about the holders of its writes, for WAIT and WAITAOF. */

import type { Version } from "../../entries/formats/version.ts";
import { type EndedEpoch, EPOCHS_KEPT } from "../protocol/group-record.ts";

/** Shows which writes of earlier leaders a state has; see GroupRecord. */
export interface Ancestry {
  readonly epoch: number;
  readonly forcedEpoch: number;
  readonly history: readonly EndedEpoch[];
}

export interface Holders extends Ancestry {
  /** Whether the leader has a disk. */
  readonly durable: boolean;
  /** The voters that are connected and synced. No watermark exceeds the question's `upTo`. */
  readonly followers: readonly { readonly watermark: number; readonly durable: boolean }[];
}

/** The reply is the JSON text of `Holders`. */
export interface HoldersQuestion {
  readonly partition: number;
  /** The highest sequence number that any client waits for. */
  readonly upTo: number;
  /** The leader replies once `summaryOf` differs from this. If it is empty, that is at once. */
  readonly seen: string;
}

export function summaryOf({ epoch, followers }: Pick<Holders, "epoch" | "followers">): string {
  return JSON.stringify([epoch, followers]);
}

/**
 * Whether a state may lack a write that was acknowledged in an earlier epoch. Its sequence number
 * is infinite if all that is known is that it was made in that epoch or a later one.
 */
export function mayHaveLost({ history, forcedEpoch }: Ancestry, write: Version): boolean {
  const since = history.filter(({ epoch }) => epoch >= write.epoch);
  const isForgotten = since.length === EPOCHS_KEPT;
  if (since[0]?.epoch !== write.epoch) return !isForgotten || forcedEpoch > write.epoch;
  if (!Number.isFinite(write.sequence)) return forcedEpoch > write.epoch;
  return since.some(({ last }) => last < write.sequence);
}
