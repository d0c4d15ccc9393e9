/** The progress of a catch-up that writes wait for, and the time that it has left. */
import { expect, spyOn, test } from "bun:test";
import { delay } from "#base/clock.ts";
import type { CatchUp } from "#core/contracts/api/status.ts";
import { DeferredStaging } from "#core/replication/follower/deferred-staging.ts";
import { clusterWait, groupWait } from "#server/diagnosis/catch-up.ts";
import type { Group } from "#server/diagnosis/group.ts";
import type { WorkerReports } from "#server/diagnosis/survey.ts";
import { MemoryCluster, startMemoryCluster } from "../../../support/in-process/memory-cluster.ts";

test("a leader's estimate follows the entries, however many were overwritten", async () => {
  const cluster = await startMemoryCluster({ followers: 1, writeQuorum: 1 });
  const write = (count: number, key: (at: number) => string, value: string) =>
    cluster.outcome(
      Promise.all(Array.from({ length: count }, (_, at) => cluster.write(key(at), value))),
    );
  await write(2_000, () => "counter", "1");
  await write(200, (at) => `page${at}`, JSON.stringify("x".repeat(50_000)));
  const { service } = cluster.leader;
  const catchUp = () => service.status().followers[0]?.catchUp;
  const wait = () => {
    const status = { ...service.status(), ...service.readiness() };
    return groupWait({ leader: { status } } as unknown as Group);
  };
  expect([catchUp(), wait()]).toEqual([undefined, undefined]);

  /** The simulated network takes no time, so this adds some for each page. */
  async function until(holds: () => boolean): Promise<void> {
    for (let before = catchUp()?.progress; !holds(); before = catchUp()?.progress) {
      cluster.stall(0);
      await cluster.outcome(delay(cluster.clock, 100));
      cluster.resume(0);
      await cluster.untilHolds(() => holds() || catchUp()?.progress !== before);
    }
  }
  cluster.follower(0).restart();
  await until(() => (catchUp()?.progress ?? 0) >= 0.5);
  const [halfway, atMs] = [catchUp(), cluster.clock.nowMs()];
  expect(halfway?.progress).toBeLessThan(0.6);
  expect(wait()).toMatch(
    /^Writes wait for the catch-up of follower1 \(5\d%, about \d+ s left\)\.$/,
  );
  await until(() => service.readiness().ready);
  expect((halfway?.leftMs ?? 0) / (cluster.clock.nowMs() - atMs)).toBeWithin(0.6, 1.4);
  await cluster.untilHolds(() => catchUp() === undefined);
});

test("a follower with a large snapshot reports how much it has stored", async () => {
  const cluster = new MemoryCluster({ followers: 1, writeQuorum: 1 });
  const [leader, follower] = [cluster.leader, cluster.follower(0)];
  leader.start();
  follower.start();
  await cluster.untilHolds(() => leader.service.readiness().ready);
  const writes = Array.from({ length: 500 }, (_, at) => cluster.write(`key${at}`, "1"));
  await cluster.outcome(Promise.all(writes));
  // Simulated work takes no time, so this adds a tick to each step of it.
  const work = DeferredStaging.prototype.continue;
  const slow = function (this: DeferredStaging, ...args: Parameters<typeof work>) {
    if (!this.collecting) follower.node.group.tick();
    return work.apply(this, args);
  };
  using _slow = spyOn(DeferredStaging.prototype, "continue").mockImplementation(slow);
  follower.restart({ catchUpBytes: 1_000, catchUpFits: true });
  const shares = new Set<number>();
  await cluster.untilHolds(() => {
    const { stored } = leader.service.status().followers[0]?.catchUp ?? {};
    if (stored !== undefined) shares.add(stored);
    return !follower.node.group.empty && leader.service.readiness().ready;
  });
  expect(shares.size).toBeGreaterThan(1);
  expect([...shares]).toEqual([...shares].filter((share) => share < 1).sort());
  expect(leader.service.status().followers[0]?.catchUp).toBeUndefined();
});

test("a cluster counts the partitions that wait, and goes by the slowest", () => {
  const primary = (synced: boolean, catchUp?: CatchUp) => {
    return { role: "primary", synced, followers: [{ worker: "w2", catchUp }] };
  };
  const waitOf = (...partitions: object[]) =>
    clusterWait({ statuses: new Map([["w1", { partitions }]]) } as unknown as WorkerReports);
  const served = primary(true, { progress: 0, leftMs: 50_000 });
  expect(waitOf(served, primary(false))).toBeUndefined();
  const slow = primary(false, { progress: 0.25, leftMs: 9_000 });
  expect(waitOf(served, slow, primary(false, { progress: 0.75, leftMs: 1_000 }))).toBe(
    "Writes to 2 partitions wait for the catch-up of w2 (50%, about 9 s left).",
  );
});
