/** Reads the rows of a table with csv-parse, and explains misplaced quotes. */
import { pipeline } from "node:stream/promises";
import { CsvError, type Options, parse } from "csv-parse";
import { parse as parseSync } from "csv-parse/sync";
import { attempt } from "#base/attempt.ts";
import { VALUE_BYTES_MAX } from "#base/encoding/value-bytes.ts";
import type { ByteFile, Range } from "./byte-file.ts";
import { WrongFile } from "./input-file.ts";

export interface Row {
  readonly cells: readonly string[];
  /** Its offset in the file. */
  readonly at: number;
}

export interface Dialect {
  /** One character, or one character and a space. */
  readonly delimiter: string;
  /** Whether spaces around a cell are padding rather than content. */
  readonly isPadded: boolean;
}

const OPTIONS: Options = {
  record_delimiter: ["\r\n", "\n", "\r"],
  relax_column_count: true,
  // A quote in the middle of an unquoted cell, as in `5" pipe`, is content.
  relax_quotes: true,
  // It fits the largest value in base64. Without it, an unclosed quote would collect the file.
  max_record_size: 1.5 * VALUE_BYTES_MAX,
};

/** The cells of one line, without padding. */
export function cellsOf(line: string, delimiter: string): readonly string[] {
  const rows = attempt(() => parseSync(line, { ...OPTIONS, delimiter, trim: true }));
  return rows === undefined ? line.trim().split(delimiter) : (rows[0] ?? []);
}

/** Calls `onRow` with each row from `start` on that is not empty. Throws WrongFile. */
export async function eachRow(
  text: ByteFile,
  { start, delimiter, isPadded }: Dialect & { readonly start: number },
  onRow: (row: Row) => void,
): Promise<void> {
  let at = start;
  let linesBefore = 0;
  const on_record = (cells: string[], { bytes, lines }: { bytes: number; lines: number }) => {
    checkQuotes(text, cells, { start: at, end: start + bytes });
    if (cells.some((cell) => cell.trim() !== "")) onRow({ cells, at });
    at = start + bytes;
    linesBefore = lines;
    return null;
  };
  const parser = parse({ ...OPTIONS, delimiter, trim: isPadded, on_record });
  try {
    await pipeline(text.chunks({ start }), parser.resume());
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    // The parser counts the bytes up to the end of the last complete cell.
    const cellAt = start + parser.info.bytes;
    if (error.code === "CSV_MAX_RECORD_SIZE") {
      const advice = "check for a quote that is not closed, or shorten the value.";
      throw new WrongFile(`this row is longer than any node accepts; ${advice}`, cellAt);
    }
    const isOpen = error.code === "CSV_QUOTE_NOT_CLOSED" || parser.info.lines > linesBefore + 1;
    throw isOpen ? unclosedQuote(cellAt) : textAfterQuote(cellAt);
  }
}

/**
 * `relax_quotes` also accepts text after a closing quote, and then leaves the quotes in the cell.
 * So a quote that is not closed would silently swallow the rows up to the next one.
 */
function checkQuotes(text: ByteFile, cells: readonly string[], row: Range): void {
  for (const cell of cells) {
    if (!cell.startsWith('"')) continue;
    const written = text.text(row);
    if (written.includes(`"${cell.replaceAll('"', '""')}"`)) continue;
    const [opening = ""] = /^"[^"\r\n]*/.exec(cell) ?? [];
    const at = row.start + Buffer.byteLength(written.slice(0, written.indexOf(opening)));
    const lineBreaks = cell.match(/\r\n?|\n/g)?.length ?? 0;
    if (lineBreaks === 0) throw textAfterQuote(at);
    throw unclosedQuote(at, ` (the next one is in line ${text.lineAt(at) + lineBreaks})`);
  }
}

function unclosedQuote(at: number, next = ""): WrongFile {
  const advice = 'close it, and write "" for a quote inside a quoted cell.';
  return new WrongFile(`the quote that opens in this line is not closed${next}; ${advice}`, at);
}

function textAfterQuote(at: number): WrongFile {
  const advice = 'quote the whole cell, and write "" for a quote inside it.';
  return new WrongFile(`text follows a closing quote; ${advice}`, at);
}
