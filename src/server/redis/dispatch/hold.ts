/**
 * Holds a command at a node that has just started, until the node has loaded its data or knows the
 * other nodes. Libraries subscribe again after they reconnect, and do not repeat that after an
 * error.
 */

import { poll } from "#base/clock.ts";
import { JOINING } from "#core/contracts/interfaces/peers.ts";
import { errorReply } from "../resp/errors.ts";
import type { Args, Parser } from "../resp/parser.ts";
import { type Reply, ReplyError } from "../resp/reply.ts";
import type { Client } from "../session/client.ts";
import { AWAITS_LOAD, LOADING } from "./loading.ts";

const CHECK_EVERY_MS = 50;

/** Whether a command was refused only because the node has just started. */
export function isEarly(error: unknown, { server: { peers, loading } }: Client): boolean {
  if (error === AWAITS_LOAD) return loading !== undefined;
  return error === JOINING && peers.isJoining;
}

export function awaitJoining(args: Args, client: Client, following: Parser): Promise<Reply> {
  return hold({ args, error: JOINING, following }, client);
}

/**
 * Waits until `isEarly` no longer holds for the error, and then puts the command back to be
 * dispatched again. Refuses the command if its deadline comes first.
 */
export async function hold(
  { args, error, following }: { args: Args; error: unknown; following: Parser },
  client: Client,
  refuse: (error: ReplyError) => Reply = errorReply,
): Promise<Reply> {
  const { clock, peers, requestTimeoutMs } = client.server;
  const { command } = client;
  const subscribes = command?.kind === "node" && command.subscription !== undefined;
  const timeoutMs = subscribes ? Number.POSITIVE_INFINITY : requestTimeoutMs;
  client.started = false;
  const isOver = () =>
    !isEarly(error, client) || client.ended || peers.requiredAction !== undefined;
  await poll(clock, isOver, { timeoutMs, everyMs: CHECK_EVERY_MS });
  if (isEarly(error, client)) {
    if (client.command?.needs === "write") client.writeRefused();
    // Close the connection, because a library subscribes again only after it reconnects.
    if (subscribes) client.quits = true;
    if (error === AWAITS_LOAD) return refuse(AWAITS_LOAD);
    return refuse(new ReplyError(`${LOADING}. ${peers.requiredAction ?? JOINING.message}`));
  }
  following.putBack(args);
  return "";
}
