/** Lays out the latency of recent writes: a dot for each write and a line at each run's median. */
import { duration } from "../../../../base/words.ts";
import { quantile, type Run, SAMPLES_MAX, type Sample, toRuns } from "./samples.ts";

const HEIGHT = 200;
const LEFT = 52;
const RIGHT = 8;
const TOP = 26;
const BOTTOM = 8;
/** The x-axis spans at least this many writes, so that the first few do not fill the chart. */
const ROOM_MIN = 60;
/** A run narrower than this many pixels gets no label. */
const LABEL_WIDTH_MIN = 26;

/** Returns the marks of a chart that is `width` CSS pixels wide. */
export function latencyChart(samples: readonly Sample[], width: number) {
  const runs = toRuns(samples);
  const times = samples.map(({ ms }) => ms);
  const topMs = niceMax(quantile(times, 0.98) * 1.15);
  const room = Math.min(SAMPLES_MAX, Math.max(ROOM_MIN, samples.length));
  const x = (index: number) => round(LEFT + (index / room) * (width - LEFT - RIGHT));
  const y = (ms: number) =>
    round(HEIGHT - BOTTOM - Math.min(1, ms / topMs) * (HEIGHT - TOP - BOTTOM));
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

function axisLabel(ms: number): string {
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

/** Rounds up to 1, 2 or 5 times a power of ten. */
export function niceMax(ms: number): number {
  if (ms <= 0) return 1;
  const power = 10 ** Math.floor(Math.log10(ms));
  const step = [1, 2, 5, 10].find((each) => each * power >= ms) ?? 10;
  return step * power;
}

function round(number: number): number {
  return Math.round(number * 10) / 10;
}
