/** Reads a file of any supported format, encoding and compression as checked entries. */
import { readStdin } from "../input.ts";
import type { FileEntry } from "../transfer/entry-rows.ts";
import { type FileFormat, formatOfName } from "../transfer/formats.ts";
import { readBytes } from "../transfer/read-bytes.ts";
import { checkEntries } from "./check-entries.ts";
import { decodeText } from "./decode-text.ts";
import type { InputFile, ReadOptions } from "./input-file.ts";
import { isJsonLines, readJson, readJsonLines } from "./read-json.ts";
import { readTable } from "./read-table.ts";
import { SkippedKeys } from "./skipped-keys.ts";
import { unpack } from "./unpack.ts";
import { refuseWrongFile } from "./wrong-files.ts";

const READERS: Readonly<Record<FileFormat, (file: InputFile, text: string) => FileEntry[]>> = {
  jsonl: readJsonLines,
  json: readJson,
  csv: readTable,
  tsv: readTable,
};

export interface ReadFile extends InputFile {
  readonly entries: readonly FileEntry[];
}

/** Throws CommandError if any part of the file cannot be imported as it is. */
export async function readEntries(path: string, options: ReadOptions): Promise<ReadFile> {
  const isStdin = path === "-";
  const name = isStdin ? "The standard input" : path;
  const { buffer, byteOffset, length } = isStdin ? await readStdin() : await readBytes(path);
  const content = unpack(name, Buffer.from(buffer, byteOffset, length));
  refuseWrongFile(name, content.bytes);
  const text = blankLines(decodeText(name, content.bytes, options.encoding), options.skipLines);
  const format = options.format ?? formatOfName(content.name) ?? formatOfText(text, options);
  const file: InputFile = { name, options, notes: new Set(), skipped: new SkippedKeys() };
  const entries = READERS[format](file, text);
  checkEntries(name, entries);
  return { ...file, entries };
}

/** Empties the first lines rather than removing them, so that line numbers stay right. */
function blankLines(text: string, count = 0): string {
  const line = /[^\r\n]*(\r\n?|\n|$)/y;
  for (let left = count; left > 0; left--) line.test(text);
  return "\n".repeat(count) + text.slice(line.lastIndex);
}

function formatOfText(text: string, { plainObject, keyColumn }: ReadOptions): FileFormat {
  if (!/^\s*[[{]/.test(text)) return "csv";
  return !plainObject && isJsonLines(text, keyColumn) ? "jsonl" : "json";
}
