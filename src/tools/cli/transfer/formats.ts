/** The file formats of import and export. Importing an export reproduces the data exactly. */
import { Option } from "commander";
import { isBinaryKey, keyFields, printableKey } from "#base/encoding/binary-keys.ts";
import { UsageError } from "#base/process/exit-code.ts";
import { csvText, escapeCell, guardCell, needsEscape } from "../io/csv.ts";
import { fieldsOf, type StoredEntry } from "./operations.ts";

export const FILE_FORMATS = ["jsonl", "json", "csv", "tsv"] as const;
export type FileFormat = (typeof FILE_FORMATS)[number];

const OTHER_EXTENSIONS: Record<string, FileFormat> = { ndjson: "jsonl", txt: "csv", tab: "tsv" };

export const COMPRESSED_NAME = /\.(gz|gzip|zst|zstd|br)$/i;

/** Returns the extension in lowercase, ignoring a compression suffix: `csv` for `a.CSV.gz`. */
export function extensionOf(name: string): string {
  return /\.([a-z]+)$/.exec(name.replace(COMPRESSED_NAME, "").toLowerCase())?.[1] ?? "";
}

export function formatOfName(name: string): FileFormat | undefined {
  const extension = extensionOf(name);
  return FILE_FORMATS.find((format) => format === extension) ?? OTHER_EXTENSIONS[extension];
}

export function formatOption(...others: string[]): Option {
  return new Option("--format <format>", "the file format (default: from the extension)").choices([
    ...FILE_FORMATS,
    ...others,
  ]);
}

/**
 * Starts the type of a row whose key and value have passed `escapeCell`. Other rows, as in
 * handwritten files and the exports of earlier releases, may contain the same characters as data.
 */
export const ESCAPED = "escaped-";

/**
 * Spreadsheets cut a long cell, Excel at 32,767 characters. So the type of a longer one than this
 * ends with the value's length, as in `text:70000`, which lets an import notice the loss.
 */
const SAFE_CELL_LENGTH = 32_000;

/** Splits a type into its name and the value's length, if it has that. */
export function splitType(type: string): { name: string; length?: number } {
  const [, name, length] = /^(.+):(\d+)$/.exec(type) ?? [];
  return name === undefined ? { name: type } : { name, length: Number(length) };
}

/** The integers that every spreadsheet saves as it has read them. */
const SHORT_INTEGER = /^(?:0|-?[1-9]\d{0,8})$/;

const ROWS_TOGETHER = 1_000;

/** CSV and TSV iterate over the entries twice. `onKey` is called for each one that is written. */
export function writeEntries(format: FileFormat, entries: Iterable<StoredEntry>, onKey = () => {}) {
  const counted = Iterator.from(entries).map((entry) => {
    onKey();
    return entry;
  });
  if (format === "jsonl") return lines(counted);
  if (format === "json") return array(counted);
  return table(counted, format === "csv" ? "," : "\t", needsTtlColumn(entries));
}

function* lines(entries: Iterable<StoredEntry>): Generator<string> {
  for (const entry of entries) {
    yield* objectTexts(entry);
    yield "\n";
  }
}

function* array(entries: Iterable<StoredEntry>): Generator<string> {
  yield "[";
  let separator = "\n";
  for (const entry of entries) {
    yield separator;
    separator = ",\n";
    yield* objectTexts(entry);
  }
  yield "\n]\n";
}

/** Formats an entry on one line, even if its JSON value contains line breaks. */
function* objectTexts(entry: StoredEntry): Generator<string> {
  const { key, ttl, collection } = entry;
  if (collection === undefined) {
    const head = JSON.stringify(keyFields(key)).slice(0, -1);
    yield `${head},${fieldsOf(entry).replace(/[\r\n]+/g, " ")}}`;
    return;
  }
  const { members, ...about } = collection;
  yield `${JSON.stringify({ ...keyFields(key), ...about, ttl }).slice(0, -1)},"members":[`;
  for (const [index, member] of members.entries()) yield index === 0 ? member : `,${member}`;
  yield "]}";
}

/** Whether at least one entry has a TTL. Throws if a table can't hold the entries. */
function needsTtlColumn(entries: Iterable<StoredEntry>): boolean {
  const refuse = (what: string) =>
    new UsageError(
      `CSV and TSV can't hold ${what}; export as JSON or JSON Lines, or select other keys with ` +
        "--prefix.",
    );
  let hasTtls = false;
  for (const { key, collection, ttl } of entries) {
    if (isBinaryKey(key)) throw refuse(`binary keys such as "${printableKey(key).slice(0, 60)}"`);
    if (collection)
      throw refuse(`collections such as the ${collection.type} ${JSON.stringify(key)}`);
    hasTtls ||= ttl !== undefined;
  }
  return hasTtls;
}

function* table(entries: Iterable<StoredEntry>, delimiter: string, hasTtls: boolean) {
  yield csvText([["key", "value", "type", ...(hasTtls ? ["ttl"] : [])]], { delimiter });
  const rows: string[][] = [];
  for (const entry of entries) {
    rows.push([...cellsOf(entry, delimiter), ...(hasTtls ? [entry.ttl ?? ""] : [])]);
    if (rows.length === ROWS_TOGETHER) yield csvText(rows.splice(0), { delimiter });
  }
  yield csvText(rows, { delimiter });
}

/** Returns the key, value and type cells. */
function cellsOf(entry: StoredEntry, delimiter: string): readonly [string, string, string] {
  const { key } = entry;
  const [text, type] = textAndTypeOf(entry);
  const isInteger = type === "json" && SHORT_INTEGER.test(text);
  // A cell of the type json has no guard, so a negative number such as -1.10 needs the escape.
  const isAtRisk = needsEscape(text, delimiter) || (type === "json" && guardCell(text) !== text);
  const isEscaped = needsEscape(key, delimiter) || (isAtRisk && !isInteger);
  const protect = isEscaped ? escapeCell : guardCell;
  const cell = isInteger ? text : protect(text);
  const length = cell.length > SAFE_CELL_LENGTH ? `:${text.length}` : "";
  return [protect(key), cell, (isEscaped ? ESCAPED : "") + type + length];
}

/** A string with unusual escapes is exported as JSON to preserve them. */
function textAndTypeOf({ value, raw }: StoredEntry): readonly [string, string] {
  const text: unknown = value.startsWith('"') ? JSON.parse(value) : undefined;
  if (typeof text !== "string") return [value, "json"];
  if (raw) return [text, "base64"];
  return JSON.stringify(text) === value ? [text, "text"] : [value, "json"];
}
