/** The model of the protocol at its smallest sizes. `npm run model` checks larger ones. */
import { describe, expect, test } from "bun:test";
import { has } from "../support/needs.ts";
import { counterexample, SMALLEST, verify } from "./spin.ts";

describe.if(has("spin") && has("gcc"))("the model", () => {
  test.each([0, 1, 2])("keeps every acknowledged write, with three nodes and W = %d", (W) => {
    expect(verify({ ...SMALLEST, W })).toBeGreaterThan(10_000);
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
