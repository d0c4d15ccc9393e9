/** Lays out the waterfall of one write: a bar for the leader's storage and one per follower. */

import { maxOf } from "#base/structures/arrays.ts";
import { duration } from "#base/text/words.ts";
import type { SeenWrite } from "#core/contracts/api/write-trace.ts";
import { axisTop, tenth } from "../../parts/scale.ts";
import { type RankedReplica, rankedReplicas, wasDisconnected } from "./write-trace.ts";

/** Room for half of the last axis label. */
const RIGHT = 22;
/** The minimum width. A card that is being removed measures 0. */
const WIDTH_LEAST = 240;
/** A bar this many times longer than the rest is clipped. Its label still gives the full time. */
const CUT_AT = 3;
/** The minimum width at which a segment is still visible. */
const PART_WIDTH_MIN = 1.5;

type Scale = (ms: number) => number;

export interface WaterfallRow {
  readonly name: string;
  readonly label: string;
  /** Whether the follower completed the quorum, or confirmed after the response. */
  readonly tone?: "releases" | "late" | undefined;
  readonly parts: readonly { readonly kind: string; readonly x: number; readonly width: number }[];
  readonly theoryX?: number | undefined;
}

/** Returns the shapes of a chart that is about `given` CSS pixels wide. */
export function waterfall(write: SeenWrite, given: number) {
  const width = Math.max(WIDTH_LEAST, given);
  const copies = rankedReplicas(write);
  const { answeredMs, storedMs } = write;
  const endMs = endOf(write, copies);
  const x = (ms: number) => tenth((Math.min(ms, endMs) / endMs) * (width - RIGHT));
  const stepMs = axisTop(endMs / (width < 480 ? 5 : 8));
  const steps = Array.from({ length: Math.floor(endMs / stepMs) + 1 }, (_, step) => step * stepMs);
  const own: WaterfallRow = {
    name: "leader's storage",
    label: timeOf(storedMs, "stored"),
    parts: part("node", [0, storedMs ?? endMs], x),
  };
  return {
    width,
    right: width - RIGHT,
    description: describe(copies),
    axis: steps.map((ms) => ({ x: x(ms), label: ms ? `${Number(ms.toPrecision(2))} ms` : "0" })),
    rows: [own, ...copies.map((copy) => rowOf(copy, write, x))],
    answer:
      answeredMs === null
        ? undefined
        : { x: x(answeredMs), label: `acknowledged: ${duration(answeredMs)}` },
  };
}

/** The time span of the chart, in ms. */
function endOf({ answeredMs, storedMs }: SeenWrite, copies: readonly RankedReplica[]): number {
  const usual = copies.map(({ theoryMs }) => theoryMs ?? 0);
  const enough = maxOf(usual, Math.max(answeredMs ?? 0, storedMs ?? 0, 0.1));
  const all = copies.map(({ confirmedMs }) => confirmedMs ?? 0);
  return Math.min(maxOf(all, enough), enough * CUT_AT) * 1.02;
}

function rowOf(copy: RankedReplica, { answeredMs, releasedBy }: SeenWrite, x: Scale): WaterfallRow {
  const { node: name, leftMs, arrivedMs, heldMs, confirmedMs, theoryMs } = copy;
  if (wasDisconnected(copy)) {
    const label = confirmedMs === null ? "was not connected" : timeOf(confirmedMs, "caught up");
    return { name, label, parts: [] };
  }
  const end = confirmedMs ?? Number.POSITIVE_INFINITY;
  const releases = name === releasedBy;
  const hasArrived = arrivedMs !== null && heldMs !== null;
  return {
    name,
    label: timeOf(confirmedMs, releases ? "completed the quorum" : "confirmed"),
    tone: releases ? "releases" : answeredMs !== null && end > answeredMs ? "late" : undefined,
    parts: [
      ...part("delay", [0, leftMs ?? end], x),
      ...part("way", [leftMs ?? (hasArrived ? 0 : end), end], x),
      ...(hasArrived ? part("node", [arrivedMs, heldMs], x) : []),
    ],
    theoryX: theoryMs === undefined ? undefined : x(theoryMs),
  };
}

function part(kind: string, [fromMs, toMs]: readonly [number, number], x: Scale) {
  if (toMs <= fromMs) return [];
  return [{ kind, x: x(fromMs), width: Math.max(PART_WIDTH_MIN, tenth(x(toMs) - x(fromMs))) }];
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
