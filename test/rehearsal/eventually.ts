/** Waits for what must become true, but has no deadline. */
import { type WaitOptions, waitUntil } from "../support/runner/wait-until.ts";
import { HANG_MS } from "./size.ts";

/** Repeats `check` until it no longer throws. */
export async function eventually(what: string, check: () => unknown, options: WaitOptions = {}) {
  const passes = async () => {
    await check();
    return true;
  };
  await waitUntil(passes, { what, timeoutMs: HANG_MS, ...options });
}
