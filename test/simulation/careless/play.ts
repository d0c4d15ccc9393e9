/** A run with a careless operator, and then a careful one; see ../DESIGN.md. */

import { isRemoved } from "#core/entries/group/membership.ts";
import type { Node } from "#core/replication/node/node.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { chance, pick } from "../draw.ts";
import type { Member } from "../world/member.ts";
import type { World } from "../world/world.ts";
import { CarefulOperator } from "./careful-operator.ts";
import { CarelessOperator } from "./careless-operator.ts";
import { Deployment, lists } from "./deployment.ts";
import { preferOwnSide } from "./own-side.ts";
import { describeAll } from "./status.ts";

const FORMING_MS = 10_000;
/** A leader dials its members, and stops within ten seconds of hearing of its removal. */
const CONTACT_MS = 15_000;
/** A leader also asks the other nodes in its MEMBERS, but less often. */
const RARE_CONTACT_MS = 45_000;

/** Returns the number of the careless operator's acts, and of the acknowledged writes. */
export function playCareless(world: World): { acts: number; writes: number } {
  const random = createStream(world.parameters.seed, "careless operator");
  const deployment = new Deployment(world, pick(random, [1, 1, 2, 3, 3, 3, 4]));
  world.restoring = true;
  world.logListeners.push((event, founder) => {
    if (event === "group.founded" && deployment.autoJoin) checkFounding(deployment, founder);
  });
  for (const machine of deployment.listed) deployment.start(machine);
  deployment.wait(FORMING_MS);
  const careless = new CarelessOperator(deployment, random);
  careless.work();
  world.trace.log("OPERATOR stops, and all links heal");
  deployment.heal();
  for (const machine of deployment.listed) deployment.start(machine);
  deployment.wait(CONTACT_MS);
  checkLeaders(deployment, ({ group }) => group.roster.members.map(({ address }) => address));
  if (deployment.leaders.length > 1) deployment.wait(RARE_CONTACT_MS);
  checkLeaders(deployment, ({ settings }, other) => {
    return other.settings.members?.includes(settings.address) ? (settings.members ?? []) : [];
  });
  const preference = createStream(world.parameters.seed, "careful operator");
  if (chance(preference, 0.5)) preferOwnSide(deployment, preference);
  if (!new CarefulOperator(deployment).repair()) {
    world.broken("advice", `the advice has not led to a working group\n${describeAll(deployment)}`);
  }
  deployment.copies.check();
  return { acts: careless.count, writes: deployment.copies.count };
}

function checkFounding(deployment: Deployment, founder: Member): void {
  const holder = founder.configured?.members?.find((address) => {
    const machine = deployment.machineAt(address);
    return machine !== founder && machine?.disk?.recordOf(0) !== undefined;
  });
  if (holder === undefined) return;
  deployment.world.broken(
    "founding",
    `${founder.id} has created a group beside the data of ${holder}`,
  );
}

/** `contactsOf` returns the addresses that a leader is sure to have dialed. */
function checkLeaders(
  deployment: Deployment,
  contactsOf: (leader: Node, other: Node) => readonly string[],
): void {
  const writers = deployment.leaders.filter((leader) => deployment.write(leader));
  for (const { node: one, name } of writers) {
    for (const { node: other } of writers) {
      if (one === other || one.storeId !== other.storeId) continue;
      if (!contactsOf(one, other).includes(other.settings.address)) continue;
      if (hasRemoved(one, other) && hasRemoved(other, one)) continue;
      if (mayIgnore(other, one) || (mayIgnore(one, other) && warnsOf(one, other))) continue;
      const all = describeAll(deployment);
      deployment.world.broken(
        "sides",
        `${name} and ${other.settings.nodeId} both take writes\n${all}`,
      );
    }
  }
}

function hasRemoved(one: Node, other: Node): boolean {
  return isRemoved(one.group.roster.recorded, other.group.record.slot);
}

/** Whether the reporter has removed members of a group that does not list its address. */
function mayIgnore({ group }: Node, reporter: Node): boolean {
  const { recorded } = reporter.group.roster;
  const hasRemovedSome = group.roster.members.some(({ slot }) => isRemoved(recorded, slot));
  return hasRemovedSome && !lists(group, reporter.settings.address);
}

function warnsOf({ group }: Node, reporter: Node): boolean {
  return group.roles.findings.ignoredReports.has(reporter.settings.address);
}
