/** The tables of the report, as data that both the terminal output and the summary page render. */
import type { Rows } from "../runner/tables.ts";
import { count, plural } from "../runner/words.ts";
import { consistencyRows } from "./consistency.ts";
import { type QuorumRow, quorumRows, type Results, type Series } from "./results.ts";
import { binStaleReads, staleHorizonMs, staleQuorums } from "./stale-share.ts";
import { staleShare } from "./theory.ts";

export interface Table {
  readonly head: readonly string[];
  readonly rows: Rows;
}

/** How many differing keys of each kind are listed by name. */
const NAMED_MAX = 5;
const STALE_COLUMNS = 5;

/** Latency in milliseconds, throughput and failures of one series, by quorum. */
export function latencyTable(results: Results, series: Series): Table {
  const ms = (value: number) => (Number.isNaN(value) ? "–" : value.toFixed(3));
  const theoryMs = (row: QuorumRow) => (series === "no-delay" ? 0 : row.theoryMs);
  return {
    head: ["quorum", "mean", "± SD", "theory", "p50", "p95", "p99", "max", "writes/s", "failed"],
    rows: quorumRows(results, series).map((row) => [
      row.quorum,
      ms(row.meanMs),
      row.repeats > 1 && row.success > 0 ? ms(row.meanSpreadMs) : "–",
      ...[theoryMs(row), row.pooled.p50, row.pooled.p95, row.pooled.p99, row.pooled.max].map(ms),
      count(row.throughputPerSecond),
      count(row.failures),
    ]),
  };
}

/** By quorum, after how many runs all followers matched the leader. */
export function consistencyTable(results: Results): Table {
  const rows = results.setting.followers === 0 ? [] : consistencyRows(results);
  return {
    head: ["quorum", "match right after writes", "max difference", "match after catch-up"],
    rows: rows.map(({ quorum, runs, lags, matchedImmediately, matchedEventually }) => {
      const keys = Math.max(0, ...lags.map((lag) => lag.keys));
      return [
        quorum,
        lags.length === 0 ? "not read" : `${matchedImmediately} of ${plural(lags.length, "run")}`,
        lags.length === 0 ? "–" : plural(keys, "key"),
        `${matchedEventually} of ${plural(runs, "run")}`,
      ];
    }),
  };
}

/** The final check: how many keys of each follower differ from the leader's. */
export function differenceTable({ consistency }: Results): Table {
  return {
    head: ["follower", "missing keys", "extra keys", "stale keys"],
    rows: (consistency?.followers ?? []).map(({ follower, differences }) => [
      follower,
      ...[differences.missing, differences.extra, differences.stale].map((keys) => keys.length),
    ]),
  };
}

/** Names the first keys that differ, one line per follower and kind of difference. */
export function differenceLines({ consistency }: Results): string[] {
  return (consistency?.followers ?? []).flatMap(({ follower, differences }) => {
    const kinds = { ...differences, stale: differences.stale.map(({ key }) => key) };
    return Object.entries(kinds).flatMap(([kind, keys]) => {
      const more = keys.length > NAMED_MAX ? ` and ${count(keys.length - NAMED_MAX)} more` : "";
      const names = keys.slice(0, NAMED_MAX).join(", ");
      return keys.length === 0 ? [] : [`${follower} ${kind}: ${names}${more}`];
    });
  });
}

/** The measured and predicted share of stale reads, by time since the acknowledgement. */
export function staleTable({ setting, staleReads }: Results): Table {
  const widthMs = staleHorizonMs(setting) / STALE_COLUMNS;
  const columns = Array.from({ length: STALE_COLUMNS }, (_, index) => index);
  const edge = (index: number) => Number((index * widthMs).toPrecision(3));
  const percent = (share: number) => `${(100 * share).toFixed(1)}%`;
  return {
    head: ["quorum", "reads", ...columns.map((index) => `${edge(index)}–${edge(index + 1)} ms`)],
    rows: staleQuorums(staleReads).map((quorum) => {
      const reads = staleReads.filter((read) => read.quorum === quorum);
      const bins = binStaleReads(reads, { widthMs, count: STALE_COLUMNS });
      const cells = columns.map((index) => {
        const bin = bins.find(({ fromMs }) => Math.round(fromMs / widthMs) === index);
        if (bin === undefined) return "–";
        return `${percent(bin.share)} (${percent(staleShare(setting, quorum, bin.sinceMs))})`;
      });
      return [quorum, count(reads.length), ...cells];
    }),
  };
}
