/** The table and plots of `bench:queue`. */
import { max, median, sum } from "simple-statistics";
import { lineChart } from "../plot/charts.ts";
import type { Report } from "../runner/benchmark.ts";
import { toRows } from "../runner/samples.ts";
import { factLines, markdownTable, terminalTable } from "../runner/tables.ts";
import { count, plural } from "../runner/words.ts";
import { type Failover, type Observed, type Round, STEADY_MS, toRounds } from "./experiment.ts";
import type { Fault } from "./store.ts";

interface Case {
  readonly system: string;
  readonly delayMs: number;
  /** Any lost or repeated job, error or exit fails the benchmark. */
  readonly isStrict: boolean;
  readonly failovers: readonly Failover[];
  readonly applications: readonly Observed[];
}

export interface Findings {
  readonly environment: Map<string, string>;
  readonly cases: Case[];
  /** Any entry makes the command exit with code 1. */
  readonly errors: string[];
}

type Options = Readonly<Record<"kills" | "freezes" | "rate", number> & { out: string }>;

const FAULTS = ["kill", "freeze"] as const;
const PROBLEMS = ["lost", "repeated", "errors", "exits"] as const;
const HEAD = [
  ...["system", "library", "accepted", "lost", "repeated", "errors", "worker exits"],
  ...FAULTS.map((fault) => `pause after a ${fault} (s)`),
];
/** Ports, delays and IDs, which would make every error message unique. */
const VARIABLE_PARTS = /\b[\da-f-]{32,}\b|\b\d[\d.:]*\b/g;

export function titleOf({ system, delayMs }: Pick<Case, "system" | "delayMs">): string {
  return delayMs === 0 ? system : `${system}, ${delayMs} ms delay`;
}

export function toReport(found: Findings, options: Options): Report | undefined {
  const { cases, environment } = found;
  if (cases.length + found.errors.length === 0) return undefined;
  const all = cases.flatMap(({ system, delayMs, isStrict, failovers, applications }) =>
    applications.map((each) => {
      const names = { system, delayMs, library: each.title };
      return { names, isStrict, errors: each.errors, rounds: toRounds(each, failovers) };
    }),
  );
  const hasProblem = (round: Round) => PROBLEMS.some((field) => round[field] > 0);
  const errors = all
    .filter(({ isStrict, rounds }) => isStrict && rounds.some(hasProblem))
    .map(({ names }) => `A failover disturbed ${names.library} (${titleOf(names)}).`)
    .concat(found.errors);
  const rows = all.map(({ names, rounds }) => [titleOf(names), names.library, ...cellsOf(rounds)]);
  // Programs read these columns by name. No job is scheduled for later, so none of those is lost.
  const kills = all.flatMap(({ names, rounds }) =>
    rounds.map((each, index) => ({ ...names, kill: index + 1, ...each, lostDelayed: 0 })),
  );
  const messages = all.flatMap(({ names, errors }) => {
    const kinds = Map.groupBy(errors, ({ message }) => message.replace(VARIABLE_PARTS, "N"));
    return [...kinds].map(([message, { length }]) => ({ ...names, message, times: length }));
  });
  return {
    csv: { kills: toRows(kills), "client-errors": toRows(messages) },
    plots: FAULTS.map((fault) => plotOf(cases, fault)),
    ownPlots: FAULTS,
    text: `${terminalTable(HEAD, rows, "right")}\n\nResults: ${options.out}`,
    summary: (plots) =>
      [
        ["# Results of `npm run bench:queue`"],
        [...factLines(environment), ...errors.map((error) => `- ${error}`)],
        markdownTable(HEAD, rows),
        [
          `Counts are totals of ${plural(options.kills, "kill")} and ` +
            `${plural(options.freezes, "freeze")} of the leader, at ${count(options.rate)} jobs ` +
            "per second for each library. A pause is the longest time between the starts of two " +
            "jobs: the median of the faults, with the maximum in parentheses. See " +
            "[each fault](kills.csv), [the errors](client-errors.csv) and " +
            "[the method](../../DESIGN.md#failovers).",
        ],
        ...plots.map((name) => [`![Job latency around one ${name} of the leader](${name}.png)`]),
      ]
        .map((lines) => `${lines.join("\n")}\n`)
        .join("\n"),
    errorText: errors.join("\n"),
    failed: errors.length > 0,
  };
}

function cellsOf(rounds: readonly Round[]): string[] {
  const fields = ["accepted", ...PROBLEMS] as const;
  const pauses = FAULTS.map((fault) => {
    const all = rounds.flatMap((each) => (each.fault === fault ? each.noRunMs / 1000 : []));
    return all.length === 0 ? "" : `${median(all).toFixed(2)} (${max(all).toFixed(2)})`;
  });
  return [...fields.map((field) => count(sum(rounds.map((each) => each[field])))), ...pauses];
}

/** Each job's latency around the median failover, ranked by the sum of the libraries' pauses. */
function typicalLatencies({ failovers, applications }: Case, fault: Fault) {
  const pauseOf = (failover: Failover) =>
    sum(applications.map((each) => toRounds(each, [failover])[0]?.noRunMs ?? 0));
  const own = failovers.filter((each) => each.fault === fault);
  const typical = own.sort((a, b) => pauseOf(a) - pauseOf(b))[Math.floor(own.length / 2)];
  if (typical === undefined) return [];
  const { at, recoveredAt } = typical;
  return applications.flatMap(({ title, jobs }) =>
    jobs.flatMap(({ sentAt, ranAt: [ranAt = Number.NaN] }) => {
      if (sentAt < at - STEADY_MS || sentAt > recoveredAt) return [];
      return [[title, (sentAt - at) / 1000, (ranAt - sentAt) / 1000] as const];
    }),
  );
}

function plotOf(cases: readonly Case[], fault: Fault) {
  const panels = cases.map((each) => {
    return { title: titleOf(each), yName: "latency (s)", points: typicalLatencies(each, fault) };
  });
  if (panels.every(({ points }) => points.length === 0)) return undefined;
  return lineChart({
    name: fault,
    title: `Job latency around one ${fault} of the leader`,
    subtitle:
      `From submission to start, with default library settings, for the ${fault} with the median ` +
      "pause. Gaps are jobs that were refused or lost.",
    xName: `time of submission, in seconds since the ${fault}`,
    sharesScales: true,
    panels,
  });
}
