/** The numbers that the page states about writes and elections. */
import { votersOf } from "#core/entries/group/membership.ts";
import type { SteeredWorld } from "./steered-world.ts";

/** Without a leader, any node that has data knows it. */
export function quorumOf(world: SteeredWorld) {
  const groups = world.lanes.map((lane) => world.groupAt(lane));
  return world.leaders[0]?.leader.quorum ?? groups.find((group) => group?.empty === false)?.quorum;
}

/** How many votes a promoted follower needs. A test holds real elections against it. */
export function votesNeeded(world: SteeredWorld) {
  const { nodes, spares = 0, writeQuorum, bug } = world.settings;
  const { elections = writeQuorum, membership } = quorumOf(world) ?? {};
  const of = membership ? votersOf(membership).length : nodes - spares;
  return { needed: Math.max(1, of - elections - (bug === "r-minus-1" ? 1 : 0)), of };
}
