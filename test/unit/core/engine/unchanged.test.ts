import { expect, test } from "bun:test";
import { Replica } from "#core/entries/replica.ts";
import { ManualLeader } from "./manual-leader.ts";

test("a delete fails `unchangedSince` before and after its tombstone is dropped", async () => {
  const replica = new Replica();
  replica.apply({ key: "gone", value: undefined, epoch: 1, sequence: 5 });
  const { engine } = new ManualLeader(replica);
  const holds = (key: string, unchangedSince: number) =>
    engine.execute({ conditions: [{ key, unchangedSince }], operations: [] }).then(
      () => true,
      ({ message }) => !message.includes("may have changed"),
    );
  for (const dropsUpTo of [0, 5]) {
    replica.dropTombstones(dropsUpTo);
    expect(await holds("gone", 4)).toBe(false);
    expect(await holds("gone", 5)).toBe(true);
    expect(await holds("other", 4)).toBe(true);
  }
  replica.removals.keys.raise(5);
  expect(await holds("other", 4)).toBe(false);
  expect(await holds("other", 5)).toBe(true);
});
