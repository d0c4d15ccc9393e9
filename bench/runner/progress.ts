/** Shows progress as a bar on a terminal, and otherwise as one line per completed step. */
import { Presets, SingleBar } from "cli-progress";

export interface ProgressStep {
  readonly label: string;
  /** The value that `update` counts up to. */
  readonly total: number;
  readonly expectedMs: number;
}

const BAR_UNITS = 1_000;
/** The remaining time is estimated once this share is done. */
const GUESS_FROM = 0.02;

/** Always call `stop`, which restores the cursor. */
export class Progress {
  readonly #expectedMs: number;
  readonly #bar: SingleBar | undefined;
  readonly #startedAt = performance.now();
  #doneMs = 0;
  #step: ProgressStep | undefined;
  #stepStartedAt = 0;

  constructor(steps: readonly { readonly expectedMs: number }[]) {
    this.#expectedMs = steps.reduce((sum, step) => sum + step.expectedMs, 0);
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
    if (step === undefined || this.#bar === undefined) return;
    const seconds = (performance.now() - this.#stepStartedAt) / 1000;
    const rate = done === 0 ? "–" : Math.round(done / seconds).toLocaleString("en-US");
    const share = this.#shareWith((step.expectedMs * done) / step.total);
    const payload = { label: step.label, rate, left: this.#left(share) };
    this.#bar.update(Math.round(share * BAR_UNITS), payload);
  }

  finish(outcome: string): void {
    const step = this.#step;
    if (step === undefined) return;
    this.#doneMs += step.expectedMs;
    this.#step = undefined;
    if (this.#bar !== undefined) return;
    const share = this.#shareWith(0);
    const left = this.#left(share);
    const percent = `${Math.round(share * 100)} %`;
    console.error(`${step.label}: ${outcome} (${[percent, left].filter(Boolean).join(", ")})`);
  }

  stop(): void {
    this.#bar?.stop();
  }

  #shareWith(doneMs: number): number {
    return this.#expectedMs === 0 ? 1 : Math.min(1, (this.#doneMs + doneMs) / this.#expectedMs);
  }

  #left(share: number): string {
    if (share < GUESS_FROM) return "";
    const seconds = ((performance.now() - this.#startedAt) / 1000) * (1 / share - 1);
    const minutes = Math.floor(seconds / 60);
    const rest = Math.round(seconds % 60);
    return minutes > 0 ? `${minutes} min ${rest} s left` : `${rest} s left`;
  }
}
