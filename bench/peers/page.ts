/** The results as tables for a terminal, and as a page beside the plots. */
import { median, sum } from "simple-statistics";
import { factLines, markdownTable, type Rows, terminalTable } from "../runner/tables.ts";
import { count } from "../runner/words.ts";
import { CONTESTANTS } from "./contestants.ts";
import { REPLICAS } from "./deployments/deployment.ts";
import { COLD_SECONDS, describePoint, type Point } from "./plan.ts";
import {
  coldFigures,
  failuresOf,
  isAtLimit,
  medianAt,
  type Pair,
  percentilesOf,
  pointsIn,
  type Ratio,
  type Results,
  type Run,
  ratioAt,
  runsAt,
} from "./runs.ts";
import { isWithin, type Judged, judge } from "./wanted.ts";

/** A table as it is shown: on a terminal, and in Markdown. */
interface Section {
  readonly title: string;
  readonly columns: readonly string[];
  readonly rows: Rows;
}

/** As it was called, so that others can repeat it. */
const COMMAND = ["npm run bench:peers --", ...process.argv.slice(3)].join(" ");

/** The pairs of systems that are compared. */
export const PAIRS: readonly Pair[] = [
  { ours: "kvnode-resp", theirs: "redis" },
  { ours: "kvnode-memory", theirs: "redis" },
  { ours: "kvnode-disk", theirs: "etcd-5-grpc" },
  { ours: "kvnode-disk", theirs: "etcd-5-json" },
  { ours: "kvnode-disk", theirs: "etcd-3-grpc" },
  { ours: "kvnode-disk", theirs: "etcd-3-json" },
  { ours: "kvnode-disk", theirs: "redis" },
  { ours: "kvnode-memory", theirs: "report-002" },
  { ours: "kvnode-memory", theirs: "report-000" },
];

function wantedSection(judged: readonly Judged[]): Section {
  return {
    title: "What is wanted: the median of the rounds’ ratios",
    columns: ["figure", "at least", "aim", "measured", "min–max", "met"],
    rows: judged.map((each) => {
      const { name, bound, aim, ratio, moreIsBetter, atLimit } = each;
      const sign = moreIsBetter ? "≥" : "≤";
      const meetsAim = aim !== bound && isWithin(each, aim);
      const verdict = meetsAim ? "yes, and the aim" : isWithin(each, bound) ? "yes" : "";
      return [
        ...[name, `${sign} ${short(bound)}`, aim === bound ? "–" : `${sign} ${short(aim)}`],
        `${short(ratio.median)}${atLimit ? " (driver’s limit)" : ""}`,
        ...[spread(ratio), verdict || "MISSED"],
      ];
    }),
  };
}

function ceilingSection(results: Results): Section {
  const ways = [
    ["Redis protocol", "kvnode-resp", "relay-resp"],
    ["HTTP", "kvnode-memory", "relay-http"],
  ] as const;
  const rows = ways.flatMap(([way, ours, relay]) =>
    pointsIn(results).flatMap((point) => {
      const ceiling = ratioAt(results, { ours: relay, theirs: "redis" }, point, "rate");
      const reached = ratioAt(results, { ours, theirs: relay }, point, "rate");
      return ceiling ? [[way, point.connections, withSpread(ceiling), withSpread(reached)]] : [];
    }),
  );
  return {
    title: "What this machine allows: writes/s of a relay that stores nothing",
    columns: ["over", "connections", "relay / Redis", "kvnode / relay"],
    rows,
  };
}

function ratiosSection(results: Results): Section {
  const rows = PAIRS.flatMap((pair) =>
    pointsIn(results).flatMap((point) => {
      const rate = ratioAt(results, pair, point, "rate");
      if (rate === undefined) return [];
      const p99 = ratioAt(results, pair, point, "p99");
      const processor = ratioAt(results, pair, point, "processor");
      return [
        [
          ...[`${pair.ours} / ${pair.theirs}`, describePoint(point)],
          ...[rate, p99, processor].map(withSpread),
        ],
      ];
    }),
  );
  return {
    title: "Ratios, warm: median of the rounds (min–max)",
    columns: ["pair", "point", "operations/s", "p99", "processor time per operation"],
    rows,
  };
}

function ratesSection(results: Results): Section {
  const rows = pointsIn(results).flatMap((point) =>
    CONTESTANTS.flatMap(({ name }) => rateRow(results, name, point)),
  );
  return {
    title: "Everything that was measured warm: medians of the rounds",
    columns: [
      ...["point", "system", "operations/s", "min–max", "p50", "p99"],
      ...["processor time per operation", "driver’s"],
    ],
    rows,
  };
}

function rateRow(results: Results, name: string, point: Point): string[][] {
  const runs = runsAt(results, name, point);
  const rate = medianAt(results, name, point, (run) => run.load.servedPerSecond);
  if (rate === undefined) return [];
  const ms = (value: (run: Run) => number) =>
    `${(medianAt(results, name, point, value)?.median ?? Number.NaN).toFixed(2)} ms`;
  const micros = (value: (run: Run) => number) =>
    `${(medianAt(results, name, point, value)?.median ?? Number.NaN).toFixed(1)} µs`;
  const failures = sum(runs.map(failuresOf));
  const marks = [
    ...(runs.some(isAtLimit) ? ["driver’s limit"] : []),
    ...(failures > 0 ? [`${count(failures)} not served`] : []),
  ];
  return [
    [
      ...[describePoint(point), name],
      `${count(rate.median)}${marks.length > 0 ? ` (${marks.join(", ")})` : ""}`,
      `${count(rate.min)}–${count(rate.max)}`,
      ...[ms((run) => percentilesOf(run).p50), ms((run) => percentilesOf(run).p99)],
      ...[micros((run) => run.systemMicros), micros((run) => run.driverMicros)],
    ],
  ];
}

function coldSection(results: Results): Section {
  return {
    title: `Cold: the first ${COLD_SECONDS} s after ready, medians of the fresh groups`,
    columns: [
      ...["system", "connections", "start to ready", "cold writes/s", "warm writes/s"],
      ...["cold / warm (min–max)", "not served"],
    ],
    rows: coldFigures(results).map(({ label, connections, starts, ratio }) => [
      ...[label, connections, `${median(starts.map((each) => each.readySeconds)).toFixed(2)} s`],
      count(median(starts.map((each) => each.coldPerSecond))),
      count(median(starts.map((each) => each.warmPerSecond))),
      ...[withSpread(ratio), count(sum(starts.map((each) => each.notServed)))],
    ]),
  };
}

function memorySection({ memory }: Results): Section {
  return {
    title: "Memory per key: what resident memory grew by",
    columns: ["system", "keys", "leader", "follower (median)"],
    rows: memory.map(({ system, keys, leaderBytes, followerBytes }) => {
      const bytes = (value: number) => `${Math.round(value)} bytes`;
      return [system, count(keys), bytes(leaderBytes), bytes(followerBytes)];
    }),
  };
}

function limitsSection({ limits }: Results): Section {
  return {
    title: "The driver’s own limit: against a server that answers at once",
    columns: ["protocol", "load", "connections", "driver", "of its processor time", "wrk"],
    rows: limits.map(({ protocol, load, connections, perSecond, driverMicros, wrkPerSecond }) => [
      ...[protocol, load, connections, `${count(perSecond)}/s`, `${driverMicros.toFixed(1)} µs`],
      wrkPerSecond === undefined ? "–" : `${count(wrkPerSecond)}/s`,
    ]),
  };
}

/** The tables for a terminal; everything that was measured would be too long for it. */
export function describeResults(results: Results): string {
  const sections = [
    wantedSection(judge(results)),
    ceilingSection(results),
    coldSection(results),
    ratiosSection(results),
    memorySection(results),
    limitsSection(results),
  ];
  return sections
    .filter(({ rows }) => rows.length > 0)
    .map(({ title, columns, rows }) => `${title}\n${terminalTable(columns, rows, "left")}`)
    .join("\n\n");
}

function withSpread(ratio: Ratio | undefined): string {
  if (ratio === undefined) return "–";
  return ratio.rounds === 1 ? short(ratio.median) : `${short(ratio.median)} (${spread(ratio)})`;
}

function spread({ min, max }: Ratio): string {
  return `${short(min)}–${short(max)}`;
}

/** Three digits that count. */
function short(value: number): string {
  return value >= 100 ? count(value) : String(Number(value.toPrecision(3)));
}

/** A sentence for each plot. */
const PLOT_TEXTS: Readonly<Record<string, string>> = {
  throughput:
    "Writes a second by number of connections; whiskers from the worst to the best round.",
  latency: "How long a write takes from 20 connections: median and 99th percentile.",
  quorum: "Writes a second by how many nodes beside the leader must confirm, 20 connections.",
  values: "Writes a second by the size of a value, 20 connections.",
  reads: "Reads at the leader, over all nodes, and nine reads for each write, 20 connections.",
  processor:
    "Processor time of all processes of a system for each write: where driver and nodes share a " +
    "machine it decides how many writes a second there can be.",
  memory: "What resident memory grew by for each key.",
};

/** What a reader must know to judge the figures. */
const NOTES: readonly string[] = [
  "One driver asks each system over its own protocol, from as many connections, with the same " +
    "keys and values, one system at a time; points and systems are shuffled in each round, and a " +
    "ratio is always taken within one round. Before each measured load runs a short one that is " +
    "not counted.",
  "Every figure and plot is warm, of processes that have had load before, unless it says cold. " +
    `A cold figure is the first ${COLD_SECONDS} s of writes after a fresh group is ready, ` +
    "divided by the mean of a warm group of the same kind just before and just after, so that " +
    "both meet the machine at the same speed. The driver is warm for both.",
  "The ratios to Redis, those over HTTP and the cold ones most of all, depend on the processor " +
    "and the number of cores: kvnode compiles code and collects garbage on threads that compete " +
    "with six nodes and the driver where cores are few, and there the processor time of all " +
    "nodes sets the rate, while with a core for each only the leader’s does. The ratios to etcd " +
    "depend on the disk as well; memory per key hardly depends on either.",
  "kvnode-resp (in plots “kvnode, RESP”) is kvnode in memory over the Redis protocol, and gets " +
    "the same bytes as Redis: SET and WAIT k, and GET. kvnode-memory (“kvnode, HTTP”) is the " +
    "same over HTTP, and kvnode-disk is asked over HTTP too.",
  "The relay is six processes of the same runtime that send a write’s messages over raw TCP and " +
    "wait for the quorum, and neither parse nor store anything. A store that sends the same " +
    "messages stays below it.",
  "The loop is closed: each connection sends its next request when its answer has come. So a " +
    "latency says how long so many clients wait for one another, not how long somebody would who " +
    "comes while a system stands still.",
  `Redis has 1 master and ${REPLICAS} replicas in memory, appendonly off and save off; a write ` +
    "is SET and WAIT k in one packet, and counts as served when k replicas have confirmed.",
  "etcd is asked at its leader, and every member writes to its disk before it confirms. A " +
    "majority confirms: of 5 members the leader and 2 more, where kvnode waits for its own disk " +
    "and those of 3 followers. Its reads are serializable, answered by the member that is asked, " +
    "as kvnode’s and Redis’s are.",
  "A conditional write replaces the version that the same client’s last one had: kvnode’s PUT " +
    "with If-Match, and etcd’s transaction that compares mod_revision and puts. Each connection " +
    "has a key of its own, so that none is refused.",
  "The reports are rebuilt from the code in their texts (`bench/peers/reports/`), with their " +
    "simulated delays at zero, as kvnode’s is.",
  "Processor time is user and system time of all processes of a system, followers included, " +
    "divided by what was served.",
];

/** `plots` are the names of those that were drawn. */
export function summaryMarkdown(results: Results, plots: readonly string[]): string {
  const others = [
    ...[ratiosSection(results), ratesSection(results), memorySection(results)],
    limitsSection(results),
  ];
  return [
    "# kvnode beside Redis, etcd and two reports",
    "",
    `Made by \`${COMMAND}\`; \`bench/DESIGN.md\` says how.`,
    "",
    ...factLines(results.environment),
    ...results.missing.map((line) => `- ${line}`),
    "",
    ...[...NOTES, ...idleNote(results)].flatMap((note) => [note, ""]),
    ...markdownOf(wantedSection(judge(results))),
    ...markdownOf(ceilingSection(results)),
    ...markdownOf(coldSection(results)),
    ...plots.flatMap((name) => [`![${name}](${name}.png)`, "", PLOT_TEXTS[name] ?? "", ""]),
    ...others.flatMap(markdownOf),
  ].join("\n");
}

function idleNote({ runs }: Results): string[] {
  if (runs.length === 0) return [];
  const percent = 100 * median(runs.map(({ idleShare }) => idleShare));
  return [
    "All systems run throughout; those that were not asked took, heartbeats and timers, " +
      `${percent.toFixed(0)} % of one core (median; \`measurements.csv\` has it for each load).`,
  ];
}

/** Nothing of an empty one. */
function markdownOf({ title, columns, rows }: Section): string[] {
  return rows.length === 0 ? [] : [`## ${title}`, "", ...markdownTable(columns, rows), ""];
}
