/** Decides from outside the main thread whether its long work still makes progress. */

/** A sort or a garbage collection counts no steps, but uses the CPU. So does an endless loop. */
const COMPUTING = { cpuShareMin: 0.15, msMax: 10_000 };
/** A sync does neither. It may take as long as the work before it, within these limits. */
const WAITING_MS = { least: 500, most: 2_000 };

export interface Sample {
  readonly atMs: number;
  /** Only a change of this counter has a meaning. */
  readonly steps: number;
  /** The CPU time of the process. */
  readonly cpuMs: number;
}

export class ProgressCheck {
  readonly #startedAtMs: number;
  #last: Sample;
  #steppedAtMs: number;
  #activeAtMs: number;

  constructor(first: Sample) {
    this.#last = first;
    this.#startedAtMs = first.atMs;
    this.#steppedAtMs = first.atMs;
    this.#activeAtMs = first.atMs;
  }

  passes(sample: Sample): boolean {
    const { atMs, steps, cpuMs } = sample;
    const last = this.#last;
    this.#last = sample;
    if (steps !== last.steps) this.#steppedAtMs = atMs;
    const computes =
      cpuMs - last.cpuMs > COMPUTING.cpuShareMin * (atMs - last.atMs) &&
      atMs - this.#steppedAtMs <= COMPUTING.msMax;
    if (steps !== last.steps || computes) this.#activeAtMs = atMs;
    const workedMs = this.#steppedAtMs - this.#startedAtMs;
    const allowedMs = Math.min(WAITING_MS.most, Math.max(WAITING_MS.least, workedMs));
    return atMs - this.#activeAtMs <= allowedMs;
  }
}
