/** Waits for a condition instead of sleeping. */

export interface WaitOptions {
  /** Describes the condition in the timeout error. The default is the source of the probe. */
  readonly what?: string;
  readonly timeoutMs?: number;
  readonly intervalMs?: number;
}

/**
 * Polls `probe` until it returns something truthy, and returns that. If the probe throws, polling
 * continues, and the timeout error includes its last message.
 */
export async function waitUntil<T>(
  probe: () => T | Promise<T>,
  { what = String(probe), timeoutMs = 30_000, intervalMs = 20 }: WaitOptions = {},
): Promise<NonNullable<T>> {
  const deadline = performance.now() + timeoutMs;
  let last = "the condition was never true";
  for (;;) {
    try {
      const found = await probe();
      if (found) return found;
    } catch (error) {
      last = error instanceof Error ? error.message : String(error);
    }
    if (performance.now() > deadline) {
      throw new Error(`waited ${timeoutMs} ms for ${what}: ${last}`);
    }
    await Bun.sleep(intervalMs);
  }
}
