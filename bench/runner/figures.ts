/** Figures: single results of a benchmark. */
import type { Rows, Table } from "./tables.ts";

export interface Figure {
  readonly part: string;
  readonly name: string;
  readonly value: number;
  readonly unit: string;
  /** Decimal places; default 0. */
  readonly digits?: number;
}

/** Returns a function that creates figures for this part. */
export function inPart(part: string) {
  return (name: string, value: number, unit = "", format: Pick<Figure, "digits"> = {}): Figure => ({
    part,
    name,
    value,
    unit,
    ...format,
  });
}

export function figuresTable(figures: readonly Figure[]): Table {
  const rows = figures.map(({ part, name, value, unit, digits = 0 }) => {
    const precision = { minimumFractionDigits: digits, maximumFractionDigits: digits };
    const text = Number.isFinite(value) ? value.toLocaleString("en-US", precision) : "–";
    return [part, name, `${text} ${unit}`.trim()];
  });
  return { title: "Figures", head: ["part", "figure", "measured"], rows };
}

export function figureRows(figures: readonly Figure[]): Rows {
  return [
    ["part", "figure", "value", "unit"],
    ...figures.map(({ part, name, value, unit }) => [part, name, value.toFixed(4), unit]),
  ];
}
