/** Waits that can be cut short. */

/** `setTimeout` fires at once for a longer delay (24.8 days). */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** Resolves after that time, or when the signal comes. */
export async function pause(ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted) return;
  const { promise, resolve } = Promise.withResolvers<void>();
  const end = () => resolve();
  const timer = setTimeout(end, Math.max(0, Math.min(ms, TIMER_MS_MAX)));
  signal?.addEventListener("abort", end);
  await promise;
  clearTimeout(timer);
  signal?.removeEventListener("abort", end);
  if (ms > TIMER_MS_MAX) await pause(ms - TIMER_MS_MAX, signal);
}

/** Resolves when the signal comes. */
export async function untilAborted(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return;
  const { promise, resolve } = Promise.withResolvers<void>();
  signal.addEventListener("abort", () => resolve(), { once: true });
  await promise;
}
