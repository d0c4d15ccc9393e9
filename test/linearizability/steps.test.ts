/** Tests the general checker against the brute-force reference, and on two keys. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { counts, endOf, type Operation } from "#tools/lab/linearizability/history.ts";
import { forAll } from "../support/runner/for-all.ts";
import { isLinearizableByBruteForce } from "./brute-force.ts";
import { simulateRegister } from "./simulate-register.ts";
import { type Model, type Step, searchSteps } from "./steps.ts";

type RegisterCall = Step & Pick<Operation, "kind" | "value">;

const REGISTER: Model<string, RegisterCall> = {
  /** An absent key is the empty string, because `undefined` means that a response does not fit. */
  initial: "",
  step: (state, { kind, value }) => {
    if (kind === "read") {
      return value === state ? state : undefined;
    }
    return kind === "delete" ? "" : (value as string);
  },
  textOf: (state) => state,
  nameOf: ({ kind, value }) => `${kind} ${value}`,
};

function toCalls(history: readonly Operation[]): RegisterCall[] {
  return history.filter(counts).map((operation) => ({
    ...operation,
    value: operation.value ?? "",
    endMs: endOf(operation),
    rank: 0,
    isRead: operation.kind === "read",
  }));
}

describe("the general checker", () => {
  test("agrees with brute force on register histories with one response changed", async () => {
    const found = { yes: 0, no: 0 };
    const histories = fc.record({
      seed: fc.nat(),
      changed: fc.nat(15),
      value: fc.constantFrom("1", "2", undefined),
    });
    await forAll(4_000, [histories], ({ seed, changed, value }) => {
      const random = createSeededRandom(seed);
      const history = simulateRegister({ random, clients: 4, operations: 8, values: 2 });
      const told = history.map((each, index) =>
        index === changed && each.kind === "read" ? { ...each, value } : each,
      );
      const expected = isLinearizableByBruteForce(told);
      found[expected ? "yes" : "no"] += 1;
      expect(searchSteps(toCalls(told), REGISTER, 1e6).found).toBe(expected);
    });
    expect(found.yes).toBeGreaterThan(500);
    expect(found.no).toBeGreaterThan(100);
  });

  test("reports an unknown result when it reaches its step limit", () => {
    const step = { invokedAtMs: 0, endMs: 9, rank: 0, isRead: false };
    const calls = ["1", "2"].map((value) => ({ ...step, kind: "write" as const, value }));
    expect(searchSteps(calls, REGISTER, 1).found).toBeUndefined();
    expect(searchSteps(calls, REGISTER, 2).found).toBe(true);
  });
});
