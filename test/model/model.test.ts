/** The model of the protocol at its smallest sizes. `npm run model` checks larger ones. */
import { describe, expect, test } from "bun:test";
import { has } from "../support/runner/needs.ts";
import { byTier, LONG_SUITE } from "../support/runner/tier.ts";
import { MISTAKES } from "./mistakes.ts";
import { counterexample, isFound, MODEL, play, SMALLEST, verify } from "./spin.ts";

/** The smallest size at which a candidate has to doubt a vote. */
const FOUR_NODES = { N: 4, W: 1, ELECTIONS: 2, WRITES: 1, LOSSES: 1 };

test("every mistake in the model has a run", async () => {
  const made = (await Bun.file(MODEL).text()).matchAll(/MADE\((?!mistake|witness)(\w+)\)/g);
  const names = made.map(([, name = ""]) => name.replaceAll("_", "-"));
  expect(new Set(names)).toEqual(new Set(Object.keys(MISTAKES)));
});

describe.if(has("spin") && has("gcc"))("the model", () => {
  // Each search compiles a verifier, and no change of the source can affect its result.
  test.each(byTier({ all: [1], long: [0, 1, 2] }))(
    "holds in every state, with three nodes and W = %d",
    (W) => {
      expect(verify({ ...SMALLEST, W })).toBeGreaterThan(10_000);
    },
  );

  test.each(Object.entries(MISTAKES))("fails in the run for %s, only with it", (name, run) => {
    expect(play(run.size, name, run.steps)).toBe("fails");
    expect(play(run.size, "none", run.steps)).not.toBe("fails");
  });
});

describe.if(LONG_SUITE && has("spin") && has("gcc"))("the model", () => {
  test("holds in every state with four nodes, but not if no vote is ever in doubt", () => {
    expect(verify(FOUR_NODES)).toBeGreaterThan(100_000);
    expect(isFound(FOUR_NODES, "notes-ignored")).toBe(true);
  });

  test("does not pass if the search was cut short", () => {
    expect(() => verify(SMALLEST, 5)).toThrow("not exhaustive");
  });

  // The patterns make sure that each run fails for the reason that its name gives.
  test.each([
    ["r-minus-1", /^(?!.* votes ).*leads epoch/],
    ["no-fence", /leads epoch.*proposes w0.*w0 is acknowledged$/],
    ["most-advanced", /^(?=.*for key 1)(?=.*1 stores)(?=.*2 stores).* votes .*leads epoch \d$/],
    ["blank-votes", /acknowledged.*loses its disk.*leads epoch \d$/],
    ["merge-all", /^(?!.*acknowledged).*follows.*leads epoch \d$/],
    ["witness", /w0 is acknowledged.*loses its disk.*leads epoch.*w1 is acknowledged$/],
  ])("has a counterexample for %s", (name, reason) => {
    expect(counterexample(SMALLEST, name).join("; ")).toMatch(reason);
  });

  test("has a counterexample for stale-records, with four nodes and two lost disks", () => {
    const steps = counterexample(
      { N: 4, W: 2, ELECTIONS: 1, WRITES: 1, LOSSES: 2 },
      "stale-records",
    );
    expect(steps.join("; ")).toMatch(/to record.*follows.*loses its disk.*is acknowledged$/);
  });
});
