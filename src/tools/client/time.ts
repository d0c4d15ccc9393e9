/** Durations and timers. */
import { invalid } from "./errors.ts";

const UNIT_MS = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 } as const;

/** The longest delay of a timer, about 25 days. Runtimes fire a longer one at once. */
export const TIMER_MS_MAX = 2 ** 31 - 1;

/** A number with its unit: `500ms`, `30s`, `5m`, `1.5h`. */
export type Duration = `${number}${keyof typeof UNIT_MS}`;

/** Converts a duration to milliseconds. Throws `invalid_request` if it is malformed. */
export function msOf(duration: Duration): number {
  const [, amount, unit] = /^(\d+(?:\.\d+)?)(ms|s|m|h)$/.exec(duration) ?? [];
  if (amount !== undefined) return Number(amount) * UNIT_MS[unit as keyof typeof UNIT_MS];
  throw invalid(
    `"${String(duration)}" is not a duration; use a number with a unit, such as "30s".`,
  );
}

/** Resolves after `ms` milliseconds, or as soon as the signal is aborted. */
export async function pause(ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted) return;
  await new Promise<void>((resolve) => {
    const end = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const timer = setTimeout(end, Math.max(0, Math.min(ms, TIMER_MS_MAX)));
    signal?.addEventListener("abort", end);
  });
  if (ms > TIMER_MS_MAX) await pause(ms - TIMER_MS_MAX, signal);
}

/** Varies a delay by up to 50%, so that waiting clients do not all retry at once. */
export function jittered(ms: number): number {
  return ms * (0.5 + Math.random());
}

/** Awaits the promise. Aborts the connection after `limitMs`, and rejects if it is aborted. */
export function within<T>(
  limitMs: number,
  promise: Promise<T>,
  connection: AbortController,
): Promise<T> {
  const { signal } = connection;
  const late = () => connection.abort(new DOMException("The time is up.", "TimeoutError"));
  return new Promise((resolve, reject) => {
    const timer = setTimeout(late, Math.max(0, Math.min(limitMs, TIMER_MS_MAX)));
    const fail = () => reject(signal.reason);
    signal.addEventListener("abort", fail);
    if (signal.aborted) fail();
    const end = () => {
      clearTimeout(timer);
      signal.removeEventListener("abort", fail);
    };
    promise.then(resolve, reject).finally(end);
  });
}
