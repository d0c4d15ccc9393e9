/** Maps the columns of a table to key, value, type and TTL. */
import { wrongFile } from "../transfer/entry-rows.ts";
import type { Row } from "./csv-rows.ts";
import { type InputFile, selectsColumns } from "./input-file.ts";
import { quote, quoteAll } from "./quote.ts";
import { columnName, type Header } from "./table-header.ts";

/** Indexes of cells, from 0; -1 if the table has no such column. */
export interface Columns {
  readonly key: number;
  readonly value: number;
  readonly type: number;
  readonly ttl: number;
}

const TYPES = ["", "text", "json", "base64"];

/** Throws CommandError for a column that is ambiguous, or unknown when none was selected. */
export function findColumns(file: InputFile, header: Header, rows: readonly Row[]): Columns {
  const { keyColumn = "key", valueColumn = "value", ttlColumn } = file.options;
  const { names, line } = header;
  const indexOf = (wanted: string) => {
    const name = columnName(wanted);
    if (names.indexOf(name) === names.lastIndexOf(name)) return names.indexOf(name);
    throw wrongFile(file.name, `the column ${quote(name)} appears twice; rename one.`, line);
  };
  const [key, value] = [indexOf(keyColumn), indexOf(valueColumn)];
  const unlessTaken = (index: number) => (index === key || index === value ? -1 : index);
  const ttl = ttlColumn === false ? -1 : unlessTaken(indexOf(ttlColumn ?? "ttl"));
  if (typeof ttlColumn === "string" && ttl === -1) {
    const what = `expected a TTL column ${quote(ttlColumn)}, but found ${quoteAll(names)}`;
    throw wrongFile(file.name, `${what}; check --ttl-column.`, line);
  }
  const isSelected = selectsColumns(file.options);
  let type = unlessTaken(indexOf("type"));
  // In another program's table, "type" usually means something else.
  if (isSelected && !rows.every(({ cells }) => TYPES.includes(columnName(cells[type] ?? "")))) {
    type = -1;
  }
  const used = [key, value, type, ttl];
  const unused = names.filter((name, index) => name !== "" && !used.includes(index));
  if (unused.length > 0 && !isSelected) {
    throw wrongFile(
      file.name,
      `the column ${quote(unused[0] ?? "")} is unknown; the columns are key, value, type and ` +
        "ttl. To ignore the others, use --key-column key --value-column value.",
      line,
    );
  }
  if (unused.length > 0) file.notes.add(`Ignored the columns ${quoteAll(unused)}.`);
  if (isSelected && ttl !== -1 && ttlColumn === undefined) {
    file.notes.add('The column "ttl" sets the TTLs; use --no-ttl-column to ignore it.');
  }
  return { key, value, type, ttl };
}
