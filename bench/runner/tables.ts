/** Renders tables for the terminal and as Markdown. */
import CliTable from "cli-table3";

export type Cell = string | number | boolean;
export type Rows = readonly (readonly Cell[])[];

export interface Table {
  readonly title: string;
  readonly head: readonly string[];
  readonly rows: Rows;
}

export type Side = "left" | "right";

/** `sides` aligns each column, or all columns at once. */
export function terminalTable(
  head: readonly string[],
  rows: Rows,
  sides: Side | readonly Side[],
  { ruled = false } = {},
): string {
  const table = new CliTable({
    head: [...head],
    colAligns: head.map((_, column) =>
      typeof sides === "string" ? sides : sides[column],
    ) as Side[],
    style: { head: [], border: [], compact: !ruled },
  });
  table.push(...rows.map((row) => [...row]));
  return table.toString();
}

/** Columns are left-aligned by default. */
export function markdownTable(
  head: readonly Cell[],
  rows: Rows,
  sides: readonly Side[] = [],
): string[] {
  const line = (cells: readonly Cell[]) => `| ${cells.join(" | ")} |`;
  const rule = head.map((_, column) => (sides[column] === "right" ? "---:" : "---"));
  return [line(head), line(rule), ...rows.map(line)];
}

/** A Markdown list of names and values. */
export function factLines(entries: Iterable<readonly [name: string, text: string]>): string[] {
  return [...entries].map(([name, text]) => `- ${name}: ${text}`);
}
