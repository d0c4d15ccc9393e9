/**
 * Helpers for calls whose failure needs no explanation, such as reading a file that few systems
 * have. A broken invariant is a bug and no such failure, so it is thrown.
 */
import { InvariantError } from "./invariant.ts";

/** Returns undefined if `read` throws. */
export function attempt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof InvariantError) throw error;
    return undefined;
  }
}

export function succeeds(action: () => unknown): boolean {
  const hasSucceeded = attempt(() => {
    action();
    return true;
  });
  return hasSucceeded ?? false;
}
