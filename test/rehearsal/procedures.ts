/**
 * The procedures of docs/operate, with their commands. Each begins with a healthy store and a
 * running application, declares what clients may notice, and leaves both as it found them.
 */
import assert from "node:assert/strict";
import { Wire } from "../redis/wire.ts";
import { watchBlockFiles } from "../support/checks/block-file-watch.ts";
import { launch } from "../support/processes/beside-files.ts";
import { logged } from "../support/processes/nodes.ts";
import type { Application } from "./application.ts";
import { backUpBesideWrites } from "./backup-latency.ts";
import { openAsAdmin, verifyBulkValues } from "./bulk-data.ts";
import type { Deployment, Machine } from "./deployment.ts";
import { eventually } from "./eventually.ts";
import { STREAM } from "./features/consumer-group.ts";
import { stop } from "./judges.ts";
import { HANG_MS } from "./size.ts";
import { undoBadDeploy } from "./undo.ts";

export type Procedure = (deployment: Deployment, application: Application) => Promise<void>;

export const PROCEDURES: readonly Procedure[] = [
  inspect,
  rollingRestart,
  backUpAndRestore,
  undoBadDeploy,
  replaceMember,
  failover,
  loseTwoMachines,
];

/** monitoring.md */
async function inspect(deployment: Deployment): Promise<void> {
  const leader = await deployment.leader();
  await deployment.status(leader, { data: true });
  await deployment.kvnode(`status --node ${leader.url}`);
  await deployment.kvnode(`top --node ${leader.url} --for 500ms`);
  await check(deployment, leader);
}

/** upgrade.md */
export async function rollingRestart(
  deployment: Deployment,
  application: Application,
): Promise<void> {
  const leader = await deployment.leader();
  for (const machine of [...deployment.all.filter((each) => each !== leader), leader]) {
    application.conditions.leaving.add(machine);
    await stop(deployment, machine);
    await rejoin(deployment, machine);
    await application.progress();
    application.conditions.leaving.delete(machine);
  }
}

/** backup.md. The application moves to the new store, which lacks the writes since the backup. */
async function backUpAndRestore(deployment: Deployment, application: Application): Promise<void> {
  application.conditions.mayLoseWrites = true;
  await backUpBesideWrites(deployment, deployment.machines[0] as Machine, "monday.kvbackup");
  await deployment.kvnode("restore --verify monday.kvbackup");
  await exportToRedis(deployment);
  await application.pause();
  await Promise.all(deployment.all.map((machine) => stop(deployment, machine)));
  await restoreIntoNewStore(deployment, application, "monday.kvbackup");
}

/** docs/redis/moving-to-a-group.md. `kvnode redis-server` takes the place of Redis. */
async function exportToRedis(deployment: Deployment): Promise<void> {
  const leader = await deployment.leader();
  using source = await openAsAdmin(deployment, leader);
  // The application goes on, but only appends to this stream.
  const length = Number((await source.ask(`XLEN ${STREAM}`)).slice(1));
  const readOrders = `XRANGE ${STREAM} - + COUNT ${length}`;
  const orders = await source.ask(readOrders);
  assert.match(orders, /job/);
  await deployment.kvnode(`export dump.rdb --node ${leader.url}`);

  await using server = launch(deployment.directory, ["--save", ""]);
  const isReady = () => server.stdout().includes("Ready to accept");
  await server.until(isReady, { what: "the export to load", timeoutMs: HANG_MS });
  using copy = new Wire(server.port);
  await verifyBulkValues(copy, deployment.size.keys);
  assert.equal(await copy.ask(readOrders), orders);
  const readLibraries = "FUNCTION LIST WITHCODE";
  assert.equal(await copy.ask(readLibraries), await source.ask(readLibraries));
}

/** members.md and partitioned.md. The machine that leaves is the leader. */
async function replaceMember(deployment: Deployment, application: Application): Promise<void> {
  const [old, added] = [await deployment.leader(), deployment.newMachine("db4")];
  const others = deployment.machines.filter((machine) => machine !== old);
  application.conditions.leaving.add(old);
  application.conditions.removed.add(old);
  using files = watchBlockFiles(deployment.dataDirectoryOf(added));
  deployment.start(added);
  if (deployment.controller) {
    await deployment.until(added, "/ready");
    await deployment.kvnode(`drain ${old.id} --node ${deployment.controller.url}`);
  } else {
    await deployment.until(added, "/health");
    await deployment.kvnode(`member replace ${old.id} ${added.url} --node ${others[0]?.url}`);
  }
  deployment.machines = [...others, added];
  await stop(deployment, old);
  deployment.wipe(old);
  await check(deployment, added);
  assert(files.appeared, `${added.id} was not filled in bulk`);
}

/** recovery.md and partitioned.md. Writes must resume while the machine is still down. */
async function failover(deployment: Deployment, application: Application): Promise<void> {
  const leader = await deployment.leader();
  application.conditions.hasCrash = true;
  await deployment.kill(leader);
  await application.progress();
  await rejoin(deployment, leader);
}

/** recovery.md. The survivor was down for the last writes, so they really are lost. */
async function loseTwoMachines(deployment: Deployment, application: Application): Promise<void> {
  const leader = await deployment.leader();
  const survivor = deployment.machines.find((machine) => machine !== leader) as Machine;
  const lost = deployment.all.filter((machine) => machine !== survivor);
  application.conditions.mayLoseWrites = true;
  // Shows that the survivor has all earlier writes, which therefore must remain.
  await check(deployment, survivor);
  application.conditions.hasCrash = true;
  await deployment.kill(survivor);
  await application.progress();
  if (deployment.controller) await application.pause();
  await deployment.kill(...lost);

  deployment.start(survivor);
  await eventually("the survivor to load its data", () => deployment.status(survivor));
  const rescue = await deployment.kvnode(`backup rescued.kvbackup --stale --node ${survivor.url}`);
  assert.match(rescue.stderr, /Warning/);
  if (deployment.controller) {
    // A worker cannot be promoted, so its data moves to a new cluster.
    await stop(deployment, survivor);
    return restoreIntoNewStore(deployment, application, "rescued.kvbackup");
  }
  await deployment.kvnode("restore --verify rescued.kvbackup");
  await deployment.kvnode(`promote --node ${survivor.url}`, 1);
  await deployment.kvnode(`promote --node ${survivor.url} --force-unclean`);
  await deployment.kvnode(`quorum 0 --node ${survivor.url} --force`);
  await application.progress();
  deployment.wipe(...lost);
  for (const machine of lost) {
    deployment.start(machine);
    await deployment.until(machine, "/ready");
  }
  await deployment.kvnode(`quorum 1 --node ${survivor.url}`);
  await check(deployment, survivor);
}

/** The new store has the old one's addresses. */
async function restoreIntoNewStore(deployment: Deployment, application: Application, file: string) {
  const [first] = deployment.machines as [Machine];
  application.conditions.hasCrash = true;
  deployment.wipe(...deployment.all);
  await deployment.startAll();
  await deployment.kvnode(`restore ${file} --node ${first.url}`);
  application.resume();
  await check(deployment, first);
}

export async function rejoin(deployment: Deployment, machine: Machine): Promise<void> {
  deployment.start(machine);
  await deployment.until(machine, "/ready");
  const [unused] = logged(deployment.processOf(machine), "image.unused");
  deployment.announce(`${machine.id} is ready. ${unused?.reason ?? ""}`);
  await check(deployment, machine);
}

async function check(deployment: Deployment, { url }: Machine): Promise<void> {
  await deployment.untilBalanced();
  await deployment.kvnode(`check --wait 30s --node ${url}`);
}
