import { InvariantError } from "#base/invariant.ts";
import { INJECTED_BUG } from "../contracts/injected-bug.ts";

/**
 * Asserts a rule of the protocol; see "Assertions" in DESIGN.md. Nothing is asserted while a bug is
 * injected, because the playground and the simulator's checkers must see the bug's effects.
 */
export function assertRule(holds: boolean, rule: string): void {
  if (!holds && INJECTED_BUG === undefined) throw new InvariantError(rule);
}
