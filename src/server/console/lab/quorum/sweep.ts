/**
 * The order in which "Try every quorum" measures the quorums, and what its results show.
 *
 * A new cluster gets faster while its code is being compiled, by more than a higher quorum costs at
 * a short delay. If the quorums were measured one after the other, latency could seem to fall as
 * the quorum rises. They therefore take turns, in rounds.
 */
import type { Note } from "../../net/requests.ts";
import { type Sample, toRuns } from "./latency-chart.ts";

/** The measured rounds. The number is even, so that as many go up as down. */
export const ROUNDS = 8;
export const WRITES_PER_TURN = 5;
/** The round before the first. It is not measured, because the first writes are far slower. */
export const WARM_UP = 0;

export interface Turn {
  readonly round: number;
  readonly quorum: number;
}

/** The rounds go up and down alternately, so a steady drift adds the same to each quorum's mean. */
export function turnsOf(followers: number): Turn[] {
  const up = Array.from({ length: followers }, (_, index) => index + 1);
  const rounds = Array.from({ length: ROUNDS + 1 }, (_, round) => round);
  return rounds.flatMap((round) =>
    (round % 2 === 0 ? up : up.toReversed()).map((quorum) => ({ round, quorum })),
  );
}

export function progressNote(round: number): Note {
  const title = round === WARM_UP ? "Warming up." : `Round ${round} of ${ROUNDS}.`;
  return { tone: "busy", title, sentence: "The quorums take turns." };
}

/** A rise within this many standard errors may be chance, at a confidence of about 95%. */
const STANDARD_ERRORS = 2;

/** The range of the widest delay that the page offers, 10–100 ms. */
const WIDE_RANGE_MS = 90;

function adviceFor(rangeMs: number): string {
  return rangeMs < WIDE_RANGE_MS
    ? "Choose a wider range of delays, such as 10–100 ms, and try again."
    : "The delays are random, so compare the means with the Theory column, or try again.";
}

interface Estimate {
  readonly meanMs: number;
  /** The standard error of the mean. */
  readonly errorMs: number;
}

/**
 * Says whether the higher quorums were clearly slower. Takes them in rising order. `rangeMs` is the
 * difference between the longest and the shortest simulated delay.
 */
export function verdictOn(samples: readonly Sample[], rangeMs: number): Note | undefined {
  const [lowest, ...others] = toRuns(samples).map(({ ms }) => estimateMean(ms));
  const highest = others.at(-1);
  if (lowest === undefined || highest === undefined) return undefined;
  if (others.every((mean, index) => isClearlySlower(mean, others[index - 1] ?? lowest))) {
    const sentence = "Each quorum was slower than the one below it, by more than the noise.";
    return { tone: "ok", title: "Latency rises with the quorum.", sentence };
  }
  if (isClearlySlower(highest, lowest)) {
    const sentence =
      "The highest quorum was slower than the lowest, but noise hides some of the steps between " +
      `them. ${adviceFor(rangeMs)}`;
    return { tone: "ok", title: "Latency rises overall.", sentence };
  }
  const sentence = `Noise hides the difference between the quorums. ${adviceFor(rangeMs)}`;
  return { tone: "uncertain", title: "Inconclusive.", sentence };
}

function isClearlySlower(one: Estimate, other: Estimate): boolean {
  return one.meanMs - other.meanMs > STANDARD_ERRORS * Math.hypot(one.errorMs, other.errorMs);
}

function estimateMean(times: readonly number[]): Estimate {
  const meanMs = times.reduce((sum, ms) => sum + ms, 0) / times.length;
  const squares = times.reduce((sum, ms) => sum + (ms - meanMs) ** 2, 0);
  return { meanMs, errorMs: Math.sqrt(squares / (times.length - 1) / times.length) };
}
