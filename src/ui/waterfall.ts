/** The waterfall chart of one write: a bar for the leader's storage and one for each follower. */

import type { SeenWrite } from "../api/write-trace.ts";
import { maxOf } from "../base/arrays.ts";
import { duration } from "../base/words.ts";
import { niceMax } from "./latency-chart.ts";
import { type RankedReplica, rankedReplicas, wasDisconnected } from "./ranked-replicas.ts";
import { type Child, h, type TreeElement } from "./tree.ts";

const TOP = 22;
const ROW = 34;
const BAR = 9;
const BOTTOM = 22;
/** Room for half of the last axis label. */
const RIGHT = 22;
/** The minimum width. A card that is being removed measures 0. */
const WIDTH_LEAST = 240;
/** A bar this many times longer than the rest is clipped. Its label still gives the full time. */
const CUT_AT = 3;
/** The minimum width at which a segment is still visible. */
const PART_WIDTH_MIN = 1.5;

interface Scale {
  readonly width: number;
  readonly x: (ms: number) => number;
}

/** Renders the chart about `given` CSS pixels wide. */
export function waterfall(write: SeenWrite, given: number): TreeElement {
  const width = Math.max(WIDTH_LEAST, given);
  const copies = rankedReplicas(write);
  const { answeredMs, storedMs } = write;
  const endMs = endOf(write, copies);
  const x = (ms: number) => round((Math.min(ms, endMs) / endMs) * (width - RIGHT));
  const scale = { width, x };
  const height = TOP + (copies.length + 1) * ROW + BOTTOM;
  return h(
    "svg",
    {
      ...{ class: "chart waterfall", role: "img", "aria-label": describe(copies) },
      ...{ viewBox: `0 0 ${width} ${height}`, width, height },
    },
    axis(endMs, height, scale),
    row({
      ...{ place: 0, name: "leader's storage", width },
      label: timeOf(storedMs, "stored"),
      parts: part("node", 0, storedMs ?? endMs, scale),
    }),
    copies.map((copy, index) => copyRow(copy, index + 1, write, scale)),
    answeredMs !== null && answer(answeredMs, height, scale),
  );
}

/** The time span of the chart, in ms. */
function endOf({ answeredMs, storedMs }: SeenWrite, copies: readonly RankedReplica[]): number {
  const usual = copies.map(({ theoryMs }) => theoryMs ?? 0);
  const enough = maxOf(usual, Math.max(answeredMs ?? 0, storedMs ?? 0, 0.1));
  const all = copies.map(({ confirmedMs }) => confirmedMs ?? 0);
  return Math.min(maxOf(all, enough), enough * CUT_AT) * 1.02;
}

function axis(endMs: number, height: number, { x, width }: Scale): TreeElement {
  const stepMs = niceMax(endMs / (width < 480 ? 5 : 10));
  const steps = Array.from({ length: Math.floor(endMs / stepMs) + 1 }, (_, step) => step * stepMs);
  return h(
    "g",
    { class: "chart-grid" },
    steps.map((ms) => [
      h("line", { x1: x(ms), x2: x(ms), y1: TOP, y2: height - BOTTOM + 4 }),
      h(
        "text",
        { x: x(ms), y: height - 4, "text-anchor": ms === 0 ? "start" : "middle" },
        ms === 0 ? "0" : `${Number(ms.toPrecision(2))} ms`,
      ),
    ]),
  );
}

function copyRow(copy: RankedReplica, place: number, write: SeenWrite, scale: Scale): TreeElement {
  const { node, leftMs, arrivedMs, heldMs, confirmedMs, theoryMs } = copy;
  const { answeredMs, releasedBy } = write;
  const end = confirmedMs ?? Number.POSITIVE_INFINITY;
  const isLate = answeredMs !== null && end > answeredMs;
  const releases = node === releasedBy;
  if (wasDisconnected(copy)) {
    const label = confirmedMs === null ? "was not connected" : timeOf(confirmedMs, "caught up");
    return row({ place, name: node, label, parts: false, width: scale.width });
  }
  const label = timeOf(confirmedMs, releases ? "completed the quorum" : "confirmed");
  const parts = [
    part("delay", 0, leftMs ?? end, scale),
    ...(arrivedMs === null || heldMs === null
      ? [part("way", leftMs ?? end, end, scale)]
      : [part("way", leftMs ?? 0, end, scale), part("node", arrivedMs, heldMs, scale)]),
    theoryMs !== undefined && theoryMark(theoryMs, scale),
  ];
  const tone = releases ? "releases" : isLate ? "late" : "counts";
  return h("g", { class: tone }, row({ place, name: node, label, parts, width: scale.width }));
}

function row(options: {
  /** The row's index from the top, starting at 0. */
  readonly place: number;
  readonly name: string;
  readonly label: string;
  readonly parts: Child;
  readonly width: number;
}): TreeElement {
  const { place, name, label, parts, width } = options;
  const y = TOP + place * ROW;
  return h(
    "g",
    { transform: `translate(0 ${y})` },
    h("text", { class: "row-name", x: 0, y: 13 }, name),
    h("text", { class: "row-said", x: width - RIGHT, y: 13, "text-anchor": "end" }, label),
    h("rect", { class: "track", x: 0, y: 19, width: width - RIGHT, height: BAR, rx: 2 }),
    parts,
  );
}

function part(kind: string, fromMs: number, toMs: number, { x }: Scale): Child {
  if (toMs <= fromMs) return false;
  const width = Math.max(PART_WIDTH_MIN, round(x(toMs) - x(fromMs)));
  return h("rect", { class: `part-${kind}`, x: x(fromMs), y: 19, width, height: BAR });
}

function theoryMark(ms: number, { x }: Scale): TreeElement {
  return h("line", { class: "theory", x1: x(ms), x2: x(ms), y1: 16, y2: 19 + BAR + 3 });
}

function answer(ms: number, height: number, { x, width }: Scale): TreeElement {
  const end = x(ms) > width / 2;
  return h(
    "g",
    { class: "answered" },
    h("line", { x1: x(ms), x2: x(ms), y1: 4, y2: height - BOTTOM }),
    h(
      "text",
      { x: x(ms) + (end ? -6 : 6), y: 14, "text-anchor": end ? "end" : "start" },
      `acknowledged: ${duration(ms)}`,
    ),
  );
}

function timeOf(ms: number | null, what: string): string {
  return ms === null ? "not yet" : `${what} ${duration(ms)}`;
}

function describe(copies: readonly RankedReplica[]): string {
  const label = copies.map(
    ({ node, confirmedMs }) => `${node} ${timeOf(confirmedMs, "confirmed")}`,
  );
  return `The write at each follower: ${label.join("; ")}.`;
}

function round(number: number): number {
  return Math.round(number * 10) / 10;
}
