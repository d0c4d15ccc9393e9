import { describe, expect, test } from "bun:test";
import { isStable, jointQuorum, stableQuorum } from "#core/entries/group/quorum-entry.ts";

/**
 * Columns: the old quorum, [target, the most an election may assume], [writes, elections, target].
 */
describe("quorum entry: the first step of a change", () => {
  test.each([
    ["an increase applies to writes at once", stableQuorum(2), [4, 2], [4, 2, 4]],
    ["a decrease applies to elections at once", stableQuorum(4), [2, 4], [4, 2, 2]],
    [
      "the leader's own increase is reverted at once",
      { writes: 4, elections: 2, target: 4 },
      [2, 2],
      [2, 2, 2],
    ],
    [
      "the leader's own increase is reduced",
      { writes: 4, elections: 2, target: 4 },
      [3, 2],
      [3, 2, 3],
    ],
    [
      "a decrease is followed by another",
      { writes: 4, elections: 2, target: 2 },
      [1, 4],
      [4, 1, 1],
    ],
    ["a decrease is partly reverted", { writes: 4, elections: 2, target: 2 }, [3, 4], [4, 2, 3]],
    ["a decrease is reverted", { writes: 4, elections: 2, target: 2 }, [4, 4], [4, 2, 4]],
  ] as const)("%s", (_, from, [target, assumed], [writes, elections, asked]) => {
    expect(jointQuorum(from, target, assumed)).toEqual({ writes, elections, target: asked });
  });

  test("an inherited increase is not reverted at once, because it may have completed", () => {
    const joint = jointQuorum({ writes: 4, elections: 2, target: 4 }, 2);
    expect(joint).toEqual({ writes: 4, elections: 2, target: 2 });
    expect(isStable(joint)).toBeFalse();
  });
});
