/** Requests that only the leader can serve. Commands follow a follower's redirect to it. */
import { CommandError, EXIT } from "../base/exit-code.ts";
import { shellWord } from "../base/words.ts";
import { isAccessError } from "./call-errors.ts";
import { type ClientOptions, clientOf } from "./client-options.ts";
import {
  type NodeClient,
  type NodeRequest,
  type Reply,
  refusal,
  requestKeys,
} from "./node-client.ts";
import { printLine, printNote } from "./output.ts";
import { clientForAddress } from "./reach.ts";

/** The most redirects to follow. The leader may change in between, but not indefinitely. */
const HOPS_MAX = 5;

/**
 * Sends a request and follows `not_leader` redirects, calling `onHop` for each. Resending a write
 * is safe because `not_leader` means that it was not applied. Unlike the client library, this never
 * retries, and it translates addresses that are only valid inside a container network.
 */
export async function requestAtLeader(
  first: NodeClient,
  request: NodeRequest,
  onHop?: (from: string, to: string) => void,
): Promise<Reply> {
  let client = first;
  for (let hops = 0; ; hops++) {
    const reply = await requestKeys(client, request).catch((error: unknown) => {
      throw client === first ? error : explainUnreachableLeader(error, client, first);
    });
    const { error, leader } = reply.body;
    const elsewhere = typeof leader === "string" && leader !== client.url;
    if (error !== "not_leader" || !elsewhere || hops === HOPS_MAX) return reply;
    onHop?.(client.url, leader);
    client = await clientForAddress(client, leader);
  }
}

/**
 * Explains an unreachable leader. A follower reports the last leader it knew, which may be down.
 */
function explainUnreachableLeader(
  error: unknown,
  leader: NodeClient,
  entryNode: NodeClient,
): unknown {
  if (isAccessError(error)) return error;
  if (!(error instanceof CommandError) || error.exitCode !== EXIT.unreachable) return error;
  return new CommandError(
    `The leader at ${leader.url} is not responding: start it, or promote another node. Run ` +
      `kvnode status --node ${entryNode.url} for instructions.`,
    EXIT.unreachable,
  );
}

/**
 * Sends a write to the leader and prints the response if --json is set. Throws if the write is
 * refused or indeterminate. `key` is any key of the write; it appears in the `kvnode settle`
 * command that the error suggests. `jsonOf` converts the response for --json.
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
  const idempotencyKey = request.headers?.["idempotency-key"];
  try {
    const reply = await requestAtLeader(clientOf(options), request, onHop);
    if (options.json) printLine(reply.ok ? jsonOf(reply) : reply.text.trim());
    if (!reply.ok) throw errorOfReply(reply);
    return reply;
  } catch (error) {
    throw idempotencyKey === undefined ? error : withSettleAdvice(error, key, idempotencyKey);
  }
}

/** How an older node rejects a field or parameter that it does not support. */
const UNSUPPORTED_FIELD = /^The (field|query parameter) "(ttl|raw)" is unknown/;

/**
 * Converts a refusal to an error. An older node's message would name fields the user never typed.
 */
export function errorOfReply(reply: Reply): CommandError {
  const { error, key, message } = reply.body;
  const isOld =
    error === "method_not_allowed" ||
    (error === "not_found" && key === undefined) ||
    (error === "invalid_request" && UNSUPPORTED_FIELD.test(String(message)));
  return isOld ? olderNode() : refusal(reply);
}

/** The error for a request that the node's release does not know. */
export function olderNode(): CommandError {
  return new CommandError(
    "The node runs an older kvnode that does not support this: upgrade it first.",
    EXIT.no,
  );
}

/** If a write with an idempotency key is in doubt, suggests `kvnode settle`. */
function withSettleAdvice(error: unknown, key: string, idempotencyKey: string): unknown {
  if (!(error instanceof CommandError) || error.exitCode !== EXIT.indeterminate) return error;
  const message = error.message.replace(/(, so|:) read the key[^;:]*$|\.$/, "");
  const settle = `kvnode settle ${shellWord(key)} ${shellWord(idempotencyKey)}`;
  return new CommandError(`${message}: run ${settle} to find out.`, error.exitCode);
}

/** For example, `confirmed by 3 followers (required 3)`. */
export function confirmation(reply: Reply): string {
  const { acks, required } = reply.body;
  return `confirmed by ${acks} follower${acks === 1 ? "" : "s"} (required ${required})`;
}
