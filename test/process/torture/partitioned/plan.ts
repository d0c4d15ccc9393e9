/** The one or two faults of a round in a cluster, drawn from a seed. */
import type { Random } from "#base/random.ts";
import { deckOf, type Possible } from "../plan.ts";

/** Faults in which a process exits or stalls without warning. */
export const DISRUPTIVE = [
  "a worker is killed and returns at once",
  "a worker is killed and its partitions move",
  "two workers are killed",
  "the controller is killed",
  "the controller is killed, and then a worker",
  "a primary is paused for 3 s",
  "a primary is paused for about the heartbeat timeout",
  "a worker is cut off from the controller",
  "a worker loses its directory",
  "a disk is full",
  "a power cut",
  "a power cut, and the controller restarts last",
  "all nodes are shut down",
] as const;

/** Planned changes and faults that affect no data. No request may fail during them. */
export const HARMLESS = [
  "the controller is paused for 3 s",
  "a worker is shut down",
  "a worker is drained, then the drain is canceled",
  "a fifth worker joins or leaves",
] as const;

export type Fault = (typeof DISRUPTIVE)[number] | (typeof HARMLESS)[number];

/** The faults in the order in which they start. */
export type RoundPlan = readonly [Fault] | readonly [Fault, Fault];

/**
 * Half of the rounds have two faults, at least one of them disruptive. Without disks there is only
 * one, and it never loses more replicas at once than the cluster is guaranteed to survive.
 */
export function drawPlans(random: Random, { durable, fillable }: Possible): () => RoundPlan {
  const all = deckOf<Fault>(random, [...DISRUPTIVE, ...HARMLESS, ...HARMLESS], (one) => {
    return (fillable || one !== "a disk is full") && (durable || !NEEDS_DISKS.includes(one));
  });
  const disruptive = deckOf<Fault>(random, DISRUPTIVE, (one) => canGoWithAnother(one));
  let rounds = 0;
  return () => {
    rounds += 1;
    const first = all();
    if (rounds % 2 === 1 || !durable || !canGoWithAnother(first)) return [first];
    for (;;) {
      const second = disruptive();
      if (second !== first && !bothKillTheController(first, second)) return [first, second];
    }
  };
}

const NEEDS_DISKS: readonly Fault[] = [
  "two workers are killed",
  "a worker loses its directory",
  "a disk is full",
  "a power cut",
  "a power cut, and the controller restarts last",
  "all nodes are shut down",
];

/** Whether the plan has only harmless faults, so that no write may fail. */
export function isHarmless(plan: RoundPlan): boolean {
  return plan.every((one) => (HARMLESS as readonly string[]).includes(one));
}

/** Describes a plan in one line. */
export function describePlan(plan: RoundPlan): string {
  return plan.join("; ");
}

/** A fault can be combined if it leaves enough replicas and a target for the second fault. */
function canGoWithAnother(one: Fault): boolean {
  return !ALONE.includes(one);
}

const ALONE: readonly Fault[] = [
  "two workers are killed",
  "a disk is full",
  "a power cut",
  "a power cut, and the controller restarts last",
  "all nodes are shut down",
];

function bothKillTheController(one: Fault, other: Fault): boolean {
  return [one, other].every((each) => each.startsWith("the controller"));
}
