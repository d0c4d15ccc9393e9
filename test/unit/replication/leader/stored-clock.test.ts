/**
 * The group clock is stored along with a key that has a TTL, unless this leader has already stored
 * it.
 */
import { expect, test } from "bun:test";
import {
  METADATA_KEY,
  metadataOf,
  metadataToValue,
} from "../../../../src/entries/group-metadata.ts";
import { Replica } from "../../../../src/entries/replica.ts";
import { planTransaction } from "../../../../src/replication/leader/plans.ts";

/**
 * Returns the clock stored with a key, given that a clock of 1 s is already stored at sequence
 * number 3.
 */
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

test("a clock that an election rewrote in this epoch does not count as this leader's", () => {
  expect(storedWith(3, 1_500)).toBe(1_500);
  expect(storedWith(2, 1_500)).toBe(0);
});

test("an old clock is stored again, so that a restarted node does not extend the TTL", () => {
  expect(storedWith(2, 3_600_000)).toBe(3_600_000);
});
