/** Builds the faults of the virtual network's links. Nodes are given by number. */

import type { Random } from "#base/random.ts";
import { randomSleep } from "../load.ts";
import type { Loss } from "./plan.ts";
import type { Fault } from "./virtual-network.ts";

const LOSS_PERCENT = 15;
/** How many times links break in a round with an intermittent fault. */
const BREAKS = 5;
/** The longest time between two breaks. */
const PAUSE_MS_MAX = 800;

/** Cuts the links between two sets of nodes. Incoming and outgoing refer to `aside`. */
export function cutBetween(
  aside: readonly number[],
  others: readonly number[],
  loss: Loss,
): readonly Fault[] {
  const loses = loss === "large packets are dropped" ? "large" : "all";
  const incoming = loss === "outgoing packets are dropped" ? [] : links(others, aside);
  const outgoing = loss === "incoming packets are dropped" ? [] : links(aside, others);
  return [...incoming, ...outgoing].map((link) => ({ ...link, loses }));
}

/** Drops some of the packets on every link between these nodes. */
export function lossAmong(nodes: readonly number[]): readonly Fault[] {
  return links(nodes, nodes).map((link) => ({ ...link, loses: LOSS_PERCENT }));
}

/** Breaks and restores links several times, each for a random time. */
export async function flap(
  { random, breakMsMax }: { readonly random: Random; readonly breakMsMax: number },
  breakIt: () => void,
  restore: () => void,
): Promise<void> {
  for (let time = 0; time < BREAKS; time++) {
    breakIt();
    await randomSleep(random, breakMsMax);
    restore();
    await randomSleep(random, PAUSE_MS_MAX);
  }
}

function links(senders: readonly number[], receivers: readonly number[]) {
  return senders.flatMap((from) => {
    return receivers.filter((to) => to !== from).map((to) => ({ from, to }));
  });
}
