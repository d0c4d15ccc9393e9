import { expect, test } from "bun:test";
import { Replica } from "../../../../src/entries/replica.ts";
import { planTransaction } from "../../../../src/replication/leader/plans.ts";

test("a delete fails `unchangedSince` as a tombstone, as a recent change and once purged", () => {
  const replica = new Replica();
  const parts = { begunAt: 0, replica, clockMs: () => 1, required: () => 0, checkUpgraded() {} };
  const deciding = (key: string, unchangedSince: number) =>
    planTransaction({ conditions: [{ key, unchangedSince }], operations: [] }, parts).decide;
  replica.apply({ key: "gone", value: undefined, epoch: 1, sequence: 5 });
  for (const dropsUpTo of [0, 5]) {
    replica.dropTombstones(dropsUpTo);
    expect(deciding("gone", 4)).toThrow("may have changed");
    expect(deciding("gone", 5)).not.toThrow();
    expect(deciding("other", 4)).not.toThrow();
  }
  replica.mayLack(5);
  expect(deciding("other", 4)).toThrow("may have changed");
  expect(deciding("other", 5)).not.toThrow();
});
