/** What a leader knows about which followers have its writes, for WAIT and WAITAOF. */

import type { Version } from "../../entries/formats/version.ts";
import { type EndedEpoch, EPOCHS_KEPT } from "../protocol/group-record.ts";

/**
 * The epochs that a replica's state derives from. They tell which writes of earlier leaders the
 * state contains; see GroupRecord.
 */
export interface Ancestry {
  readonly epoch: number;
  readonly forcedEpoch: number;
  readonly history: readonly EndedEpoch[];
}

export interface Holders extends Ancestry {
  /** Whether the leader has a disk. */
  readonly durable: boolean;
  /**
   * The voters that are connected and synced. Their watermarks are capped at
   * `HoldersQuestion.upTo`.
   */
  readonly followers: readonly { readonly watermark: number; readonly durable: boolean }[];
}

/** Asks a leader which followers have its writes. The reply is the JSON text of `Holders`. */
export interface HoldersQuestion {
  readonly partition: number;
  /** The highest sequence number that any client waits for. */
  readonly upTo: number;
  /**
   * The result of `summaryOf` for the last reply. The leader replies as soon as its own summary
   * differs from this one. If this is empty, the leader replies at once.
   */
  readonly seen: string;
}

export function summaryOf({ epoch, followers }: Pick<Holders, "epoch" | "followers">): string {
  return JSON.stringify([epoch, followers]);
}

/**
 * Whether a replica with this ancestry may lack a write that was acknowledged in an earlier epoch.
 */
export function mayHaveLost({ history, forcedEpoch }: Ancestry, write: Version): boolean {
  const since = history.filter(({ epoch }) => epoch >= write.epoch);
  const isForgotten = since.length === EPOCHS_KEPT;
  if (since[0]?.epoch !== write.epoch) return !isForgotten || forcedEpoch > write.epoch;
  return since.some(({ last }) => last < write.sequence);
}
