import { expect, test } from "bun:test";
import { atMost } from "#base/clock.ts";
import { Owner } from "#base/scheduling/owner.ts";
import { UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";

function create() {
  const clock = new VirtualClock();
  const calls: string[] = [];
  const note = (name: string) => () => void calls.push(name);
  return { clock, owner: new Owner(clock), calls, note };
}

test("an owner's end cancels its timers and those of its children, and drops new ones", () => {
  const { clock, owner, calls, note } = create();
  const child = new Owner(owner);
  const startAll = (one: Owner) => {
    one.after(5, note("after"));
    one.at(5, note("at"));
    one.every(5, note("every"));
    one.longWork.sharedClock.after(5, note("timeout"), one);
  };
  for (const one of [owner, child]) startAll(one);
  owner.end();
  for (const one of [owner, child, new Owner(owner)]) {
    startAll(one);
    one.endOfTurn(note("turn"));
  }
  expect(clock.waiting).toBe(0);
  clock.advanceNow(100);
  expect(calls).toEqual([]);
});

test("a child's end leaves the timers of its parent and its siblings", () => {
  const { clock, owner, calls, note } = create();
  const [child, sibling] = [new Owner(owner), new Owner(owner)];
  owner.after(1, note("parent"));
  child.after(2, note("child"));
  sibling.after(3, note("sibling"));
  child.end();
  clock.advanceNow(100);
  expect(calls).toEqual(["parent", "sibling"]);
});

test("what is released, in any order and even twice, is not ended", () => {
  for (const released of [[0], [1], [2], [1, 1], [2, 1, 2], [0, 2, 0], [1, 0, 2, 1]]) {
    const { owner, calls, note } = create();
    const releases = [0, 1, 2].map((at) => owner.onEnd(note(`${at}`)));
    for (const at of released) releases[at]?.();
    owner.end();
    owner.end();
    owner.onEnd(note("late"));
    const kept = [2, 1, 0].filter((at) => !released.includes(at));
    expect(calls).toEqual([...kept.map(String), "late"]);
  }
});

test("work in slices stops with the owner of its scheduler", () => {
  const { clock } = create();
  const owner = new Owner({
    nowMs: () => clock.nowMs(),
    timeOfDayMs: () => 0,
    after: (ms, run) => clock.after(ms, run),
    at: (ms, run) => clock.at(ms, run),
    every: (ms, run) => clock.every(ms, run),
    endOfTurn: (run) => clock.after(1, run),
  });
  let slices = 0;
  void (async () => {
    for (; ; slices++) await owner.scheduler.slice(UNSTOPPABLE).next();
  })();
  clock.advanceNow(10);
  owner.end();
  clock.advanceNow(100);
  expect(slices).toBe(11);
});

test("atMost waits for the work or the time, and leaves no timer", async () => {
  const { clock } = create();
  await atMost(clock, 10, Promise.resolve());
  await clock.advance(0);
  expect(clock.waiting).toBe(0);
  const endless = atMost(clock, 10, new Promise(() => {}));
  await clock.advance(10);
  expect(await endless).toBeUndefined();
});
