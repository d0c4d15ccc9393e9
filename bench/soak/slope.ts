/** The trend of a node's memory during a soak test. */
import { linearRegression, mean } from "simple-statistics";

export interface MemorySample {
  /** The number of writes so far. */
  readonly writes: number;
  /** Resident bytes of each node, the leader first. */
  readonly nodes: readonly number[];
}

/** A heap grows in steps, so a shorter run cannot show a trend. */
const WRITES_MIN = 2_000_000;

/**
 * Fits a line to the second half of the run, and returns its growth per 10,000,000 writes as a
 * percentage of the mean. Returns NaN if the run is too short.
 */
export function slopeOf(samples: readonly MemorySample[], node: number): number {
  const last = samples.at(-1)?.writes ?? 0;
  if (last < WRITES_MIN) return Number.NaN;
  const half = samples.filter(({ writes }) => writes >= last / 2);
  const points = half.map(({ writes, nodes }) => [writes, nodes[node] ?? Number.NaN]);
  return (100 * linearRegression(points).m * 1e7) / mean(points.map(([, bytes = 0]) => bytes));
}
