import { invariant } from "#base/invariant.ts";
import { INJECTED_BUG } from "../contracts/injected-bug.ts";

/**
 * An invariant that states a rule of the protocol; see "Assertions" in DESIGN.md. None applies
 * while a bug is injected, because the playground and the simulator's checkers must see its harm.
 */
export function assertRule(holds: boolean, rule: string): void {
  if (INJECTED_BUG === undefined) invariant(holds, rule);
}
