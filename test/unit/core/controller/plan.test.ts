/** One example for each rule of the plan, with well-behaved workers. */
import { describe, expect, test } from "bun:test";
import type { AssignedReplica } from "#core/contracts/protocol/assignment.ts";
import type { LeadReport } from "#core/contracts/protocol/heartbeat.ts";
import { hasSuccessors } from "#core/controller/heartbeat-answer.ts";
import { receiveHeartbeat } from "#core/controller/receive-heartbeat.ts";
import { ModelWorld, type WorldStep } from "./model-world.ts";

function settled(workers: number, options: { partitions?: number; joined?: number } = {}) {
  const world = new ModelWorld({ workers, partitions: options.partitions ?? 8 });
  for (const worker of world.workers.all.slice(options.joined ?? workers)) {
    worker.running = false;
  }
  rounds(world, 6);
  return world;
}

function rounds(world: ModelWorld, count: number): void {
  for (let round = 0; round < count; round++) {
    world.round();
  }
}

function assignments(world: ModelWorld) {
  return world.state.partitions.flatMap(({ assignment }) => assignment ?? []);
}

function membersOf(world: ModelWorld) {
  return assignments(world).map((one) => one.members.map((copy) => `${copy.worker} ${copy.copy}`));
}

function states(world: ModelWorld): string[] {
  return [...new Set(world.statuses().map((one) => one.state))];
}

describe("plan", () => {
  test("places each partition on REPLICAS workers in generation 1", () => {
    const world = settled(4);
    for (const assignment of assignments(world)) {
      expect(assignment).toMatchObject({ generation: 1, earlier: [], learners: [], retained: [] });
      expect(assignment.members.map((copy) => copy.copy)).toEqual([1, 1, 1]);
      expect(assignment.members[0]?.worker).toBe(assignment.primary);
    }
    expect(states(world)).toEqual(["ok"]);
  });

  test("places nothing while there are fewer than WRITE_QUORUM workers", () => {
    const world = settled(4, { joined: 1 });
    rounds(world, 10);
    expect(states(world)).toEqual(["unplaced"]);
  });

  test("with REPLICAS=3, two workers are enough after a while, and a third is added later", () => {
    const world = settled(3, { joined: 2 });
    expect(states(world)).toEqual(["under-replicated"]);
    world.workers.start(world.worker("worker3"));
    rounds(world, 40);
    expect(states(world)).toEqual(["ok"]);
    expect(membersOf(world).every((members) => members.length === 3)).toBe(true);
  });

  test("a silent worker's primaries fail over to members, and its replicas are rebuilt", () => {
    const world = settled(4);
    const before = assignments(world);
    world.workers.crash(world.worker("worker2"));
    rounds(world, 4);
    for (const [partition, assignment] of assignments(world).entries()) {
      expect(assignment.primary).not.toBe("worker2");
      const members = before[partition]?.members.map((copy) => copy.worker);
      expect(members).toContain(assignment.primary);
    }
    rounds(world, 40);
    expect(membersOf(world).flat().join()).not.toContain("worker2");
    expect(states(world)).toEqual(["ok"]);
  });

  test("a worker that returns within RETAIN_MS keeps its replica numbers and its share", () => {
    const world = settled(4);
    const before = membersOf(world).map((members) => members.sort());
    world.workers.crash(world.worker("worker1"));
    rounds(world, 12);
    world.workers.start(world.worker("worker1"));
    rounds(world, 60);
    const names = (members: string[][]) => {
      return members.map((one) => one.filter((name) => name.startsWith("worker1")).join());
    };
    expect(names(membersOf(world))).toEqual(names(before));
    expect(states(world)).toEqual(["ok"]);
  });

  test("a learner becomes primary only once it reports having data itself", () => {
    const world = settled(4);
    world.workers.crash(world.worker("worker4"));
    rounds(world, 60);
    world.workers.start(world.worker("worker4"));
    const primaries = new Map<number, string>();
    const step = (kind: WorldStep["kind"], a = 0, b = 0) => {
      world.step({ kind, a, b });
      for (const { partition, primary } of assignments(world)) {
        const replaced = primaries.get(partition) === "worker4" && primary !== "worker4";
        expect(replaced, `worker4 replaced as primary of partition ${partition}`).toBe(false);
        primaries.set(partition, primary);
      }
    };
    for (let round = 0; round < 120; round++) {
      // Its own report arrives after its primary's, which says at once that it is up to date.
      for (const worker of round % 3 === 0 ? [3, 0, 1, 2] : [0, 1, 2]) step("beat", worker);
      for (let partition = 0; partition < 8; partition++) step("turn", 0, partition);
      // Time passes rarely enough that no heartbeat is late.
      if (round % 9 === 0) step("pass");
    }
    expect([...primaries.values()]).toContain("worker4");
    expect(states(world)).toEqual(["ok"]);
  });

  test("a worker that returns later starts empty, with a higher replica number", () => {
    const world = settled(4);
    world.workers.crash(world.worker("worker1"));
    rounds(world, 60);
    expect(assignments(world).every((one) => one.retained.length === 0)).toBe(true);
    world.workers.start(world.worker("worker1"));
    rounds(world, 60);
    const own = membersOf(world)
      .flat()
      .filter((name) => name.startsWith("worker1"));
    expect(own.length).toBeGreaterThan(0);
    expect(own).not.toContain("worker1 1");
  });

  test("a stopping worker hands over its primaries at once and stays a member", () => {
    const world = settled(4);
    const before = membersOf(world);
    world.worker("worker3").stopping = true;
    rounds(world, 3);
    expect(assignments(world).map((one) => one.primary)).not.toContain("worker3");
    const sorted = (members: string[][]) => members.map((one) => [...one].sort());
    expect(sorted(membersOf(world))).toEqual(sorted(before));
  });

  test("a stopping worker is asked to wait while a primary has no successor", () => {
    const world = settled(3, { partitions: 1 });
    const [assignment] = assignments(world);
    const [one, other] =
      assignment?.members.filter((copy) => copy.worker !== assignment.primary) ?? [];
    const { lead } = world.state.partitions[0] as { lead: LeadReport };
    const followedBy = (synced: readonly (AssignedReplica | undefined)[]) => {
      const followers = lead.followers.map((follower) => {
        return { ...follower, synced: synced.some((copy) => copy?.worker === follower.worker) };
      });
      Object.assign(world.state.partitions[0] as object, { lead: { ...lead, followers } });
      return hasSuccessors(world.state, one?.worker ?? "");
    };
    expect(followedBy([one])).toBe(true);
    expect(followedBy([one, other])).toBe(false);
    expect(followedBy([other])).toBe(false);
  });

  test("a drained worker ends up empty, and the number of replicas never drops", () => {
    const world = settled(5);
    world.drain("worker4", true);
    rounds(world, 60);
    expect(world.state.byId.get("worker4")?.partitions.size).toBe(0);
    expect(states(world)).toEqual(["ok"]);
  });

  test("a primary that reaches no member is replaced even though its heartbeats arrive", () => {
    const world = settled(4);
    world.worker("worker1").cutFromPeers = true;
    rounds(world, 12);
    expect(assignments(world).map((one) => one.primary)).not.toContain("worker1");
  });

  test("if more members are lost than guaranteed, nothing changes and they are named", () => {
    const world = settled(3);
    const before = assignments(world);
    world.workers.crash(world.worker("worker1"));
    world.workers.crash(world.worker("worker2"));
    rounds(world, 10);
    const lost = world.statuses().filter((one) => one.state === "lost");
    expect(lost.length).toBe(before.filter((one) => one.primary !== "worker3").length);
    for (const status of lost) {
      expect([...status.missing].sort()).toEqual(["worker1", "worker2"]);
      expect(status.needed).toBe(1);
    }
    const generations = (some: typeof before) => some.map((one) => one.generation);
    expect(generations(assignments(world))).toEqual(generations(before));
  });

  test("a lost worker is needed only if the other members can't sync with their primary", () => {
    const world = settled(3);
    world.workers.crash(world.worker("worker1"));
    rounds(world, 12);
    const [partition] = world.state.partitions;
    const lead = partition?.lead as LeadReport;
    const neededWith = (open: boolean, connected: boolean) => {
      const followers = lead.followers.map((one) => ({ ...one, connected, synced: false }));
      Object.assign(partition as object, { lead: { ...lead, open, followers } });
      return world.statuses()[0]?.needed;
    };
    expect(neededWith(false, false)).toBe(0);
    expect(neededWith(true, true)).toBe(0);
    expect(neededWith(true, false)).toBe(1);
  });

  test("a controller that was paused marks no worker as down", () => {
    const world = settled(4);
    const { mapVersion } = world.state;
    world.step({ kind: "controller sleeps", a: 0, b: 0 });
    expect(world.state.workers.every((worker) => worker.liveness === "up")).toBe(true);
    expect(world.state.mapVersion).toBe(mapVersion);
  });

  test("a restarted controller marks no worker as down for one timeout, then continues", () => {
    const world = settled(4);
    const before = assignments(world);
    world.step({ kind: "controller restart", a: 0, b: 0 });
    expect(world.state.workers.map((worker) => worker.liveness)).toEqual(Array(4).fill("unheard"));
    rounds(world, 6);
    expect(assignments(world)).toEqual(before);
    expect(states(world)).toEqual(["ok"]);
  });

  test("rebalancing moves a limited number of partitions at once", () => {
    const world = settled(5, { joined: 4, partitions: 32 });
    world.workers.start(world.worker("worker5"));
    let most = 0;
    for (let round = 0; round < 200; round++) {
      world.round();
      most = Math.max(most, world.state.learning.size);
    }
    expect(most).toBe(2);
    expect(states(world)).toEqual(["ok"]);
  });

  test("a fifth worker receives at most a fifth of the replicas, plus 5%", () => {
    const world = settled(5, { joined: 4, partitions: 64 });
    const before = membersOf(world);
    world.workers.start(world.worker("worker5"));
    rounds(world, 300);
    const moved = membersOf(world).flatMap((members, partition) => {
      return members.filter((name) => !before[partition]?.includes(name));
    });
    expect(moved.every((name) => name.startsWith("worker5"))).toBe(true);
    expect(moved.length).toBeLessThanOrEqual(64 * 3 * 0.25);
    expect(moved.length).toBeGreaterThan(0);
  });
});

describe("a heartbeat", () => {
  const world = settled(3);
  const heartbeat = world.workers.heartbeat(world.worker("worker1"));

  test.each([
    ["another protocol", { protocol: 2 }, "other_protocol"],
    ["another CLUSTER", { cluster: "other" }, "other_cluster"],
    ["data of another cluster", { clusterId: "d" }, "other_cluster"],
    ["an ID that is in use at another address", { address: "http://b:1" }, "id_taken"],
    ["an address that is in use by another ID", { id: "worker9" }, "address_taken"],
    ["decisions that the controller has forgotten", { mapVersion: 1_000 }, "controller_behind"],
  ] as const)("refuses %s and changes nothing", (_, change, code) => {
    const { dirty, clusterChanges, workers } = world.state;
    const before = [dirty.size, clusterChanges.length, workers.length];
    const answer = receiveHeartbeat(world.state, { ...heartbeat, ...change }, world.state.nowMs);
    expect(answer.refused?.code).toBe(code);
    expect([dirty.size, clusterChanges.length, workers.length]).toEqual(before);
  });

  test("a replaced process is accepted again only if the newer one stays silent", () => {
    const { state } = world;
    const newer = { ...heartbeat, instance: "newer" };
    expect(receiveHeartbeat(state, newer, state.nowMs).refused).toBeUndefined();
    expect(receiveHeartbeat(state, heartbeat, state.nowMs).refused?.code).toBe("superseded");
    expect(receiveHeartbeat(state, newer, state.nowMs).refused).toBeUndefined();
    expect(receiveHeartbeat(state, heartbeat, state.nowMs).refused?.code).toBe("superseded");
    expect(receiveHeartbeat(state, heartbeat, state.nowMs).refused).toBeUndefined();
  });
});
