/** Confirmations for experiments that would affect a group in real use. */
import type { Question } from "./confirmation.ts";
import type { Fields } from "./page.ts";
import { type NodeStatus, riskOf } from "./status/node-status.ts";

/**
 * Returns undefined for a harmless action, and for a throwaway group: one that has neither durable
 * storage nor automatic failover.
 */
export function questionBefore(
  action: string,
  { quorum }: Fields,
  status: NodeStatus,
): Question | undefined {
  if (!status.durable && !status.automaticFailover) return undefined;
  if (action === "sweep") {
    return {
      title: "Try every write quorum?",
      text:
        "This changes the write quorum for all clients, up to every follower, and then restores " +
        "it. If you close the page before the end, the quorum stays changed.",
      yes: "Try every quorum",
    };
  }
  if (action !== "turn") return undefined;
  if (quorum === undefined) {
    return {
      title: "Change the simulated network delay?",
      text: "The delay is added to the writes of all clients.",
      yes: "Change the delay",
    };
  }
  if (Number(quorum) === status.writeQuorum) return undefined;
  return {
    title: `Set the write quorum to ${quorum}?`,
    text: `This applies to all clients. ${riskOf(status, Number(quorum)) ?? ""}`.trim(),
    yes: `Set it to ${quorum}`,
  };
}
