/** A progress line. It is updated in place on a terminal, and printed periodically otherwise. */
const ON_TERMINAL_EVERY_MS = 200;
const ELSEWHERE_EVERY_MS = 10_000;

export class ProgressLine {
  readonly #startedMs = performance.now();
  #shownMs = performance.now();
  #shown = false;

  /** Seconds since the start. */
  get seconds(): number {
    return (performance.now() - this.#startedMs) / 1_000;
  }

  /** Shows this text unless the previous update was too recent. */
  show(text: string): void {
    const { isTTY } = process.stderr;
    const nowMs = performance.now();
    if (nowMs - this.#shownMs < (isTTY ? ON_TERMINAL_EVERY_MS : ELSEWHERE_EVERY_MS)) {
      return;
    }
    this.#shownMs = nowMs;
    this.#shown = true;
    process.stderr.write(isTTY ? `\r\u001b[K${text}` : `${text}\n`);
  }

  /** Erases the line on a terminal. */
  clear(): void {
    if (this.#shown && process.stderr.isTTY) {
      process.stderr.write("\r\u001b[K");
    }
  }
}
