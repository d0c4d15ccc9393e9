/** How soon a group replaces its leader, in simulated time, and when it must not. */
import { describe, expect, test } from "bun:test";
import { byTier } from "../support/tier.ts";
import {
  CRASHES,
  FAILOVER_MS,
  falseRefusal,
  HARMLESS,
  rollingRestart,
  SILENCES,
  Trial,
} from "./failover-trials.ts";

const SEEDS = Array.from({ length: byTier({ quick: 1, all: 3 }) }, (_, index) => index + 1);

function run(nodes: number, fault: (trial: Trial) => void): Trial[] {
  return SEEDS.map((seed) => {
    const trial = new Trial(seed, nodes);
    fault(trial);
    // A rival would show in this time.
    trial.pass(500);
    return trial;
  });
}

describe.each([3, 5])("in a group of %d", (nodes) => {
  test.each(Object.entries(CRASHES))("writes resume at once after %s", (_, fault) => {
    for (const { pauseMs } of run(nodes, fault)) expect(pauseMs).toBeLessThan(200);
  });

  test.each(Object.entries(SILENCES))("%s is replaced right after the timeout", (_, fault) => {
    for (const { pauseMs, elections } of run(nodes, fault)) {
      expect(pauseMs).toBeWithin(FAILOVER_MS, FAILOVER_MS + 200);
      expect(elections.size).toBe(1);
    }
  });

  test.each(Object.entries(HARMLESS))("there is no election after %s", (_, fault) => {
    for (const { elections } of run(nodes, fault)) expect(elections.size).toBe(0);
  });
});

test("a refusal that only one follower gets causes no election", () => {
  for (const { elections } of run(5, falseRefusal)) expect(elections.size).toBe(0);
});

test("a rolling restart causes one election for each leader that stops", () => {
  run(3, (trial) => expect(rollingRestart(trial)).toBe(trial.elections.size));
});
