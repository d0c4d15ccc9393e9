/**
 * How long a candidate waits for the others. In a group that heals itself this follows
 * FAILOVER_TIMEOUT: who wants a leader soon does not want to wait longer for an answer that got
 * lost. No wait is shorter than a second, or a busy machine would begin again and again.
 */

export interface ElectionTimeouts {
  /** For promises, or for a page of what it fetches, before it begins again. */
  readonly stepMs: number;
  /** For a source's next page before it is left, if the others are enough without it. */
  readonly sourceMs: number;
  /** For all members before it is content with enough of them. */
  readonly allRepliesMs: number;
}

const DEFAULTS: ElectionTimeouts = { stepMs: 3_000, sourceMs: 750, allRepliesMs: 1_000 };
const MIN_MS = 1_000;

/** `failoverMs` is undefined where a person promotes. */
export function electionTimeouts(failoverMs: number | undefined): ElectionTimeouts {
  if (failoverMs === undefined) return DEFAULTS;
  const stepMs = Math.min(DEFAULTS.stepMs, Math.max(MIN_MS, failoverMs));
  const otherMs = Math.max(MIN_MS, stepMs / 2);
  return { stepMs, sourceMs: otherMs, allRepliesMs: otherMs };
}
