/** The network fault of a round, drawn from a seed. */
import type { Random } from "#base/random.ts";
import { deckOf } from "../plan.ts";

/** Which nodes are isolated from the others. */
export type Isolated = "the leader" | "half of the nodes" | "a follower";

/** Which packets are dropped between the two sides. */
export type Loss =
  | "all packets are dropped"
  | "incoming packets are dropped"
  | "outgoing packets are dropped"
  | "large packets are dropped";

/** A fault that does not break any link permanently. */
export type Disturbance =
  | "connections are reset"
  | "packets are lost"
  | "a follower flaps"
  | "the leader flaps"
  | "a follower gets another address"
  | "the leader gets another address";

export type NetworkPlan =
  | { readonly isolated: Isolated; readonly loss: Loss }
  | { readonly isolated: undefined; readonly disturbance: Disturbance };

const ISOLATED: readonly Isolated[] = ["the leader", "half of the nodes", "a follower"];
/** Every kind of loss. */
export const LOSSES: readonly Loss[] = [
  "all packets are dropped",
  "incoming packets are dropped",
  "outgoing packets are dropped",
  "large packets are dropped",
];
const DISTURBANCES: readonly Disturbance[] = [
  ...["connections are reset", "packets are lost", "a follower flaps", "the leader flaps"],
  ...["a follower gets another address", "the leader gets another address"],
] as const;

/** The first plan isolates the leader. Each fault is drawn once before any is repeated. */
export function drawNetworkPlans(random: Random): () => NetworkPlan {
  const first: NetworkPlan = { isolated: "the leader", loss: "all packets are dropped" };
  const all: readonly NetworkPlan[] = [
    ...ISOLATED.flatMap((isolated) => LOSSES.map((loss) => ({ isolated, loss }))),
    ...DISTURBANCES.map((disturbance) => ({ isolated: undefined, disturbance })),
  ];
  const isFirst = ({ isolated, ...plan }: NetworkPlan) => {
    return isolated === first.isolated && "loss" in plan && plan.loss === first.loss;
  };
  const others = deckOf(random, all, (plan) => !isFirst(plan));
  let drawn = 0;
  return () => {
    const plan = drawn % all.length === 0 ? first : others();
    drawn += 1;
    return plan;
  };
}

/** Describes a plan in one line. */
export function describeNetworkPlan(plan: NetworkPlan): string {
  return plan.isolated === undefined ? plan.disturbance : `isolate ${plan.isolated}: ${plan.loss}`;
}
