/** Shows progress as a bar on a terminal, and as lines in a log file or a pipe. */
import { fstatSync } from "node:fs";
import { Presets, SingleBar } from "cli-progress";
import { count } from "./words.ts";

export interface ProgressStep {
  readonly label: string;
  /** The value that `update` counts up to. */
  readonly total: number;
  readonly expectedMs: number;
}

/** The steps that will run, or the time limit, counted from the start of the process. */
export type Extent = readonly { readonly expectedMs: number }[] | { readonly seconds: number };

/** A step that takes longer than this gets a line before it ends. */
const SILENCE_MS_MAX = 5_000;
const BAR_UNITS = 1_000;
const ERASE_LINE = "\r\x1b[K";
/** The remaining time is estimated once this share is done. */
const GUESS_FROM = 0.02;

/** Always call `stop`, which restores the cursor. */
export class Progress {
  readonly #extent: Extent;
  readonly #logs = logStreams();
  readonly #bar: SingleBar | undefined;
  readonly #startedAt = performance.now();
  #doneMs = 0;
  #step: ProgressStep | undefined;
  #stepStartedAt = 0;
  #loggedAt = performance.now();

  constructor(extent: Extent) {
    this.#extent = extent;
    if (!process.stderr.isTTY) return;
    const format = " {bar} {percentage} % | {label} | {rate}/s | {left}";
    // The benchmark handles Ctrl-C itself, because it has results to write.
    const look = { format, hideCursor: true, barsize: 30, gracefulExit: false };
    this.#bar = new SingleBar(look, Presets.shades_classic);
    this.#bar.start(BAR_UNITS, 0, { label: "starting", rate: "–", left: "" });
  }

  start(step: ProgressStep): void {
    this.#step = step;
    this.#stepStartedAt = performance.now();
    this.update(0);
  }

  update(done: number): void {
    const step = this.#step;
    if (step === undefined) return;
    const seconds = (performance.now() - this.#stepStartedAt) / 1000;
    const rate = done === 0 ? "–" : Math.round(done / seconds).toLocaleString("en-US");
    const share = this.#shareWith((step.expectedMs * done) / step.total);
    const payload = { label: step.label, rate, left: this.#left(share) };
    this.#bar?.update(Math.round(share * BAR_UNITS), payload);
    if (done > 0 && performance.now() - this.#loggedAt >= SILENCE_MS_MAX) {
      this.#log(`${step.label}: ${count(done)} so far`, share);
    }
  }

  finish(outcome: string): void {
    const step = this.#step;
    if (step === undefined) return;
    this.#doneMs += step.expectedMs;
    this.#step = undefined;
    this.#log(`${step.label}: ${outcome}`, this.#shareWith(0));
  }

  stop(): void {
    this.#bar?.stop();
  }

  #log(text: string, share: number): void {
    this.#loggedAt = performance.now();
    const state = [`${Math.round(share * 100)} %`, this.#left(share)].filter(Boolean).join(", ");
    // With `| tee`, the line also appears on the terminal, in the place of the bar.
    if (this.#bar !== undefined && this.#logs.length > 0) process.stderr.write(ERASE_LINE);
    for (const stream of this.#logs) stream.write(`${text} (${state})\n`);
  }

  #shareWith(doneMs: number): number {
    const extent = this.#extent;
    if ("seconds" in extent) return Math.min(1, process.uptime() / extent.seconds);
    const expectedMs = extent.reduce((sum, step) => sum + step.expectedMs, 0);
    return expectedMs === 0 ? 1 : Math.min(1, (this.#doneMs + doneMs) / expectedMs);
  }

  #left(share: number): string {
    if (share < GUESS_FROM) return "";
    const elapsed = (performance.now() - this.#startedAt) / 1000;
    const total = "seconds" in this.#extent ? this.#extent.seconds : elapsed / share;
    const seconds = Math.round(total * (1 - share));
    const minutes = Math.floor(seconds / 60);
    return minutes > 0 ? `${minutes} min ${seconds % 60} s left` : `${seconds} s left`;
  }
}

/** Standard error unless it shows the bar, and a log of only the standard output (`>`, `| tee`). */
function logStreams(): NodeJS.WriteStream[] {
  const { stdout, stderr } = process;
  if (stderr.isTTY) return stdout.isTTY ? [] : [stdout];
  const isLog = fstatSync(stdout.fd).isFile() && !fstatSync(stderr.fd).isFile();
  return isLog ? [stderr, stdout] : [stderr];
}
