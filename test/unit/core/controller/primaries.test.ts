/** The controller's choice of a primary when members lag or have slow disks. */
import { describe, expect, test } from "bun:test";
import { ModelWorld } from "./model-world.ts";

const FAST = { commitMs: 1, slow: false };
const SLOW = { commitMs: 1_000, slow: true };

function formed() {
  const world = new ModelWorld({ workers: 3, partitions: 16 });
  for (const worker of world.workers.all) worker.disk = FAST;
  /** Runs some rounds, and returns the primary of each partition. */
  const primariesAfter = (rounds: number) => {
    for (let round = 0; round < rounds; round++) world.round();
    return world.state.partitions.map(({ assignment }) => assignment?.primary);
  };
  return { world, primariesAfter, ideal: primariesAfter(6) };
}

describe("a worker with a slow disk", () => {
  test("loses all its primaries at once, and gets them back only when it is fast", () => {
    const { world, primariesAfter, ideal } = formed();
    world.worker("worker1").disk = SLOW;
    const moved = primariesAfter(1);
    expect(moved).not.toContain("worker1");
    expect(primariesAfter(30)).toEqual(moved);
    world.worker("worker1").disk = FAST;
    expect(primariesAfter(30)).toEqual(ideal);
  });

  test("keeps them if no other disk is much faster", () => {
    const { world, primariesAfter, ideal } = formed();
    for (const worker of world.workers.all) worker.disk = { commitMs: 400, slow: false };
    primariesAfter(1);
    world.worker("worker1").disk = SLOW;
    expect(primariesAfter(10)).toEqual(ideal);
  });

  test("does not replace a failed primary if a fast member can", () => {
    const { world, primariesAfter } = formed();
    world.worker("worker1").disk = SLOW;
    primariesAfter(6);
    world.workers.crash(world.worker("worker2"));
    expect(new Set(primariesAfter(5))).toEqual(new Set(["worker3"]));
  });
});

describe("a member that lags", () => {
  test("does not replace a failed primary if another is up to date", () => {
    const { world, primariesAfter, ideal } = formed();
    world.worker("worker2").lagEntries = 1_000_000;
    primariesAfter(1);
    world.workers.crash(world.worker("worker1"));
    expect(primariesAfter(5)).toEqual(ideal.map((id) => (id === "worker1" ? "worker3" : id)));
  });

  test("gets its primaries back only once it has caught up", () => {
    const { world, primariesAfter, ideal } = formed();
    const worker = world.worker("worker1");
    world.workers.crash(worker);
    primariesAfter(6);
    worker.lagEntries = 1_000_000;
    world.workers.start(worker);
    expect(primariesAfter(20)).not.toContain("worker1");
    worker.lagEntries = 0;
    expect(primariesAfter(30)).toEqual(ideal);
  });
});
