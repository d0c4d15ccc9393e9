/** Which commands a port runs while its node loads. They are those that Redis 7.4 allows. */

import { ReplyError } from "../resp/reply.ts";
import type { NamedCommand } from "../session/client.ts";
import type { LoadingState } from "../session/parts.ts";

/** Libraries compare this whole text. */
export const LOADING = "LOADING Redis is loading the dataset in memory";
/** The command waits for the end of the load. It gets this error only at its deadline. */
export const AWAITS_LOAD = new ReplyError(LOADING);

const ALLOWED_GROUPS = ["connection", "transactions", "pubsub"];
const ALLOWED =
  /^(acl|command|config|info|lastsave|latency|monitor|role|shutdown|slowlog|time)\b| help$/;
/** Their effect would end with the empty node that answers during the load. */
const NEED_NODE = ["config set", "client tracking", "watch"];

export function checkWhileLoading({ typed, group }: NamedCommand, { isMember }: LoadingState) {
  const name = typed.toLowerCase();
  const isAllowed = name !== "ping" && (ALLOWED_GROUPS.includes(group) || ALLOWED.test(name));
  // A Sentinel client would take a member that answers ROLE for a node that serves.
  if (!isAllowed || (isMember && name === "role")) throw new ReplyError(LOADING);
  // No message can reach the other members yet.
  if (NEED_NODE.includes(name) || (isMember && group === "pubsub")) throw AWAITS_LOAD;
}
