import { describe, expect, test } from "bun:test";
import type { InjectedBug } from "../../../src/api/injected-bug.ts";
import { byTier, FULL_SUITE } from "../../support/tier.ts";
import { run } from "./schedule.ts";
import { SCRIPTED } from "./scripted.ts";

/** Set KVNODE_MODEL_RUNS for more runs. */
const RUNS = Number(process.env.KVNODE_MODEL_RUNS ?? byTier({ quick: 200, all: 400 }));

const GROUPS = [3, 4, 5, 6, 7].flatMap((size) => {
  return Array.from({ length: size - 1 }, (_, index) => ({ size, writeQuorum: index + 1 }));
});

describe("elections with crashes, data loss, cuts, rival candidates and quorum changes", () => {
  test.each(GROUPS)(
    "lose no write and make progress (N=$size, W=$writeQuorum)",
    ({ size, writeQuorum }) => {
      for (let seed = 0; seed < RUNS / GROUPS.length; seed++) {
        const { violation } = run({ size, writeQuorum, seed, steps: 200 });
        expect({ seed, violation }).toEqual({ seed, violation: undefined });
      }
    },
    { timeout: 3_600_000 },
  );

  test.each(SCRIPTED)("lose no write in the scripted schedule $name", (written) => {
    expect(() => written.run()).not.toThrow();
  });
});

/** The seeds per group needed to find each bug. 0 means that a scripted schedule finds it. */
const FOUND_WITHIN: Partial<Record<InjectedBug, number>> = {
  "r-minus-1": 100,
  "most-advanced": 100,
  "merge-all": 100,
  "blank-votes": 100,
  "no-notes": 0,
  "notes-ignored": 0,
  "again-c-minus-1": 0,
  "no-fence": 100,
  "quorum-early": 100,
};

describe("the election model detects the injected bug", () => {
  const search = async (bug: string, runs: number) => {
    const program = Bun.spawn({
      cmd: [
        ...[process.execPath, "--define", `KVNODE_SHORTCUT="${bug}"`],
        ...[`${import.meta.dir}/main.ts`, "--runs", String(runs)],
      ],
      stdout: "pipe",
    });
    const output = await new Response(program.stdout).text();
    expect(output).toStartWith(`${bug}: `);
    expect(output).toMatch(/lost|a discarded value is back/);
    expect(await program.exited).toBe(1);
  };
  test.if(FULL_SUITE).each(Object.entries(FOUND_WITHIN))("%s", search);
});
