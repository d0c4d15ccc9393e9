/**
 * The paragraph under the latency plot. Each sentence is chosen from the measurements. It claims a
 * difference only if that exceeds the noise between runs, and otherwise calls it inconclusive.
 */
import { sum } from "simple-statistics";
import { count, plural } from "../runner/words.ts";
import { describeFailures, LIST, millisecondRange, milliseconds, nameQuorums } from "./format.ts";
import { type Estimate, estimateChange, estimateMean, sideOf } from "./noise.ts";
import { LONG_DELAY_REPEATS_MAX } from "./plan.ts";
import { measuredRows, type QuorumRow, quorumRows, type Results, type Setting } from "./results.ts";

/** A mean within this fraction of theory counts as agreeing with it. */
const CLOSE = 0.1;
/** With more noise than this fraction of theory, even a wrong theory could seem to fit. */
const NOISE_MAX = 1 / 3;
/** From this delay on, a longer one would hardly make the effect of the quorum clearer. */
const CLEAR_DELAY_MS = 50;
const WORK = "processing, I/O and queueing";

/**
 * What was measured, what theory predicts, why the two differ, and which writes failed.
 * `isLong` marks the long-delay series, which has a fixed number of writes and few rounds.
 */
export function explainLatency(results: Results, isLong = false): string {
  const rows = measuredRows(results, "quorum");
  const [first, last] = [rows[0], rows.at(-1)];
  if (first === undefined || last === undefined) {
    return failures(results) || "The benchmark stopped before it had a latency to plot.";
  }
  const { setting } = results;
  const findings = [
    trend(first, last),
    steps(rows, first, last),
    theory(setting, first, last),
    gap(rows, isLong),
  ].filter(Boolean);
  const isOpen = findings.some((sentence) => sentence.includes("inconclusive"));
  const remedy = isOpen && advice(rows, setting, isLong);
  const rest = [remedy, failures(results), additionalFailures(results)];
  return [...findings, ...rest].filter(Boolean).join(" ");
}

function trend(first: QuorumRow, last: QuorumRow): string {
  const at = (row: QuorumRow) => `${milliseconds(row.meanMs)} at quorum ${row.quorum}`;
  if (first === last) return `Mean write latency was ${at(first)}.`;
  const change = changeOf(first, last);
  const side = sideOf(change);
  const size = milliseconds(Math.abs(change.value));
  const noise = `± ${milliseconds(change.margin)}`;
  if (side !== "open") {
    const moved = side === "above" ? "rose" : "fell";
    return `Mean write latency ${moved} from ${at(first)} to ${at(last)}, by ${size} ${noise}.`;
  }
  const why = Number.isFinite(change.margin)
    ? `the difference of ${size} is within the noise of ${noise}`
    : "a single run does not show how large the noise is";
  return `Mean write latency was ${at(first)} and ${at(last)}. This is inconclusive: ${why}.`;
}

/** The changes between neighboring quorums, which are smaller than the overall one. */
function steps(rows: readonly QuorumRow[], first: QuorumRow, last: QuorumRow): string {
  if (rows.length < 3) return "";
  const all = rows.slice(1).map((to, index) => {
    const from = rows[index] ?? first;
    return { name: `${from.quorum} to ${to.quorum}`, side: sideOf(changeOf(from, to)) };
  });
  if (all.every(({ side }) => side === "above")) return "It rose with every step of the quorum.";
  if (all.every(({ side }) => side === "open")) {
    const isClear = sideOf(changeOf(first, last)) !== "open";
    return isClear ? "Each single step of the quorum is within the noise, and inconclusive." : "";
  }
  const words = {
    above: "Latency rose",
    below: "Latency fell",
    open: "The change is within the noise, and inconclusive,",
  };
  const sentences = [...Map.groupBy(all, ({ side }) => side)].map(
    ([side, own]) => `${words[side]} from quorum ${LIST.format(own.map(({ name }) => name))}.`,
  );
  return sentences.join(" ");
}

/** What to change so that the next run decides what this one left open. */
function advice(rows: readonly QuorumRow[], setting: Setting, isLong: boolean): string {
  const { seconds, repeats, minDelayMs, maxDelayMs } = setting;
  if (isLong && rows.every((row) => row.repeats >= LONG_DELAY_REPEATS_MAX)) {
    const delay = `--min-delay 0ms --max-delay ${Math.max(maxDelayMs, CLEAR_DELAY_MS)}ms`;
    return `For a clearer result, measure more writes with ${delay} --writes 1000 --clients 50.`;
  }
  const isSingle = rows.some(({ meansMs }) => meansMs.length < 2);
  const longer = Number.isFinite(seconds)
    ? `--seconds ${Math.min(3 * seconds, 3_600)}`
    : `--repeats ${isSingle ? Math.max(5, repeats) : Math.min(3 * repeats, 1_000)}`;
  const isShort = minDelayMs < maxDelayMs && maxDelayMs < CLEAR_DELAY_MS;
  const flag = isLong ? "--long-delay" : "--max-delay";
  const delay = isShort ? `, or make the effect larger with ${flag} ${CLEAR_DELAY_MS}ms` : "";
  return `For a clearer result, close other programs and measure longer with ${longer}${delay}.`;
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

function gap(rows: readonly QuorumRow[], isLong: boolean): string {
  if (rows.every((row) => row.theoryMs === 0)) return `All of the measured time is ${WORK}.`;
  const isClose = (row: QuorumRow) => {
    const { value, margin } = gapOf(row);
    return Math.abs(value) + margin <= CLOSE * row.theoryMs;
  };
  if (rows.every(isClose)) return `The measurement is within ${100 * CLOSE}% of theory.`;
  const { above = [], below = [], open = [] } = Object.groupBy(rows, (row) => sideOf(gapOf(row)));
  const where = (some: readonly QuorumRow[]) =>
    some.length === rows.length ? "" : ` at ${nameQuorums(some)}`;
  const size = (some: readonly QuorumRow[]) =>
    millisecondRange(some.map((row) => Math.abs(gapOf(row).value)));
  const cause = below.some((row) => row.failures > 0)
    ? "writes that time out are the slowest ones, and only acknowledged writes are counted"
    : `a small sample can draw short delays by chance${isLong ? "" : ", so try more --writes"}`;
  const agrees = open.every((row) => gapOf(row).margin <= NOISE_MAX * row.theoryMs);
  const sentences = [
    above.length > 0 &&
      `The measurement${where(above)} is ${size(above)} above theory, which counts only the ` +
        `simulated delay and leaves out ${WORK}.`,
    rows.every((row) => sideOf(gapOf(row), row.theoryMs) === "above") &&
      "In this run that overhead outweighs the delay itself.",
    below.length > 0 && `The mean${where(below)} is ${size(below)} below theory: ${cause}.`,
    open.length > 0 &&
      `The difference from theory${where(open)} is ${size(open)}, which is within the noise, so ` +
        (agrees ? "measurement and theory agree." : "it is inconclusive."),
  ];
  return sentences.filter(Boolean).join(" ");
}

/** The paragraph on why one client is closer to theory than many; empty without such runs. */
export function explainQueueing(results: Results): string {
  const alone = measuredRows(results, "one-client");
  const pairs = measuredRows(results, "quorum").flatMap((many) =>
    alone.filter(({ quorum }) => quorum === many.quorum).map((one) => ({ one, many })),
  );
  const [first, last] = [pairs[0], pairs.at(-1)];
  if (first === undefined || last === undefined) return "";
  const clients = plural(results.setting.clients, "client");
  const gaps = pairs.map(({ one }) => gapOf(one).value);
  const sentences = [
    "One client sends one write at a time, so its writes do not wait for each other.",
    gaps.every((value) => value > 0)
      ? `Its latency is ${millisecondRange(gaps)} above theory, which is the time for the ` +
        "processing and I/O of one write."
      : `Its latency is within ${milliseconds(Math.max(...gaps.map(Math.abs)))} of theory.`,
  ];
  const rise = changeOf(first.one, last.one);
  if (sideOf(rise) === "above") {
    sentences.push(
      `From quorum ${first.one.quorum} to ${last.one.quorum} it rose by ` +
        `${milliseconds(rise.value)} ± ${milliseconds(rise.margin)}, and theory predicts ` +
        `${milliseconds(last.one.theoryMs - first.one.theoryMs)}.`,
    );
  }
  const slower = pairs.filter(({ one, many }) => sideOf(changeOf(one, many)) === "above");
  const example = slower.at(-1);
  if (example === undefined) {
    sentences.push(
      `With ${clients}, latency is not higher beyond the noise, so this run shows no queueing.`,
    );
    return sentences.join(" ");
  }
  const { one, many } = example;
  const where =
    slower.length < pairs.length ? ` at ${nameQuorums(slower.map((each) => each.one))}` : "";
  const added = millisecondRange(slower.map((each) => changeOf(each.one, each.many).value));
  const times = (ratio: number) => `${ratio.toFixed(1)} times`;
  sentences.push(
    `With ${clients}, a write${where} takes ${added} longer. That is queueing: it waits while ` +
      "the processors handle other writes.",
    "Each client has one write in flight, so latency = clients / throughput (Little's law).",
    `At quorum ${one.quorum}, ${clients} got ` +
      `${times(many.throughputPerSecond / one.throughputPerSecond)} the throughput of one, so ` +
      `each write took ${times(many.meanMs / one.meanMs)} as long.`,
  );
  return sentences.join(" ");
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
  const others = runs.filter(({ series }) => series === "one-client" || series === "no-delay");
  const kinds = describeFailures(others);
  return kinds && `Writes failed in the additional runs in series.csv (${kinds}).`;
}

function gapOf({ meansMs, theoryMs }: QuorumRow): Estimate {
  return estimateMean(meansMs.map((meanMs) => meanMs - theoryMs));
}

function changeOf(from: QuorumRow, to: QuorumRow): Estimate {
  return estimateChange(from.meansMs, to.meansMs);
}
