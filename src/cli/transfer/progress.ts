/** Shows a long command's progress: one updated line on a terminal, occasional lines in a log. */
import { colors, printNote } from "../output.ts";

const INTERVAL_MS = { terminal: 200, log: 5_000 };

export class Progress {
  readonly #total: number;
  readonly #startedAtMs = performance.now();
  readonly #isTerminal = Boolean(process.stderr.isTTY);
  #shownAtMs = this.#isTerminal ? Number.NEGATIVE_INFINITY : this.#startedAtMs;

  /** `total` may be an estimate. */
  constructor(total: number) {
    this.#total = total;
  }

  show(done: number): void {
    const nowMs = performance.now();
    if (nowMs - this.#shownAtMs < INTERVAL_MS[this.#isTerminal ? "terminal" : "log"]) return;
    this.#shownAtMs = nowMs;
    const total = Math.max(done, this.#total);
    const text = `${Math.floor((100 * done) / Math.max(1, total))} %  ${done} of ${total}`;
    if (this.#isTerminal) process.stderr.write(`\r${colors.dim(text)}`);
    else printNote(text);
  }

  /** Erases the line, and returns text such as ` in 2.1 s (47,000 a second)`. */
  end(done: number): string {
    if (this.#isTerminal && this.#shownAtMs > 0) process.stderr.write("\r\x1b[K");
    const seconds = Math.max(0.001, (performance.now() - this.#startedAtMs) / 1_000);
    const rate = Math.round(done / seconds).toLocaleString("en-US");
    return ` in ${seconds.toFixed(1)} s (${rate} a second)`;
  }
}
