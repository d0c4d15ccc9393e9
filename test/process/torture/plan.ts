/** The faults of a round, drawn from a seed. Every round includes a kill -9. */
import { type Random, randomBelow } from "#base/random.ts";

/** What happens to a killed leader. */
export type LeaderEnd =
  | "returns"
  | "is replaced"
  | "races a promotion"
  | "crashes with a follower"
  | "crashes with all followers"
  | "loses its disk";

/** What happens to a killed follower. */
export type FollowerEnd =
  | "returns"
  | "crashes again during catch-up"
  | "crashes with another follower"
  | "loses its disk"
  | "misses a promotion";

/** An additional fault in the same round. */
export type ExtraFault =
  | "nothing"
  | "a follower is paused"
  | "the leader is paused and replaced"
  | "the quorum changes"
  | "a member is being removed"
  | "a member is being added"
  | "all nodes restart cleanly"
  | "a disk is full";

export type RoundPlan = { readonly extraFault: ExtraFault } & (
  | { readonly victim: "leader"; readonly end: LeaderEnd }
  | { readonly victim: "follower"; readonly end: FollowerEnd }
);

export interface Possible {
  /** The nodes have disks, so their data survives a restart. */
  readonly durable: boolean;
  /** One of the disks can be filled. */
  readonly fillable: boolean;
}

const LEADER_ENDS: readonly LeaderEnd[] = [
  ...["returns", "is replaced", "races a promotion", "crashes with a follower"],
  ...["crashes with all followers", "loses its disk"],
] as const;
const FOLLOWER_ENDS: readonly FollowerEnd[] = [
  ...["returns", "crashes again during catch-up", "crashes with another follower"],
  ...["loses its disk", "misses a promotion"],
] as const;
const EXTRA_FAULTS: readonly ExtraFault[] = [
  ...["nothing", "nothing", "a follower is paused", "the leader is paused and replaced"],
  ...["the quorum changes", "a disk is full", "all nodes restart cleanly"],
  ...["a member is being removed", "a member is being added"],
] as const;

/** Every second plan kills the leader. Each fault is drawn once before any is repeated. */
export function drawPlans(random: Random, possible: Possible): () => RoundPlan {
  const { durable, fillable } = possible;
  // Memory mode does not guarantee that data survives the loss of all nodes at once.
  const leaderEnds = deckOf(random, LEADER_ENDS, (end) => {
    return durable || (end !== "crashes with all followers" && end !== "loses its disk");
  });
  const followerEnds = deckOf(random, FOLLOWER_ENDS, (end) => durable || end !== "loses its disk");
  const extraFaults = deckOf(
    random,
    EXTRA_FAULTS,
    (extraFault) =>
      (fillable || extraFault !== "a disk is full") &&
      (durable || extraFault !== "all nodes restart cleanly"),
  );
  let rounds = 0;
  return () => {
    rounds += 1;
    const extraFault = extraFaults();
    return rounds % 2 === 1
      ? { victim: "leader", end: leaderEnds(), extraFault }
      : { victim: "follower", end: followerEnds(), extraFault };
  };
}

/** Describes a plan in one line. */
export function describePlan({ victim, end, extraFault }: RoundPlan): string {
  return `the ${victim} ${end}; additional fault: ${extraFault}`;
}

/** Deals each card once in random order, then reshuffles. */
export function deckOf<Card>(
  random: Random,
  all: readonly Card[],
  isPossible: (card: Card) => boolean,
): () => Card {
  const cards = all.filter(isPossible);
  let left: Card[] = [];
  return () => {
    if (left.length === 0) left = [...cards];
    return left.splice(randomBelow(random, left.length), 1)[0] as Card;
  };
}
