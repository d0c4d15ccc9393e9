/** A whole run, which takes one group or cluster after another through several rounds each. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Random } from "#base/random.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import type { Counts } from "./counts.ts";
import type { TortureOptions } from "./options.ts";
import type { Scenario, Tortured } from "./tortured.ts";

/** The distance between the seeds of consecutive groups or clusters. */
const SEED_STEP = 1_000_003;

export interface Run extends TortureOptions {
  readonly stop: AbortSignal;
  /** Called when a round starts. `done` is the number of completed rounds. */
  onRound(done: number, description: string): void;
  /** Called when this machine does not support a fault. */
  onSkipped(what: string): void;
}

/** What distinguishes one kind of run from another. `number` counts the groups or clusters. */
export interface RunKind<Fixture> {
  readonly tally: Counts;
  /** How many rounds each group or cluster gets. */
  readonly roundsEach: number;
  /** Where its directory is created. By default, with the other temporary files. */
  rootOf?(number: number): string;
  create(of: { number: number; directory: string; random: Random }): Tortured<Fixture>;
  draw(number: number): Scenario<Fixture>;
}

export interface Verdict {
  readonly tally: Counts;
  /** The round that ended the run, and the directory with its files. */
  readonly failure?: {
    readonly description: string;
    readonly violations: readonly string[];
    readonly kept: string;
  };
}

/** Runs until a round fails, all rounds are complete, or `stop` is aborted. */
export async function runRounds<Fixture>(run: Run, kind: RunKind<Fixture>): Promise<Verdict> {
  const { tally } = kind;
  const shouldContinue = () => tally.rounds < run.rounds && !run.stop.aborted;
  for (let number = 0; shouldContinue(); number++) {
    const directory = mkdtempSync(join(kind.rootOf?.(number) ?? tmpdir(), "kvnode-torture-"));
    const random = createSeededRandom((run.seed + (number + 1) * SEED_STEP) | 0);
    const tortured = kind.create({ number, directory, random });
    let description = `${tortured.description}: starting`;
    let violations: readonly string[] = [];
    try {
      await tortured.start();
      for (let left = kind.roundsEach; left > 0 && shouldContinue(); left--) {
        const scenario = kind.draw(number);
        description = `${tortured.description}: ${scenario.description}`;
        run.onRound(tally.rounds, description);
        violations = await tortured.round(scenario);
        if (violations.length > 0) break;
        tally.rounds += 1;
      }
    } catch (error) {
      violations = [error instanceof Error ? error.message : String(error)];
    }
    // Ctrl-C may have stopped the nodes too, which is not a violation.
    const hasFailed = violations.length > 0 && !run.stop.aborted;
    await tortured.end(hasFailed);
    if (hasFailed) return { tally, failure: { description, violations, kept: directory } };
  }
  return { tally };
}
