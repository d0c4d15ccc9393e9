/** A group as cluster clients see it: one owner of all slots, and the other members. */

import { type Endpoint, textOf } from "./endpoint.ts";

export interface ShardNode {
  readonly endpoint: Endpoint;
  readonly isUp: boolean;
}

export interface Shard {
  readonly owner: Endpoint | undefined;
  readonly others: readonly ShardNode[];
}

/**
 * Lists each Redis address once. Nodes behind one load balancer share theirs, and clients reject
 * a node that appears twice.
 */
export function shardOf(owner: Endpoint | undefined, members: readonly ShardNode[]): Shard {
  const byAddress = Map.groupBy(members, ({ endpoint }) => textOf(endpoint));
  if (owner !== undefined) byAddress.delete(textOf(owner));
  // All nodes use the same order, because some clients compare their replies.
  const others = [...byAddress]
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .flatMap(([, same]) => same.find(({ isUp }) => isUp) ?? same.slice(0, 1));
  return { owner, others };
}
