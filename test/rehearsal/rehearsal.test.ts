/** Every feature beside every procedure. See DESIGN.md. */
import { test } from "bun:test";
import { tmpdir } from "node:os";
import { FAST_ROOT } from "../support/runner/temporary-directory.ts";
import { Application } from "./application.ts";
import { loadBulkData, verifyBulkData } from "./bulk-data.ts";
import { Deployment } from "./deployment.ts";
import { checkLogs, checkMemory } from "./judges.ts";
import { PROCEDURES } from "./procedures.ts";
import { HANG_MS, IS_SMALL, KEYS, settingsOf } from "./size.ts";

/** The time between the steps of a feature. */
const PAUSE_MS = IS_SMALL ? 300 : 100;
const ONLY = process.env.REHEARSAL_PROCEDURES?.split(",");

test.each(["group", "cluster"] as const)(
  "an application with every feature runs through every procedure of a %s",
  async (kind) => {
    await using deployment = new Deployment(
      kind,
      IS_SMALL ? FAST_ROOT : tmpdir(),
      settingsOf(kind),
    );
    using application = new Application(deployment, PAUSE_MS);
    try {
      deployment.announce(`loading ${KEYS} keys`);
      await deployment.startAll();
      await loadBulkData(deployment);
      for (const procedure of PROCEDURES.filter(({ name }) => ONLY?.includes(name) ?? true)) {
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
  },
  10 * HANG_MS,
);
