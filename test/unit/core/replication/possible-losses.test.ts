/** A first installation is no data loss, and a real loss is not mistaken for one. */
import { describe, expect, test } from "bun:test";
import { PossibleLosses } from "#core/replication/possible-losses.ts";
import {
  type Member,
  MemoryCluster,
  startWithKey,
} from "../../../support/in-process/memory-cluster.ts";

function lossesAt({ service }: Member) {
  return { all: service.status().possibleLoss.length, pending: service.counters().pendingLosses };
}

/** Starts the leader and the first follower; the others stay absent. */
async function bootstrapWithTwo(group: MemoryCluster): Promise<MemoryCluster> {
  group.follower(0).start();
  group.leader.start();
  await group.untilHolds(() => group.leader.service.readiness().ready);
  expect(lossesAt(group.leader)).toEqual({ all: 1, pending: 1 });
  return group;
}

async function join(group: MemoryCluster, index: number): Promise<void> {
  group.follower(index).start();
  await group.untilHolds(() => group.follower(index).service.readiness().ready, 30_000);
}

describe("the warning about members absent at bootstrap", () => {
  test("ends when the last of them has joined empty", async () => {
    const group = await bootstrapWithTwo(new MemoryCluster({ followers: 3, writeQuorum: 1 }));
    await group.outcome(group.write("key", "1"));
    await join(group, 1);
    expect(lossesAt(group.leader)).toEqual({ all: 1, pending: 1 });
    await join(group, 2);
    expect(lossesAt(group.leader)).toEqual({ all: 0, pending: 0 });
  });

  test("ends too when they join under a later leader", async () => {
    const group = await bootstrapWithTwo(new MemoryCluster({ followers: 2, writeQuorum: 1 }));
    await group.outcome(group.follower(0).service.promote({ force: false }));
    await group.untilHolds(() => group.follower(0).service.readiness().ready);
    await join(group, 1);
    await group.untilHolds(() => lossesAt(group.leader).all === 0);
    expect(group.leader.service.status().role).toBe("follower");
  });

  test("stays when one holds an earlier group's data, even after it is emptied", async () => {
    const group = await startWithKey({ followers: 2, writeQuorum: 1 });
    group.stall(1);
    group.leader.stop();
    group.follower(0).stop();
    await bootstrapWithTwo(group);
    group.resume(1);
    await group.untilHolds(() => lossesAt(group.leader).pending === 0, 30_000);
    group.follower(1).stop();
    await join(group, 1);
    expect(lossesAt(group.leader)).toEqual({ all: 1, pending: 0 });
  });

  test("stays when another member answers under the absent one's name", () => {
    const losses = new PossibleLosses();
    losses.raise("founded", [2]);
    losses.onIncarnationRecords(
      [1, 2].map((slot) => ({ slot, incarnation: "same", epoch: 1, sequence: slot })),
    );
    expect(losses.warnings).toEqual(["founded"]);
  });

  test("does not clear other warnings when it ends", () => {
    const losses = new PossibleLosses();
    losses.raise("founded", [2]);
    losses.raise("forced");
    losses.onIncarnationRecords([{ slot: 2, incarnation: "new", epoch: 1, sequence: 1 }]);
    expect(losses.warnings).toEqual(["forced"]);
  });
});
