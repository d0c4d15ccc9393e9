/** Which member makes a clearly better leader than a candidate. */
import { expect, test } from "bun:test";
import type { VoteState } from "#core/contracts/protocol/replica-state.ts";
import { stableQuorum } from "#core/entries/group/quorum-entry.ts";
import {
  type Advantage,
  advantageOf,
  type Contender,
  LAG_MAX,
} from "#core/replication/election/preference.ts";

const SLOW = { commitMs: 1_000, slow: true };

function member(change: Partial<VoteState> = {}, disk = { commitMs: 1, slow: false }): Contender {
  const epochs = { before: 0, led: 0, syncedEpoch: 2, forcedEpoch: 0 };
  const entries = { watermark: 100, commitWatermark: 0, sequence: 100 };
  const rest = { empty: false, incarnation: "", incarnationRecords: [], quorum: stableQuorum(1) };
  return { voteState: { ...epochs, ...entries, ...rest, ...change }, disk };
}

const CASES: [string, Contender, Contender, Advantage | undefined][] = [
  ["is slightly ahead", member({ watermark: 100 + LAG_MAX }), member(), undefined],
  ["is far ahead", member({ watermark: 101 + LAG_MAX }), member(), "newer data"],
  ["has a newer epoch", member({ syncedEpoch: 3, watermark: 1 }), member(), "newer data"],
  ["has an older epoch", member({ syncedEpoch: 1, watermark: 900 }), member(), undefined],
  ["makes the candidate stale", member({ watermark: 101, horizon: 101 }), member(), "newer data"],
  ["is level with a restarted leader", member(), member({ led: 2, watermark: 1 }), undefined],
  ["has a much faster disk", member(), member({}, SLOW), "a faster disk"],
  ["has a much faster disk but lags", member({ watermark: 1 }), member({}, SLOW), undefined],
  ["is also slow", member({}, { commitMs: 300, slow: true }), member({}, SLOW), undefined],
  ["reports no disk", { ...member(), disk: undefined }, member({}, SLOW), undefined],
];

test.each(CASES)("the advantage of a member that %s", (_, other, own, expected) => {
  expect(advantageOf(other, own)).toBe(expected);
});
