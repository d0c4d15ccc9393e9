/** `npm run bench:durability`: counts the acknowledged writes that survive killed nodes. */
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { nodeCommand } from "../cluster/processes.ts";
import { defineBenchmark } from "../runner/benchmark.ts";
import { describeEnvironment } from "../runner/environment.ts";
import { common, flag, integer, integers } from "../runner/options.ts";
import { shuffled } from "../runner/shuffled.ts";
import {
  cellRows,
  describeResults,
  runRows,
  type Setting,
  summaryMarkdown,
  violations,
} from "./cells.ts";
import { type Case, MODES, type Outcome, runExperiment } from "./experiment.ts";
import { survivalPlot } from "./survival-plot.ts";

const FOLLOWERS = 5;
/** Long enough that many entries are still in flight when the leader is killed. */
const DELAY_MS = { minDelayMs: 20, maxDelayMs: 200 };
/** With less than two cores, a new group acknowledges hardly any write before it is killed. */
const GROUPS = Math.min(Math.max(1, Math.floor(availableParallelism() / 2)), 8);
/** Estimates for the progress bar. An election takes longer if it waits for dead nodes. */
const RUN_MS = { intact: 1_500, degraded: 3_500 };

export const durability = defineBenchmark({
  command: "bench:durability",
  about:
    "For each write quorum, loads six nodes, kills the leader and up to five followers, " +
    "promotes a survivor, and counts the acknowledged writes that were lost. Runs in " +
    "memory, with lost disks, and with disks that are kept.",
  options: {
    quorums: integers("--quorums <list>", "write quorums", [0, 5], ["0,1,2,3,4,5"]),
    repeats: integer("--repeats <count>", "runs per case", [1, 100], [3, 1]),
    quick: flag("--quick", "run each case once"),
    writesPerSecond: integer("--rate <count>", "writes per second", [10, 20_000], [1_000]),
    groups: integer("--groups <count>", "groups to run at the same time", [1, 32], [GROUPS]),
    out: common.out("output directory", "bench/out/durability"),
    seed: common.seed("random seed"),
  },
  begin: (options) => ({
    setting: { ...options, ...DELAY_MS, followers: FOLLOWERS },
    environment: describeEnvironment(nodeCommand().name),
    outcomes: [] as Outcome[],
  }),
  async measure({ setting, outcomes }, { groups, out }, bench) {
    const random = createSeededRandom(setting.seed);
    const cases = shuffled(casesOf(setting), random);
    const progress = bench.follow(cases.map(toStep));
    const work = async () => {
      for (;;) {
        const next = bench.signal.aborted ? undefined : cases.pop();
        if (next === undefined) return;
        const logDirectory = join(out, "logs");
        const outcome = await runExperiment(next, { ...setting, random, logDirectory });
        outcomes.push(outcome);
        progress.start(toStep(next));
        progress.finish(`${outcome.lost} of ${outcome.acknowledged} acknowledged writes lost`);
      }
    };
    // Run several groups at once, because a run mostly waits for dead nodes.
    await Promise.all(Array.from({ length: groups }, work));
  },
  report(found, { out }) {
    if (found.outcomes.length === 0) return undefined;
    const results = { ...found, outcomes: found.outcomes.toSorted(byCase) };
    return {
      csv: { durability: runRows(results), cells: cellRows(results) },
      plots: [survivalPlot(results)],
      summary: () => summaryMarkdown(results),
      text: `${describeResults(results)}\n\nResults: ${out}`,
      failed: violations(results).length > 0,
    };
  },
});

function casesOf({ quorums, repeats, followers }: Setting): Case[] {
  return MODES.flatMap((mode) => {
    // If the nodes restart, all six can be killed.
    const most = mode === "disk-kept" ? followers + 1 : followers;
    return quorums.flatMap((writeQuorum) =>
      Array.from({ length: (most + 1) * repeats }, (_, at) => {
        const nodesLost = Math.floor(at / repeats);
        return { mode, writeQuorum, nodesLost, repeat: (at % repeats) + 1 };
      }),
    );
  });
}

function toStep({ mode, writeQuorum, nodesLost, repeat }: Case) {
  const label = `${mode}, quorum ${writeQuorum}, ${nodesLost} lost, run ${repeat}`;
  const degraded = nodesLost > 0 && mode !== "disk-kept";
  return { label, total: 1, expectedMs: degraded ? RUN_MS.degraded : RUN_MS.intact };
}

function byCase(one: Outcome, other: Outcome): number {
  return (
    MODES.indexOf(one.mode) - MODES.indexOf(other.mode) ||
    one.writeQuorum - other.writeQuorum ||
    one.nodesLost - other.nodesLost ||
    one.repeat - other.repeat
  );
}
