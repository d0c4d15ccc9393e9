/** A cluster watch tells a scan that advances slowly from one that is stuck. */
import { expect, test } from "bun:test";
import { LongWork } from "#base/scheduling/long-work.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import type { Group } from "#core/replication/group/group.ts";
import { Feed } from "#core/watching/feed.ts";
import { ClusterWatch, type ClusterWatchOptions } from "#core/worker/watching/cluster-watch.ts";
import { OwnReplicas } from "#core/worker/watching/own-replicas.ts";
import { slowReplica } from "../../../support/stand-ins/slow-replica.ts";
import { TurnClock } from "../../../support/stand-ins/turn-clock.ts";

const PAGES = 1_000;
const PAGE_MS = 100;

test("a watch goes on while its scan finds no key for minutes", async () => {
  const clock = new TurnClock();
  const replica = slowReplica(clock, PAGE_MS);
  const value = `"${"x".repeat(20_000)}"`;
  for (let sequence = 1; sequence <= PAGES; sequence++) {
    replica.apply({ key: `k${sequence}`, value, epoch: 1, sequence });
  }
  const source = { replica, epoch: 1, committed: PAGES, compactedTo: 0, historyId: "life" };
  const feed = new Feed({ ...source, read: (all: Iterable<Entry>) => [...all] }, clock.scheduler);
  const groupOf = () => ({ watches: feed }) as unknown as Group;
  // Only the scan lets time pass.
  function after(delayMs: number, run: () => void) {
    const atMs = clock.nowMs() + delayMs;
    const check = () => (clock.nowMs() < atMs ? clock.endOfTurn(check) : run());
    if (atMs < PAGES * PAGE_MS) check();
    return () => {};
  }
  const watch = new ClusterWatch(
    {
      clock: { after, longWork: new LongWork(clock) },
      address: "w1",
      partitions: [0],
      workersWith: () => ["w1"],
      open: (_, asked) => new OwnReplicas({ ...asked, isUrgent: false, groupOf }),
      outdated() {},
      closed() {},
    } as Omit<ClusterWatchOptions, "clock"> as ClusterWatchOptions,
    { prefix: "none", after: undefined, requireLeader: true },
  );
  const events = watch.next();
  await clock.runTurns();
  expect((await events).map(({ type }) => type)).toEqual(["caught-up"]);
  expect(clock.nowMs()).toBeGreaterThanOrEqual(PAGES * PAGE_MS);
});
