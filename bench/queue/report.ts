/** The table, plot and method of `bench:queue`. */
import { max, median, sum } from "simple-statistics";
import { barChart } from "../plot/charts.ts";
import type { Report } from "../runner/benchmark.ts";
import { toRows } from "../runner/samples.ts";
import { factLines, markdownTable, terminalTable } from "../runner/tables.ts";
import { count, plural } from "../runner/words.ts";
import {
  JOB_DELAY_MS,
  JOB_MS,
  LOCK_MS,
  RECONNECT_MS,
  WORKERS,
  workerOptions,
} from "./application.ts";
import type { Round } from "./experiment.ts";

interface Case {
  readonly system: string;
  readonly delayMs: number;
  readonly rounds: readonly Round[];
  /** What BullMQ reported, with the count of each message. */
  readonly errors: ReadonlyMap<string, number>;
}

export interface Findings {
  readonly environment: Map<string, string>;
  readonly cases: Case[];
  /** Any entry makes the command exit with code 1. */
  readonly errors: string[];
}

interface Options {
  readonly kills: number;
  readonly rate: number;
  readonly out: string;
}

const HEAD = [
  ...[
    "system",
    "replication",
    "accepted",
    "never ran",
    "of those, scheduled",
    "ran twice",
    "add failed",
  ],
  ...["no job accepted (s)", "no job started (s)"],
];

const valuesOf = ({ rounds }: Case, field: keyof Round) => rounds.map((round) => round[field]);
const total = (each: Case, field: keyof Round) => sum(valuesOf(each, field));
const delayOf = ({ delayMs }: Case) => (delayMs === 0 ? "no delay" : `delayed by ${delayMs} ms`);

export function toReport(found: Findings, options: Options): Report | undefined {
  const { cases, environment } = found;
  if (cases.length + found.errors.length === 0) return undefined;
  const losing = cases.filter((each) => each.system === "kvnode" && total(each, "lost") > 0);
  const errors = [...found.errors, ...losing.map((each) => `kvnode lost jobs (${delayOf(each)}).`)];
  const rows = cases.map(toRow);
  const kills = cases.flatMap(({ system, delayMs, rounds }) =>
    rounds.map((round, index) => ({ system, delayMs, kill: index + 1, ...round })),
  );
  const messages = cases.flatMap(({ system, delayMs, errors }) =>
    [...errors].map(([message, times]) => ({ system, delayMs, message, times })),
  );
  return {
    csv: { kills: toRows(kills), "client-errors": toRows(messages) },
    plots: cases.length > 0 ? [plotOf(cases, options)] : [],
    text: `${terminalTable(HEAD, rows, "right")}\n\nResults: ${options.out}`,
    summary: (plots) =>
      [
        ["# Results of `npm run bench:queue`"],
        [...factLines(environment), ...errors.map((error) => `- ${error}`)],
        ...plots.map((name) => [
          `![Lost jobs, repeated jobs and time without service](${name}.png)`,
        ]),
        markdownTable(HEAD, rows),
        [
          `Counts are totals of ${plural(options.kills, "kill")}. Times are the median of the ` +
            "kills, with the maximum in parentheses. [kills.csv](kills.csv) has each kill.",
        ],
        ["## Method", "", ...factLines(methodOf(options))],
      ]
        .map((lines) => `${lines.join("\n")}\n`)
        .join("\n"),
    errorText: errors.join("\n"),
    failed: errors.length > 0,
  };
}

function toRow(each: Case): string[] {
  const seconds = (ms: number) => (ms / 1000).toFixed(1);
  const counts = ["accepted", "lost", "lostDelayed", "repeated", "rejected"] as const;
  const times = [valuesOf(each, "noAcceptMs"), valuesOf(each, "noRunMs")];
  return [
    ...[each.system, delayOf(each), ...counts.map((field) => count(total(each, field)))],
    ...times.map((all) => `${seconds(median(all))} (${seconds(max(all))})`),
  ];
}

function plotOf(cases: readonly Case[], { kills, rate }: Options) {
  const panel = (yName: string, value: (each: Case) => number) => ({
    yName,
    points: cases.map((each) => [each.system, delayOf(each), value(each)] as const),
  });
  const outage = (each: Case) =>
    median(each.rounds.map(({ noAcceptMs, noRunMs }) => Math.max(noAcceptMs, noRunMs))) / 1000;
  return barChart({
    name: "failovers",
    title: `BullMQ through ${plural(kills, "kill")} of the leader`,
    subtitle: `Three nodes and ${count(rate)} jobs per second in each case.`,
    panels: [
      panel("accepted jobs that never ran", (each) => total(each, "lost")),
      panel("jobs that ran twice", (each) => total(each, "repeated")),
      panel("seconds without service per kill (median)", outage),
    ],
  });
}

function methodOf({ rate }: Options): [string, string][] {
  const settings = Object.entries(workerOptions(LOCK_MS)).map(
    ([name, value]) => `\`${name}: ${value}\``,
  );
  return Object.entries({
    Load:
      `One producer adds ${count(rate)} jobs per second, each with its own job ID, also during a ` +
      `failover. ${WORKERS} workers with ${settings.join(", ")} take ${JOB_MS} ms per job. All ` +
      "cases run at the same time on one machine.",
    "Scheduled jobs":
      `Every second job is added with \`delay: ${JOB_DELAY_MS}\`. It stands for any job that ` +
      "waits, as in a backlog. The others start within milliseconds, so they have usually run " +
      "even if the store then forgets them.",
    Kills:
      "The leader gets SIGKILL at a random moment. Once it has a successor, it restarts empty as " +
      "a follower. The next kill comes a few seconds after all nodes replicate again and the " +
      "workers have caught up.",
    Clients:
      `ioredis reconnects every ${RECONNECT_MS} ms and resends unanswered commands. ` +
      "For Redis, it asks the Sentinels for the primary and subscribes to their announcements " +
      "(`failoverDetector`). For kvnode, it tries the nodes in turn.",
    Delay:
      "The same TCP proxy delays all traffic to the nodes of both systems, in each direction, " +
      "except that of clients. It discards what it holds when the sender dies. It therefore " +
      "models replication that lags, with writes that have not left the leader's machine, " +
      "and not a long cable, which would still deliver them. No delay means no proxy.",
    Counting:
      "A job is accepted when `add` returns. The workers record each start outside the store. " +
      "Jobs are counted when none is waiting or active, so stalled jobs have been recovered. " +
      "The times are the longest gaps after a kill; the plot uses the longer of the two.",
    Redis:
      "It acknowledges a write before a replica has it, and BullMQ does not send `WAIT`. " +
      "Persistence would not save such a write, because the old primary rejoins as a replica. " +
      "Nor would `min-replicas-to-write`, which only limits how long a primary writes alone.",
  });
}
