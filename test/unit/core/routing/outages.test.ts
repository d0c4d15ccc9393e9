/** Which writes a node drops after an outage. The simulator checks that it drops enough. */
import { expect, test } from "bun:test";
import { Owner } from "#base/scheduling/owner.ts";
import { Outages } from "#core/routing/outages.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { ConnectionOrigin } from "#server/redis/session/origin.ts";

type Parts = ConstructorParameters<typeof Outages>[0];

/** A node that leads partition 0 in epoch 1, with a connection that was opened at the start. */
function setUp({ isConnected = true } = {}) {
  const clock = new VirtualClock();
  const state = { isConnected, hasEnded: false, isPaused: false, isClosing: false };
  const owner = new Owner(clock);
  const node = {
    clock: owner,
    groups: new Map(isConnected ? [[0, { leader: { epoch: 1 } }]] : []),
  };
  const topology = { isConnected: () => state.isConnected };
  const outages = new Outages({ clock: owner, node, topology } as unknown as Parts);
  outages.watch();
  const origin = new ConnectionOrigin(clock, {
    hasEnded: () => state.hasEnded,
    isPaused: () => state.isPaused,
    resume() {},
    abandoned: () => (state.isClosing = true),
  });
  clock.advanceNow(500);
  /** Whether a write that is read now is forwarded. */
  function forwards(partition: number): Promise<boolean> | boolean {
    const attempt = { origin, partition };
    origin.waitsSinceMs = clock.nowMs();
    const isWanted = !outages.affects(attempt) || outages.isWanted(attempt);
    clock.advanceNow(2_000);
    return isWanted;
  }
  return { clock, state, node, outages, forwards };
}

test.each([
  { cutsMs: [800], laterMs: 0, isDropped: false },
  { cutsMs: [5_000], laterMs: 5_000, isDropped: true },
  { cutsMs: [5_000], laterMs: 7_000, isDropped: false },
  { cutsMs: [5_000, 800], laterMs: 6_500, isDropped: true },
  { cutsMs: [20_000, 2_000], laterMs: 7_000, isDropped: true },
])("a client that sends and closes after a cut: %j", async ({ cutsMs, laterMs, isDropped }) => {
  const { clock, state, forwards } = setUp();
  for (const cutMs of cutsMs) {
    state.isConnected = false;
    clock.advanceNow(cutMs);
    state.isConnected = true;
    clock.advanceNow(200);
  }
  clock.advanceNow(laterMs);
  state.hasEnded = true;
  expect(await forwards(1)).toBe(!isDropped);
});

test("a slow start affects late input, but only on connections known to be that old", async () => {
  const { clock, state, outages, forwards } = setUp({ isConnected: false });
  clock.advanceNow(3_000);
  state.isConnected = true;
  clock.advanceNow(1_000);
  const origin = { openAtMs: -Infinity, waitsSinceMs: clock.nowMs() } as ConnectionOrigin;
  expect(outages.affects({ origin, partition: 0 })).toBe(false);
  state.hasEnded = true;
  expect(await forwards(0)).toBe(false);
});

test("only a deposed leader drops writes for too much input, and then all later ones", async () => {
  const { clock, state, forwards } = setUp();
  state.isPaused = true;
  clock.skip(1_000);
  expect(await forwards(1)).toBe(true);
  clock.skip(1_000);
  expect(await forwards(0)).toBe(false);
  state.isPaused = false;
  expect(await forwards(1)).toBe(false);
  expect(state.isClosing).toBe(true);
});

test("a leader that was elected alone runs the writes of clients that send and close", () => {
  const { clock, state, node, outages } = setUp();
  state.isConnected = false;
  clock.advanceNow(5_000);
  node.groups.set(0, { leader: { epoch: 2 } });
  clock.advanceNow(5_000);
  const origin = { openAtMs: 0, waitsSinceMs: clock.nowMs() } as ConnectionOrigin;
  expect(outages.affects({ origin, partition: 0, epoch: 2 })).toBe(false);
  expect(outages.affects({ origin, partition: 0 })).toBe(true);
});

test("a partition that fails for a second affects its own writes, until one succeeds", () => {
  const { clock, outages } = setUp();
  const origin = { openAtMs: 0, waitsSinceMs: clock.nowMs() + 1_001 } as ConnectionOrigin;
  const affected = () => [1, 2].filter((partition) => outages.affects({ origin, partition }));
  for (const expected of [[], [1]]) {
    clock.advanceNow(500);
    outages.failed(1, clock.nowMs() - 500);
    expect(affected()).toEqual(expected);
  }
  outages.succeeded(1);
  expect(affected()).toEqual([]);
});

test("a write that waited for a second at a busy node is not retried without its client", () => {
  const { clock, outages } = setUp();
  const origin = { openAtMs: 0, waitsSinceMs: clock.nowMs(), hasEnded: true } as ConnectionOrigin;
  const affects = (isRetry: boolean) => outages.affects({ origin, partition: 1, isRetry });
  expect(affects(true)).toBe(false);
  clock.advanceNow(1_000);
  expect([affects(false), affects(true)]).toEqual([false, true]);
});
