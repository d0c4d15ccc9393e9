/** Lays out the latency of recent writes: a dot for each write and a line at each run's median. */

import { quantile } from "#base/numbers/order-statistic.ts";
import { maxOf } from "#base/structures/arrays.ts";
import { duration } from "#base/text/words.ts";
import { axisTop, tenth } from "../../parts/scale.ts";

export interface Sample {
  /** The write quorum, in followers. */
  readonly required: number;
  /** The simulated delay, such as `0.1ms–1ms`. */
  readonly network: string;
  /** The mean latency that this delay alone causes. Undefined without enough followers. */
  readonly theoryMs: number | undefined;
  /** The time from request to response at the leader. For several writes, it is their mean. */
  readonly ms: number;
  /** The number of writes that the sample represents. */
  readonly writes: number;
}

/** Consecutive samples with the same settings. */
interface Run extends Pick<Sample, "required" | "network" | "theoryMs"> {
  /** The index of the run's first sample. */
  readonly from: number;
  readonly ms: number[];
  writes: number;
  /** The total latency of the run's writes. One sample may represent many writes. */
  totalMs: number;
}

export const SAMPLES_MAX = 240;

/** Drops at most one sample, so that the chart keeps the length of a long sweep. */
export function addSample(samples: readonly Sample[], sample: Sample): readonly Sample[] {
  return [...samples, sample].slice(-Math.max(SAMPLES_MAX, samples.length));
}

export function toRuns(samples: readonly Sample[]): Run[] {
  const runs: Run[] = [];
  for (const [index, { required, network, theoryMs, ms, writes }] of samples.entries()) {
    const last = runs.at(-1);
    if (last?.required === required && last.network === network && last.theoryMs === theoryMs) {
      last.ms.push(ms);
      last.writes += writes;
      last.totalMs += ms * writes;
    } else {
      runs.push({
        required,
        network,
        theoryMs,
        from: index,
        ms: [ms],
        writes,
        totalMs: ms * writes,
      });
    }
  }
  return runs;
}

const HEIGHT = 200;
const LEFT = 52;
const RIGHT = 8;
const TOP = 26;
const BOTTOM = 8;
/** The x-axis spans at least this many writes, so that the first few do not fill the chart. */
const ROOM_MIN = 60;
/** A run narrower than this many pixels gets no label. */
const LABEL_WIDTH_MIN = 26;
/** A time above this multiple of the 95th percentile is drawn at the top edge. */
const OUTLIER_FACTOR = 1.25;

/** Returns the shapes of a chart that is `width` CSS pixels wide. */
export function latencyChart(samples: readonly Sample[], width: number) {
  const runs = toRuns(samples);
  const topMs = topMsOf(samples.map(({ ms }) => ms));
  const room = Math.max(ROOM_MIN, samples.length);
  const x = (index: number) => tenth(LEFT + (index / room) * (width - LEFT - RIGHT));
  const y = (ms: number) =>
    tenth(HEIGHT - BOTTOM - Math.min(1, ms / topMs) * (HEIGHT - TOP - BOTTOM));
  return {
    height: HEIGHT,
    left: LEFT,
    right: width - RIGHT,
    top: TOP,
    description: describe(runs),
    grid: [0, topMs / 2, topMs].map((ms) => ({ y: y(ms), label: ms === 0 ? "0" : axisLabel(ms) })),
    runs: runs.map(({ from, ms, required }) => {
      const [start, end] = [x(from), x(from + ms.length)];
      return {
        start,
        end,
        median: y(quantile(ms, 0.5)),
        hue: `quorum-${Math.min(required, 6)}`,
        label: end - start >= LABEL_WIDTH_MIN ? `k=${required}` : undefined,
        // One path draws all dots, because a zero-length line with round caps is a dot.
        dots: ms.map((each, index) => `M${x(from + index + 0.5)} ${y(each)}h0`).join(""),
      };
    }),
  };
}

/** The top of the y-axis: a round number just above all times except outliers. */
function topMsOf(times: readonly number[]): number {
  const highestMs = Math.min(maxOf(times, 0), quantile(times, 0.95) * OUTLIER_FACTOR);
  // The middle of the axis has a label too, so half of a step must be round.
  const stepMs = 2 * axisTop(highestMs / 20);
  return Math.max(1, Math.ceil(highestMs / stepMs)) * stepMs;
}

export function axisLabel(ms: number): string {
  return ms < 1_000
    ? `${Number(ms.toPrecision(2))} ms`
    : `${Number((ms / 1_000).toPrecision(2))} s`;
}

function describe(runs: readonly Run[]): string {
  if (runs.length === 0) return "Latency of recent writes: none yet.";
  const parts = runs.map(({ required, ms }) => {
    return `quorum ${required}: median ${duration(quantile(ms, 0.5))}`;
  });
  return `Latency of recent writes. ${parts.join("; ")}.`;
}
