/** What a removal reports about a key that has expired, or that a queued request changes. */
import { expect, test } from "bun:test";
import { startMemoryCluster } from "../../../../support/in-process/memory-cluster.ts";
import { deleteAt, putAt } from "../../../../support/in-process/writes.ts";

const startedGroup = () => startMemoryCluster({ followers: 2, writeQuorum: 1 });

test.each([
  ["has just expired", 1, false],
  ["has not expired", 60_000, true],
])("removing a key that %s agrees with a read of it", async (_, ttlMs, existed) => {
  const group = await startedGroup();
  const { service, node } = group.leader;
  const operations = [{ do: "put", key: "session", value: "1", ttlMs }] as const;
  await group.outcome(service.execute({ conditions: [], operations }));
  await group.clock.advance(3);
  expect(node.group.replica.get("session")?.value).toBeDefined();
  expect(service.readLocal("session") !== undefined).toBe(existed);

  expect(await group.outcome(deleteAt(service, "session"))).toMatchObject({ existed, acks: 1 });
  expect(node.group.replica.get("session")?.value).toBeUndefined();
});

test("of two removals queued behind a transaction, only the first finds the key", async () => {
  const group = await startedGroup();
  const { service } = group.leader;
  const written = putAt(service, "counter", "1");
  const added = service.execute({
    conditions: [],
    operations: [{ do: "add", key: "counter", by: 1 }],
  });
  const removals = Promise.all([deleteAt(service, "counter"), deleteAt(service, "counter")]);
  const [answers] = await group.outcome(Promise.all([removals, written, added]));
  expect(answers.map(({ existed }) => existed)).toEqual([true, false]);
});
