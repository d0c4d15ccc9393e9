/** What one writer was told about the numbers that it appended to its list. */

/** After these errors, kvnode promises that the write was not applied. */
const REFUSAL = /^(TRYAGAIN|NOREPLICAS|LOADING|OOM|MOVED)$/;

export interface Verdict {
  readonly checked: number;
  /** Acknowledged, but not in the list. */
  readonly lost: number;
  /** In the list twice, or in the list although it was refused. */
  readonly extra: number;
}

export class Ledger {
  readonly #acknowledged: { number: number; atMs: number }[] = [];
  readonly #refused = new Set<number>();

  acknowledge(number: number, atMs: number): void {
    this.#acknowledged.push({ number, atMs });
  }

  /** After any error but a refusal, the number may be in the list once or not at all. */
  fail(number: number, error: string): void {
    if (REFUSAL.test(error)) this.#refused.add(number);
  }

  /** The list must have every number that was acknowledged before `asOfMs`. */
  judge(list: readonly number[], asOfMs: number): Verdict {
    const stored = new Set(list);
    const due = this.#acknowledged.filter(({ atMs }) => atMs < asOfMs);
    return {
      checked: due.length,
      lost: due.filter(({ number }) => !stored.has(number)).length,
      extra: list.length - stored.size + stored.intersection(this.#refused).size,
    };
  }

  /** The acknowledgments in a period, and the longest part of the period without one. */
  activity(fromMs: number, toMs: number): { writes: number; gapMs: number } {
    const within = this.#acknowledged.filter(({ atMs }) => atMs >= fromMs && atMs < toMs);
    const times = [fromMs, ...within.map(({ atMs }) => atMs), toMs];
    const gaps = times.map((atMs, index) => atMs - (times[index - 1] ?? atMs));
    return { writes: within.length, gapMs: gaps.reduce((one, other) => Math.max(one, other)) };
  }
}
