/** Two controllers that share a store: takeovers, suspended leaders and lost responses. */
import { describe, expect, test } from "bun:test";
import { fromRecords } from "#core/controller/records.ts";
import { byTier } from "../../../../support/runner/tier.ts";
import { type Machine, World } from "./world.ts";

const SEEDS = Array.from({ length: byTier({ quick: 4, all: 10 }) }, (_, seed) => seed + 1);

/** Suspends controllers, stops workers and loses requests at random, and then heals everything. */
async function runFaults(world: World): Promise<void> {
  const { random, machines, workers, dead, etcd } = world;
  await world.run(10);
  for (let round = 0; round < 12; round++) {
    const suspends = random.next() < 0.6;
    const leader = machines.find(({ leads, frozen }) => leads && !frozen);
    for (const machine of machines) machine.frozen = suspends && machine === leader;
    etcd.lossRate = random.next() < 0.3 ? 0.2 : 0;
    dead.clear();
    dead.add(workers[Math.floor(random.next() * workers.length)]?.id ?? "");
    await world.run(3 + Math.floor(random.next() * 12));
    // A leader is most dangerous if it is suspended just before it stores a decision.
    const { controller } = machines.find(({ leads, frozen }) => leads && !frozen) ?? {};
    controller?.drain("w4", round % 2 === 0).catch(() => {});
  }
  for (const machine of machines) machine.frozen = false;
  etcd.lossRate = 0;
  dead.clear();
  await world.run(30);
}

async function settled(): Promise<{ world: World; leader: Machine; standby: Machine }> {
  const world = new World(1);
  await world.run(20);
  const [leader, standby] = world.machines.toSorted((one) => (one.leads ? -1 : 1));
  return { world, leader: leader as Machine, standby: standby as Machine };
}

function downIn({ etcd }: World): (string | undefined)[] {
  const { events } = fromRecords(etcd.records.load());
  return events.filter(({ type }) => type === "worker_down").map(({ worker }) => worker);
}

describe("two controllers", () => {
  test("never announce a decision that is not stored, and never make one twice", async () => {
    for (const seed of SEEDS) {
      const world = new World(seed);
      await runFaults(world);
      expect({ seed, violations: world.violations }).toEqual({ seed, violations: [] });
      const leaders = world.machines.filter(({ leads }) => leads);
      const states = leaders.flatMap(({ controller }) => controller.partitions());
      expect(states.map(({ state }) => state)).toEqual(Array(8).fill("ok"));
    }
  });

  test("are caught making a decision twice if commits are unconditional", async () => {
    const found: string[] = [];
    for (let seed = 1; seed <= 10 && found.length === 0; seed++) {
      const world = new World(seed);
      world.etcd.unconditional = true;
      await runFaults(world);
      found.push(...world.violations.filter((text) => text.includes("was decided after")));
    }
    expect(found).not.toEqual([]);
  });

  test("replace a worker that fails with the leader after half a timeout more", async () => {
    const { world, leader, standby } = await settled();
    leader.frozen = true;
    world.dead.add("w1");
    while (!standby.leads) await world.run(1);
    await world.run(4);
    expect(downIn(world)).toEqual(["w1"]);
  });

  test("mark no worker as down when a standby that heard none of them takes over", async () => {
    const { world, leader, standby } = await settled();
    for (const { id } of world.workers) world.dead.add(id);
    leader.frozen = true;
    while (!standby.leads) await world.run(1);
    await world.run(1);
    world.dead.clear();
    await world.run(10);
    expect(downIn(world)).toEqual([]);
  });

  test("hand over without waiting for the lease when the leader stops", async () => {
    const { world, leader, standby } = await settled();
    void leader.controller.stop();
    await world.run(3);
    expect([leader.leads, standby.leads]).toEqual([false, true]);
  });
});
