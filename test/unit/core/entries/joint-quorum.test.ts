/** The write quorum as a replicated entry: the two steps of a change, and the entry's contents. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import {
  isStable,
  jointQuorum,
  QUORUM_KEY,
  type QuorumState,
  quorumOf,
  quorumToValue,
  stableQuorum,
} from "#core/entries/group/quorum-entry.ts";
import { forAll } from "../../../support/runner/for-all.ts";

const state = (writes: number, elections: number, target: number): QuorumState => ({
  writes,
  elections,
  target,
});

describe("the first step of a change", () => {
  const table: readonly [string, QuorumState, number, number | undefined, QuorumState][] = [
    ["raised from 2 to 4", stableQuorum(2), 4, 2, state(4, 2, 4)],
    ["lowered from 4 to 2", stableQuorum(4), 2, 4, state(4, 2, 2)],
    ["set to its current value", stableQuorum(3), 3, 3, state(3, 3, 3)],
    [
      "raised to 4 and back to 2 by the leader that raised it",
      state(4, 2, 4),
      2,
      2,
      state(2, 2, 2),
    ],
    ["raised to 4, inherited and back to 2", state(4, 2, 4), 2, undefined, state(4, 2, 2)],
    ["raised to 4 and on to 5", state(4, 2, 4), 5, 2, state(5, 2, 5)],
    ["raised to 4 and down to 1", state(4, 2, 4), 1, 2, state(2, 1, 1)],
    ["lowered to 2 and up to 3: a rival may still assume 4", state(4, 2, 2), 3, 4, state(4, 2, 3)],
    ["lowered to 2 and on to 1", state(4, 2, 2), 1, 4, state(4, 1, 1)],
    ["lowered to 2 and back to 4", state(4, 2, 2), 4, 4, state(4, 2, 4)],
    ["lowered to 2, inherited and up to 3", state(4, 2, 2), 3, undefined, state(4, 2, 3)],
  ];

  test.each(table)("quorum: %s", (_, ...[from, target, assumed, joint]) => {
    expect(jointQuorum(from, target, assumed)).toEqual(joint);
  });

  test("never lets a write use a lower quorum than an election assumes", async () => {
    const targets = fc.array(fc.nat(6), { minLength: 1, maxLength: 8 });
    await forAll(100, [fc.nat(6), targets], (first, wanted) => {
      let quorum = stableQuorum(first);
      for (const target of wanted) {
        quorum = jointQuorum(quorum, target, first);
        expect(quorum.target).toBe(target);
        expect(quorum.elections).toBeLessThanOrEqual(Math.min(quorum.writes, target));
        // It is possible that only this leader knows of any of these changes.
        expect(quorum.writes).toBeGreaterThanOrEqual(first);
        expect(isStable(quorum)).toBe(quorum.writes === target && quorum.elections === target);
      }
    });
  });
});

describe("the quorum entry", () => {
  const counts = fc.record({ writes: fc.nat(30), elections: fc.nat(30), target: fc.nat(30) });

  test("survives a round trip", async () => {
    await forAll(100, [counts], (quorum) => {
      const entry = { key: QUORUM_KEY, value: quorumToValue(quorum), epoch: 1, sequence: 1 };
      expect(quorumOf(entry, 9)).toEqual(quorum);
    });
  });

  test("defaults to the initial quorum", () => {
    expect(quorumOf(undefined, 3)).toEqual(stableQuorum(3));
    expect(isStable(quorumOf(undefined, 3))).toBe(true);
  });
});
