/** How long a candidate waits for the other members, depending on FAILOVER_TIMEOUT. */
import { expect, test } from "bun:test";
import { electionTimeouts } from "#core/replication/election/timeouts.ts";

test("a candidate's timeouts scale with FAILOVER_TIMEOUT, from one second up", () => {
  const waits = [1_000, 2_000, 60_000].map((failoverMs) => electionTimeouts(failoverMs));
  expect(waits).toEqual([
    { stepMs: 1_000, sourceMs: 1_000, allRepliesMs: 1_000 },
    { stepMs: 2_000, sourceMs: 1_000, allRepliesMs: 1_000 },
    { stepMs: 3_000, sourceMs: 1_500, allRepliesMs: 1_500 },
  ]);
});
