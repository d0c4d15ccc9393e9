/**
 * Lets a better member go first in an automatic election (see preference.ts). A candidate that
 * could request votes asks that member to campaign at once instead. It waits only for a limited
 * time, because the member may lack FAILOVER_TIMEOUT, or be unable to reach the others.
 */

import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { StateMessage } from "../../contracts/protocol/messages.ts";
import type { VoteState } from "../../contracts/protocol/replica-state.ts";
import { memberAt } from "../../entries/group/membership.ts";
import type { PeerLink } from "../../links/peer-link.ts";
import type { PeerLinks } from "../../links/peer-links.ts";
import type { GroupView } from "./hosts.ts";
import { advantageOf, type Contender } from "./preference.ts";
import { electionTimeouts } from "./timeouts.ts";

/**
 * The longest deferral, in periods of `allRepliesMs`. A candidate waits one period for each better
 * member, so that the second best member can campaign if the best does not.
 */
const PERIODS_MAX = 2;

export class Deferral {
  /** The slot of the member that the candidate is waiting for, if any. */
  preferred: number | undefined;
  #sinceMs: number | undefined;

  /** Stops deferring, as when the candidate could not win an election itself. */
  end(): void {
    this.preferred = undefined;
  }

  /**
   * Whether a candidate that could request votes should wait, given the replies by slot.
   * `onPreferred` is called when the preferred member changes, to ask that member to campaign.
   */
  waits(
    answers: ReadonlyMap<number, StateMessage>,
    { state, links }: { readonly state: GroupView; readonly links: PeerLinks },
    onPreferred: (slot: number) => void,
  ): boolean {
    const { clock, failoverMs, logger } = state.options;
    const own = ownContender(state);
    const better = [...answers]
      .filter(([, { identity }]) => identity?.groupId === state.record.identity?.groupId)
      .filter(([slot, { voteState }]) => mayLead(slot, voteState))
      .map(([slot, { voteState }]) => ({ slot, ...contenderAt(links.at(slot), voteState) }))
      .filter((other) => advantageOf(other, own) !== undefined);
    const [first] = better;
    if (first === undefined || INJECTED_BUG === "laggard-leads") {
      this.end();
      return false;
    }
    this.#sinceMs ??= clock.nowMs();
    const waitMs = electionTimeouts(failoverMs).allRepliesMs * Math.min(better.length, PERIODS_MAX);
    if (clock.nowMs() - this.#sinceMs >= waitMs) {
      this.end();
      return false;
    }
    // Keep the preferred member unless another is clearly better. A member campaigns as soon as it
    // is preferred, so switching between equally good members would create rival candidates.
    const told = better.find(({ slot }) => slot === this.preferred) ?? first;
    const best = better.reduce((one, other) => (advantageOf(other, one) ? other : one), told);
    if (best.slot !== this.preferred) {
      this.preferred = best.slot;
      const reason = `${links.at(best.slot)?.address} has ${advantageOf(best, own)}`;
      logger.info("takeover.defers", { reason });
      onPreferred(best.slot);
    }
    return true;
  }
}

export function ownContender({ voteState, options }: GroupView): Contender {
  return { voteState, disk: options.disk.status, priority: options.leaderPriority };
}

export function contenderAt(link: PeerLink | undefined, voteState: VoteState): Contender {
  return { voteState, disk: link?.disk, priority: link?.peer?.leaderPriority ?? 0 };
}

/**
 * Whether the member is a plain voter. A member in any other role would not campaign, or would not
 * stay leader.
 */
function mayLead(slot: number, { quorum: { membership } }: VoteState): boolean {
  return membership === undefined || memberAt(membership, slot)?.role === "voter";
}
