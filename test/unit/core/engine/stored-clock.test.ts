/** A TTL rests on a clock of this leader that is committed or in the same batch. */
import { expect, test } from "bun:test";
import { METADATA_KEY, metadataOf, metadataToValue } from "#core/entries/group/group-metadata.ts";
import { Replica } from "#core/entries/replica.ts";
import { ManualLeader } from "./manual-leader.ts";

/** Writes a key with a TTL at this time, and returns the clock in its batch, or 0. */
function storedWith(leader: ManualLeader, clockMs: number): number {
  const before = leader.batches.length;
  leader.nowMs = clockMs;
  void leader.redis({ do: "put", key: "a", value: "1", ttlMs: 500 });
  expect(leader.batches).toHaveLength(before + 1);
  return metadataOf(leader.batches.at(-1)?.find(({ key }) => key === METADATA_KEY)).clockMs;
}

test("a clock that an election rewrote in this epoch does not count as this leader's", () => {
  const replica = new Replica();
  const value = metadataToValue({ clockMs: 1_000, forgottenMs: 0 });
  replica.apply({ key: METADATA_KEY, value, epoch: 2, sequence: 3 });
  expect(storedWith(new ManualLeader(replica), 1_500)).toBe(1_500);
});

test("every write with a TTL carries the clock until one of them has committed it", () => {
  const leader = new ManualLeader();
  expect([storedWith(leader, 1_000), storedWith(leader, 1_100)]).toEqual([1_000, 1_100]);
  leader.commit();
  expect(storedWith(leader, 1_500)).toBe(0);
});

test("an old clock is stored again, so that a restarted node does not extend the TTL", () => {
  const leader = new ManualLeader();
  storedWith(leader, 1_000);
  leader.commit();
  expect(storedWith(leader, 3_600_000)).toBe(3_600_000);
});

test("a plain write or delete stores no metadata", () => {
  const leader = new ManualLeader();
  void leader.redis({ do: "put", key: "a", value: "caf\xc3\xa9", type: "string" });
  void leader.finish(leader.http({ do: "delete", key: "a" }));
  expect(leader.batches.map((batch) => batch.map(({ key }) => key))).toEqual([["a"], ["a"]]);
  void leader.redis({ do: "put", key: "a", value: "\xff", type: "string" });
  expect(leader.batches[2]?.map(({ key }) => key)).toEqual(["a", METADATA_KEY]);
});

test("request records are deleted in one batch with their cutoff", async () => {
  const leader = new ManualLeader();
  const once = { idempotencyKey: "id", fingerprint: "f" };
  await leader.finish(leader.http({ do: "put", key: "a", value: "1" }, { once }));
  leader.nowMs = 700_000;
  leader.tick();
  const [metadata, record] = leader.batches.at(-1) ?? [];
  expect(metadataOf(metadata)).toEqual({ clockMs: 700_000, downtimeMs: 0, forgottenMs: 1 });
  expect(record).toMatchObject({ key: expect.stringMatching(/once\/id$/), value: undefined });
});
