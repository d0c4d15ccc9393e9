/** A transaction's writes depend on the group's metadata, so they never survive without it. */
import { expect, test } from "bun:test";
import { METADATA_KEY } from "#core/entries/group/group-metadata.ts";
import { startMemoryCluster } from "../../../support/in-process/memory-cluster.ts";

test("a transaction carries the metadata while the previous one is uncommitted", async () => {
  const group = await startMemoryCluster({ followers: 2, writeQuorum: 1 });
  group.stall(0, 1);
  const { service } = group.leader;
  const put = (key: string) =>
    service.execute({ conditions: [], operations: [{ do: "add", key, by: 1 }] });
  const [first, second] = [put("a"), put("b")];
  await group.clock.advance(10);
  expect(service.readLocal("a")).toMatchObject({ value: "1" });
  // A new leader with this entry but without the metadata would give it another version.
  const { replica } = group.leader.node.group;
  expect(replica.get(METADATA_KEY)?.sequence).toBe(replica.get("b")?.sequence as number);
  group.resume(0);
  await group.outcome(Promise.all([first, second]));
  expect(service.readLocal("b")).toMatchObject({ value: "1" });
});

test("with metadata, a member unknown to the next leader blocks no transaction", async () => {
  const group = await startMemoryCluster({ followers: 4, writeQuorum: 2 });
  const add = { conditions: [], operations: [{ do: "add", key: "n", by: 1 }] } as const;
  await group.outcome(group.leader.service.execute(add));
  group.follower(3).stop();
  group.leader.stop();
  const { service } = group.follower(0);
  await group.outcome(service.promote({ force: false }));
  await group.untilHolds(() => service.readiness().ready);
  await group.outcome(service.execute(add));
  expect(service.readLocal("n")).toMatchObject({ value: "2" });
});
