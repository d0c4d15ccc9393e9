/** The refusal of a feature whose level the group has not reached; see links/DESIGN.md. */

import { KvError, refusal } from "#base/errors.ts";

/** `feature` is a plural, and `release` is the one that added it. */
export function needsUpgrade(feature: string, release: string): KvError {
  return refusal(
    "upgrade_first",
    `${feature} need ${release} or later on every node; upgrade or start the remaining nodes.`,
  );
}

export function isUpgradeFirst(error: unknown): boolean {
  return error instanceof KvError && error.code === "upgrade_first";
}
