/** Aggregates the experiments into one cell per mode, write quorum and number of lost nodes. */
import { max, mean, min, sum } from "simple-statistics";
import { factLines, markdownTable, type Rows, type Side, terminalTable } from "../runner/tables.ts";
import { describeDelay, plural } from "../runner/words.ts";
import { MODES, type Mode, type Outcome } from "./experiment.ts";
import { expectedLoss, isGuaranteed, type LossModel } from "./theory.ts";

export interface Setting extends LossModel {
  readonly quorums: readonly number[];
  readonly repeats: number;
  readonly seed: number;
}

export interface Results {
  readonly setting: Setting;
  readonly environment: ReadonlyMap<string, string>;
  readonly outcomes: readonly Outcome[];
}

export interface Cell {
  readonly mode: Mode;
  readonly writeQuorum: number;
  readonly nodesLost: number;
  readonly runs: number;
  /** The total over all runs. */
  readonly acknowledged: number;
  /** Acknowledged writes lost per run. */
  readonly lostMean: number;
  readonly lostMin: number;
  readonly lostMax: number;
  /** The theoretical value of `lostMean`. */
  readonly expected: number;
  /** Whether kvnode guarantees that nothing is lost in this case. */
  readonly guaranteed: boolean;
  /** Runs in which the election was refused as unsafe. */
  readonly refusals: number;
}

const MODE_TEXTS: Readonly<Record<Mode, string>> = {
  memory: "In memory: lost nodes never return",
  "disk-lost": "With DATA_DIR: killed nodes lose their data directories",
  "disk-kept": "With DATA_DIR: killed nodes restart with their data directories",
};

/** One cell per combination that was run, sorted by quorum and lost nodes. */
export function cellsOf({ setting, outcomes }: Results, mode: Mode): Cell[] {
  const groups = Map.groupBy(
    outcomes.filter((outcome) => outcome.mode === mode),
    ({ writeQuorum, nodesLost }) => writeQuorum * 100 + nodesLost,
  );
  const sorted = [...groups].sort(([one], [other]) => one - other);
  return sorted.flatMap(([, runs]) => {
    const [first] = runs;
    return first === undefined ? [] : [toCell(setting, first, runs)];
  });
}

function toCell(setting: Setting, which: Outcome, runs: readonly Outcome[]): Cell {
  const { mode, writeQuorum, nodesLost } = which;
  const lost = runs.map((run) => run.lost);
  const reallyLost = reallyLostOf(which);
  return {
    mode,
    writeQuorum,
    nodesLost,
    runs: runs.length,
    acknowledged: sum(runs.map((run) => run.acknowledged)),
    lostMean: mean(lost),
    lostMin: min(lost),
    lostMax: max(lost),
    expected: expectedLoss(setting, writeQuorum, reallyLost),
    guaranteed: isGuaranteed(writeQuorum, reallyLost),
    refusals: runs.filter(({ forced }) => forced).length,
  };
}

/** A node that restarts with its disk is not lost. */
function reallyLostOf({ mode, nodesLost }: Outcome): number {
  return mode === "disk-kept" ? 0 : nodesLost;
}

/** One sentence per violated guarantee. */
export function violations({ outcomes }: Results): string[] {
  return outcomes.flatMap((outcome) => {
    const { mode, writeQuorum, nodesLost, repeat, lost, refusedVisible, forced } = outcome;
    const guaranteed = isGuaranteed(writeQuorum, reallyLostOf(outcome));
    const where = `${mode}, quorum ${writeQuorum}, ${nodesLost} lost, repeat ${repeat}`;
    return [
      ...(guaranteed && lost > 0 ? [`${where}: ${lost} acknowledged writes were lost.`] : []),
      ...(refusedVisible > 0 ? [`${where}: ${refusedVisible} refused writes were applied.`] : []),
      ...(guaranteed && forced
        ? [`${where}: promote refused although no write could be lost.`]
        : []),
      ...(!guaranteed && !forced
        ? [`${where}: promote did not refuse although writes could be lost.`]
        : []),
    ];
  });
}

/** `durability.csv`: one row per run. */
export function runRows({ outcomes }: Results): Rows {
  return [
    [
      ...["mode", "write_quorum", "nodes_lost", "repeat", "acknowledged", "lost"],
      ...["indeterminate", "indeterminate_kept", "refused", "refused_visible", "promote_forced"],
    ],
    ...outcomes.map((run) => [
      ...[run.mode, run.writeQuorum, run.nodesLost, run.repeat, run.acknowledged, run.lost],
      ...[run.indeterminate, run.indeterminateKept, run.refused, run.refusedVisible],
      String(run.forced),
    ]),
  ];
}

/** `cells.csv`: one row per cell of the plot. */
export function cellRows(results: Results): Rows {
  return [
    [
      ...["mode", "write_quorum", "nodes_lost", "runs", "acknowledged", "lost_mean", "lost_min"],
      ...["lost_max", "lost_theory", "promised", "promote_refused"],
    ],
    ...MODES.flatMap((mode) => cellsOf(results, mode)).map((cell) => [
      ...[cell.mode, cell.writeQuorum, cell.nodesLost, cell.runs, cell.acknowledged],
      ...[cell.lostMean.toFixed(2), cell.lostMin, cell.lostMax, cell.expected.toFixed(2)],
      ...[String(cell.guaranteed), cell.refusals],
    ]),
  ];
}

export function describeResults(results: Results): string {
  const tables = MODES.flatMap((mode) => {
    const { head, rows, sides } = tableOf(results, mode);
    const table = terminalTable(head, rows, sides, { ruled: true });
    return rows.length === 0 ? [] : [`${MODE_TEXTS[mode]}\n${table}`];
  });
  return [...tables, verdict(results)].join("\n\n");
}

export function summaryMarkdown(results: Results): string {
  const { setting, environment } = results;
  return [
    "# Durability of acknowledged writes",
    "",
    "![Acknowledged writes lost by write quorum and nodes lost](survival.png)",
    "",
    ...factLines([
      ["Load", `${setting.writesPerSecond} writes/s to distinct keys; 1 leader, 5 followers`],
      ["Simulated network", describeDelay(setting)],
      ["Runs per cell", String(setting.repeats)],
      ["Seed", String(setting.seed)],
      ...environment,
    ]),
    "",
    "Generated by `npm run bench:durability`. Each cell shows the acknowledged writes lost per",
    "run: the mean, the range in parentheses, and the theoretical mean.",
    "",
    ...MODES.flatMap((mode) => {
      const { head, rows, sides } = tableOf(results, mode);
      return [`## ${MODE_TEXTS[mode]}`, "", ...markdownTable(head, rows, sides), ""];
    }),
    verdict(results),
    "",
  ].join("\n");
}

function verdict(results: Results): string {
  const broken = violations(results);
  const { outcomes } = results;
  const acknowledged = sum(outcomes.map((run) => run.acknowledged));
  const refusals = outcomes.filter(({ forced }) => forced).length;
  if (broken.length > 0) return `The guarantee was VIOLATED:\n${broken.join("\n")}`;
  return (
    `The guarantee held in ${plural(outcomes.length, "run")} with ` +
    `${plural(acknowledged, "acknowledged write")}: no write was lost when at most W nodes ` +
    `were lost. Promotion was refused in exactly the ${plural(refusals, "run")} in which ` +
    "writes could be lost."
  );
}

/** One row per quorum and one column per number of lost nodes. */
function tableOf(results: Results, mode: Mode) {
  const cells = cellsOf(results, mode);
  const columns = [...new Set(cells.map(({ nodesLost }) => nodesLost))].sort((a, b) => a - b);
  const rows = Map.groupBy(cells, ({ writeQuorum }) => writeQuorum);
  return {
    head: ["W \\ lost", ...columns.map(String)],
    rows: [...rows].map(([quorum, row]) => [quorum, ...row.map(describeCell)]),
    sides: ["left", ...columns.map((): Side => "right")] as Side[],
  };
}

function describeCell({ lostMean, lostMin, lostMax, expected, guaranteed }: Cell): string {
  if (guaranteed && lostMax === 0) return "0";
  return `${lostMean.toFixed(1)} (${lostMin}–${lostMax}), ${expected.toFixed(1)}`;
}
