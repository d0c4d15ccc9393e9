/** Faults of the ways to other nodes, in a process that is told of them: see api/link-rules.ts. */
import type { OnLinkRules } from "../api/link-rules.ts";
import { takeDetour } from "../base/dial.ts";
import { createDetour } from "../transport/detour.ts";
import { LinkFaults } from "../transport/link-faults.ts";

/** Calls over HTTP meet them from here on; links do where they are given them. */
export function faultsBy(onLinkRules: OnLinkRules | undefined): LinkFaults | undefined {
  if (onLinkRules === undefined) return undefined;
  const faults = new LinkFaults();
  onLinkRules((rules) => faults.set(rules));
  takeDetour(createDetour(faults));
  return faults;
}
