/**
 * The outcome that a leader reports for a request whose answer was lost, given which requests have
 * been evicted.
 */
import { describe, expect, test } from "bun:test";
import type { InDoubtRequest } from "../../../../src/api/transaction.ts";
import { METADATA_KEY, metadataToValue } from "../../../../src/entries/group-metadata.ts";
import { Replica } from "../../../../src/entries/replica.ts";
import { planSettling } from "../../../../src/replication/leader/plans.ts";

const CLOCK_MS = 100_000;

/** Returns the outcome if the newest evicted request was executed at `forgottenMs`. */
function outcomeOf(forgottenMs: number, ageMs?: number): string {
  const replica = new Replica();
  const value = metadataToValue({ clockMs: CLOCK_MS, forgottenMs });
  replica.apply({ key: METADATA_KEY, value, epoch: 1, sequence: 1 });
  const request: InDoubtRequest = {
    ...{ idempotencyKey: "lost", key: "a" },
    ...(ageMs !== undefined && { ageMs }),
  };
  const plan = planSettling(request, {
    ...{ begunAt: 0, replica, clockMs: () => CLOCK_MS, required: () => 1 },
    checkUpgraded: () => {},
  });
  plan.decide();
  return plan.outcome().outcome;
}

describe("a request without a record", () => {
  test("is void if no record was ever evicted, even if it is older than the group clock", () => {
    expect(outcomeOf(0)).toBe("void");
    expect(outcomeOf(0, 1_000)).toBe("void");
    expect(outcomeOf(0, CLOCK_MS + 1)).toBe("void");
  });

  test("is void only if it was sent after the newest evicted request was executed", () => {
    expect(outcomeOf(40_000, 59_999)).toBe("void");
    expect(outcomeOf(40_000, 60_000)).toBe("unknown");
    expect(outcomeOf(40_000)).toBe("unknown");
  });
});
