/** A cluster watch tells a large value that is arriving from a worker that is silent. */
import { expect, test } from "bun:test";
import { Owner } from "#base/scheduling/owner.ts";
import type { ReplicaEvent, ReplicasWatchOptions } from "#core/contracts/requests/watch.ts";
import { ClusterWatch } from "#core/worker/watching/cluster-watch.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";

/** Partition 0 catches up at once, and partition 1, on another worker, never completes an event. */
function startWatch() {
  const clock = new VirtualClock();
  const streams = new Map<string, ReplicasWatchOptions>();
  const state = { isClosed: false, progress: 0 };
  const watch = new ClusterWatch(
    {
      clock: new Owner(clock),
      address: "here",
      partitions: [0, 1],
      workersWith: (partition) => [partition === 0 ? "current" : "lagging"],
      open(to, asked) {
        streams.set(to, asked);
        const events: ReplicaEvent[] =
          to === "current" ? [{ partition: 0, type: "caught-up", position: 1 }] : [];
        const never = new Promise<never>(() => {});
        return { next: async () => (events.length > 0 ? events.splice(0) : never), close() {} };
      },
      outdated() {},
      closed() {
        state.isClosed = true;
      },
    },
    { prefix: "", after: undefined, requireLeader: true },
  );
  watch.onProgress(() => state.progress++);
  void watch.next();
  async function receiveFrom(worker: string, seconds: number) {
    for (let second = 0; second < seconds; second++) {
      await clock.advance(1_000);
      streams.get(worker)?.transferring?.();
    }
  }
  return { state, receiveFrom };
}

test("a watch goes on while a value is arriving, and ends when it has stalled", async () => {
  const { state, receiveFrom } = startWatch();
  await receiveFrom("lagging", 200);
  expect(state).toEqual({ isClosed: false, progress: 200 });
  await receiveFrom("current", 61);
  expect(state).toEqual({ isClosed: true, progress: 200 });
});
