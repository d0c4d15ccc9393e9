/**
 * Holds a command that needs a feature level until this node knows the level. Libraries subscribe
 * again by themselves after they reconnect, and do not repeat that after an error.
 */

import { poll } from "#base/clock.ts";
import { LEVEL_PENDING } from "#core/contracts/protocol.ts";
import { errorReply } from "../resp/errors.ts";
import type { Args, Parser } from "../resp/parser.ts";
import { type Reply, ReplyError } from "../resp/reply.ts";
import type { Client } from "../session/client.ts";

const CHECK_EVERY_MS = 50;

/** Puts the command back once the level is known, or refuses it at its deadline. */
export async function awaitLevel(
  args: Args,
  client: Client,
  following: Parser,
  refuse: (error: ReplyError) => Reply = errorReply,
): Promise<Reply> {
  const { peers, clock, counts, requestTimeoutMs } = client.server;
  const subscribes = client.command?.typed.endsWith("SUBSCRIBE");
  const timeoutMs = subscribes ? Number.POSITIVE_INFINITY : requestTimeoutMs;
  client.started = false;
  const isOver = () => !peers.isLevelPending || client.ended;
  await poll(clock, isOver, { timeoutMs, everyMs: CHECK_EVERY_MS });
  if (peers.isLevelPending) {
    if (client.command?.needs === "write") client.writeRefused();
    return refuse(new ReplyError(`LOADING ${LEVEL_PENDING.message}`));
  }
  counts.commands -= 1;
  following.putBack(args);
  return "";
}
