import { expect, test } from "bun:test";
import { Account } from "#base/scheduling/scheduler.ts";
import { runInSlices, SLICE_MS, UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import { TurnClock } from "../../../support/stand-ins/turn-clock.ts";

function* work(clock: TurnClock, stepsMs: readonly number[], done = () => {}) {
  for (const stepMs of stepsMs) yield clock.spend(stepMs);
  done();
  return stepsMs.length;
}

test("work that fits in one slice never yields", async () => {
  const clock = new TurnClock();
  expect(await runInSlices(work(clock, [1, 1, 1]), clock.scheduler.slice(UNSTOPPABLE, 10))).toBe(3);
  expect(await clock.runTurns()).toEqual([]);
});

test("a slice ends by elapsed time, whatever the number of steps", async () => {
  const clock = new TurnClock();
  const stepsMs = [10, ...Array<number>(40).fill(0.25), 6, 6, 30, 1];
  const result = runInSlices(work(clock, stepsMs), clock.scheduler.slice(UNSTOPPABLE, 10));
  expect(await clock.runTurns()).toEqual([10, 12, 30, 1]);
  expect(await result).toBe(stepsMs.length);
});

test("concurrent work takes turns, one slice in each", async () => {
  const clock = new TurnClock();
  const ended: string[] = [];
  for (const [name, steps] of Object.entries({ long: 4, short: 2, medium: 3 })) {
    const stepsMs = Array<number>(steps).fill(10);
    void runInSlices(
      work(clock, stepsMs, () => ended.push(name)),
      clock.scheduler.slice(UNSTOPPABLE, 10),
    );
  }
  expect(Math.max(...(await clock.runTurns()))).toBe(10);
  expect(ended).toEqual(["short", "medium", "long"]);
});

test("work that fails does not hold up other work", async () => {
  const clock = new TurnClock();
  function* failing() {
    yield clock.spend(10);
    throw new Error("failed");
  }
  const results = Promise.allSettled([
    runInSlices(failing(), clock.scheduler.slice(UNSTOPPABLE, 10)),
    runInSlices(work(clock, [10, 10]), clock.scheduler.slice(UNSTOPPABLE, 10)),
  ]);
  await clock.runTurns();
  expect((await results).map(({ status }) => status)).toEqual(["rejected", "fulfilled"]);
});

test.each([
  ["slow", SLICE_MS / 4, 4],
  ["free", 0, 256],
])("%s jobs that share a slice run oldest first, some in each turn", async (_, jobMs, perTurn) => {
  const clock = new TurnClock();
  const all = Array.from({ length: 600 }, (_, job) => job);
  const ran: number[] = [];
  for (const job of all) {
    const run = () => {
      if (!clock.scheduler.admits(run)) return;
      clock.spend(jobMs);
      ran.push(job);
    };
    run();
  }
  expect(ran).toHaveLength(perTurn);
  expect(await clock.runTurns()).toHaveLength(Math.ceil(all.length / perTurn));
  expect(ran).toEqual(all);
});

test("a cheap client goes before expensive ones, which pause after a slow job", async () => {
  const clock = new TurnClock();
  const scheduler = clock.scheduler;
  const startedAtMs: Record<string, number> = {};
  const submit = (name: string, jobMs: number, usedMs: number) => {
    const account = new Account();
    account.add(usedMs, clock.nowMs());
    const run = () => {
      if (!scheduler.admits(run, account)) return;
      startedAtMs[name] = clock.nowMs();
      clock.spend(jobMs);
      scheduler.charge(jobMs, account);
    };
    run();
  };
  submit("first", 400, 0);
  submit("slow", 400, 400);
  submit("busy", 10, 50);
  submit("cheap", 1, 0);
  await clock.runTurns();
  expect(startedAtMs).toEqual({ first: 0, cheap: 400, busy: 401, slow: 600 });
});
