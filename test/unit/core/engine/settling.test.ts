/**
 * The outcome that a leader reports for a request whose answer was lost, given which requests have
 * been evicted.
 */
import { describe, expect, test } from "bun:test";
import type { InDoubtRequest } from "#core/contracts/requests/transaction.ts";
import { METADATA_KEY, metadataToValue } from "#core/entries/group/group-metadata.ts";
import { Replica } from "#core/entries/replica.ts";
import { ManualLeader } from "./manual-leader.ts";

const CLOCK_MS = 100_000;

/** Returns the outcome if the newest evicted request was executed at `forgottenMs`. */
async function outcomeOf(forgottenMs: number, ageMs?: number): Promise<string> {
  const replica = new Replica();
  const value = metadataToValue({ clockMs: CLOCK_MS, forgottenMs });
  replica.apply({ key: METADATA_KEY, value, epoch: 1, sequence: 1 });
  const request: InDoubtRequest = {
    idempotencyKey: "lost",
    key: "a",
    ...(ageMs !== undefined && { ageMs }),
  };
  const leader = new ManualLeader(replica);
  leader.nowMs = CLOCK_MS;
  return (await leader.finish(leader.engine.settle(request))).outcome;
}

describe("a request without a record", () => {
  test("is void if no record was ever evicted, even if older than the clock", async () => {
    expect(await outcomeOf(0)).toBe("void");
    expect(await outcomeOf(0, 1_000)).toBe("void");
    expect(await outcomeOf(0, CLOCK_MS + 1)).toBe("void");
  });

  test("is void only if it was sent after the newest evicted request was executed", async () => {
    expect(await outcomeOf(40_000, 59_999)).toBe("void");
    expect(await outcomeOf(40_000, 60_000)).toBe("unknown");
    expect(await outcomeOf(40_000)).toBe("unknown");
  });
});
