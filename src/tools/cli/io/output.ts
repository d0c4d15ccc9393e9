/** Command output. Results go to stdout, and everything else to stderr. */

import picocolors from "picocolors";
import { EXIT } from "#base/process/exit-code.ts";
import { maxOf } from "#base/structures/arrays.ts";
import { readMs } from "#base/text/duration.ts";
import { duration } from "#base/text/words.ts";
import { writeError } from "./files.ts";
import { withTlsFlags } from "./relayed-commands.ts";

const { env, stdout } = process;

/** Colors are used only in a terminal, and not if NO_COLOR is set. */
export const colors = picocolors.createColors(
  Boolean(stdout.isTTY) && !env.NO_COLOR && env.TERM !== "dumb",
);

export function printLine(text: string): void {
  stdout.write(`${text}\n`);
}

/** Waits until the lines are written, so that a slow reader's backlog does not fill the memory. */
export async function printLines(lines: readonly string[]): Promise<void> {
  if (lines.length > 0) await new Promise((done) => stdout.write(`${lines.join("\n")}\n`, done));
}

/** Prints a message to stderr. Tokens are redacted, in case one was passed as an argument. */
export function printNote(text: string, paint = (plain: string) => plain): void {
  const shown = printable(withTlsFlags(text)).replace(/kvn_[\w-]{20,}/g, "kvn_…");
  process.stderr.write(`${paint(shown)}\n`);
}

export function printJson(value: unknown): void {
  printLine(JSON.stringify(value));
}

const COLUMN_GAP = 2;

/**
 * Prints rows under headings, in aligned columns. It takes linear time, because a listing may have
 * a million rows; the table libraries take quadratic time.
 */
export function printTable(headings: readonly string[], rows: readonly string[][]): void {
  printLine(tableLines(headings, rows).join("\n"));
}

export function tableLines(headings: readonly string[], rows: readonly string[][]): string[] {
  const table = [headings.map((heading) => colors.dim(heading)), ...rows];
  const widthOf = (cell = "") => Bun.stringWidth(cell);
  const widths = headings.map((_, column) => maxOf(table.map((row) => widthOf(row[column]))));
  const pad = (cell: string, column: number) =>
    cell + " ".repeat(Math.max(0, (widths[column] ?? 0) - widthOf(cell)) + COLUMN_GAP);
  return table.map((row) => row.map(pad).join("").trimEnd());
}

/** Escapes control characters, which could move a terminal's cursor or change its colors. */
export function printable(text: string): string {
  return text.replace(/[\p{Cc}\u2028\u2029\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu, (sign) =>
    sign === "\n" || sign === "\t"
      ? sign
      : `\\u${sign.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** Returns the key unchanged, or as a JSON string if it would otherwise be ambiguous. */
export function showKey(key: string): string {
  const plain = printable(key) === key && !/[\n\t]|^\s|\s$|^$|^"/.test(key);
  return plain ? key : printable(JSON.stringify(key));
}

/** Formats a TTL from a response (`25752ms`) for display (`25.8 s`). */
export function showTtl(ttl: string): string {
  return duration(readMs(ttl, "ms") ?? 0);
}

/** Returns `1 key` or `2 keys`. Pass `plural` for irregular nouns. */
export function count(amount: number, noun: string, plural = `${noun}s`): string {
  return `${amount} ${amount === 1 ? noun : plural}`;
}

/**
 * What a command does when the reader of its standard output exits, as `head` does:
 * - `finish`: discard the rest, and exit with the command's own code;
 * - `stop`: exit with 0, for a command that would otherwise run forever;
 * - `fail`: exit with 1, for data that is useless unless it is complete;
 * - `ignore`: keep running, as a node must, even if the output fails for another reason.
 */
type ClosedOutput = "finish" | "stop" | "fail" | "ignore";

let closedOutput: ClosedOutput = "finish";

/** Sets what happens from now on when the reader of the standard output exits. */
export function onClosedOutput(action: ClosedOutput): void {
  closedOutput = action;
}

/** Turns a failure of the standard output into one sentence and an exit code. */
export function handleOutputErrors(): void {
  // There is nowhere left to report this, and it must not change the exit code.
  process.stderr.on("error", () => {});
  stdout.on("error", (error: NodeJS.ErrnoException) => {
    const isClosed = error.code === "EPIPE" || (error.code === "EIO" && stdout.isTTY);
    if (closedOutput === "ignore" || (isClosed && closedOutput === "finish")) return;
    if (isClosed && closedOutput === "stop") process.exit(EXIT.ok);
    printNote(`kvnode: ${writeError("standard output", error).message}`);
    process.exit(EXIT.no);
  });
}

const INTERVAL_MS = { terminal: 200, log: 5_000 };

export class Progress {
  readonly #total: number;
  readonly #startedAtMs = performance.now();
  readonly #isTerminal = Boolean(process.stderr.isTTY);
  #shownAtMs = this.#isTerminal ? Number.NEGATIVE_INFINITY : this.#startedAtMs;

  /** `total` may be an estimate, or 0 if it is unknown. */
  constructor(total = 0) {
    this.#total = total;
  }

  show(done: number, detail = ""): void {
    const total = Math.max(done, this.#total);
    const share = `${Math.floor((100 * done) / Math.max(1, total))} %  ${done} of ${total}`;
    this.showText((this.#total === 0 ? `${done} so far` : share) + detail);
  }

  showText(text: string): void {
    const nowMs = performance.now();
    if (nowMs - this.#shownAtMs < INTERVAL_MS[this.#isTerminal ? "terminal" : "log"]) return;
    this.#shownAtMs = nowMs;
    // Wrapping is turned off, because only the last row of a wrapped line would be replaced.
    const line = `\r\x1b[K\x1b[?7l${colors.dim(printable(text))}\x1b[?7h`;
    if (this.#isTerminal) process.stderr.write(line);
    else printNote(text);
  }

  /** Erases the line. */
  clear(): void {
    if (this.#isTerminal && this.#shownAtMs > 0) process.stderr.write("\r\x1b[K");
  }

  /** Erases the line, and returns text such as ` in 2.1 s (47,000 a second)`. */
  end(done: number): string {
    this.clear();
    const seconds = Math.max(0.001, (performance.now() - this.#startedAtMs) / 1_000);
    const rate = Math.round(done / seconds).toLocaleString("en-US");
    return ` in ${seconds.toFixed(1)} s (${rate} a second)`;
  }
}
