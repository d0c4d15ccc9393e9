/** Decides which warnings of possible loss end a run. */
import { INJECTED_BUG } from "#core/contracts/injected-bug.ts";

/**
 * A returning node also reports the writes that an injected bug has lost. Such a run continues, so
 * that it shows what clients see.
 */
export function isUnexpected(warning: string): boolean {
  return INJECTED_BUG === undefined || !warning.startsWith("The group elected a leader without");
}
