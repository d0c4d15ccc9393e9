/** Lays out a report as lines of text, which fit a terminal of any size. */

import { maxOf } from "#base/structures/arrays.ts";
import { count, duration, size } from "#base/text/words.ts";
import {
  busiest,
  byBytes,
  byMeanMs,
  byRequests,
  RANKINGS,
  type Ranking,
} from "#server/contracts/top/sample.ts";
import { colors, printable, showKey } from "../io/output.ts";
import type { List, Rates, Report, Row } from "./report.ts";

export interface Room {
  readonly columns: number;
  readonly rows: number;
}

interface Column {
  readonly heading: string;
  readonly text: (row: Rates) => string;
  /** The table's highest value is printed in bold. */
  readonly value: Ranking;
  /** The terminal widths at which the column is shown. */
  readonly widths: readonly [from: number, to: number];
}

const WIDE = 70;
const COLUMNS: readonly Column[] = [
  { heading: "REQ/S", text: perSecond, value: byRequests, widths: [0, Infinity] },
  {
    heading: "BYTES/S",
    text: (row) => size(row.bytesInPerSecond + row.bytesOutPerSecond),
    value: byBytes,
    widths: [0, WIDE - 1],
  },
  {
    heading: "IN/S",
    text: (row) => size(row.bytesInPerSecond),
    value: (row) => row.bytesIn,
    widths: [WIDE, Infinity],
  },
  {
    heading: "OUT/S",
    text: (row) => size(row.bytesOutPerSecond),
    value: (row) => row.bytesOut,
    widths: [WIDE, Infinity],
  },
  { heading: "MEAN", text: (row) => duration(row.meanMs), value: byMeanMs, widths: [40, Infinity] },
  {
    heading: "MAX",
    text: (row) => duration(row.maxMs),
    value: (row) => row.maxMs,
    widths: [90, Infinity],
  },
];
/** Fits `1023 KiB` and a gap, so that the columns do not move while the figures change. */
const CELL_WIDTH = 10;
const NAME_WIDTH_MIN = 28;

interface Table {
  readonly heading: string;
  readonly rankings: readonly Ranking[];
  readonly rows: readonly (Rates & { readonly label: string })[];
}

/** One line for each node that is not counted. */
export function problemsOf({ nodes, warning }: Report): string[] {
  const missing = nodes.flatMap(({ node, problem }) =>
    problem === undefined ? [] : `${node} is not counted: ${problem}`,
  );
  return [...missing, ...(warning ? [warning] : [])].map(oneLine);
}

/** `notes` follow the summary. A short terminal shows only the first of them. */
export function linesOf(report: Report, room: Room, notes: readonly string[] = []): string[] {
  const shownNotes = notes.slice(0, Math.max(1, Math.floor(room.rows / 8)));
  const head = [
    ...summaryOf(report).map((line) => cutEnd(line, room.columns)),
    ...shownNotes.map((note) => colors.yellow(cutEnd(note, room.columns))),
  ];
  const gap = room.rows >= 24 ? [""] : [];
  const all = tablesOf(report);
  const tables = fitted(all, room.rows - head.length - all.length * (gap.length + 1));
  const columns = COLUMNS.filter(
    ({ widths: [from, to] }) => from <= room.columns && room.columns <= to,
  );
  const longest = maxOf(
    tables.flatMap(({ rows }) => rows.map((row) => Bun.stringWidth(row.label))),
    0,
  );
  const left = Math.max(1, room.columns - columns.length * CELL_WIDTH);
  const nameWidth = Math.min(Math.max(NAME_WIDTH_MIN, longest), left);
  const body = tables.flatMap((table) => [...gap, ...tableLines(table, columns, nameWidth)]);
  return [...head, ...body].slice(0, room.rows);
}

function summaryOf({ nodes, total }: Report): string[] {
  const counted = nodes.filter(({ ms }) => ms > 0);
  const of = counted.length < nodes.length ? `${counted.length} of ` : "";
  const span = duration(
    maxOf(
      counted.map(({ ms }) => ms),
      0,
    ),
  );
  return [
    `${of}${count(nodes.length, "node")}, over ${span}: ${perSecond(total)} requests/s, ` +
      `${size(total.bytesInPerSecond)}/s in, ${size(total.bytesOutPerSecond)}/s out`,
    counted.map((one) => `${oneLine(one.node)} ${perSecond(one)}/s`).join(", "),
  ];
}

function tablesOf(report: Report): Table[] {
  const table = <L extends List>(list: L, heading: string, labelOf: (row: Row<L>) => string) => {
    const rows = (report[list] as readonly Row<L>[]).map((row) => ({
      ...row,
      label: labelOf(row),
    }));
    return { heading, rankings: RANKINGS[list], rows };
  };
  return [
    table("keys", "KEY", (row) => keyLabel(row.key, row)),
    table("prefixes", "PREFIX", (row) => keyLabel(row.prefix, row)),
    table("commands", "COMMAND", (row) => oneLine(row.command)),
    table("clients", "CLIENT", ({ protocol, address, name, user }) => {
      const facts = [protocol === "http" ? "HTTP" : "", user && `user ${user}`].filter(Boolean);
      const about = facts.length > 0 ? `(${facts.join(", ")})` : "";
      return oneLine([name, address, about].filter(Boolean).join(" "));
    }),
  ];
}

function keyLabel(name: string, { db, hash }: Pick<Row<"keys">, "db" | "hash">): string {
  return showKey(name) + (hash ? "…" : "") + (db > 0 ? ` (db ${db})` : "");
}

/** Shares the lines equally among the tables. What a short table leaves goes to the others. */
function fitted(tables: readonly Table[], lines: number): Table[] {
  const shares = new Map<Table, number>();
  let left = Math.max(tables.length, lines);
  for (const table of tables.toSorted((a, b) => a.rows.length - b.rows.length)) {
    const share = Math.min(table.rows.length, Math.floor(left / (tables.length - shares.size)));
    shares.set(table, share);
    left -= share;
  }
  return tables.map((one) => ({
    ...one,
    rows: busiest(one.rows, one.rankings, shares.get(one) ?? 0),
  }));
}

function tableLines({ heading, rows }: Table, columns: readonly Column[], width: number): string[] {
  const name = (text: string) => {
    const cut = cutMiddle(text, width);
    return cut + " ".repeat(Math.max(0, width - Bun.stringWidth(cut)));
  };
  const cell = ({ text, value }: Column, row: Rates) => {
    const isHighest = rows.every((other) => other === row || value(other) < value(row));
    return (isHighest ? colors.bold : String)(text(row).padStart(CELL_WIDTH));
  };
  const headings = columns.map((column) => column.heading.padStart(CELL_WIDTH));
  return [
    colors.dim(name(heading) + headings.join("")),
    ...rows.map((row) => name(row.label) + columns.map((column) => cell(column, row)).join("")),
  ];
}

function perSecond({ requestsPerSecond: rate }: Rates): string {
  return rate.toLocaleString("en", { maximumFractionDigits: rate < 10 ? 1 : 0 });
}

function oneLine(text: string): string {
  return printable(text).replaceAll("\n", "\\n").replaceAll("\t", "\\t");
}

/** One column is spare, because a cut within a wide character keeps that character. */
function cutEnd(text: string, width: number): string {
  return Bun.stringWidth(text) <= width ? text : `${Bun.sliceAnsi(text, 0, width - 2)}…`;
}

/** Keeps both ends, because keys with a common prefix differ at their end. */
function cutMiddle(text: string, width: number): string {
  const whole = Bun.stringWidth(text);
  if (whole <= width) return text;
  const end = Bun.sliceAnsi(text, whole - Math.floor((width - 1) / 2), whole);
  return `${Bun.sliceAnsi(text, 0, Math.max(0, width - 2 - Bun.stringWidth(end)))}…${end}`;
}
