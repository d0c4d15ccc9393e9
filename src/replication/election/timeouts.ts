/**
 * How long a candidate waits for the others. In a group that heals itself this follows
 * FAILOVER_TIMEOUT: who wants a leader soon does not want to wait longer for an answer that got
 * lost. No wait is shorter than a second, or a busy machine would begin again and again.
 */

export interface Waits {
  /** For promises, or for a page of what it fetches, before it begins again. */
  readonly stepMs: number;
  /** For a source's next page before it is left, if the others are enough without it. */
  readonly sourceMs: number;
  /** For all members before it is content with enough of them. */
  readonly patienceMs: number;
}

const USUAL: Waits = { stepMs: 3_000, sourceMs: 750, patienceMs: 1_000 };
const LEAST_MS = 1_000;

/** `failoverMs` is undefined where a person promotes. */
export function waitsOf(failoverMs: number | undefined): Waits {
  if (failoverMs === undefined) return USUAL;
  const stepMs = Math.min(USUAL.stepMs, Math.max(LEAST_MS, failoverMs));
  const otherMs = Math.max(LEAST_MS, stepMs / 2);
  return { stepMs, sourceMs: otherMs, patienceMs: otherMs };
}
