/**
 * The write quorum, stored as an entry. R, the number of votes that an election needs, depends on
 * how many nodes hold each acknowledged write, so a quorum change must be as safe as a write.
 *
 * There are two numbers: how many followers a *write* needs now, and how many an *election* may
 * assume to hold every acknowledged write. The invariant is elections ≤ writes. So a change takes
 * two entries, like a joint configuration (Ongaro, Consensus: Bridging Theory and Practice, 2014,
 * section 4.3):
 *
 * - Raising: writes need the target immediately. Once that many followers have everything up to
 *   this entry, a second entry lets elections assume the target too.
 * - Lowering: elections assume the target immediately. Writes, starting with this entry, still need
 *   the old number, because a candidate that has not seen the entry assumes it. Once that many
 *   followers have everything up to the entry, a second entry lowers writes to the target.
 *
 * A change may start before the previous one completes, but writes never need less than a candidate
 * that missed the change may assume. A leader can revert its own raise immediately before the
 * second step. A new leader can't, because it does not know whether that step happened somewhere.
 */
import type { Entry } from "../formats/entry.ts";
import { isMembership, type Membership } from "./membership.ts";

/**
 * The key of the quorum entry. Clients can't address it, as their keys are never empty. Listings,
 * counts and digests exclude it.
 */
export const QUORUM_KEY = "";

/** The fields that both entries of a quorum change have, besides the numbers of followers. */
export interface QuorumTerms {
  /** Set while the target is temporary: the quorum that the leader will restore. */
  readonly revert?: { readonly target: number; readonly defaultQuorum: boolean } | undefined;
  /**
   * Set if the end of a temporary change has restored the default quorum. If the entry has a
   * membership, `Membership.defaultQuorum` overrides this field.
   */
  readonly defaultQuorum?: boolean | undefined;
}

export interface QuorumState extends QuorumTerms {
  /** Followers that must acknowledge a write that is accepted now. */
  readonly writes: number;
  /** Every acknowledged write is held by at least this many followers. At most `writes`. */
  readonly elections: number;
  /** The requested quorum. Once the change is complete, all three numbers are equal. */
  readonly target: number;
  /** The group's members, if they have changed since the group was created. */
  readonly membership?: Membership | undefined;
}

/**
 * The JSON value of the quorum entry. Its field names are part of the file format and the protocol.
 */
type StoredQuorum = Record<"writes" | "takeovers" | "target", number> &
  Pick<QuorumState, "revert" | "defaultQuorum" | "membership"> & { decision?: string | undefined };

export function stableQuorum(followers: number): QuorumState {
  return { writes: followers, elections: followers, target: followers };
}

/**
 * Returns the joint quorum: the value of the first of the two entries that change the quorum to
 * `target`.
 *
 * `assumed` is the highest number of followers that any election may assume to hold each
 * acknowledged write. For a new leader, that is the `writes` it inherited. Once the leader has
 * completed a change, it is the target of the last completed change.
 */
export function jointQuorum(
  from: QuorumState,
  target: number,
  assumed: number = from.writes,
): QuorumState {
  return {
    writes: Math.max(assumed, target),
    elections: Math.min(from.elections, target),
    target,
  };
}

export function isStable({ writes, elections, target }: QuorumState): boolean {
  return writes === target && elections === target;
}

/** `decision` names the decision that the entry makes or continues; see `decisionOf`. */
export function quorumToValue(quorum: QuorumState, decision?: string): string {
  const { writes, elections, target, revert, defaultQuorum, membership } = quorum;
  return JSON.stringify({
    writes,
    takeovers: elections,
    target,
    revert: revert && { target: revert.target, defaultQuorum: revert.defaultQuorum },
    defaultQuorum: (defaultQuorum && membership === undefined) || undefined,
    membership,
    decision,
  } satisfies StoredQuorum);
}

/** Checks the parsed value of a quorum entry from another node. Unknown fields are allowed. */
export function isStoredQuorum(value: unknown): boolean {
  const { writes, takeovers, target, revert, decision = "", ...rest } = Object(value);
  return (
    [writes, takeovers, target].every(isFollowerCount) &&
    takeovers <= writes &&
    typeof decision === "string" &&
    (revert === undefined ||
      (isFollowerCount(revert?.target) && typeof revert.defaultQuorum === "boolean")) &&
    (rest.membership === undefined
      ? rest.defaultQuorum === undefined || rest.defaultQuorum === true
      : rest.defaultQuorum === undefined && isMembership(rest.membership))
  );
}

function isFollowerCount(value: unknown): boolean {
  return typeof value === "number" && Number.isInteger(value) && value >= 0 && value < 100;
}

/** Decodes the quorum entry. Without one, it returns the group's initial quorum. */
export function quorumOf(entry: Entry | undefined, firstQuorum: number): QuorumState {
  if (entry?.value === undefined) {
    return stableQuorum(firstQuorum);
  }
  const { takeovers, decision: _, ...others } = JSON.parse(entry.value) as StoredQuorum;
  return { ...others, elections: takeovers };
}

/** The quorum that remains when changes in progress are complete, and temporary ones undone. */
export function lastingQuorum({ revert, target }: QuorumState): number {
  return revert?.target ?? target;
}

/**
 * Identifies the last decision on the lasting quorum, by the version of the entry that made it. The
 * number of followers could not, because the quorum may have changed and changed back. An entry
 * that decides nothing, such as a new member's, names the decision before it. One that decides
 * names itself, because an election gives it a new version if it is uncommitted. An entry from
 * before feature level 8 names no decision, so its version counts as one.
 */
export function decisionOf(entry: Entry | undefined): string {
  if (entry?.value === undefined) return "0.0";
  return (JSON.parse(entry.value) as StoredQuorum).decision ?? decisionAt(entry);
}

export function decisionAt({ epoch, sequence }: Pick<Entry, "epoch" | "sequence">): string {
  return `${epoch}.${sequence}`;
}
