/** Builds the faults of the virtual network's links. Nodes are given by number. */
import type { Loss } from "./plan.ts";
import type { Fault } from "./virtual-network.ts";

const LOSS_PERCENT = 15;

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

function links(senders: readonly number[], receivers: readonly number[]) {
  return senders.flatMap((from) => {
    return receivers.filter((to) => to !== from).map((to) => ({ from, to }));
  });
}
