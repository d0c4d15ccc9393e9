/** The rows of the CSV files, each starting with its header. */
import type { Cell, Rows } from "../runner/tables.ts";
import type { Results, Run } from "./results.ts";
import { binStaleReads, STALE_BINS, staleHorizonMs, staleQuorums } from "./stale-share.ts";
import { staleShare } from "./theory.ts";

const RUN_COLUMNS = [
  ...["quorum", "repeat", "mean_ms", "p50_ms", "p95_ms", "p99_ms", "max_ms", "throughput_per_s"],
  ...["success", "failures", "acknowledgements_mean", "nodes_equal"],
];

/** `quorum.csv`: one row per run of the main series. */
export function runRows({ runs }: Results): Rows {
  return [RUN_COLUMNS, ...runs.filter(({ series }) => series === "quorum").map(runCells)];
}

/** `series.csv`: one row per run with one client or without delay. */
export function seriesRows({ runs }: Results): Rows {
  return [
    ["series", "clients", ...RUN_COLUMNS],
    ...runs
      .filter(({ series }) => series === "one-client" || series === "no-delay")
      .map((run) => [run.series, run.clients, ...runCells(run)]),
  ];
}

/** `latencies.csv`: every acknowledged write of the main series. */
export function latencyRows({ runs }: Results): Rows {
  return [
    ["quorum", "repeat", "latency_ms"],
    ...runs
      .filter(({ series }) => series === "quorum")
      .flatMap(({ quorum, repeat, latenciesMs }) =>
        Array.from(latenciesMs, (latencyMs) => [quorum, repeat, latencyMs.toFixed(4)]),
      ),
  ];
}

/** `consistency.csv`: the state of the followers after each run of the main series. */
export function lagRows({ runs }: Results): Rows {
  return [
    ["quorum", "repeat", "followers_behind", "keys_behind_max", "check_ms", "nodes_equal"],
    ...runs
      .filter(({ series }) => series === "quorum")
      .map(({ quorum, repeat, lag, equal }) => [
        ...[quorum, repeat, lag?.followers ?? "", lag?.keys ?? ""],
        ...[lag?.checkMs.toFixed(3) ?? "", String(equal)],
      ]),
  ];
}

/** `stale.csv`: the share of stale reads by quorum and time since the acknowledgement. */
export function staleRows({ setting, staleReads }: Results): Rows {
  const widthMs = staleHorizonMs(setting) / STALE_BINS;
  return [
    [
      ...["quorum", "from_ms", "to_ms", "mean_ms", "reads", "stale", "share", "low_95", "high_95"],
      "theory",
    ],
    ...staleQuorums(staleReads).flatMap((quorum) => {
      const own = staleReads.filter((read) => read.quorum === quorum);
      return binStaleReads(own, { widthMs, count: STALE_BINS }).map((bin) => [
        ...[quorum, bin.fromMs.toFixed(3), bin.toMs.toFixed(3), bin.sinceMs.toFixed(4)],
        ...[bin.reads, bin.stale, bin.share.toFixed(4), bin.low.toFixed(4), bin.high.toFixed(4)],
        staleShare(setting, quorum, bin.sinceMs).toFixed(4),
      ]);
    }),
  ];
}

function runCells(run: Run): Cell[] {
  const { mean, p50, p95, p99, max } = run.statistics;
  return [
    ...[run.quorum, run.repeat, ...[mean, p50, p95, p99, max].map((value) => value.toFixed(4))],
    ...[run.throughputPerSecond.toFixed(1), run.success, run.failures],
    ...[run.acknowledgementsMean.toFixed(4), String(run.equal)],
  ];
}
