/** Latency samples of recent writes, grouped into runs with the same settings. */

/** The settings that were in effect during a write. */
export interface Conditions {
  /** The write quorum, in followers. */
  readonly required: number;
  /** The simulated delay, such as `0.1ms–1ms`. */
  readonly network: string;
}

export interface Sample extends Conditions {
  /** The time from request to response at the leader. For several writes, it is their mean. */
  readonly ms: number;
  /** The number of writes that the sample represents. */
  readonly writes: number;
}

/** Consecutive samples with the same settings. */
export interface Run extends Conditions {
  /** The index of the run's first sample. */
  readonly from: number;
  readonly ms: readonly number[];
  /** The number of writes that the samples represent. */
  readonly writes: number;
}

/** How many samples are kept. */
export const SAMPLES_MAX = 240;

/** Appends a sample, and drops the oldest if there are too many. */
export function addSample(samples: readonly Sample[], sample: Sample): readonly Sample[] {
  return [...samples, sample].slice(-SAMPLES_MAX);
}

/** Splits the samples wherever the settings change. */
export function toRuns(samples: readonly Sample[]): Run[] {
  const runs: (Conditions & { from: number; ms: number[]; writes: number })[] = [];
  for (const [index, { required, network, ms, writes }] of samples.entries()) {
    const last = runs.at(-1);
    if (last?.required === required && last.network === network) {
      last.ms.push(ms);
      last.writes += writes;
    } else {
      runs.push({ required, network, from: index, ms: [ms], writes });
    }
  }
  return runs;
}

/** Returns the quantile for `share` (0 to 1), or 0 if there are no numbers. */
export function quantile(numbers: readonly number[], share: number): number {
  const sorted = numbers.toSorted((one, other) => one - other);
  const index = Math.min(sorted.length - 1, Math.floor(share * sorted.length));
  return sorted[Math.max(0, index)] ?? 0;
}
