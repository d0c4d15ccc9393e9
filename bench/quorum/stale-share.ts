/** The share of stale reads by time since the acknowledgement, with confidence intervals. */
import type { StaleRead } from "./results.ts";

export interface StaleBin {
  readonly fromMs: number;
  readonly toMs: number;
  /** Mean time of the reads in this bin. */
  readonly sinceMs: number;
  readonly reads: number;
  readonly stale: number;
  /** Between 0 and 1. */
  readonly share: number;
  /** The 95% Wilson score interval, which remains valid for shares near 0. */
  readonly low: number;
  readonly high: number;
}

const Z_95 = 1.96;

/** Number of time bins in the plot and in `stale.csv`. */
export const STALE_BINS = 15;

/** The longest wait before a read; by then every follower should have the write. */
export function staleHorizonMs(setting: { maxDelayMs: number }): number {
  return 1.5 * (setting.maxDelayMs > 0 ? setting.maxDelayMs : 1);
}

/** Equal-width bins starting at 0. Omits empty bins, and reads later than the last bin. */
export function binStaleReads(
  reads: readonly StaleRead[],
  bins: { widthMs: number; count: number },
): StaleBin[] {
  const all: StaleBin[] = [];
  for (let place = 0; place < bins.count; place++) {
    const fromMs = place * bins.widthMs;
    const toMs = fromMs + bins.widthMs;
    const own = reads.filter((read) => read.sinceMs >= fromMs && read.sinceMs < toMs);
    if (own.length === 0) continue;
    const stale = own.filter((read) => read.stale).length;
    const sinceMs = own.reduce((sum, read) => sum + read.sinceMs, 0) / own.length;
    const share = stale / own.length;
    const interval = wilson(share, own.length);
    all.push({ fromMs, toMs, sinceMs, reads: own.length, stale, share, ...interval });
  }
  return all;
}

/** The Wilson score interval: all true shares within z standard errors of the observed one. */
function wilson(share: number, reads: number): { low: number; high: number } {
  const z2 = Z_95 * Z_95;
  const middle = share + z2 / (2 * reads);
  const half = Z_95 * Math.sqrt((share * (1 - share)) / reads + z2 / (4 * reads * reads));
  const scale = 1 + z2 / reads;
  return { low: Math.max(0, (middle - half) / scale), high: Math.min(1, (middle + half) / scale) };
}

/** The quorums at which reads were sampled, in ascending order. */
export function staleQuorums(reads: readonly StaleRead[]): number[] {
  return [...new Set(reads.map((read) => read.quorum))].sort((one, other) => one - other);
}
