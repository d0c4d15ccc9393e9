import { expect, test } from "bun:test";
import { attempt, succeeds } from "#base/attempt.ts";
import { InvariantError, invariant } from "#base/invariant.ts";

test("an ordinary failure is ignored", () => {
  expect([attempt(() => JSON.parse("1")), attempt(() => JSON.parse("{"))]).toEqual([1, undefined]);
  expect([succeeds(() => undefined), succeeds(() => JSON.parse("{"))]).toEqual([true, false]);
});

test("a broken invariant is thrown", () => {
  const broken = () => invariant(false, "this holds");
  expect(() => attempt(broken)).toThrow(InvariantError);
  expect(() => succeeds(broken)).toThrow(InvariantError);
});
