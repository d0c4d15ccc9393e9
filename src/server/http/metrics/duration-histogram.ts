/**
 * A histogram for the write path. The Prometheus client's histogram looks up labels and buckets by
 * name on every observation; this one only increments numbers.
 */

export interface DurationHistogramOptions {
  readonly name: string;
  readonly help: string;
  /** Upper bounds of the buckets in seconds, in order. */
  readonly bucketsSeconds: readonly number[];
}

export class DurationHistogram {
  readonly #options: DurationHistogramOptions;
  /** Each duration counts in the first bucket that fits it. The last bucket is +Inf. */
  readonly #counts: number[];
  #sumSeconds = 0;

  constructor(options: DurationHistogramOptions) {
    this.#options = options;
    this.#counts = [...options.bucketsSeconds.map(() => 0), 0];
  }

  get sumSeconds(): number {
    return this.#sumSeconds;
  }

  count(seconds: number, times = 1): void {
    let bucket = 0;
    for (const bound of this.#options.bucketsSeconds) {
      if (seconds <= bound) break;
      bucket++;
    }
    this.#counts[bucket] = (this.#counts[bucket] ?? 0) + times;
    this.#sumSeconds += times * seconds;
  }

  /** Renders the histogram in the Prometheus text format. */
  render(): string {
    const { name, help, bucketsSeconds } = this.#options;
    let count = 0;
    const buckets = this.#counts.map((counted, bucket) => {
      count += counted;
      return `${name}_bucket{le="${bucketsSeconds[bucket] ?? "+Inf"}"} ${count}\n`;
    });
    return (
      `# HELP ${name} ${help}\n# TYPE ${name} histogram\n${buckets.join("")}` +
      `${name}_sum ${this.#sumSeconds}\n${name}_count ${count}\n`
    );
  }
}
