/**
 * The paragraph under the latency plot. Each sentence is chosen from the measurements, so it never
 * describes a trend that the run does not show.
 */
import { sum } from "simple-statistics";
import { count, plural } from "../runner/words.ts";
import { describeFailures, millisecondRange, milliseconds, nameQuorums } from "./format.ts";
import { FEW_CLIENTS } from "./plan.ts";
import { measuredRows, type QuorumRow, quorumRows, type Results, type Setting } from "./results.ts";

/** A mean within this fraction of theory counts as agreeing with it. */
const CLOSE = 0.1;
/** Fewer clients must shrink the gap to this fraction before it is attributed to queueing. */
const QUEUEING = 0.8;

/** What was measured, what theory predicts, why the two differ, and which writes failed. */
export function explainLatency(results: Results): string {
  const rows = measuredRows(results, "quorum");
  const [first, last] = [rows[0], rows.at(-1)];
  if (first === undefined || last === undefined) {
    return failures(results) || "The benchmark stopped before it had a latency to plot.";
  }
  const { setting } = results;
  const sentences = [
    trend(rows, first, last),
    noise(rows),
    theory(setting, first, last),
    gap(rows, results),
    failures(results),
    additionalFailures(results),
  ];
  return sentences.filter(Boolean).join(" ");
}

function trend(rows: readonly QuorumRow[], first: QuorumRow, last: QuorumRow): string {
  const at = (row: QuorumRow) => `${milliseconds(row.meanMs)} at quorum ${row.quorum}`;
  if (first === last) return `Mean write latency was ${at(first)}.`;
  if (last.meanMs <= first.meanMs || milliseconds(last.meanMs) === milliseconds(first.meanMs)) {
    return `Mean write latency did not rise overall: it was ${at(first)} and ${at(last)}.`;
  }
  const dips = stepsOf(rows).flatMap(({ from, to }) => (to.meanMs <= from.meanMs ? [to] : []));
  const exception = dips.length === 0 ? "" : `, but did not rise at ${nameQuorums(dips)}`;
  return `Mean write latency rose from ${at(first)} to ${at(last)}${exception}.`;
}

function theory(setting: Setting, first: QuorumRow, last: QuorumRow): string {
  const { followers, minDelayMs, maxDelayMs } = setting;
  if (maxDelayMs === 0) return "There was no simulated delay, so theory predicts 0 ms.";
  const asynchronous =
    first.quorum === 0 ? "At quorum 0 the leader waits for no follower, so theory is 0 ms. " : "";
  if (last.quorum === 0) return asynchronous.trim();
  if (minDelayMs === maxDelayMs) {
    return (
      `${asynchronous}Every follower had the same delay, so theory predicts ` +
      `${milliseconds(maxDelayMs)} however many of them must confirm a write.`
    );
  }
  const mechanism =
    followers === 1
      ? "With one follower, a write at quorum 1 waits for that follower's random delay."
      : `The leader sends each write to its ${followers} followers at once and replies when the ` +
        "fastest k have confirmed it, so a larger quorum k waits for a slower follower.";
  const stepMs = (maxDelayMs - minDelayMs) / (followers + 1);
  const step =
    first === last || followers === 1
      ? ""
      : `${milliseconds(stepMs)} more for each additional follower, reaching `;
  return (
    `${asynchronous}${mechanism} For delays of ${minDelayMs}–${maxDelayMs} ms, theory predicts ` +
    `${step}${milliseconds(last.theoryMs)} at quorum ${last.quorum}.`
  );
}

function gap(rows: readonly QuorumRow[], results: Results): string {
  const work = "processing, I/O and queueing";
  if (rows.every((row) => row.theoryMs === 0)) return `All of the measured time is ${work}.`;
  if (rows.every((row) => Math.abs(gapMs(row)) <= CLOSE * row.theoryMs)) {
    return `The measurement is within ${100 * CLOSE}% of theory.`;
  }
  const below = rows.filter((row) => gapMs(row) < 0);
  if (below.length > 0) {
    const cause = below.some((row) => row.failures > 0)
      ? "writes that time out are the slowest ones, and only acknowledged writes are counted"
      : "a small sample can draw short delays by chance, so try more --writes";
    const above = rows.filter((row) => gapMs(row) >= 0);
    const rest =
      above.length === 0 ? "" : ` Elsewhere it is ${millisecondRange(above.map(gapMs))} above.`;
    return `The mean is below theory at ${nameQuorums(below)}: ${cause}.${rest}`;
  }
  const dominates = rows.every((row) => gapMs(row) > row.theoryMs);
  return (
    `The measurement is ${millisecondRange(rows.map(gapMs))} above theory, which counts only the ` +
    `simulated delay and leaves out ${work}.` +
    (dominates ? " In this run that overhead outweighs the delay itself." : "") +
    queueing(rows, results)
  );
}

/** Mentions the runs with few clients only if they show that the load widens the gap. */
function queueing(rows: readonly QuorumRow[], results: Results): string {
  const { clients } = results.setting;
  const few = measuredRows(results, "few-clients");
  const shrinks = rows.every((row) => {
    const other = few.find(({ quorum }) => quorum === row.quorum);
    return other !== undefined && gapMs(other) > 0 && gapMs(other) <= QUEUEING * gapMs(row);
  });
  if (clients <= FEW_CLIENTS || !shrinks) return "";
  return (
    ` With ${FEW_CLIENTS} clients instead of ${count(clients)} the gap is ` +
    `${millisecondRange(few.map(gapMs))}, so part of it is queueing.`
  );
}

/** Where theory rises and the measurement does not, says whether noise accounts for it. */
function noise(rows: readonly QuorumRow[]): string {
  const dips = stepsOf(rows).filter(
    ({ from, to }) => to.theoryMs > from.theoryMs && to.meanMs <= from.meanMs,
  );
  if (dips.length === 0) return "";
  if (dips.some(({ from, to }) => Math.min(from.repeats, to.repeats) < 2)) {
    return "A single run per quorum cannot tell a dip from noise; try more --repeats.";
  }
  const overlap = dips.every(
    ({ from, to }) => from.meanMs - to.meanMs <= from.meanSpreadMs + to.meanSpreadMs,
  );
  return overlap
    ? "Any dip is within the variation between runs."
    : "A dip is larger than the variation between runs, so the machine may have been busy.";
}

function failures(results: Results): string {
  const rows = quorumRows(results, "quorum");
  const failed = sum(rows.map((row) => row.failures));
  if (failed === 0) return "";
  const writes = failed + sum(rows.map((row) => row.success));
  const kinds = describeFailures(results.runs.filter((run) => run.series === "quorum"));
  const empty = rows.filter((row) => row.success === 0);
  return (
    `${count(failed)} of ${plural(writes, "write")} failed (${kinds}); ` +
    "failed writes are not included in the means." +
    (empty.length === 0 ? "" : ` No write was acknowledged at ${nameQuorums(empty)}.`)
  );
}

function additionalFailures({ runs }: Results): string {
  const kinds = describeFailures(runs.filter((run) => run.series !== "quorum"));
  return kinds && `Writes failed in the additional runs in series.csv (${kinds}).`;
}

function gapMs(row: QuorumRow): number {
  return row.meanMs - row.theoryMs;
}

function stepsOf(rows: readonly QuorumRow[]): { from: QuorumRow; to: QuorumRow }[] {
  return rows.flatMap((to, index) => {
    const from = rows[index - 1];
    return from === undefined ? [] : [{ from, to }];
  });
}
