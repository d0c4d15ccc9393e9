/** `npm run bench`: write latency by quorum, and whether the replicas match the leader. */
import { join } from "node:path";
import { FOLLOWERS_MAX, parseAddress, parseAddressList } from "#server/config/address.ts";
import { DELAY_MS_MAX } from "#server/config/limits.ts";
import { parseDelay } from "#server/config/setting.ts";
import { Group } from "../cluster/group.ts";
import { Lab } from "../cluster/lab.ts";
import { nodeCommand } from "../cluster/processes.ts";
import { BenchError, EXIT_USAGE } from "../runner/bench-error.ts";
import { defineBenchmark, type Mutable } from "../runner/benchmark.ts";
import { describeEnvironment } from "../runner/environment.ts";
import {
  type Chosen,
  common,
  ignored,
  integer,
  integers,
  optional,
  parseOption,
  wholeNumber,
} from "../runner/options.ts";
import { plural } from "../runner/words.ts";
import { analyze } from "./analysis.ts";
import { hasMismatch } from "./consistency.ts";
import { lagRows, latencyRows, runRows, seriesRows, staleRows } from "./csv.ts";
import { distributionPlot } from "./plots/distribution.ts";
import { latencyPlot } from "./plots/latency.ts";
import { percentilesPlot } from "./plots/percentiles.ts";
import { stalenessPlot } from "./plots/staleness.ts";
import { throughputPlot } from "./plots/throughput.ts";
import { longDelayResults, type Results } from "./results.ts";
import { summaryMarkdown } from "./summary.ts";
import { terminalReport } from "./terminal.ts";

/** The cluster that the benchmark starts unless --target is given. */
const OWN_FOLLOWERS = 5;
const OWN_DELAY_MS = { min: 0.1, max: 1 };
const USUAL = { seconds: 180, writes: 10_000, repeats: 5, longDelayMs: 1_000 };
/** Limits the rounds on a very fast machine, and with them the size of `latencies.csv`. */
const SECONDS_PER_REPEAT_MIN = 6;
const DELAY_TEXT = "simulated delay (default: 0.1ms to 1ms, or the target's current delay)";
const delay = parseOption(parseDelay(DELAY_MS_MAX));

const OPTIONS = {
  seconds: optional(
    "--seconds <count>",
    `time for the whole benchmark (default: ${USUAL.seconds}, or no limit if --writes, --repeats ` +
      "or --stale-reads gives a count)",
    wholeNumber(10, 3_600),
  ),
  writes: optional(
    "--writes <count>",
    `writes per run (default: ${USUAL.writes})`,
    wholeNumber(1, 1e7),
  ),
  keys: integer("--keys <count>", "number of distinct keys", [1, 1e6], [100]),
  clients: integer("--clients <count>", "concurrent clients", [1, 2_000], [15]),
  quorums: integers("--quorums <list>", "write quorums to measure", [0, 30], ["1,2,3,4,5"]),
  repeats: optional(
    "--repeats <count>",
    `runs per quorum (default: as many as fit in the time, or ${USUAL.repeats} without a limit)`,
    wholeNumber(1, 1_000),
  ),
  staleReads: optional(
    "--stale-reads <count>",
    "follower reads per quorum; 0 skips them (default: 30% of --writes)",
    wholeNumber(0, 1e6),
  ),
  minDelay: optional("--min-delay <time>", `shortest ${DELAY_TEXT}`, delay),
  maxDelay: optional("--max-delay <time>", `longest ${DELAY_TEXT}`, delay),
  longDelay: optional(
    "--long-delay <time>",
    "also measure a few writes with a delay from 0 to this; 0ms skips them " +
      `(default: ${USUAL.longDelayMs}ms, or 0ms with --target, --min-delay or --max-delay)`,
    delay,
  ),
  out: common.out("directory for the results", "bench/out/quorum"),
  target: optional(
    "--target <url>",
    "measure the running cluster with this leader; overwrites key-0, key-1, …",
    parseOption(parseAddress),
  ),
  followers: optional(
    "--followers <list>",
    "addresses of the target's followers (default: those that its leader uses)",
    parseOption(parseAddressList(FOLLOWERS_MAX)),
  ),
  seed: common.seed("random seed for the order of the runs"),
  showTargets: ignored("--show-targets"),
};

type QuorumOptions = Chosen<typeof OPTIONS>;

/** The cluster under test. `leave` stops it, or restores the settings of a --target. */
interface Subject {
  readonly lab: Lab;
  readonly name: string;
  leave(): Promise<void>;
}

export const quorum = defineBenchmark({
  command: "bench",
  about:
    "Plots mean write latency against the write quorum and checks that the replicas match the " +
    "leader, at a short and a long delay. Also measures percentiles, throughput and stale reads. " +
    "Starts its own cluster unless --target is given.",
  options: OPTIONS,
  check(options) {
    const { target, followers, quorums } = options;
    if (target === undefined && followers !== undefined) {
      throw new BenchError("--followers requires --target with the leader's address.", EXIT_USAGE);
    }
    if (target === undefined) {
      checkQuorums(quorums, OWN_FOLLOWERS);
    }
    const { minDelayMs = 0, maxDelayMs = minDelayMs } = delaysOf(options);
    if (minDelayMs <= maxDelayMs) return;
    throw new BenchError(
      `--min-delay (${minDelayMs}ms) must not be longer than --max-delay (${maxDelayMs}ms).`,
      EXIT_USAGE,
    );
  },
  begin: (): { results?: Mutable<Results> } => ({}),
  async measure(found, options, bench) {
    const { lab, name, leave } = await takeSubject(options);
    try {
      const followers = lab.followers.length;
      checkQuorums(options.quorums, followers);
      const held = await lab.settings();
      const asked = delaysOf(options);
      found.results = {
        setting: {
          ...options,
          ...extentOf(options),
          followers,
          minDelayMs: asked.minDelayMs ?? held.minDelayMs,
          maxDelayMs: asked.maxDelayMs ?? held.maxDelayMs,
        },
        environment: describeEnvironment(name),
        runs: [],
        staleReads: [],
        consistency: undefined,
      };
      await analyze(lab, found.results, bench);
    } finally {
      await leave();
    }
  },
  report({ results }, { out }) {
    // An empty report would overwrite the results of an earlier run.
    if (results === undefined || results.runs.length === 0) return undefined;
    const long = longDelayResults(results);
    return {
      csv: {
        quorum: runRows(results),
        series: seriesRows(results),
        latencies: latencyRows(results),
        stale: staleRows(results),
        consistency: lagRows(results),
        // Without runs they have only a header, which replaces the rows of an earlier benchmark.
        "long-delay": runRows(long ?? { ...results, runs: [] }),
        "long-delay-consistency": lagRows(long ?? { ...results, runs: [] }),
      },
      plots: [latencyPlot, percentilesPlot, distributionPlot, throughputPlot, stalenessPlot].map(
        (draw) => draw(results),
      ),
      ownPlots: ["latency", "percentiles", "distribution", "throughput", "staleness"],
      summary: (plots) => summaryMarkdown(results, plots),
      text: `${terminalReport(results)}\n\n` + `Full report with plots: ${join(out, "summary.md")}`,
      failed: hasMismatch(results),
    };
  },
});

function checkQuorums(quorums: readonly number[], followers: number): void {
  const most = Math.max(...quorums);
  if (most <= followers) return;
  throw new BenchError(
    `--quorums includes ${most}, but the cluster has ${plural(followers, "follower")}; ` +
      `use quorums from 0 to ${followers}.`,
    EXIT_USAGE,
  );
}

/** How much to measure. A count that the user asks for is not cut short by the default time. */
export function extentOf(options: QuorumOptions) {
  const { writes = USUAL.writes, staleReads = Math.ceil(writes * 0.3) } = options;
  const isCounted = options.writes || options.repeats || options.staleReads;
  const seconds = options.seconds ?? (isCounted ? Infinity : USUAL.seconds);
  const fitting = seconds === Infinity ? 0 : Math.ceil(seconds / SECONDS_PER_REPEAT_MIN);
  const repeats = options.repeats ?? Math.max(USUAL.repeats, fitting);
  const isUsualDelay = (options.target ?? options.minDelay ?? options.maxDelay) === undefined;
  const longDelayMs = options.longDelay ?? (isUsualDelay ? USUAL.longDelayMs : 0);
  return { seconds, writes, repeats, staleReads, longDelayMs };
}

/**
 * The delays to set; empty if a --target keeps its own. If only one bound is given, the other
 * adapts to it, so `--max-delay 0ms` alone turns the delay off.
 */
function delaysOf({ target, minDelay, maxDelay }: QuorumOptions) {
  if (target !== undefined && minDelay === undefined && maxDelay === undefined) return {};
  const minDelayMs = minDelay ?? Math.min(OWN_DELAY_MS.min, maxDelay ?? OWN_DELAY_MS.min);
  return { minDelayMs, maxDelayMs: maxDelay ?? Math.max(OWN_DELAY_MS.max, minDelayMs) };
}

async function takeSubject(options: QuorumOptions): Promise<Subject> {
  const { target, followers, quorums, out } = options;
  if (target !== undefined) {
    const lab = await Lab.of(target, followers);
    const before = await lab.settings();
    return { lab, name: `running cluster at ${target}`, leave: () => lab.configure(before) };
  }
  const group = await Group.start({
    followers: OWN_FOLLOWERS,
    writeQuorum: Math.max(...quorums),
    ...delaysOf(options),
    logDirectory: join(out, "logs"),
  });
  const { name } = nodeCommand();
  const processes = `processes ${group.processIds.join(" ")}`;
  console.error(`${name}: leader ${group.leader}, ${OWN_FOLLOWERS} followers, ${processes}`);
  return { lab: new Lab(group.leader, group.followers), name, leave: () => group.stop() };
}
