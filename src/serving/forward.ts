/** Assembles the port through which a node forwards requests. */
import type { LeaderForward } from "../api/forward-port.ts";
import { createHttpCalls } from "../compat/http-calls.ts";
import { createHttpForward } from "../transport/http-forward.ts";
import { HttpSender } from "../transport/http-sender.ts";

/** Extra time to wait for the leader's response, whose error is more precise than a timeout. */
export const FORWARD_MARGIN_MS = 500;

export function createForward(settings: {
  readonly nodeId: string;
  readonly replicationTimeoutMs: number;
}): LeaderForward {
  const timeoutMs = settings.replicationTimeoutMs + FORWARD_MARGIN_MS;
  const http = new HttpSender({ nodeId: settings.nodeId, timeoutMs });
  return createHttpForward(http, createHttpCalls(http));
}
