/**
 * Decides which member would make the better leader, in an election and in a handover. Any member
 * can lead safely, but one that lags must first fetch what it lacks, and one with a slow disk holds
 * up every write. Priorities count only after that. This file is pure; deferral.ts and
 * succession.ts act on the results.
 */

import { maxOf, minOf } from "#base/structures/arrays.ts";
import { type DiskStatus, isMuchFaster } from "../../contracts/protocol/disk.ts";
import { hasData, type VoteState } from "../../contracts/protocol/replica-state.ts";

/**
 * A candidate may lack this many sequence numbers and still count as up to date. The limit is low
 * because one sequence number can stand for a large batch.
 */
export const LAG_MAX = 16;
/** A follower is near if its round trip is at most twice the shortest one, plus this much. */
const NEAR_MS = 10;

/** What a member's suitability depends on. */
export interface Contender {
  readonly voteState: VoteState;
  /** The member's disk status; undefined until the member has answered a ping. */
  readonly disk: DiskStatus | undefined;
  readonly priority: number;
}

export type Advantage = "newer data" | "a faster disk" | "a higher priority";

/** Returns what makes `other` a clearly better leader than `own`, if anything. */
export function advantageOf(other: Contender, own: Contender): Advantage | undefined {
  if (isAhead(other.voteState, own.voteState)) {
    return "newer data";
  }
  if (isAhead(own.voteState, other.voteState)) {
    return undefined;
  }
  if (own.disk?.slow === true && isMuchFaster(other.disk, own.disk)) {
    return "a faster disk";
  }
  // The last leader campaigns by itself if it can. It may be shutting down, so do not wait for it.
  const ledLast = other.voteState.led === other.voteState.syncedEpoch;
  return outranks(other, own) && !ledLast ? "a higher priority" : undefined;
}

/** Whether `other` has the higher priority, and neither its data nor its disk overrules that. */
export function outranks(other: Contender, own: Contender): boolean {
  const isSlower = other.disk !== undefined && isMuchFaster(own.disk, other.disk);
  return other.priority > own.priority && hasData(other.voteState) && !isSlower;
}

/**
 * Whether `other` is so far ahead that `own` would have to fetch much before it leads. `own` must
 * fetch everything if its state is from an older epoch, or ends below the horizon of `other`.
 */
function isAhead(other: VoteState, own: VoteState): boolean {
  if (other.syncedEpoch !== own.syncedEpoch) {
    return other.syncedEpoch > own.syncedEpoch;
  }
  const isStale = completeUpTo(own) < (other.horizon ?? 0);
  return isStale || completeUpTo(other) - completeUpTo(own) > LAG_MAX;
}

/**
 * Returns the sequence number up to which a member has every entry. The leader of an epoch has all
 * of that epoch's entries, even though its stored watermark may be lower.
 */
function completeUpTo({ led, syncedEpoch, sequence, watermark }: VoteState): number {
  return led === syncedEpoch ? sequence : watermark;
}

/** An up-to-date voter, as its leader sees it. */
export interface Successor extends Pick<Contender, "disk" | "priority"> {
  /** Whether the disk of the leader, or of another up-to-date voter, is much faster. */
  readonly isOutpaced: boolean;
  /** Whether its acknowledgements or its pongs are overdue. */
  readonly isLate: boolean;
  /** The fastest of its recent round trips. */
  readonly roundTripMs: number;
  readonly lastRoundTripMs: number;
  readonly healthySinceMs: number;
}

/** Returns the voter that should succeed a leader with this disk. */
export function bestSuccessor<Voter extends Successor>(
  voters: readonly Voter[],
  own: DiskStatus,
): Voter | undefined {
  let best = highest(voters, ({ disk }) => own.slow && isMuchFaster(disk, own));
  best = highest(best, ({ isOutpaced }) => !isOutpaced);
  best = highest(best, ({ isLate }) => !isLate);
  best = highest(best, ({ priority }) => priority);
  best = nearest(best, ({ roundTripMs }) => roundTripMs);
  // The last round trip is noisy, but it is the only one that shows a route that has just changed.
  best = nearest(best, ({ lastRoundTripMs }) => lastRoundTripMs);
  // In a rolling restart, the voter that returned last has had its turn, and will stay.
  return highest(best, ({ healthySinceMs }) => healthySinceMs)[0];
}

function nearest<Item>(items: readonly Item[], roundTripMsOf: (item: Item) => number): Item[] {
  const limitMs = 2 * minOf(items.map(roundTripMsOf)) + NEAR_MS;
  return items.filter((item) => roundTripMsOf(item) <= limitMs);
}

/** Returns the items that share the highest score. */
function highest<Item>(items: readonly Item[], scoreOf: (item: Item) => number | boolean): Item[] {
  const scores = items.map((item) => Number(scoreOf(item)));
  const top = maxOf(scores);
  return items.filter((_, at) => scores[at] === top);
}
