/** Calls that only a leader answers: the commands follow it, whichever node they ask. */
import { CommandError, EXIT } from "../base/exit-code.ts";
import { isShutOut } from "./call-errors.ts";
import { type ClientOptions, clientOf } from "./client-options.ts";
import {
  type NodeClient,
  type NodeRequest,
  type Reply,
  refusal,
  requestKeys,
} from "./node-client.ts";
import { printLine, printNote, shellWord } from "./output.ts";
import { clientOfNamed } from "./reach.ts";

/** Most leaders that are tried one after the other: they may change meanwhile, but not for ever. */
const HOPS_MAX = 5;

/**
 * Asks the node, and where that refuses because another one leads, asks that one. It is safe to
 * send a write again there: `not_leader` has certainly not applied it. `onHop` hears of each step.
 */
export async function requestAtLeader(
  first: NodeClient,
  request: NodeRequest,
  onHop?: (from: string, to: string) => void,
): Promise<Reply> {
  let client = first;
  for (let hops = 0; ; hops++) {
    const reply = await requestKeys(client, request).catch((error: unknown) => {
      throw client === first ? error : leaderAway(error, client, first);
    });
    const { error, leader } = reply.body;
    const elsewhere = typeof leader === "string" && leader !== client.url;
    if (error !== "not_leader" || !elsewhere || hops === HOPS_MAX) return reply;
    onHop?.(client.url, leader);
    client = await clientOfNamed(client, leader);
  }
}

/** The error for a leader that does not answer: a follower names the last one that it heard. */
function leaderAway(error: unknown, leader: NodeClient, asked: NodeClient): unknown {
  if (isShutOut(error)) return error;
  if (!(error instanceof CommandError) || error.exitCode !== EXIT.unreachable) return error;
  return new CommandError(
    `The leader at ${leader.url} does not answer: start it, or let another node take over; ` +
      `kvnode status --node ${asked.url} says how.`,
    EXIT.unreachable,
  );
}

/**
 * Sends a write, to the leader where the node is none. Prints the answer for programs; a refused or
 * indeterminate write is thrown. `key` is one that it names: with an idempotency key the error of a
 * write in doubt says how to settle it. `jsonOf` is for an answer that programs expect otherwise.
 */
export async function sendWrite(
  options: ClientOptions,
  request: NodeRequest,
  key: string,
  jsonOf = (reply: Reply) => reply.text.trim(),
): Promise<Reply> {
  const onHop = (from: string, to: string) => {
    if (!options.json) printNote(`${from} is a follower; writing to its leader ${to}.`);
  };
  const once = request.headers?.["idempotency-key"];
  try {
    const reply = await requestAtLeader(clientOf(options), request, onHop);
    if (options.json) printLine(reply.ok ? jsonOf(reply) : reply.text.trim());
    if (!reply.ok) throw refusalOfWrite(reply);
    return reply;
  } catch (error) {
    throw once === undefined ? error : withWayOut(error, key, once);
  }
}

/** What an earlier version says to a call, field or parameter that it does not know. */
const UNKNOWN_THERE = /^The (field|query parameter) "(ttl|raw)" is unknown/;

/** A node's refusal; one of an earlier version would speak of what nobody has typed. */
export function refusalOfWrite(reply: Reply): CommandError {
  const { error, key, message } = reply.body;
  const isOld =
    error === "method_not_allowed" ||
    (error === "not_found" && key === undefined) ||
    (error === "invalid_request" && UNKNOWN_THERE.test(String(message)));
  if (!isOld) return refusal(reply);
  return new CommandError(
    "The node runs an earlier kvnode, which can't do this: upgrade it first.",
    EXIT.no,
  );
}

/** Where a request with an idempotency key is in doubt, there is a way to be sure. */
function withWayOut(error: unknown, key: string, idempotencyKey: string): unknown {
  if (!(error instanceof CommandError) || error.exitCode !== EXIT.indeterminate) return error;
  const message = error.message.replace(/(, so|:) read the key[^;:]*$|\.$/, "");
  const settle = `kvnode settle ${shellWord(key)} ${shellWord(idempotencyKey)}`;
  return new CommandError(`${message}: ${settle} finds out.`, error.exitCode);
}

/** `confirmed by 3 followers (required 3)`. */
export function confirmation(reply: Reply): string {
  const { acks, required } = reply.body;
  return `confirmed by ${acks} follower${acks === 1 ? "" : "s"} (required ${required})`;
}
