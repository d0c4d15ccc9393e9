/** The clock by which a key ends is stored with it, unless this leader has stored it before. */
import { expect, test } from "bun:test";
import {
  METADATA_KEY,
  metadataOf,
  metadataToValue,
} from "../../../../src/entries/group-metadata.ts";
import { Replica } from "../../../../src/entries/replica.ts";
import { planTransaction } from "../../../../src/replication/leader/plans.ts";

/** The clock that is stored with a key, where one of 1 s stands at sequence 3 already. */
function storedWith(begunAt: number, clockMs: number): number {
  const replica = new Replica();
  const value = metadataToValue({ clockMs: 1_000, forgottenMs: 0 });
  replica.apply({ key: METADATA_KEY, value, epoch: 2, sequence: 3 });
  const operations = [{ do: "put", key: "a", value: "1", ttlMs: 500 }] as const;
  const { writes } = planTransaction(
    { conditions: [], operations },
    { begunAt, replica, clockMs: () => clockMs, required: () => 1, checkUpgraded: () => {} },
  ).decide();
  const voteState = writes.get(METADATA_KEY);
  return metadataOf({ key: METADATA_KEY, value: voteState, epoch: 2, sequence: 4 }).clockMs;
}

test("what a takeover has stored in this epoch is no clock of this leader", () => {
  expect(storedWith(3, 1_500)).toBe(1_500);
  expect(storedWith(2, 1_500)).toBe(0);
});

test("an old clock is stored anew: else who has just started would let the key live on", () => {
  expect(storedWith(2, 3_600_000)).toBe(3_600_000);
});
