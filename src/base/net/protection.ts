/** What both ends of a link know about protected mode. */

import type { IncomingHttpHeaders } from "node:http";
import { named } from "../text/terms.ts";

/** Marks a refusal for a node that dials, which reads only the head of a response. */
export const PROTECTED_HEADER = "x-kvnode-protected";

export function remedies(): string {
  return (
    `set ${named("REQUIREPASS")} or ${named("TOKENS_FILE")} (and ${named("PEER_SECRET")} if it ` +
    `has peers), or ${named("HOST")}=0.0.0.0 if its network is trusted`
  );
}

/** Explains the response of a node in protected mode. Undefined for any other response. */
export function whyDenied(headers: IncomingHttpHeaders): string | undefined {
  const mode = headers[PROTECTED_HEADER];
  if (mode === undefined) return undefined;
  const remedy = mode === "redis" ? "set KVNODE_PEER_SECRET, or protected-mode no" : remedies();
  return `it serves only its own machine (protected mode): on that node, ${remedy}`;
}
