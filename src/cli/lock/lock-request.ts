/** Sends the requests of one lock, with failover. */
import type { NodeOrder } from "../../client/node-order.ts";
import { errorOfReply, requestAtLeader } from "../at-leader.ts";
import { type RetryOptions, retry } from "../failover.ts";
import type { NodeClient, NodeRequest, Reply } from "../node-client.ts";

export interface LockTarget {
  /** A client of the node that the user named, with the user's timeout. */
  readonly client: NodeClient;
  readonly nodes: NodeOrder;
  /** The lock's key. */
  readonly name: string;
  readonly ttlMs: number;
  /** The key's value, which identifies the holder. */
  readonly holder: string;
}

/** A reply that a retry would not change, and when its request was sent. */
export type FinalReply = Reply & { readonly sentMs: number };

/** Errors that depend neither on the node nor on the moment. */
const FINAL: ReadonlySet<unknown> = new Set([
  ...["condition_failed", "not_found", "method_not_allowed", "invalid_request", "upgrade_first"],
  ...["key_reused", "settled_void", "too_large", "many_partitions", "unauthenticated", "forbidden"],
]);

/** Repeats the request until a node gives a final reply. `attemptMs` limits each attempt. */
export function sendLockRequest(
  { client, nodes }: LockTarget,
  request: NodeRequest,
  options: RetryOptions & { readonly attemptMs: number },
): Promise<FinalReply> {
  const { attemptMs, signal } = options;
  const attempt = async (node: string) => {
    const sentMs = performance.now();
    const reply = await requestAtLeader(client.at(node).within(attemptMs), { ...request, signal });
    if (reply.ok || FINAL.has(reply.body.error)) return { ...reply, sentMs };
    throw errorOfReply(reply);
  };
  return retry(nodes, attempt, options);
}
