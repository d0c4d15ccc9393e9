/**
 * Writes CSV and TSV that a spreadsheet neither runs nor changes, and reads such cells back.
 *
 * Quotes are not enough. A spreadsheet converts a quoted number too, and if it assumes another
 * delimiter than the file has, it does not see the quotes as such and splits the text inside them.
 */
import { type Options, stringify } from "csv-stringify/sync";
import { isConverted } from "./spreadsheet-values.ts";

/** OWASP's list, plus the full-width characters that some spreadsheets treat the same way. */
const FORMULA_START = "[=+\\-@\\uff1d\\uff0b\\uff0d\\uff20]";
const GUARDED_START = new RegExp(`^(?:${FORMULA_START}|[\\t\\r\\n'])`);
/**
 * A delimiter or line break inside a cell, after which a formula would start. A space counts only
 * before `=`, because prose is full of dashes.
 */
const BEFORE_FORMULA = new RegExp(`[,;|\\t\\n](?=[ "']*${FORMULA_START})| (?=["']*=)`, "g");
const GUARD_INSIDE = new RegExp(
  `(?<=[,;|\\t\\n])'(?=[ "']*${FORMULA_START})|(?<= )'(?=["']*=)`,
  "g",
);
/** Spreadsheets drop control characters, and turn a carriage return into a line feed. */
const CONTROL = /[^\P{Cc}\t\n]/u;
const NEEDS_CODE = new RegExp(`${CONTROL.source}|^'|\\\\(?=x[\\da-f]{2})`, "gu");

/** Formats rows. Each text from a user must have passed `guardCell` or `escapeCell`. */
export function csvText(rows: unknown[][], options: Pick<Options, "delimiter" | "bom" | "quoted">) {
  return stringify(rows, { ...options, quoted_match: /[,;|"\s]|^$/ });
}

/** Puts an apostrophe before a formula, and before an apostrophe. */
export function guardCell(text: string): string {
  return GUARDED_START.test(text) ? `'${text}` : text;
}

/** An apostrophe that `guardCell` would not have added is part of the data, as in `'tis`. */
export function unguardCell(cell: string): string {
  return cell.startsWith("'") && GUARDED_START.test(cell.slice(1)) ? cell.slice(1) : cell;
}

/** Whether `guardCell` is too little to keep this text unchanged, in a file with this delimiter. */
export function needsEscape(text: string, delimiter: string): boolean {
  return (
    isConverted(text) ||
    CONTROL.test(text) ||
    // Some spreadsheets remove the first apostrophe, and an import would then remove the second.
    unguardCell(text) !== text ||
    (text.match(BEFORE_FORMULA)?.some((found) => found !== delimiter) ?? false)
  );
}

/**
 * Protects any text. It puts an apostrophe wherever a formula or a converted value could start, and
 * writes control characters and the text's own first apostrophe as `\xHH`.
 */
export function escapeCell(text: string): string {
  const cell = text
    .replace(NEEDS_CODE, (one) => `\\x${one.charCodeAt(0).toString(16).padStart(2, "0")}`)
    .replace(BEFORE_FORMULA, "$&'");
  return GUARDED_START.test(cell) || isConverted(cell) ? `'${cell}` : cell;
}

export function unescapeCell(cell: string): string {
  return cell
    .replace(/^'/, "")
    .replace(GUARD_INSIDE, "")
    .replace(/\\x([\da-f]{2})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 16)));
}
