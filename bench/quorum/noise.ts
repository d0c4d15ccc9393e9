/** Tells a difference from noise, with 95% confidence intervals over the means of the runs. */
import { mean, sampleVariance, sum } from "simple-statistics";
import { studentT } from "../runner/student.ts";

const CONFIDENCE = 0.95;

/** The true value is probably within `margin` of `value`. A single run has an infinite margin. */
export interface Estimate {
  readonly value: number;
  readonly margin: number;
}

export function estimateMean(values: readonly number[]): Estimate {
  return { value: mean([...values]), margin: marginOf([values]) };
}

/** How much higher the mean of `to` is than that of `from`. */
export function estimateChange(from: readonly number[], to: readonly number[]): Estimate {
  return { value: mean([...to]) - mean([...from]), margin: marginOf([from, to]) };
}

/** Whether the true value is above or below `limit`, or the noise leaves that open. */
export function sideOf({ value, margin }: Estimate, limit = 0): "above" | "below" | "open" {
  if (Math.abs(value - limit) <= margin) return "open";
  return value > limit ? "above" : "below";
}

/** Welch's interval for a sum or difference of means. For one mean, it is Student's. */
function marginOf(groups: readonly (readonly number[])[]): number {
  if (groups.some(({ length }) => length < 2)) return Number.POSITIVE_INFINITY;
  const parts = groups.map((values) => ({
    variance: sampleVariance([...values]) / values.length,
    freedom: values.length - 1,
  }));
  const variance = sum(parts.map((part) => part.variance));
  if (variance === 0) return 0;
  const freedom = variance ** 2 / sum(parts.map((part) => part.variance ** 2 / part.freedom));
  // Rounding down errs toward "inconclusive". The addend undoes a floating-point error.
  return studentT(CONFIDENCE, Math.floor(freedom + 1e-9)) * Math.sqrt(variance);
}
