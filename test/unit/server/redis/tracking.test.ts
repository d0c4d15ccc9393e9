/** The stream of changes between a leader's node and a tracking client's node. */
import { expect, test } from "bun:test";
import { Budget } from "#base/memory/budget.ts";
import type { TopicHandler } from "#core/contracts/interfaces/peers.ts";
import type { Proposer } from "#core/contracts/interfaces/proposer.ts";
import { FLUSH_KEY, Flushes } from "#core/entries/flush-entry.ts";
import { Replica } from "#core/entries/replica.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { Changes } from "#server/redis/tracking/changes.ts";
import type { Tracker } from "#server/redis/tracking/tracker.ts";
import { Tracking } from "#server/redis/tracking/tracking.ts";

function setUp() {
  const clock = new VirtualClock();
  const state = { isCut: false, isConfirmed: true, messages: 0, flushes: 0 };
  const confirmLeadership = () => (state.isConfirmed ? Promise.resolve() : Promise.reject());
  const leader = { epoch: 1, replica: new Replica(), confirmLeadership } as Proposer;
  const handlers: TopicHandler[] = [];
  const [, tracking] = [[leader], []].map((leaders, index) => {
    const peers = {
      serve: (_: string, handler: TopicHandler) => void handlers.push(handler),
      broadcast(_: string, message: readonly string[]) {
        state.messages += 1;
        if (!state.isCut) clock.after(1, () => handlers[1 - index]?.(message, `node${index}`));
      },
    };
    const budgets = { tracking: new Budget({ bytes: 1e6, budgets: [] }, 1e6, clock) };
    const parts = { peers, clock, budgets, leaders: () => leaders, countPartitions: () => 1 };
    return new Tracking(parts);
  }) as [Tracking, Tracking];
  const tracker = { client: { id: 1, admitted: true }, mayHaveMissed: () => state.flushes++ };
  tracking.add(tracker as unknown as Tracker);
  function flushesIn(ms: number): number {
    state.flushes = 0;
    clock.advanceNow(ms);
    return state.flushes;
  }
  const write = (key: string) => leader.observer?.wrote([{ key, value: "1" }], undefined, leader);
  expect([flushesIn(10), flushesIn(10_000)]).toEqual([1, 0]);
  return { state, leader, tracking, flushesIn, write };
}

type Parts = ReturnType<typeof setUp>;

test.each<[string, (parts: Parts) => void]>([
  ["a new leader on the same node", ({ leader }) => Object.assign(leader, { epoch: 2 })],
  ["a turn with too many changes", ({ write }) => write("k".repeat(9 * 2 ** 20))],
  [
    "one lost message",
    ({ state, write, flushesIn }) => {
      state.isCut = true;
      write("lost");
      flushesIn(1);
      state.isCut = false;
    },
  ],
])("%s flushes the caches once", (_, happen) => {
  const parts = setUp();
  happen(parts);
  expect([parts.flushesIn(600), parts.flushesIn(10_000)]).toEqual([1, 0]);
});

test.each<[string, (parts: Parts) => void]>([
  ["is cut off", ({ state }) => Object.assign(state, { isCut: true })],
  ["is not confirmed", ({ state }) => Object.assign(state, { isConfirmed: false })],
  ["refuses writes", ({ leader }) => Object.assign(leader, { refusal: new Error() })],
])("caches are flushed again and again while the leader %s", (_, happen) => {
  const parts = setUp();
  happen(parts);
  expect(parts.flushesIn(2_600)).toBeGreaterThan(0);
  expect(parts.flushesIn(5_000)).toBe(10);
});

test.each([
  ["a group reports a client's delete of a flushed key, but not the sweep's", undefined, ["lock"]],
  ["a partition reports every delete of a flushed key", 0, ["swept", "lock"]],
])("%s", (_, partition, reported) => {
  const { leader } = setUp();
  Object.assign(leader, { partition });
  const flushes = Flushes.format([""], undefined);
  leader.replica.apply({ key: "swept", value: "1", epoch: 1, sequence: 1 });
  leader.replica.apply({ key: "lock", value: "1", epoch: 1, sequence: 2 });
  leader.replica.apply({ key: FLUSH_KEY, value: flushes, epoch: 1, sequence: 3 });
  const clock = new VirtualClock();
  const items: string[] = [];
  const peers = { serve() {}, broadcast() {} };
  const changes = new Changes({ peers, clock, leaders: () => [leader] }, ([, ...rest]) => {
    items.push(...rest);
  });
  changes.wrote([{ key: "swept", value: undefined }], undefined, leader);
  // This is all that remains of a batch with SET, another client's GET, and DEL.
  changes.wrote([{ key: "lock", value: undefined }], {}, leader);
  clock.advanceNow(1);
  expect(items).toEqual(reported.map((key) => `c0 ${key}`));
});

test("after the last client has left, no write is observed and no message is sent", () => {
  const { state, leader, tracking, flushesIn } = setUp();
  tracking.trackers.clear();
  flushesIn(4_000);
  state.messages = 0;
  flushesIn(10_000);
  expect([leader.observer, state.messages]).toEqual([undefined, 0]);
});
