/** A catch-up rests beside clients, unless writes wait for it. */
import { expect, test } from "bun:test";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import { AppointedWorkers, copies } from "../../../support/in-process/assigned-workers.ts";
import { keptStorages } from "../../../support/in-process/kept-storages.ts";
import { putAt } from "../../../support/in-process/writes.ts";
import { BulkGroup, KEYS, SMALL, VALUE } from "./bulk-group.ts";
import { rewriteMessages } from "./tampering-network.ts";

const newStorages = keptStorages();

/** Steps take no virtual time, so this imposes a rest. It lasts until the clients are stopped. */
function restBesideClients(clock: ProcessClock): () => void {
  clock.scheduler.served();
  clock.scheduler.pacer.charge("bulk", 1_000_000);
  return clock.every(10, () => clock.scheduler.served());
}

async function lagging(bulkEntries: number): Promise<BulkGroup> {
  const group = new BulkGroup(newStorages(), { bulkEntries });
  await group.startAndLeave();
  await group.fill("new");
  return group;
}

test.each([
  ["pages", Number.POSITIVE_INFINITY],
  ["an image", 10],
])("a follower that the quorum does not need gets %s in the pacer's steps", async (_, entries) => {
  const group = await lagging(entries);
  const stopClients = restBesideClients(group.leader.node.clock);
  group.late.start();
  await group.clock.advance(3_000);
  expect(new Set(group.digests()).size).toBe(2);
  stopClients();
  await group.converge();
});

test("pages are small beside clients", async () => {
  const settings = { bulkEntries: Number.POSITIVE_INFINITY, catchUpBytes: undefined };
  const group = new BulkGroup(newStorages(), { ...settings, linkQueueBytes: 2 ** 24 });
  await group.startAndLeave();
  const value = JSON.stringify("v".repeat(2 ** 15));
  for (let at = 0; at < 30; at++) await group.outcome(putAt(group.leader.service, `${at}`, value));
  const { clock } = group.leader.node;
  clock.every(10, () => clock.scheduler.served());
  group.late.start();
  await group.converge();
  const sizes = group.messages.flatMap((it) => (it.type === "page" ? it.page.entries.length : []));
  expect(sizes.slice(-5)).toEqual([2, 2, 2, 2, 2]);
});

test("a follower that the quorum needs does not wait for the pacer", async () => {
  const group = await lagging(Number.POSITIVE_INFINITY);
  restBesideClients(group.leader.node.clock);
  group.current.stop();
  group.late.start();
  await group.converge();
});

test("a follower that a new leader needs does not, but its rows do", async () => {
  const group = await lagging(10);
  group.leader.stop();
  group.late.start();
  restBesideClients(group.current.node.clock);
  const stopClients = restBesideClients(group.late.node.clock);
  await group.outcome(group.current.service.promote({ force: false }));
  await group.converge();
  await group.clock.advance(3_000);
  expect(group.filesOf(group.late)).toHaveLength(1);
  stopClients();
  await group.untilHolds(() => group.filesOf(group.late).length === 0);
});

test("a worker indexes the snapshot of a moving partition in the pacer's steps", async () => {
  const workers = new AppointedWorkers({ replicas: 1, writeQuorum: 1 });
  workers.settings = SMALL;
  let stopClients: (() => void) | undefined;
  rewriteMessages(workers.network, (it) => {
    if (it.type === "page" && it.page.last) {
      // The end of the step that sends it would replace the rest.
      workers.clock.endOfTurn(() => (stopClients ??= restBesideClients(workers.clock)));
    }
    return [it];
  });
  workers.start("a", "b");
  workers.upgrade();
  const assignment = { generation: 1, primary: "a", members: copies("a") };
  workers.assign(assignment);
  await workers.untilOpen("a");
  for (let at = 0; at < KEYS; at++) {
    await workers.outcome(putAt(workers.leader("a").engine, `key${at}`, VALUE));
  }
  workers.assign({ ...assignment, learners: copies("b") });
  await workers.untilHolds(() => stopClients !== undefined);
  await workers.clock.advance(3_000);
  expect(workers.valueAt("b", "key0")).toBeUndefined();
  stopClients?.();
  await workers.untilHolds(() => workers.valueAt("b", "key0") === VALUE);
});
