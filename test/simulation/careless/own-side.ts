/** Checks the advice for an operator who prefers the side that has heard of its removal. */

import type { Random } from "#base/random.ts";
import type { SimulatedProcess } from "#playground/simulation/group-machine.ts";
import { chance, logUniform, pick } from "../draw.ts";
import { CarefulOperator } from "./careful-operator.ts";
import { type Deployment, lists, PATIENCE_MS } from "./deployment.ts";
import { describeAll, statusOf } from "./status.ts";

/** That side must serve its data, and go on doing so when the other side is switched on again. */
export function preferOwnSide(deployment: Deployment, random: Random): void {
  const { world } = deployment;
  const stopped = deployment.listed.filter((machine) => statusOf(machine)?.cause?.reporter);
  if (stopped.length === 0) return;
  const machine = pick(random, stopped);
  const { reporter: address = "", otherSide = [] } = statusOf(machine)?.cause ?? {};
  const reporter = deployment.machineAt(address);
  // The advice is for two sides. The leader of a third may rightly ask to empty the node.
  const isThird = ({ node: { group, settings } }: SimulatedProcess) =>
    !otherSide.includes(settings.address) && !lists(group, machine.address);
  if (deployment.leaders.some(isThird)) return;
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
