/** Checks that a node which a healthy group does not list can't stop it, or replace its data. */

import { isRemoved, memberAt } from "#core/entries/group/membership.ts";
import type { Group } from "#core/replication/group/group.ts";
import type { Member } from "../world/member.ts";
import { type Deployment, keysOf } from "./deployment.ts";

/** The node has dialed every other by then. */
const CONTACT_MS = 6_000;
/** The return of a node with a higher epoch takes an election. */
const ELECTION_MS = 10_000;

/** Starts the node. If the guarantees cover that, checks that the group stays as it is. */
export function startBesideGroup(deployment: Deployment, machine: Member): void {
  const { world } = deployment;
  const before = healthyGroup(deployment, machine);
  const keys = before === undefined ? [] : keysOf(before);
  deployment.start(machine);
  const stranger = machine.process?.node.group;
  if (before === undefined || stranger === undefined || !isHarmless(stranger, before, deployment)) {
    return;
  }
  // A node that leads is a rival, which the group may have to give way to, unless it has split off.
  if (hasSplitOff(stranger, before)) deployment.wait(CONTACT_MS);
  else if (world.pollUntil(() => stranger.leader !== undefined, CONTACT_MS)) return;
  const isIntact = () =>
    deployment.leaders.some(({ node: { group }, service }) => {
      return service.readiness().ready && keys.every((key) => group.reads.read(key) !== undefined);
    });
  if (world.pollUntil(isIntact, ELECTION_MS)) return;
  world.broken("bystander", `${machine.id} has stopped the group, or replaced its data`);
}

/** The only leader's group, if all its members are ready, and no other node runs. */
function healthyGroup({ world, leaders }: Deployment, { address }: Member): Group | undefined {
  const group = leaders.length === 1 ? leaders[0]?.node.group : undefined;
  const members = group?.roster.members.map((member) => member.address) ?? [];
  const isMember = (machine: Member) => members.includes(machine.address);
  const isWell = (machine: Member) =>
    isMember(machine) ? machine.process?.service.readiness().ready : machine.process === undefined;
  return world.machines.every(isWell) && !members.includes(address) ? group : undefined;
}

/** Whether the node's data says that it has removed all other members of the live group. */
export function hasSplitOff({ record, roster }: Group, live: Group): boolean {
  if (record.identity?.groupId !== live.record.identity?.groupId) return false;
  const others = live.roster.members.filter(({ slot }) => slot !== record.slot);
  return others.length > 0 && others.every(({ slot }) => isRemoved(roster.recorded, slot));
}

function isHarmless(stranger: Group, live: Group, deployment: Deployment): boolean {
  const { recorded, removed } = stranger.roster;
  if (removed || (recorded && memberAt(recorded, stranger.record.slot))?.role === "removing")
    return true;
  // A side that has split off may still reveal that the group was restored from copies.
  const isRestored = live.roster.members.some(
    ({ address }) => deployment.machineAt(address)?.disk?.isCopy,
  );
  if (hasSplitOff(stranger, live) && !isRestored) return true;
  return (
    deployment.world.parameters.failoverMs !== undefined && live.roster.voterAddresses.length > 1
  );
}
