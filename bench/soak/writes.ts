/** Measures tail latency, stalls and memory under full load. */
import { join } from "node:path";
import { max, sum } from "simple-statistics";
import { Lab } from "../cluster/lab.ts";
import { lineChart } from "../plot/charts.ts";
import { BenchError } from "../runner/bench-error.ts";
import { type Figure, inPart } from "../runner/figures.ts";
import { type Analysis, failuresOf } from "../runner/report.ts";
import { type Measure, type Series, toRows } from "../runner/samples.ts";
import type { Session } from "../runner/session.ts";
import { readUsage } from "../systems/deployment.ts";
import { startKvnode } from "../systems/kvnode.ts";
import { causeOf, describeCause, readLeaderLog } from "./leader-log.ts";
import type { SoakOptions } from "./options.ts";
import { slopeOf } from "./slope.ts";

const MEBIBYTE = 2 ** 20;
/** Six replicas of more keys may not fit in memory. */
const KEYS_MAX = 1_000_000;

/** Overwrites a fixed set of keys in a six-node group, and records one sample per window. */
export async function measureWrites(session: Session, options: SoakOptions): Promise<void> {
  const { valueBytes, connections, windowSeconds: seconds } = options;
  const keys = Math.min(KEYS_MAX, ...options.keys);
  const leaderSettings = {
    BUN_OPTIONS: `--preload ${join(import.meta.dir, "probe.ts")}`,
    BUN_JSC_logGC: "1",
    KVNODE_SOAK_PROFILE: options.profile ? "1" : "0",
  };
  await using deployment = await session.deploy("kvnode", (at) =>
    startKvnode({ ...at, leaderSettings }),
  );
  const readShare = options.readPercent / 100;
  const point = { workload: "writes", connections, keys, valueBytes, readShare } as const;
  // Reading /metrics would itself stall the leader.
  const usage = async () => deployment.processIds().map(readUsage);
  const each = { system: "kvnode", deployment: { ...deployment, usage }, point };
  await session.fill(each);
  if (options.warmUpSeconds > 0) await session.load(each, { seconds: options.warmUpSeconds });
  const total = Math.round(options.writes / (1 - readShare));
  const progress = session.bench.follow([{ expectedMs: total }]);
  const startedAtMs = Date.now();
  // Each window is a separate load, so that the driver's own memory stays small.
  for (let round = 1, requests = total; requests > 0; round++) {
    const sample = await session.measure(each, { part: "soak", round, seconds, requests });
    const sent = sample.operations + sample.failures;
    requests -= sent;
    progress.start({ label: `window ${round}`, total: 1, expectedMs: sent });
    progress.finish(`${Math.round(sample.perSecond)}/s`);
  }
  await recordStalls(session, startedAtMs);
  const { leader, followers } = deployment.group;
  if (await new Lab(leader, followers).waitUntilEqual()) return;
  session.results.errors.push("The replicas differ after the load.");
}

async function recordStalls({ bench, results }: Session, startedAtMs: number): Promise<void> {
  const file = Bun.file(join(bench.logDirectory, "kvnode/leader.log.stderr"));
  const log = readLeaderLog(await file.text());
  if (log.turns.length === 0) {
    throw new BenchError("The leader's probe wrote nothing; use a build that reads BUN_OPTIONS.");
  }
  const underLoad = ({ endedAtMs }: { endedAtMs: number }) => endedAtMs > startedAtMs;
  const turns = log.turns.filter(underLoad).sort((one, other) => other.ms - one.ms);
  const collections = log.collections.filter(underLoad);
  const pausedShare = sum(collections.map(({ pausedMs }) => pausedMs)) / (Date.now() - startedAtMs);
  const figure = inPart("leader");
  // The longest stall of each cause.
  for (const [turn] of Map.groupBy(turns, causeOf).values()) {
    if (turn) results.figures.push(figure(`stall: ${describeCause(turn)}`, turn.ms, "ms"));
  }
  results.figures.push(figure("time paused for GC", 100 * pausedShare, "%", { digits: 2 }));
  results.csv.stalls = toRows(
    turns.slice(0, 1_000).map((turn) => {
      const minute = (turn.endedAtMs - startedAtMs) / 60_000;
      return { minute, ms: turn.ms, cause: describeCause(turn) };
    }),
  );
}

/** `writeShare` is the share of the requests that write. */
export function analyzeWrites(series: Series, writeShare: number): Analysis {
  const { samples } = series;
  const total = (measure: Measure, last: number) =>
    sum(samples.slice(0, last + 1).map((each) => each[measure]));
  const memory = samples.map(({ leaderBytes, followerBytes }, at) => {
    return { writes: writeShare * total("operations", at), nodes: [leaderBytes, followerBytes] };
  });
  const over = (name: string, measure: Measure, unit = 1) =>
    samples.map((each, at) => [name, total("seconds", at) / 60, each[measure] / unit] as const);
  const figure = inPart("load");
  const growth = ["leader", "largest follower"].flatMap((name, node): Figure[] => {
    const percent = slopeOf(memory, node);
    return Number.isNaN(percent)
      ? []
      : [figure(`memory growth, ${name}`, percent, "% per 10M writes", { digits: 1 })];
  });
  const failures = failuresOf([series]);
  const chart = {
    subtitle: "One point per window. Six nodes in memory, write quorum 3.",
    xName: "minutes under load",
  };
  const latency = [
    {
      yName: "latency (ms)",
      points: [...over("p50", "p50Ms"), ...over("p99", "p99Ms"), ...over("p99.9", "p999Ms")],
    },
    { yName: "latency (ms)", points: over("maximum", "maxMs") },
  ];
  const points = [
    ...over("leader", "leaderBytes", MEBIBYTE),
    ...over("largest follower", "followerBytes", MEBIBYTE),
  ];
  const resident = [{ yName: "MiB", points }];
  return {
    figures: [
      figure("p99.9, median of the windows", series.median("p999Ms"), "ms", { digits: 2 }),
      figure("slowest write", max(samples.map(({ maxMs }) => maxMs)), "ms", { digits: 1 }),
      ...growth,
    ],
    csv: {
      windows: toRows(samples),
      memory: toRows(
        memory.map(({ writes, nodes: [leader, follower] }) => ({ writes, leader, follower })),
      ),
    },
    plots: [
      lineChart({ ...chart, name: "latency", title: "Write latency over time", panels: latency }),
      lineChart({ ...chart, name: "memory", title: "Resident memory over time", panels: resident }),
    ],
    errors: failures > 0 ? [`${failures} requests failed.`] : [],
  };
}
