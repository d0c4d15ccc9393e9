/** Validates the parts of `PATCH /config` that group members and workers share. */

import type { Delays } from "../contracts/api/status.ts";
import { invalid } from "./refusals.ts";

/** The longest simulated delay. A larger value is probably a mistake in the unit. */
const DELAY_MS_MAX = 60_000;

/**
 * Returns the delays after the change, or undefined if it names neither. Throws `invalid_request`
 * if they can't be simulated.
 */
export function changedDelays(current: Delays, change: Partial<Delays>): Delays | undefined {
  if (change.minDelayMs === undefined && change.maxDelayMs === undefined) return undefined;
  const { minDelayMs, maxDelayMs } = { ...current, ...change };
  for (const [name, ms] of Object.entries({ minDelay: minDelayMs, maxDelay: maxDelayMs })) {
    if (!(ms >= 0 && ms <= DELAY_MS_MAX)) {
      throw invalid(name, `${name} must be a delay from 0ms to ${DELAY_MS_MAX / 1000}s.`);
    }
  }
  if (minDelayMs > maxDelayMs) {
    throw invalid("minDelay", "minDelay must not be greater than maxDelay.");
  }
  return { minDelayMs, maxDelayMs };
}
