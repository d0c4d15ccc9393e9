/** `npm run bench:soak`: measures tail latency, leader stalls and memory during a long load. */
import { join } from "node:path";
import { max, sum } from "simple-statistics";
import { Lab } from "../cluster/lab.ts";
import { lineChart } from "../plot/charts.ts";
import { BenchError } from "../runner/bench-error.ts";
import { type Figure, inPart } from "../runner/figures.ts";
import { common, flag, integer } from "../runner/options.ts";
import { type Analysis, defineSuite, failuresOf } from "../runner/report.ts";
import { type Measure, type Series, toRows } from "../runner/samples.ts";
import type { Session } from "../runner/session.ts";
import { readUsage } from "../systems/deployment.ts";
import { startKvnode } from "../systems/kvnode.ts";
import { causeOf, describeCause, readLeaderLog } from "./leader-log.ts";
import { slopeOf } from "./slope.ts";

const MEBIBYTE = 2 ** 20;
/** Memory counts as flat if it grows by at most this percentage per 10,000,000 writes. */
const FLAT_PERCENT_MAX = 5;

export const soak = defineSuite({
  command: "bench:soak",
  about:
    "Overwrites a fixed set of keys in a six-node group for a long time. Reports tail latency, " +
    "the leader's longest stalls with their causes, and memory growth. Takes about seven minutes.",
  options: {
    writes: integer("--writes <count>", "number of writes", [1_000, 1e9], [10_000_000, 300_000]),
    keys: integer("--keys <count>", "number of keys", [1, 1e6], [100_000]),
    valueBytes: integer("--value-bytes <count>", "value size", [1, 65_536], [100]),
    connections: integer("--connections <count>", "number of connections", [1, 1_000], [20]),
    readPercent: integer("--read-percent <share>", "percentage of reads", [0, 99], [0]),
    windowSeconds: integer("--window <seconds>", "duration of one sample", [1, 600], [10, 1]),
    warmUpSeconds: integer("--warm-up <seconds>", "unmeasured load", [0, 600], [10, 5]),
    quick: flag("--quick", "send 300,000 writes and take a sample every second"),
    profile: flag("--no-profile", "do not profile stalls, which costs the leader a few percent"),
    out: common.out("output directory", "bench/out/soak"),
  },
  async measure(session, options) {
    const { keys, valueBytes, connections, windowSeconds: seconds } = options;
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
  },
  analyze: ([series], { readPercent }) => (series ? analyze(series, 1 - readPercent / 100) : {}),
});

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

function analyze(series: Series, writeShare: number): Analysis {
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
    const target = { digits: 1, atMost: FLAT_PERCENT_MAX };
    return Number.isNaN(percent)
      ? []
      : [figure(`memory growth, ${name}`, percent, "% per 10M writes", target)];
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
