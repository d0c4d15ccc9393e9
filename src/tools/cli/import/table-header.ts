/** Finds the header of a table, checks the lines above it, and determines each column's meaning. */

import { quote, quoteAll } from "../io/quote.ts";
import { ESCAPED, splitType } from "../transfer/formats.ts";
import { type InputFile, type InputOptions, selectsColumns, WrongFile } from "./input-file.ts";
import { cellsOf } from "./table-rows.ts";

const DELIMITERS = [",", ";", "\t", "|"];
/** How many lines are searched for the header. A title and empty rows may precede it. */
const HEADER_WITHIN_LINES = 30;
/** A longer line is not a header, so the rest of it is not read. */
const LINE_BYTES_MAX = 1024 * 1024;
/** Excel declares the delimiter with this line. */
const SEP_LINE = /^"?sep=(.)"?$/i;

interface TextLine {
  /** Without the line break. */
  readonly text: string;
  /** The offsets at which this line and the next one start. */
  readonly at: number;
  readonly end: number;
}

export interface Header extends TextLine {
  readonly delimiter: string;
  /** The result of `columnName` for each cell. */
  readonly names: readonly string[];
}

/** A column name as it is compared: case and surrounding whitespace do not matter. */
export function columnName(cell: string): string {
  return cell.trim().toLowerCase();
}

/** The first line that names the key and value columns. Throws WrongFile if none does. */
export function findHeader(file: InputFile): Header {
  const lines = Array.from(file.text.lines(file.start).take(HEADER_WITHIN_LINES), (line) => {
    const { start, end, next } = line;
    const text = file.text.text({ start, end: Math.min(end, start + LINE_BYTES_MAX) });
    return { text, at: start, end: next };
  });
  const [, declared] = SEP_LINE.exec(lines[0]?.text ?? "") ?? [];
  const delimiters = declared === undefined ? DELIMITERS : [declared];
  const required = requiredNames(file.options);
  for (const [index, line] of lines.entries()) {
    for (const delimiter of delimiters) {
      const names = cellsOf(line.text, delimiter).map(columnName);
      if (!required.every((name) => names.includes(name))) continue;
      const header = { ...line, delimiter, names };
      checkLinesAbove(file, lines.slice(0, index), header);
      return header;
    }
  }
  throw missingHeader(file, lines, delimiters);
}

function requiredNames({ keyColumn = "key", valueColumn = "value" }: InputOptions): string[] {
  return [keyColumn, valueColumn].map(columnName);
}

/**
 * Throws if a line above the header looks like data, as happens when a file is sorted with its
 * header. Only a title or a comment may be skipped.
 */
function checkLinesAbove(file: InputFile, lines: readonly TextLine[], header: Header): void {
  for (const { text, at } of lines) {
    const filled = cellsOf(text, header.delimiter).filter((cell) => cell.trim() !== "");
    if (filled.length === 0 || SEP_LINE.test(text)) continue;
    if (filled.length > 1 && !text.startsWith("# ")) {
      const line = file.text.lineAt(header.at);
      throw new WrongFile(
        `this looks like a data row, but the header is below it in line ${line}; move the ` +
          `header to the top, or use --skip-lines ${line - 1} to ignore the lines above it.`,
        at,
      );
    }
    file.notes.add(`Skipped line ${file.text.lineAt(at)} above the header: ${quote(text.trim())}`);
  }
}

function missingHeader(file: InputFile, lines: readonly TextLine[], delimiters: readonly string[]) {
  const expected = `expected the columns ${requiredNames(file.options).map(quote).join(" and ")}`;
  const rows = lines.flatMap(({ text, at }) => {
    if (text.trim() === "" || SEP_LINE.test(text)) return [];
    const cells = delimiters
      .map((delimiter) => cellsOf(text, delimiter).filter((cell) => cell !== ""))
      .reduce((most, other) => (other.length > most.length ? other : most));
    return [{ text, cells, at }];
  });
  const [first] = rows;
  if (first === undefined) return new WrongFile(`it is empty; ${expected}.`);
  if (/^\s*[[{]/.test(first.text)) {
    return new WrongFile("this looks like JSON; use --format json or --format jsonl.");
  }
  const { cells, at } = rows.find((row) => row.cells.length > 1) ?? first;
  return new WrongFile(
    `${expected}, but found ${quoteAll(cells)}; choose columns with --key-column and ` +
      "--value-column, or add a header line.",
    at,
  );
}

/** Indexes of cells, from 0; -1 if the table has no such column. */
export interface Columns {
  readonly key: number;
  readonly value: number;
  readonly type: number;
  readonly ttl: number;
}

const TYPES = ["", ...["text", "json", "base64"].flatMap((type) => [type, ESCAPED + type])];

/**
 * Finds the columns by name. Throws WrongFile if a column is ambiguous. An unknown column is an
 * error too, unless the user has selected the columns.
 */
export async function findColumns(
  file: InputFile,
  header: Header,
  everyRow: (test: (cells: readonly string[]) => boolean) => Promise<boolean>,
): Promise<Columns> {
  const { keyColumn = "key", valueColumn = "value", ttlColumn } = file.options;
  const { names, at } = header;
  const indexOf = (wanted: string) => {
    const name = columnName(wanted);
    if (names.indexOf(name) === names.lastIndexOf(name)) return names.indexOf(name);
    throw new WrongFile(`the column ${quote(name)} appears twice; rename one.`, at);
  };
  const [key, value] = [indexOf(keyColumn), indexOf(valueColumn)];
  const unlessTaken = (index: number) => (index === key || index === value ? -1 : index);
  const ttl = ttlColumn === false ? -1 : unlessTaken(indexOf(ttlColumn ?? "ttl"));
  if (typeof ttlColumn === "string" && ttl === -1) {
    const what = `expected a TTL column ${quote(ttlColumn)}, but found ${quoteAll(names)}`;
    throw new WrongFile(`${what}; check --ttl-column.`, at);
  }
  const isSelected = selectsColumns(file.options);
  let type = unlessTaken(indexOf("type"));
  // In another program's table, "type" usually means something else.
  const hasType = (cells: readonly string[]) =>
    TYPES.includes(splitType(columnName(cells[type] ?? "")).name);
  if (isSelected && type !== -1 && !(await everyRow(hasType))) type = -1;
  const used = [key, value, type, ttl];
  const unused = names.filter((name, index) => name !== "" && !used.includes(index));
  if (unused.length > 0 && !isSelected) {
    throw new WrongFile(
      `the column ${quote(unused[0] ?? "")} is unknown; the columns are key, value, type and ` +
        "ttl. To ignore the others, use --key-column key --value-column value.",
      at,
    );
  }
  if (unused.length > 0) file.notes.add(`Ignored the columns ${quoteAll(unused)}.`);
  if (isSelected && ttl !== -1 && ttlColumn === undefined) {
    file.notes.add('The column "ttl" sets the TTLs; use --no-ttl-column to ignore it.');
  }
  return { key, value, type, ttl };
}
