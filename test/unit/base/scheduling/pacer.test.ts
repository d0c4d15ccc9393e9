/** How background work shares the time with clients. */
import { expect, test } from "bun:test";
import { CLIENTS_STAY_MS } from "#base/scheduling/pacer.ts";
import { runInSlices, UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import { TurnClock } from "../../../support/stand-ins/turn-clock.ts";

const ITEM_MS = 1 / 8;

/** A node whose clients send a request in each turn, for as long as there is background work. */
class Scene {
  readonly clock = new TurnClock();
  readonly pacer = this.clock.scheduler.pacer;
  /** When each step began and how long it took, by task. */
  readonly steps: Record<string, { atMs: number; ms: number }[]> = {};
  #tasks = 0;

  clients(turnMs: (turn: number) => number): void {
    const { clock } = this;
    let turn = 0;
    const serve = () => {
      clock.scheduler.served();
      clock.spend(turnMs(turn++));
      if (this.#tasks > 0) clock.endOfTurn(serve);
    };
    clock.endOfTurn(serve);
  }

  /** `owedMs` is work that each step does before it looks at the clock. */
  task(name: string, kind: "bulk" | "adaptive", totalMs: number, owedMs = 0): void {
    const { clock } = this;
    const steps: Scene["steps"][string] = [];
    this.steps[name] = steps;
    let leftMs = totalMs;
    this.#tasks++;
    const work = (step: { readonly over: boolean }) => {
      const atMs = clock.nowMs();
      clock.spend(owedMs);
      while (!step.over && clock.nowMs() - atMs < leftMs) clock.spend(ITEM_MS);
      steps.push({ atMs, ms: clock.nowMs() - atMs });
      leftMs -= clock.nowMs() - atMs;
      if (leftMs <= 0) this.#tasks--;
      return leftMs > 0;
    };
    this.pacer.task({ hasEnded: false }, kind, work).wake();
  }

  longestMs(name: string): number {
    return Math.max(...(this.steps[name] ?? []).map(({ ms }) => ms));
  }

  gapsMs(name: string): number[] {
    const steps = this.steps[name] ?? [];
    return steps
      .slice(1)
      .map(({ atMs }, at) => atMs - (steps[at]?.atMs ?? 0) - (steps[at]?.ms ?? 0));
  }
}

test("without clients, steps of 2 ms follow each other directly", async () => {
  const scene = new Scene();
  scene.task("backup", "bulk", 100);
  await scene.clock.runTurns();
  expect([scene.clock.nowMs(), scene.longestMs("backup")]).toEqual([100, 2]);
});

test("skipPauses lets work take no pauses, but only for a moment", async () => {
  const scene = new Scene();
  scene.clients(() => 0.25);
  scene.pacer.skipPauses("adaptive");
  scene.task("cleanup", "adaptive", 60);
  await scene.clock.runTurns();
  const gapsMs = scene.gapsMs("cleanup");
  expect(Math.max(...gapsMs.slice(0, 30))).toBeLessThan(1);
  expect(gapsMs.at(-1)).toBeGreaterThanOrEqual(4);
});

test("shortenPauses leaves half of the time to clients, but only for a moment", async () => {
  const scene = new Scene();
  scene.clients(() => 0.25);
  scene.pacer.shortenPauses("bulk");
  scene.task("index", "bulk", 60);
  await scene.clock.runTurns();
  const gapsMs = scene.gapsMs("index");
  for (const gapMs of gapsMs.slice(0, 15)) expect(gapMs).toBeWithin(1, 2);
  expect(gapsMs.at(-1)).toBeGreaterThanOrEqual(4);
});

test("beside clients, a step takes 1 ms, and a pause of at least 4 ms follows", async () => {
  const scene = new Scene();
  scene.clients(() => 0.25);
  scene.task("backup", "bulk", 50);
  await scene.clock.runTurns();
  expect(scene.longestMs("backup")).toBe(1);
  expect(Math.min(...scene.gapsMs("backup"))).toBeGreaterThanOrEqual(4);
});

test.each([0.25, 1, 4, 10, 100])(
  "beside clients that fill turns of %d ms, the work gets at least a tenth of the time",
  async (turnMs) => {
    const scene = new Scene();
    scene.clients(() => turnMs);
    scene.task("backup", "bulk", 100 + 10 * turnMs);
    await scene.clock.runTurns();
    expect(scene.clock.nowMs()).toBeLessThan(10 * (100 + 10 * turnMs));
  },
);

test("a single stall does not make the next step longer", async () => {
  const scene = new Scene();
  scene.clients((turn) => (turn % 50 === 49 ? 200 : 0.25));
  scene.task("backup", "bulk", 30);
  await scene.clock.runTurns();
  expect(scene.longestMs("backup")).toBe(1);
});

test("ten tasks take no more of the time than one", async () => {
  const scene = new Scene();
  scene.clients(() => 0.25);
  for (let number = 0; number < 10; number++) scene.task(`backup ${number}`, "bulk", 5);
  await scene.clock.runTurns();
  expect(scene.clock.nowMs()).toBeGreaterThan(4.9 * 50);
});

test("work that must gain waits neither for other work nor for its own long steps", async () => {
  const scene = new Scene();
  scene.clients(() => 0.25);
  scene.task("large values", "bulk", 120, 30);
  scene.task("expiry", "adaptive", 400, 10);
  await scene.clock.runTurns();
  expect(Math.min(...scene.gapsMs("large values"))).toBeGreaterThanOrEqual(120);
  expect(Math.max(...scene.gapsMs("expiry"))).toBeLessThan(30 + 10);
});

test("work that a step leaves to the end of its turn lengthens the pause", async () => {
  const scene = new Scene();
  scene.clients(() => 0.25);
  scene.task("expiry", "adaptive", 2);
  const charge = () => {
    scene.pacer.charge("adaptive", 3);
    return false;
  };
  scene.pacer.task({ hasEnded: false }, "adaptive", charge).wake();
  scene.task("cleanup", "adaptive", 2);
  await scene.clock.runTurns();
  expect(scene.gapsMs("expiry")[0]).toBeGreaterThan(4 * (1 + 3 + 1));
});

test("a pause ends when the clients have left", async () => {
  const scene = new Scene();
  scene.clock.scheduler.served();
  scene.task("large values", "bulk", 40, 20);
  await scene.clock.runTurns();
  expect(scene.clock.nowMs()).toBe(CLIENTS_STAY_MS + 20);
});

test.each([
  ["only its own request", 1, 20],
  ["another request", 2, 20 + 4 * 2],
])("work that follows %s", async (_, requests, leastMs) => {
  const { clock, pacer } = new Scene();
  for (let request = 0; request < requests; request++) clock.scheduler.served();
  function* listing() {
    for (let item = 0; item < 20 / ITEM_MS; item++) yield clock.spend(ITEM_MS);
  }
  const done = runInSlices(listing(), pacer.slice(UNSTOPPABLE));
  await clock.runTurns();
  await done;
  if (requests === 1) expect(clock.nowMs()).toBe(leastMs);
  else expect(clock.nowMs()).toBeGreaterThan(leastMs);
});

test("a task runs once for many wakes, and not after its owner has ended", async () => {
  const { clock, pacer } = new Scene();
  const owner = { hasEnded: false };
  let runs = 0;
  const task = pacer.task(owner, "adaptive", () => ++runs < 0);
  task.wake();
  task.wake();
  await clock.runTurns();
  task.wake();
  owner.hasEnded = true;
  await clock.runTurns();
  expect(runs).toBe(1);
});

test("a piece that continues in a microtask gets its share beside a busy task", async () => {
  const scene = new Scene();
  const { clock, pacer } = scene;
  scene.clients(() => 0.25);
  scene.task("expiry", "adaptive", 20);
  // As a backup's scan does, it asks again once it has been woken.
  async function readPages(): Promise<number> {
    for (let pages = 0; pages < 40;) {
      const { promise, resolve } = Promise.withResolvers<void>();
      if (pacer.shared.admits(resolve, "adaptive")) {
        clock.spend(ITEM_MS);
        pages++;
      } else await promise;
    }
    return scene.steps.expiry?.length ?? 0;
  }
  const stepsOfExpiry = readPages();
  await clock.runTurns();
  expect(await stepsOfExpiry).toBeLessThanOrEqual(5);
});

test.each(["in", "after"])("a task that syncs %s its steps gets half of the time", async (when) => {
  const scene = new Scene();
  const { clock, pacer } = scene;
  scene.clients(() => 0.25);
  scene.task("listing", "bulk", 100);
  let syncs = 0;
  const sync = () => {
    clock.spend(20);
    if (when === "after") rows.charge(20);
    if ((scene.steps.listing?.length ?? 0) === 100) return;
    if (++syncs < 100) rows.wake();
  };
  const rows = pacer.task({ hasEnded: false }, "bulk", () => {
    if (when === "in") sync();
    else clock.endOfTurn(sync);
    return false;
  });
  rows.wake();
  await clock.runTurns();
  expect(syncs).toBe(5);
});

test("a stream of new tasks does not starve one with long steps", async () => {
  const scene = new Scene();
  const { clock, pacer } = scene;
  scene.task("rows", "bulk", 40, 20);
  const startPage = (): void => pacer.task({ hasEnded: false }, "bulk", readPage).wake();
  const readPage = () => {
    clock.spend(1);
    if (clock.nowMs() < 200) startPage();
    return false;
  };
  startPage();
  await clock.runTurns();
  expect(scene.gapsMs("rows")).toEqual([20]);
});
