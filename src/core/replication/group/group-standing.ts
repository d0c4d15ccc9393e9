/** Collects the facts from which a node's standing is derived; see ../membership/standing.ts. */

import { withHttps } from "#base/endpoints/loopback.ts";
import type { KvError } from "#base/errors.ts";
import { explanationOf } from "../membership/advice.ts";
import { type Facts, type Standing, standingOf } from "../membership/standing.ts";
import type { GroupState } from "./group-state.ts";

interface Activity extends Pick<Facts, "isReturning" | "otherGroup"> {
  /** Why the node is not leader yet, if it is a candidate. */
  readonly waitsFor: KvError | undefined;
}

/** Whether the node is plainly a member. Requests ask, so this must be cheap. */
export function isPlainMember(
  { leader, follower }: GroupState,
  otherGroup: Facts["otherGroup"],
): boolean {
  const isWell = leader ?? (follower.leadership && follower.core.synced);
  return Boolean(isWell) && otherGroup === undefined;
}

export function standingIn(state: GroupState, activity: Activity): Standing {
  const { record, roster, follower, options, lostWrites } = state;
  const { isReturning, otherGroup, waitsFor } = activity;
  const hasData = state.kept.epoch > 0;
  const standing = standingOf({
    node: options.hello,
    record,
    membership: roster.recorded,
    isMisplaced: roster.isMisplaced,
    storedAddress: roster.own?.address,
    hasData,
    rolledBack: state.rolledBack,
    removal: roster.removed ? roster.removalAdvice : undefined,
    isDisowned: roster.isDisowned,
    isReturning,
    isLed: (state.leader ?? follower.leadership) !== undefined,
    saveFailure: lostWrites.failure,
    rebuildFailure: hasData && follower.core.rebuilding ? state.storageFailure?.message : undefined,
    campaign: waitsFor && explanationOf(waitsFor),
    otherGroup,
    heard: state.sightings,
  });
  if (!options.overTls || standing.advice === undefined) return standing;
  return { ...standing, advice: { ...standing.advice, reason: withHttps(standing.advice.reason) } };
}
