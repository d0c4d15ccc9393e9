/** Waits for a condition instead of sleeping. */

/** A wait polls less often as it goes on, because each probe takes CPU time from what it awaits. */
const PAUSE = { msMin: 20, msMax: 150, shareOfWait: 0.15 };

export interface WaitOptions {
  /** Describes the condition in the timeout error. The default is the source of the probe. */
  readonly what?: string;
  readonly timeoutMs?: number;
  /** A fixed pause between probes, for a condition that may hold only briefly. */
  readonly intervalMs?: number;
  /** Runs after each probe. Unlike the probe, it ends the wait if it throws. */
  readonly check?: () => void;
}

/**
 * Polls `probe` until it returns something truthy, and returns that. If the probe throws, polling
 * continues, and the timeout error includes its last message.
 */
export async function waitUntil<T>(
  probe: () => T | Promise<T>,
  { what = String(probe), timeoutMs = 30_000, intervalMs, check }: WaitOptions = {},
): Promise<NonNullable<T>> {
  const startMs = performance.now();
  let last = "the condition was never true";
  for (;;) {
    let found: T | undefined;
    try {
      found = await probe();
    } catch (error) {
      last = error instanceof Error ? error.message : String(error);
    }
    check?.();
    if (found) return found;
    const waitedMs = performance.now() - startMs;
    if (waitedMs > timeoutMs) throw new Error(`waited ${timeoutMs} ms for ${what}: ${last}`);
    const pauseMs = Math.min(Math.max(waitedMs * PAUSE.shareOfWait, PAUSE.msMin), PAUSE.msMax);
    await Bun.sleep(intervalMs ?? pauseMs);
  }
}
