import { expect, test } from "bun:test";
import { CHALLENGES, openingOf } from "../../src/playground/challenges/course.ts";
import { movesOf } from "../../src/playground/moves.ts";
import { Session } from "../../src/playground/session.ts";

test.each(CHALLENGES)("the solution of $number reaches its goals", (challenge) => {
  const { settings, solution, goals } = challenge;
  const moves = [...openingOf(challenge), ...movesOf(solution)];
  const { world, findings } = new Session(settings, moves);
  expect(Object.keys(goals).filter((it) => !goals[it]?.(world, findings, moves))).toEqual([]);
});
