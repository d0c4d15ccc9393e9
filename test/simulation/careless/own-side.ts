/** Checks the advice for an operator who prefers the side that has heard of its removal. */

import type { Random } from "#base/random.ts";
import { chance, logUniform, pick } from "../draw.ts";
import type { Member } from "../world/member.ts";
import { CarefulOperator } from "./careful-operator.ts";
import { type Deployment, lists, PATIENCE_MS } from "./deployment.ts";
import { describeAll, statusOf } from "./status.ts";

/** That side must serve its data, and go on doing so when the other side is switched on again. */
export function preferOwnSide(deployment: Deployment, random: Random): void {
  const { world } = deployment;
  const stopped = deployment.listed.filter((machine) => isSide(machine, deployment));
  if (stopped.length === 0) return;
  const machine = pick(random, stopped);
  const { reporter: address = "", otherSide = [] } = statusOf(machine)?.cause ?? {};
  const reporter = deployment.machineAt(address);
  // The advice is for two sides. A third may rightly ask to empty the node.
  const groupIdOf = ({ disk }: Member) => disk?.recordOf(0)?.identity?.groupId;
  const isThird = (other: Member) => {
    const group = other.process?.node.group;
    if (otherSide.includes(other.address) || groupIdOf(other) === undefined) return false;
    const leadsApart = group?.leader !== undefined && !lists(group, machine.address);
    return leadsApart || groupIdOf(other) !== groupIdOf(machine);
  };
  if (world.machines.some(isThird)) return;
  const keys = deployment.copies.committedAt(machine);
  const bootReporter = () => {
    if (reporter === undefined || chance(random, 0.7)) return;
    world.trace.log("OPERATOR lets the reporter boot for a while");
    deployment.start(reporter);
    deployment.wait(logUniform(random, 100, PATIENCE_MS));
    reporter.kill("process");
  };
  const serves = () => {
    const leader = deployment.leaderOf(machine);
    const hasKey = (key: string) => leader?.node.group.reads.read(key) !== undefined;
    return leader !== undefined && deployment.write(leader) && keys.every(hasKey);
  };
  world.trace.log(`ADVICE keep the side of ${machine.address}`);
  const careful = new CarefulOperator(deployment);
  if (careful.keepSide(machine, bootReporter)) {
    for (const listed of deployment.listed) deployment.start(listed);
    deployment.wait(PATIENCE_MS);
    if (careful.resume(serves)) return;
  }
  world.broken("resumes", `the side of ${machine.id} was not kept\n${describeAll(deployment)}`);
}

/** After a restart, a node on another member's volume, or beside a copy of its own, gives way. */
function isSide(machine: Member, { world }: Deployment): boolean {
  const { roster, record } = machine.process?.node.group ?? {};
  const isCopy = (other: Member) =>
    other !== machine && other.process?.node.group.record.incarnation === record?.incarnation;
  if (roster?.own?.address !== machine.address || world.machines.some(isCopy)) return false;
  return statusOf(machine)?.cause?.reporter !== undefined;
}
