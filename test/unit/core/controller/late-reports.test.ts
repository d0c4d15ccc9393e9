/** Reports that are no longer true change nothing: late heartbeats, and withdrawn warnings. */
import { describe, expect, test } from "bun:test";
import type { Heartbeat } from "#core/contracts/protocol/heartbeat.ts";
import {
  MemoryPartitioned,
  type WorkerPlace,
} from "../../../support/in-process/memory-partitioned.ts";
import { VirtualDisks } from "../../../support/in-process/virtual-disks.ts";

const SETTLED_MS = 20_000;

function restartController(cluster: MemoryPartitioned): void {
  cluster.stopController();
  cluster.startController();
}

/** Records every heartbeat, so that it can be delivered again. */
class RecordingCluster extends MemoryPartitioned {
  readonly heartbeats: Heartbeat[] = [];

  override controllerFor(place: WorkerPlace) {
    const port = super.controllerFor(place);
    return {
      heartbeat: (heartbeat: Heartbeat) => {
        this.heartbeats.push(heartbeat);
        return port.heartbeat(heartbeat);
      },
    };
  }
}

describe("late heartbeats replace no primary", () => {
  test.each([
    { from: "the same process", restartsWorker: false, restartsController: false },
    { from: "an earlier process", restartsWorker: true, restartsController: false },
    { from: "the same process", restartsWorker: false, restartsController: true },
    { from: "an earlier process", restartsWorker: true, restartsController: true },
  ])("(%j)", async ({ restartsWorker, restartsController }) => {
    const { createStorage } = new VirtualDisks();
    const cluster = new RecordingCluster({ workers: 3, partitions: 1, createStorage });
    await cluster.start();
    const primary = cluster.primaryOf("key");
    const late = cluster.heartbeats.filter(({ id }) => id === primary.id).slice(0, 1);
    // While its followers are down, it reports that it reaches none of them.
    const others = cluster.workers.filter((worker) => worker !== primary);
    for (const worker of others) worker.stop();
    await cluster.clock.advance(1_000);
    late.push(...cluster.heartbeats.slice(-2));
    for (const worker of others) worker.start();
    await cluster.untilReady();
    if (restartsWorker) {
      primary.stop();
      primary.start();
    }
    await cluster.clock.advance(SETTLED_MS);
    const before = cluster.controller.events.length;
    if (restartsController) restartController(cluster);
    for (const heartbeat of [...late, ...late]) {
      await cluster.outcome(cluster.controller.heartbeat(heartbeat).catch(() => {}));
    }
    await cluster.clock.advance(SETTLED_MS);
    expect(cluster.controller.events.slice(before)).toEqual([]);
  });
});

test("a new controller repeats the warning of a possible loss only while it stands", async () => {
  const cluster = new MemoryPartitioned({ workers: 3 });
  const [late, ...others] = cluster.workers as [WorkerPlace, ...WorkerPlace[]];
  const warnings = () => cluster.controller.counters.events.possible_loss ?? 0;
  cluster.startController();
  late.start();
  await cluster.clock.advance(100);
  late.stop();
  for (const worker of others) worker.start();
  await cluster.untilHolds(() => warnings() > 0);
  restartController(cluster);
  await cluster.untilHolds(() => warnings() > 0);
  late.start();
  await cluster.untilReady();
  await cluster.clock.advance(SETTLED_MS);
  restartController(cluster);
  await cluster.clock.advance(SETTLED_MS);
  expect(warnings()).toBe(0);
});
