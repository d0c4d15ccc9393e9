/**
 * Estimates the ratio of two builds from paired measurements. Both halves of a pair run at nearly
 * the same time, so other load on the machine affects both. The estimate is the mean of the log
 * ratios, with a Student's t interval.
 */
import { mean, sampleStandardDeviation } from "simple-statistics";
import { studentT } from "../runner/student.ts";

/** `undecided` means that more pairs are needed. */
export type Verdict = "faster" | "slower" | "equal" | "undecided";

export interface RatioEstimate {
  readonly pairs: number;
  /** The geometric mean of the pairs' ratios, current / other. */
  readonly ratio: number;
  /** The 95% confidence interval. */
  readonly low: number;
  readonly high: number;
  readonly verdict: Verdict;
  /** Set if the interval excludes 1. */
  readonly leaning: "faster" | "slower" | undefined;
  /** How many more pairs like these would give a verdict; 0 if there is one. */
  readonly morePairs: number;
}

export interface JudgeOptions {
  /** True for throughput; false for latency and CPU time. */
  readonly moreIsFaster: boolean;
  /** How many ratios are judged in this run. */
  readonly together: number;
}

/** Ratios between 1/1.03 and 1.03 count as equal. */
export const EQUAL_WITHIN = 0.03;
const CONFIDENCE = 0.95;
const PAIRS_MAX = 1_000;

/** Needs at least one ratio, and all must be positive. */
export function judgeRatios(ratios: readonly number[], options: JudgeOptions): RatioEstimate {
  const logs = ratios.map(Math.log);
  const middle = mean(logs);
  const spread = logs.length < 2 ? Number.POSITIVE_INFINITY : sampleStandardDeviation(logs);
  const half = halfWidth(spread, logs.length, CONFIDENCE);
  const verdict = judge({ middle, spread, pairs: logs.length }, options);
  return {
    pairs: logs.length,
    ratio: Math.exp(middle),
    low: Math.exp(middle - half),
    high: Math.exp(middle + half),
    verdict,
    leaning: Math.abs(middle) > half ? sideOf(middle, options) : undefined,
    morePairs:
      verdict === "undecided" ? pairsToDecide({ middle, spread }, options) - logs.length : 0,
  };
}

interface LogRatios {
  readonly middle: number;
  readonly spread: number;
  readonly pairs: number;
}

/**
 * The builds are equal if the 95% interval lies within ±3%. They differ if 1 lies outside an
 * interval that is widened for the number of comparisons (Bonferroni correction); otherwise, about
 * half of all runs with twelve comparisons would report a false difference. The ratio must also be
 * beyond 3%, because two starts of one build can differ by that much in all their pairs.
 */
function judge({ middle, spread, pairs }: LogRatios, options: JudgeOptions): Verdict {
  const half = halfWidth(spread, pairs, CONFIDENCE);
  const margin = Math.log(1 + EQUAL_WITHIN);
  if (Math.abs(middle) + half <= margin) return "equal";
  const strict = halfWidth(spread, pairs, 1 - (1 - CONFIDENCE) / options.together);
  return Math.abs(middle) > Math.max(strict, margin) ? sideOf(middle, options) : "undecided";
}

function sideOf(middle: number, { moreIsFaster }: JudgeOptions): "faster" | "slower" {
  return middle > 0 === moreIsFaster ? "faster" : "slower";
}

function halfWidth(spread: number, pairs: number, confidence: number): number {
  return spread === 0 ? 0 : (studentT(confidence, pairs - 1) * spread) / Math.sqrt(pairs);
}

/** The fewest pairs that give a verdict with this mean and spread; Infinity above 1,000. */
function pairsToDecide(seen: Omit<LogRatios, "pairs">, options: JudgeOptions): number {
  if (!Number.isFinite(seen.spread)) return 2;
  const decides = (pairs: number) => judge({ ...seen, pairs }, options) !== "undecided";
  let enough = 2;
  while (!decides(enough)) {
    enough *= 2;
    if (enough > PAIRS_MAX) return Number.POSITIVE_INFINITY;
  }
  let tooFew = enough / 2;
  while (enough - tooFew > 1) {
    const between = Math.floor((enough + tooFew) / 2);
    if (decides(between)) enough = between;
    else tooFew = between;
  }
  return enough;
}
