/**
 * The liveness check of membership changes. After the faults heal, every change that was started
 * must complete, all members must agree, and removed nodes must know that they were. A process with
 * AUTO_JOIN must have joined, unless it was removed, its data is too old or from an abandoned
 * epoch, or it knows no member.
 */
import { hasNeverVoted, isRemoved, type Membership } from "#core/entries/group/membership.ts";
import { canDetectLosses, derivesFrom } from "#core/replication/rollback/history.ts";
import type { SimulatedProcess } from "#playground/simulation/group-machine.ts";
import type { Recovery } from "../recovery.ts";
import { machineAt } from "../world/member.ts";
import type { World } from "../world/world.ts";
import type { MemberOperators } from "./member-operators.ts";

const AGREEMENT_MS = 60_000;

/** Also switches off the machines that are not members, so that the final checks skip them. */
export function concludeChanges(
  world: World,
  { recovery, operators }: { readonly recovery: Recovery; readonly operators: MemberOperators },
): void {
  if (world.parameters.membership === undefined) return;
  let problem: string | undefined;
  const agree = world.pollUntil(() => {
    // A leader that is being removed hands over.
    if (world.leader === undefined) recovery.untilWritable();
    helpLearner(world);
    problem = operators.busy ? "a request has no response" : disagreementIn(world);
    return problem === undefined;
  }, AGREEMENT_MS);
  if (!agree) {
    world.broken("members", `after ${AGREEMENT_MS} ms, ${problem}`);
    return;
  }
  const members = world.leader?.node.group.roster.members ?? [];
  for (const machine of world.machines) {
    const member = members.find(({ address }) => machineAt(address) === machine.slot);
    machine.counts = member?.role === "voter";
    machine.retired = member === undefined;
    machine.autoJoin = false;
    if (machine.retired) machine.kill("process");
  }
  recovery.untilWritable();
}

/** Does what the errors advise if a removed node has been added, but can't return as it is. */
function helpLearner(world: World): void {
  const { leader } = world;
  const learner = leader?.node.group.roster.members.find((member) => {
    const { process } = world.machine(machineAt(member.address));
    const holdsOldData = process && process.node.group.record.slot < member.slot;
    if (!holdsOldData || !hasNeverVoted(member) || !hasData(process)) return false;
    return process.node.settings.address !== member.address || isTooOld(process, leader);
  });
  if (learner === undefined) return;
  const machine = world.machine(machineAt(learner.address));
  world.trace.log(`operator: restart ${machine.id} empty at ${learner.address}`);
  machine.kill("process");
  machine.loseDisk();
  machine.address = learner.address;
  machine.start();
}

function hasData({ node: { group } }: SimulatedProcess): boolean {
  return !group.empty || group.rolledBack;
}

function lineageOf({ node: { group } }: SimulatedProcess) {
  const { syncedEpoch: epoch, commitWatermark } = group.record.rolledBack ?? group.record;
  return { epoch, commitWatermark, history: group.record.history ?? [] };
}

/** Whether it can't tell if the group has lost any of its writes. */
function isTooOld(process: SimulatedProcess, leader: SimulatedProcess): boolean {
  return hasData(process) && !canDetectLosses(lineageOf(process), lineageOf(leader));
}

/** Whether AUTO_JOIN must still add this node, which is no member. */
function isDueToJoin(process: SimulatedProcess, leader: SimulatedProcess): boolean {
  const { settings, group } = process.node;
  const mayAsk = settings.autoJoin && !group.roster.hasBelonged && !group.rolledBack;
  return mayAsk && !isTooOld(process, leader) && !needsPerson(process, leader);
}

/**
 * Whether a node whose data does not show its removal must wait for a person: it lists no current
 * member whose report it could believe, or it has been in an epoch that the group has abandoned.
 */
function needsPerson(process: SimulatedProcess, leader: SimulatedProcess): boolean {
  const { roster } = process.node.group;
  if (!hasData(process) || roster.own === undefined) return false;
  const current = leader.node.group.roster.members.map(({ address }) => address);
  const knowsMember = roster.members.some(({ address }) => current.includes(address));
  return !knowsMember || !derivesFrom(lineageOf(leader), lineageOf(process).epoch);
}

/**
 * Whether this node's MEMBERS, or a membership that it or a listed node has stored, has the current
 * address of any member. All of those members may have been removed or have moved since its start.
 */
function canFindGroup(process: SimulatedProcess, world: World): boolean {
  const { leader, processes } = world;
  const listed = process.node.settings.members ?? [];
  const stored = processes
    .filter((other) => other === process || listed.includes(other.node.settings.address))
    .flatMap(({ node }) => node.group.roster.unmoved?.members ?? []);
  const known = [...listed, ...stored.map(({ address }) => address)];
  // A node that has always been alone keeps its first address in the membership when it moves.
  const members = leader?.node.group.roster.members ?? [];
  return members.some(({ address }) => known.includes(world.machine(machineAt(address)).address));
}

/** Whether a member was added or removed, which a new address does not count as. */
export function haveMembersChanged({ processes, parameters: { nodes } }: World): boolean {
  return processes.some(({ node }) => {
    const membership = node.group.roster.unmoved;
    if (membership === undefined) return false;
    return membership.nextSlot > nodes || membership.members.length < nodes;
  });
}

function disagreementIn(world: World): string | undefined {
  const { leader, processes } = world;
  const group = leader?.node.group;
  const membership = group?.roster.unmoved;
  if (!leader || group?.leader === undefined || !membership) return "there is no leader";
  const { changing, settled } = group.leader.memberChanges;
  if (changing !== undefined || !settled) {
    return `${leader.name} has not completed ${JSON.stringify(membership)}`;
  }
  const machines = membership.members.map(({ address }) => machineAt(address));
  const outside = processes.filter(({ slot }) => !machines.includes(slot));
  const due = outside.find((one) => isDueToJoin(one, leader) && canFindGroup(one, world));
  if (due !== undefined) return `${due.name} has AUTO_JOIN, but has not been added`;
  return processes.map((process) => errorOf(process, membership)).find(Boolean);
}

/** Describes what this node has wrong about the membership, if anything. */
function errorOf({ name, slot, node }: SimulatedProcess, membership: Membership) {
  const { roster, record, empty } = node.group;
  const machines = membership.members.map(({ address }) => machineAt(address));
  if (machines.includes(slot)) {
    const agrees = !empty && Bun.deepEquals(roster.unmoved, membership) && !roster.removed;
    return agrees ? undefined : `${name} has the members ${JSON.stringify(roster.unmoved)}`;
  }
  if (empty) return undefined;
  if (!isRemoved(membership, record.slot)) {
    return `${name} has data and the slot ${record.slot}, but is no member and was not removed`;
  }
  // It can only ask the nodes that it knows.
  const knowsMember = roster.members.some(({ address }) =>
    membership.members.some((member) => member.address === address),
  );
  return roster.removed || !knowsMember ? undefined : `${name} does not know that it was removed`;
}
