/** A transaction's writes depend on the group's metadata, so the metadata is committed first. */
import { expect, test } from "bun:test";
import { MemoryCluster } from "../../support/memory-cluster.ts";

test("a transaction waits for the metadata written with the previous one", async () => {
  const group = new MemoryCluster({ followers: 2, writeQuorum: 1 });
  await group.start();
  group.stall(0);
  group.stall(1);
  const { service } = group.leader;
  const put = (key: string) =>
    service.transact({ conditions: [], operations: [{ do: "put", key, value: "1" }] });
  const [first, second] = [put("a"), put("b")];
  await group.clock.advance(10);
  expect(service.readLocal("a")).toMatchObject({ value: "1" });
  // A new leader with this entry but without the metadata would give it another version.
  expect(service.readLocal("b")).toBeUndefined();
  group.resume(0);
  await group.outcome(Promise.all([first, second]));
  expect(service.readLocal("b")).toMatchObject({ value: "1" });
});

test("with metadata, a member unknown to the next leader blocks no transaction", async () => {
  const group = new MemoryCluster({ followers: 4, writeQuorum: 2 });
  await group.start();
  const add = { conditions: [], operations: [{ do: "add", key: "n", by: 1 }] } as const;
  await group.outcome(group.leader.service.transact(add));
  group.follower(3).stop();
  group.leader.stop();
  const { service } = group.follower(0);
  await group.outcome(service.promote({ force: false }));
  await group.untilHolds(() => service.readiness().ready);
  await group.outcome(service.transact(add));
  expect(service.readLocal("n")).toMatchObject({ value: "2" });
});
