/** What the commands print: answers on stdout, everything else on stderr. */

import picocolors from "picocolors";
import { maxOf } from "../base/arrays.ts";
import { durationMs, readDuration } from "../base/duration.ts";
import { EXIT } from "../base/exit-code.ts";
import { duration } from "../base/words.ts";
import { writeError } from "./write-error.ts";

const { env, stdout } = process;

/** Colours only for a person who looks at a terminal and has not asked for none (NO_COLOR). */
export const colors = picocolors.createColors(
  Boolean(stdout.isTTY) && !env.NO_COLOR && env.TERM !== "dumb",
);

/** One or more lines of the answer. */
export function printLine(text: string): void {
  stdout.write(`${text}\n`);
}

/** A remark that is not part of the answer. It repeats no token that was typed in a wrong place. */
export function printNote(text: string): void {
  process.stderr.write(`${printable(text).replace(/kvn_[\w-]{20,}/g, "kvn_…")}\n`);
}

/** An answer for programs: one JSON text on one line. */
export function printJson(value: unknown): void {
  printLine(JSON.stringify(value));
}

const COLUMN_GAP = 2;

/**
 * Prints rows under headings, in aligned columns. It takes linear time, because a listing may have
 * a million rows; the table libraries take quadratic time.
 */
export function printTable(headings: readonly string[], rows: readonly string[][]): void {
  const table = [headings.map((heading) => colors.dim(heading)), ...rows];
  const widthOf = (cell = "") => Bun.stringWidth(cell);
  const widths = headings.map((_, column) => maxOf(table.map((row) => widthOf(row[column]))));
  const pad = (cell: string, column: number) =>
    cell + " ".repeat(Math.max(0, (widths[column] ?? 0) - widthOf(cell)) + COLUMN_GAP);
  printLine(table.map((row) => row.map(pad).join("").trimEnd()).join("\n"));
}

/** Control characters could move a terminal's cursor or colour it; here they are shown instead. */
export function printable(text: string): string {
  return text.replace(/[\p{Cc}\u2028\u2029\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu, (sign) =>
    sign === "\n" || sign === "\t"
      ? sign
      : `\\u${sign.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** A key as it is, or in JSON quotes where it would not be seen for what it is. */
export function showKey(key: string): string {
  const plain = printable(key) === key && !/[\n\t]|^\s|\s$|^$|^"/.test(key);
  return plain ? key : printable(JSON.stringify(key));
}

/** A text as one word of a command line, in quotes where a shell would change it. */
export function shellWord(text: string): string {
  return isPlainWord(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** Whether a shell takes it as it is. */
export function isPlainWord(text: string): boolean {
  return /^[\w%+,./:@-]+$/.test(text);
}

/** A time to live as an answer has it (`25752ms`) as people say it: `25.8 s`. */
export function showTtl(ttl: string): string {
  const { amount, unit = "ms" } = readDuration(ttl) ?? { amount: 0 };
  return duration(durationMs(amount, unit));
}

/** `1 key`, `2 keys`; `1 copy`, `2 copies` where the plural is named. */
export function count(amount: number, noun: string, plural = `${noun}s`): string {
  return `${amount} ${amount === 1 ? noun : plural}`;
}

/**
 * What a command does when the reader of its standard output exits, as `head` does:
 * - `finish`: discard the rest, and exit with the command's own code;
 * - `stop`: exit with 0, for a command that would otherwise run for ever;
 * - `fail`: exit with 1, for data that is useless unless it is complete;
 * - `ignore`: keep running, even if the output fails for another reason.
 */
type ClosedOutput = "finish" | "stop" | "fail" | "ignore";

let closedOutput: ClosedOutput = "finish";

/** Sets what happens from now on when the reader of the standard output exits. */
export function onClosedOutput(action: ClosedOutput): void {
  closedOutput = action;
}

/** For commands that run rather than answer: they keep running when nobody reads their output. */
export function goOnUnheard(): void {
  onClosedOutput("ignore");
}

/** Turns a failure of the standard output into one sentence and an exit code. */
export function handleOutputErrors(): void {
  // There is nowhere left to report this, and it must not change the exit code.
  process.stderr.on("error", () => {});
  stdout.on("error", (error: NodeJS.ErrnoException) => {
    const isClosed = error.code === "EPIPE" || (error.code === "EIO" && stdout.isTTY);
    if (closedOutput === "ignore" || (isClosed && closedOutput === "finish")) return;
    if (isClosed && closedOutput === "stop") process.exit(EXIT.ok);
    printNote(`kvnode: ${writeError("the standard output", error).message}`);
    process.exit(EXIT.no);
  });
}
