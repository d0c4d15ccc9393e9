import { expect, spyOn, test } from "bun:test";
import { silentLogger as logger } from "#base/logging/log.ts";
import { UnusedMemory } from "#base/memory/unused-memory.ts";
import { YoungGarbage } from "#base/memory/young-garbage.ts";
import { Owner } from "#base/scheduling/owner.ts";
import { createMemoryStorage } from "#core/storage/memory.ts";
import { Housekeeping } from "#server/serving/housekeeping.ts";
import { MemoryCluster } from "../../../support/in-process/memory-cluster.ts";

test("a node is quiet enough for a collection within three seconds of a burst", async () => {
  const group = new MemoryCluster({ followers: 0, writeQuorum: 0 });
  await group.start();
  const { node } = group.leader;
  const clock = new Owner(node.clock);
  const garbage = new YoungGarbage(clock, () => 0);
  using check = spyOn(UnusedMemory.prototype, "check");
  new Housekeeping({ node, storage: createMemoryStorage(), garbage, clock, logger });
  garbage.made(100_000_000);
  await group.clock.runUntil(() => check.mock.calls.length === 3, 10_000);
  clock.end();
  expect(check.mock.calls.map(([{ isQuiet }]) => isQuiet)).toEqual([false, false, true]);
});
