/** Adds the slow calls of one link to the callee's slow log. Only the leader knows their waits. */
import type { HelloMessage } from "../../contracts/messages.ts";
import { type SlowLog, timedKeys } from "../../contracts/slow-log.ts";
import type { Timing } from "../../contracts/timing.ts";
import type { Method } from "./methods.ts";

export interface EndedCall {
  readonly method: Method;
  readonly request: unknown;
  readonly outcome: string;
  readonly from: CallingNode;
}

export type CallingNode = Pick<HelloMessage, "node" | "address">;

export function addSlowCall(
  log: SlowLog,
  { method, request, outcome, from }: EndedCall,
  totalMs: number,
  timing: Timing,
): void {
  // The client's command is not forwarded, only the operations that it consists of.
  const kinds = new Set(timing.transaction?.operations.map((operation) => operation.do));
  log.add(
    {
      protocol: "forwarded",
      operation: kinds.size > 0 ? [...kinds].join("+") : method.name,
      keys: timedKeys(timing) ?? [(request as { key?: string }).key ?? []].flat(),
      client: from.address.replace(/^\w+:\/\//, ""),
      clientName: from.node,
      outcome,
    },
    totalMs,
    timing,
  );
}
