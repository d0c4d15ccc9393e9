/** Reads CSV and TSV as entries. */

import { tryParse } from "#base/encoding/json-text.ts";
import { unescapeCell, unguardCell } from "../io/csv.ts";
import { quote } from "../io/quote.ts";
import { ESCAPED, splitType } from "../transfer/formats.ts";
import { withTtlUnit } from "./check-entries.ts";
import { type FileEntry, type InputFile, selectsColumns, WrongFile } from "./input-file.ts";
import { type Columns, columnName, findColumns, findHeader, type Header } from "./table-header.ts";
import { type Dialect, eachRow, type Row } from "./table-rows.ts";

const QUOTE_IT = "put quotes around a value that contains the delimiter.";
const LINE_BREAKS = new Set<number | undefined>(Buffer.from("\r\n"));

interface Table extends Dialect {
  readonly file: InputFile;
  readonly header: Header;
}

/** Throws WrongFile for a row whose cells cannot be assigned to the columns with certainty. */
export async function readTable(file: InputFile): Promise<void> {
  const header = findHeader(file);
  const table = { file, header, ...(await dialectOf(file, header)) };
  const columns = await findColumns(file, header, (test) => everyRow(table, test));
  const { names } = header;
  const width = names.findLastIndex((name) => name !== "") + 1;
  // `least` is the fewest cells that a row needs. A handwritten row may omit an empty type or ttl
  // at its end. All cells are required in two cases: in another program's table, where a missing
  // cell shifts the others, and in a last line without a line break, which may be truncated.
  const least = selectsColumns(file.options) ? width : Math.max(columns.key, columns.value) + 1;
  const miscounted = ({ cells, at }: Row) => {
    const advice =
      cells.length > width ? QUOTE_IT : "add the missing cells, or check for a truncated file.";
    return new WrongFile(
      `expected ${width} cells as in the header, but found ${cells.length}; ${advice}`,
      at,
    );
  };
  const seen = { rows: 0, shortRows: 0, hasExactRow: false };
  let firstLong: Row | undefined;
  let last: Row | undefined;
  await eachDataRow(table, (row) => {
    const { cells, at } = row;
    const stray = cells.find((cell, index) => cell !== "" && !isColumn(file, names, index));
    if (stray !== undefined)
      throw new WrongFile(`${quote(stray)} is in no named column; ${QUOTE_IT}`, at);
    last = row;
    seen.rows += 1;
    if (cells.length < width) seen.shortRows += 1;
    if (cells.length === names.length) seen.hasExactRow = true;
    if (cells.length > names.length) firstLong ??= row;
    // Even an empty extra cell is an error here: an unquoted delimiter may have shifted the cells.
    if (firstLong && seen.hasExactRow && width > 2) throw miscounted(firstLong);
    if (cells.length < least) throw miscounted(row);
    if (names.every((name, index) => name === columnName(cells[index] ?? ""))) {
      const advice = "remove it, or import the files one at a time.";
      throw new WrongFile(`this row repeats the header; ${advice}`, at);
    }
    file.entries.add(entryOf(row, columns));
  });
  const mayBeCut = seen.rows > 1 && seen.shortRows === 1 && !LINE_BREAKS.has(file.text.lastByte());
  if (mayBeCut && last && last.cells.length < width) throw miscounted(last);
}

/**
 * Whether cells at this index belong to a column. pandas and R leave their first (index) column
 * unnamed, so that one counts too if the user selects columns.
 */
function isColumn(file: InputFile, names: readonly string[], index: number): boolean {
  return Boolean(names[index]) || (index === 0 && selectsColumns(file.options));
}

/** If the header pads its delimiters with spaces, rows may do so too. */
async function dialectOf(file: InputFile, header: Header): Promise<Dialect> {
  const { text, delimiter, names } = header;
  const headerCells = text.trim().split(delimiter);
  const isPadded = headerCells.some((cell) => cell !== cell.trim());
  const isSpaced = headerCells.every((cell, index) => index === 0 || /^ \S/.test(cell));
  if (isPadded && isSpaced && !text.includes(` ${delimiter}`)) {
    // If every row fits, treat only a delimiter followed by a space as a separator. The row "hosts,
    // a,b" then has two cells.
    const spaced = { delimiter: `${delimiter} `, isPadded: false };
    const fits = (cells: readonly string[]) =>
      cells.length === names.length && !cells[0]?.includes(delimiter);
    if (await everyRow({ file, header, ...spaced }, fits)) return spaced;
  }
  return { delimiter, isPadded };
}

/** False also after a quoting error. If that is real, the final pass reports it. */
async function everyRow(table: Table, test: (cells: readonly string[]) => boolean) {
  try {
    await eachDataRow(table, ({ cells }) => {
      if (!test(cells)) throw new WrongFile("a row fails the test");
    });
    return true;
  } catch (error) {
    if (error instanceof WrongFile) return false;
    throw error;
  }
}

function eachDataRow({ file, header, ...dialect }: Table, onRow: (row: Row) => void) {
  // Skip the line of dashes under the header of a Markdown table.
  let mayBeRule = header.delimiter === "|" && header.names[0] === "";
  return eachRow(file.text, { ...dialect, start: header.end }, (row) => {
    if (!mayBeRule || !/^[ |:]*---[-|: ]*$/.test(row.cells.join("|"))) onRow(row);
    mayBeRule = false;
  });
}

function entryOf({ cells, at }: Row, columns: Columns): FileEntry {
  const ttl = cells[columns.ttl]?.trim();
  if (ttl && /^[1-9]\d{0,2}\.\d{3}$/.test(ttl)) {
    const what = `the dot in the ttl ${quote(ttl)} may separate thousands or decimals`;
    throw new WrongFile(`${what}; remove the dot, or add a unit.`, at);
  }
  const type = cells[columns.type] ?? "";
  const { name, length } = splitType(columnName(type));
  const isEscaped = name.startsWith(ESCAPED);
  const textOf = isEscaped ? unescapeCell : unguardCell;
  const key = textOf(cells[columns.key] ?? "");
  const cell = textOf(cells[columns.value] ?? "");
  if (length !== undefined && length !== cell.length) {
    throw new WrongFile(
      `the value has ${cell.length} characters instead of ${length}, so a spreadsheet may have ` +
        `cut it; delete this row, or change its type to ${name} to import it as it is.`,
      at,
    );
  }
  const expiry = ttl ? { ttl: withTtlUnit(ttl) } : undefined;
  switch (name.slice(isEscaped ? ESCAPED.length : 0)) {
    case "":
    case "text":
      return { key, value: JSON.stringify(cell), ...expiry, at };
    case "json":
      if (tryParse(cell.trim()) === undefined) {
        const advice = "use the type text to store it as a string.";
        throw new WrongFile(`the value ${quote(cell.trim())} is not valid JSON; ${advice}`, at);
      }
      return { key, value: cell.trim(), ...expiry, at };
    case "base64":
      return { key, value: JSON.stringify(cell.trim()), raw: true, ...expiry, at };
    default:
      throw new WrongFile(
        `the type ${quote(type)} is not text, json or base64; ` +
          'a collection needs JSON with "members".',
        at,
      );
  }
}
