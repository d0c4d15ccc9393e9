/** The project's own performance targets, and whether a run met them. */
import { count, plural } from "../runner/words.ts";
import { describeFailures } from "./format.ts";
import { measuredRows, type QuorumRow, quorumRows, type Results } from "./results.ts";

export type Verdict = "met" | "missed" | "not measured";

export interface Target {
  readonly name: string;
  readonly measured: string;
  readonly verdict: Verdict;
}

const ABOVE_THEORY_MS_MAX = 0.25;
const FIRST_OF_FIFTH_MAX = 0.65;
const NO_DELAY_PER_SECOND_MIN = 30_000;

/** Checks every target. A missed target does not change the exit code. */
export function checkTargets(results: Results): Target[] {
  const rows = measuredRows(results, "quorum");
  const few = measuredRows(results, "few-clients");
  return [
    rises(rows, results),
    aboveTheory(few, results),
    firstOfFifth(rows, results),
    noFailure(results),
    noDelay(results),
  ];
}

function rises(rows: readonly QuorumRow[], results: Results): Target {
  const means = rows.map((row) => row.meanMs);
  const up = means.every((mean, place) => place === 0 || mean > (means[place - 1] ?? 0));
  return {
    name: "Mean latency rises with the quorum at every step",
    measured: means.length === 0 ? "" : `${means.map((mean) => mean.toFixed(3)).join(", ")} ms`,
    verdict: verdict(up, { measured: means.length > 1 && hasSpread(results) }),
  };
}

function aboveTheory(few: readonly QuorumRow[], results: Results): Target {
  const clients = results.runs.find((run) => run.series === "few-clients")?.clients ?? 5;
  const above = few.map((row) => row.meanMs - row.theoryMs);
  return {
    name: `Mean at most ${ABOVE_THEORY_MS_MAX} ms above theory with ${clients} clients`,
    measured: above.length === 0 ? "" : `${above.map((ms) => signed(ms, 3)).join(", ")} ms`,
    verdict: verdict(
      above.every((ms) => ms <= ABOVE_THEORY_MS_MAX),
      { measured: above.length > 0 },
    ),
  };
}

function firstOfFifth(rows: readonly QuorumRow[], results: Results): Target {
  const first = rows.find((row) => row.quorum === 1);
  const fifth = rows.find((row) => row.quorum === 5);
  const { clients } = results.setting;
  const name = `Mean at quorum 1 at most ${FIRST_OF_FIFTH_MAX} × quorum 5, with ${clients} clients`;
  if (first === undefined || fifth === undefined || !hasSpread(results)) {
    return { name, measured: "", verdict: "not measured" };
  }
  const share = first.meanMs / fifth.meanMs;
  const means = `${first.meanMs.toFixed(3)} / ${fifth.meanMs.toFixed(3)} ms`;
  const measured = `${means} = ${share.toFixed(2)}`;
  return { name, measured, verdict: verdict(share <= FIRST_OF_FIFTH_MAX, { measured: true }) };
}

/** Counts the runs of all series, because no load justifies a failure. */
function noFailure(results: Results): Target {
  const { runs, setting } = results;
  const failures = runs.reduce((sum, run) => sum + run.failures, 0);
  const unequal = runs.filter((run) => !run.equal).length;
  const which = describeFailures(runs);
  const nodes = setting.followers + 1;
  const writes = runs.reduce((sum, run) => sum + run.success, 0);
  return {
    name: `No failed writes, and all ${nodes} nodes equal after every run`,
    measured:
      `${plural(failures, "failure")}${which === "" ? "" : ` (${which})`} in ` +
      `${plural(writes + failures, "write")}; nodes equal after ` +
      `${runs.length - unequal} of ${plural(runs.length, "run")}`,
    verdict: verdict(failures === 0 && unequal === 0, { measured: runs.length > 0 }),
  };
}

function noDelay(results: Results): Target {
  const row = quorumRows(results, "no-delay")[0];
  const clients = results.runs.find((run) => run.series === "no-delay")?.clients ?? 20;
  const name =
    `No delay, quorum ${row?.quorum ?? 3}, ${clients} connections: ` +
    `at least ${count(NO_DELAY_PER_SECOND_MIN)} writes/s`;
  if (row === undefined) return { name, measured: "", verdict: "not measured" };
  return {
    name,
    measured: `${count(row.throughputPerSecond)} writes/s, mean ${row.meanMs.toFixed(3)} ms`,
    verdict: verdict(row.throughputPerSecond >= NO_DELAY_PER_SECOND_MIN, { measured: true }),
  };
}

/** With a constant delay, every quorum waits equally long. */
function hasSpread({ setting }: Results): boolean {
  return setting.maxDelayMs > setting.minDelayMs;
}

function verdict(met: boolean, { measured }: { measured: boolean }): Verdict {
  if (!measured) return "not measured";
  return met ? "met" : "missed";
}

function signed(value: number, digits: number): string {
  return `${value < 0 ? "−" : "+"}${Math.abs(value).toFixed(digits)}`;
}
