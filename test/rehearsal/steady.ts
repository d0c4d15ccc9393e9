/**
 * Runs the application against a healthy group, and samples each node's heap once a minute. It
 * prints a line of JSON for each sample.
 */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { waitUntil } from "../support/runner/wait-until.ts";
import { Application } from "./application.ts";
import { loadBulkData } from "./bulk-data.ts";
import { Deployment, type Machine } from "./deployment.ts";
import type { HeapSample } from "./heap-probe.ts";
import { SIZE } from "./size.ts";

const { values } = parseArgs({
  options: {
    minutes: { type: "string", default: "60" },
    "pause-ms": { type: "string", default: "400" },
  },
});

const probe = { BUN_OPTIONS: `--preload ${join(import.meta.dir, "heap-probe.ts")}` };
await using deployment = new Deployment({ kind: "group", size: SIZE, env: probe });
await deployment.startAll();
await loadBulkData(deployment);
using application = new Application(deployment, Number(values["pause-ms"]));

const startMs = performance.now();
for (let minute = 1; minute <= Number(values.minutes); minute++) {
  application.resume();
  await Bun.sleep(startMs + minute * 60_000 - performance.now());
  await application.verify();
  for (const machine of deployment.machines) {
    const line = { minute, node: machine.id, ...(await sample(machine)) };
    process.stdout.write(`${JSON.stringify(line)}\n`);
  }
}

async function sample(machine: Machine): Promise<HeapSample> {
  const node = deployment.processOf(machine);
  const before = node.stderr().length;
  node.kill("SIGUSR2");
  return waitUntil(() => JSON.parse(node.stderr().slice(before)));
}
