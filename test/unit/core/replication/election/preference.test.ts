/** Which member makes a clearly better leader than a candidate. */
import { expect, test } from "bun:test";
import type { VoteState } from "#core/contracts/protocol/replica-state.ts";
import { stableQuorum } from "#core/entries/group/quorum-entry.ts";
import {
  type Advantage,
  advantageOf,
  bestSuccessor,
  type Contender,
  LAG_MAX,
  type Successor,
} from "#core/replication/election/preference.ts";

const SLOW = { commitMs: 1_000, slow: true };

function member(change: Partial<VoteState> = {}, disk = { commitMs: 1, slow: false }): Contender {
  const epochs = { before: 0, led: 0, syncedEpoch: 2, forcedEpoch: 0 };
  const entries = { watermark: 100, commitWatermark: 0, sequence: 100 };
  const rest = { empty: false, incarnation: "", incarnationRecords: [], quorum: stableQuorum(1) };
  return { voteState: { ...epochs, ...entries, ...rest, ...change }, disk, priority: 1 };
}

function preferred(...parts: Parameters<typeof member>): Contender {
  return { ...member(...parts), priority: 2 };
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
  ["has a higher priority", preferred(), member(), "a higher priority"],
  ["has a higher priority but led last", preferred({ led: 2 }), member(), undefined],
  ["has a lower priority", member(), preferred(), undefined],
  ["has a higher priority but lags", preferred({ watermark: 1 }), member(), undefined],
  ["has a higher priority but a slow disk", preferred({}, SLOW), member(), undefined],
  ["has a lower priority but a much faster disk", member(), preferred({}, SLOW), "a faster disk"],
  [
    "has a higher priority, and is as slow",
    preferred({}, SLOW),
    member({}, SLOW),
    "a higher priority",
  ],
];

test.each(CASES)("the advantage of a member that %s", (_, other, own, expected) => {
  expect(advantageOf(other, own)).toBe(expected);
});

const FAST = { commitMs: 1, slow: false };
const PLAIN: Successor = {
  disk: FAST,
  isOutpaced: false,
  isLate: false,
  priority: 1,
  roundTripMs: 1,
  lastRoundTripMs: 1,
  healthySinceMs: 0,
};

const SUCCESSORS: [string, Partial<Successor>, Partial<Successor>][] = [
  ["a fast disk beats a priority", {}, { isOutpaced: true, priority: 9 }],
  ["keeping up beats a priority", {}, { isLate: true, priority: 9 }],
  ["a priority beats a short distance", { priority: 2, roundTripMs: 80 }, {}],
  ["a short distance beats a recent restart", {}, { roundTripMs: 80, healthySinceMs: 5 }],
  [
    "one late pong does not outweigh a short distance",
    { lastRoundTripMs: 300 },
    { roundTripMs: 80 },
  ],
  ["a route that has just become long counts", {}, { lastRoundTripMs: 80, healthySinceMs: 5 }],
  ["a recent restart decides among near voters", { roundTripMs: 3, healthySinceMs: 5 }, {}],
];

test.each(SUCCESSORS)("for a successor, %s", (_, better, worse) => {
  const [best, other] = [better, worse].map((change) => ({ ...PLAIN, ...change }));
  expect(bestSuccessor([best!, other!], FAST)).toBe(best);
  expect(bestSuccessor([other!, best!], FAST)).toBe(best);
});

test("a slow leader's successor has a much faster disk, whatever the priorities", () => {
  const middling = { ...PLAIN, disk: { commitMs: 90, slow: false }, priority: 9 };
  expect(bestSuccessor([middling, PLAIN], { commitMs: 300, slow: true })).toBe(PLAIN);
});
