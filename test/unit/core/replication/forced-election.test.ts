/**
 * A forced election loses the writes that only the missing nodes held, and all nodes and watchers
 * learn of it.
 */
import { describe, expect, test } from "bun:test";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { followWatch } from "../../../support/checks/follow-watch.ts";
import { heldAfter } from "../../../support/checks/held-after.ts";
import { kvErrorOf } from "../../../support/checks/kv-error.ts";
import {
  type MemoryCluster,
  startMemoryCluster,
} from "../../../support/in-process/memory-cluster.ts";
import { putAt } from "../../../support/in-process/writes.ts";

/** A group that has continued without its third follower. */
async function withThirdCutOff(): Promise<MemoryCluster> {
  const group = await startMemoryCluster({ followers: 3, writeQuorum: 2 });
  await group.outcome(group.write("everywhere", "1"));
  await group.untilEqual();
  group.stall(2);
  for (const key of ["lost", "everywhere", "more"]) {
    await group.outcome(group.write(key, "2"));
  }
  await group.clock.advance(5_000);
  return group;
}

describe("a forced election (N=4, W=2)", () => {
  test("removes the lost writes from nodes that held them, even one election later", async () => {
    const group = await withThirdCutOff();
    const [first, second, third] = [group.follower(0), group.follower(1), group.follower(2)];
    group.leader.stop();
    group.stall(0, 1);
    group.resume(2);
    const refused = await group.outcome(kvErrorOf(() => third.service.promote({ force: false })));
    expect(refused).toMatchObject({ code: "unsafe", details: { needed: 1 } });
    await group.outcome(third.service.promote({ force: true }));
    expect(third.service.status().possibleLoss[0]).toContain("too few votes");

    group.resume(0, 1);
    await group.untilHolds(() => third.service.readiness().ready, 30_000);
    await group.outcome(putAt(third.service, "new", "3"));
    await group.untilHolds(() => first.service.status().synced && second.service.status().synced);
    await group.outcome(first.service.promote({ force: false }));
    await group.untilHolds(() => first.service.readiness().ready);
    await group.outcome(putAt(first.service, "newer", "4"));
    await group.clock.advance(2_000);
    for (const { service } of [first, second, third]) {
      expect(service.readLocal("lost")).toBeUndefined();
      expect(service.readLocal("everywhere")?.value).toBe("1");
      expect(runAtOnce(service.digest())).toEqual(runAtOnce(first.service.digest()));
    }
  });

  test("makes watchers discard the lost writes", async () => {
    const group = await withThirdCutOff();
    const [first, third] = [group.follower(0), group.follower(2)];
    const watching = first.service.watch({ prefix: "", after: undefined });
    const followed = followWatch(watching);
    const received = followed.events;
    await group.untilHolds(() => heldAfter(received).get("more") === "2");

    group.leader.stop();
    group.stall(0, 1);
    group.resume(2);
    await group.outcome(third.service.promote({ force: true }));
    group.resume(0, 1);
    await group.untilHolds(() => third.service.readiness().ready, 30_000);
    await group.outcome(putAt(third.service, "new", "3"));
    await group.untilHolds(() => heldAfter(received).has("new"));
    expect(heldAfter(received)).toEqual(
      new Map([
        ["everywhere", "1"],
        ["new", "3"],
      ]),
    );
    watching.close();
    await group.untilHolds(() => followed.ended);
  });
});

test("a follower learns of a forced quorum before its catch-up ends", async () => {
  const group = await startMemoryCluster({ followers: 2, writeQuorum: 1 });
  const [behind, complete] = [group.follower(0), group.follower(1)];
  group.stall(0);
  await group.clock.advance(5_000);
  for (let key = 0; key < 12; key++)
    await group.outcome(group.write(`${key}`, "1".repeat(300_000)));
  group.stall(1);
  await group.clock.advance(5_000);
  await group.outcome(group.leader.service.configure({ writeQuorum: 0 }, { force: true }));
  await group.outcome(group.write("lost", "1"));
  group.resume(0);
  await group.untilHolds(() => behind.node.group.replica.keys > 0);
  group.leader.stop();
  group.resume(1);
  expect(behind.node.group.replica.keys).toBeLessThan(12);
  const refused = await group.outcome(kvErrorOf(() => complete.service.promote({ force: false })));
  expect(refused).toMatchObject({ code: "unsafe" });
});
