/** Runs the application through a series of procedures, and judges the store after each one. */
import { Application } from "./application.ts";
import { loadBulkData, verifyBulkData } from "./bulk-data.ts";
import { Deployment, type Plan } from "./deployment.ts";
import { checkLogs, checkMemory } from "./judges.ts";
import type { Procedure } from "./procedures.ts";

const ONLY = process.env.REHEARSAL_PROCEDURES?.split(",");

export async function rehearse(plan: Plan, procedures: readonly Procedure[]): Promise<void> {
  await using deployment = new Deployment(plan);
  using application = new Application(deployment, plan.size.isSmall ? 300 : 100);
  try {
    deployment.announce(`loading ${plan.size.keys} keys`);
    await deployment.startAll();
    await loadBulkData(deployment);
    for (const procedure of procedures.filter(({ name }) => ONLY?.includes(name) ?? true)) {
      deployment.announce(procedure.name);
      application.resume();
      await application.progress();
      await procedure(deployment, application);
      await application.verify();
      await verifyBulkData(deployment);
      await checkMemory(deployment);
      checkLogs(deployment);
    }
  } catch (error) {
    process.stderr.write(`The logs of the nodes are in ${deployment.saveLogs()}.\n`);
    throw error;
  }
}
