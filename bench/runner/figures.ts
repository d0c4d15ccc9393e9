/** Figures: single results of a benchmark, optionally with a target. */
import type { Cell, Rows, Table } from "./tables.ts";

export interface Figure extends Target {
  readonly part: string;
  readonly name: string;
  readonly value: number;
  readonly unit: string;
}

interface Target {
  /** Decimal places; default 0. */
  readonly digits?: number;
  readonly atLeast?: number;
  readonly atMost?: number;
}

/** Returns a function that creates figures for this part. */
export function inPart(part: string) {
  return (name: string, value: number, unit = "", target: Target = {}): Figure => ({
    part,
    name,
    value,
    unit,
    ...target,
  });
}

/** Undefined if the figure has no target. */
export function isMet({ value, atLeast, atMost }: Figure): boolean | undefined {
  if (atLeast === undefined && atMost === undefined) return undefined;
  return value >= (atLeast ?? Number.NEGATIVE_INFINITY) && value <= (atMost ?? Infinity);
}

export function figuresTable(figures: readonly Figure[]): Table {
  const rows = figures.map((figure) => {
    const { part, name, value, unit, atLeast, atMost, digits = 0 } = figure;
    const precision = { minimumFractionDigits: digits, maximumFractionDigits: digits };
    const text = (each: number) =>
      Number.isFinite(each) ? each.toLocaleString("en-US", precision) : "–";
    const target = atLeast === undefined ? `≤ ${text(atMost ?? 0)}` : `≥ ${text(atLeast)}`;
    const met = isMet(figure);
    const verdict = met === undefined ? "" : `${target}: ${met ? "met" : "MISSED"}`;
    return [part, name, `${text(value)} ${unit}`.trim(), verdict];
  });
  return { title: "Figures", head: ["part", "figure", "measured", "target"], rows };
}

export function figureRows(figures: readonly Figure[]): Rows {
  return [
    ["part", "figure", "value", "unit", "at_least", "at_most", "met"],
    ...figures.map((figure): Cell[] => [
      ...[figure.part, figure.name, figure.value.toFixed(4), figure.unit],
      ...[figure.atLeast ?? "", figure.atMost ?? "", String(isMet(figure) ?? "")],
    ]),
  ];
}
