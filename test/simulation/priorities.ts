/** Runs with LEADER_PRIORITY. The leadership must reach a preferred node, and stay there. */
import { maxOf } from "#base/structures/arrays.ts";
import { HEALTHY_MS } from "#core/replication/election/succession.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { chance, pick } from "./draw.ts";
import { type Parameters, priorityAt } from "./parameters.ts";
import { hasShortDelays } from "./world/faulty-network.ts";
import type { World } from "./world/world.ts";

/** The fraction of the runs with automatic failover that have priorities. */
const SHARE = 0.5;
const MACHINES_MAX = 8;
/** The faults of a run can spoil up to five handovers, and the wait doubles from the second on. */
const SETTLES_MS = 2 ** 4 * HEALTHY_MS + 15_000;

/** The priority of each machine, or undefined if all have the default. */
export function drawPriorities({ seed, failoverMs, network }: Parameters): number[] | undefined {
  const random = createStream(seed, "priorities");
  if (failoverMs === undefined || !hasShortDelays(network) || !chance(random, SHARE)) return;
  return Array.from({ length: MACHINES_MAX }, () => pick(random, [0, 0, 1, 1, 2, 100]));
}

/** Waits until no voter has a higher priority than the leader. */
export function untilPreferredLeads(world: World): void {
  if (world.parameters.priorities === undefined) return;
  if (!world.pollUntil(() => doesPreferredLead(world), SETTLES_MS)) {
    world.broken("priority", `node${world.leader?.slot} leads, although a voter is preferred`);
  }
}

/** Checks that the leader stays for longer than a handover for priority would take. */
export function staysPreferred(world: World): void {
  if (world.parameters.priorities === undefined) return;
  const epochOf = () => world.leader?.node.group.leader?.epoch;
  const epoch = epochOf();
  if (world.pollUntil(() => epochOf() !== epoch, 1.5 * HEALTHY_MS)) {
    world.broken("priority", "the leadership has left a preferred node without a fault");
  }
}

function doesPreferredLead({ leader, processes, parameters }: World): boolean {
  if (leader?.service.readiness().ready !== true) return false;
  const voters = leader.node.group.roster.voterAddresses;
  const running = processes.filter(({ node }) => voters.includes(node.settings.address));
  const highest = maxOf(running.map(({ slot }) => priorityAt(parameters, slot)));
  return priorityAt(parameters, leader.slot) >= highest;
}
