/** Validates the parts of `PATCH /config` that group members and workers share. */

import { refusal } from "#base/errors.ts";
import { LEVEL_PENDING } from "../contracts/protocol.ts";
import type { ConfigureOptions } from "../contracts/service.ts";
import type { Delays } from "../contracts/status.ts";
import type { Node } from "../replication/node.ts";
import { invalid } from "./refusals.ts";

/** The longest simulated delay. A larger value is probably a mistake in the unit. */
const DELAY_MS_MAX = 60_000;

/** Throws `upgrade_first` for a temporary change that release 0.1 or 0.2 can't revert. */
export function checkRevertible(
  node: Pick<Node, "featureLevel" | "builds" | "clock">,
  options: ConfigureOptions,
) {
  if (options.revertAfterMs === undefined || node.featureLevel >= 1) return;
  if (node.builds.isLevelPending(node.clock)) throw LEVEL_PENDING;
  throw refusal(
    "upgrade_first",
    "A change can be temporary only after all nodes have run 0.3 or later at the same time; " +
      "start the ones that are down, and upgrade the rest.",
  );
}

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
