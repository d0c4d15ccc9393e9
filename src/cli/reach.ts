/**
 * Ways from here to nodes that another node names. What they call each other may lead nowhere from
 * here (names inside a container network) or to somebody else (127.0.0.1 of another machine). Where
 * a container's port is published under its own number, the node is beside the one that was asked.
 */

import { CommandError, EXIT } from "../base/exit-code.ts";
import { isLoopback } from "../base/loopback.ts";
import { ForbiddenError, UnknownHostError } from "./call-errors.ts";
import type { NodeClient } from "./node-client.ts";

/** A node that answers, and what it says of itself. */
export interface ReachedNode {
  readonly client: NodeClient;
  readonly status: Readonly<Record<string, unknown>>;
}

/**
 * The node that `asked` calls `address`; throws CommandError where no way leads to it. Who answers
 * beside `asked` has to be the right one: by that address, unless `isMeant` knows better.
 */
export async function reachNode(
  asked: NodeClient,
  address: string,
  isMeant = (status: ReachedNode["status"]) => status.address === address,
): Promise<ReachedNode> {
  const found = new AbortController();
  const answers = waysTo(address, asked.url).map(async (url) => {
    const client = asked.at(url);
    const status = await client.get("/status?data=false", found.signal);
    if (url === address || isMeant(status)) return { client, status };
    throw new CommandError(`${url} is another node.`, EXIT.unreachable);
  });
  try {
    return await Promise.any(answers);
  } catch (error) {
    throw unreachable(address, asked.url, (error as AggregateError).errors[0]);
  } finally {
    // A name server that does not answer would hold up the end of the command.
    found.abort();
  }
}

/**
 * A client of the node that `asked` calls `address`; nobody is asked first where only that address
 * can lead there.
 */
export async function clientOfNamed(asked: NodeClient, address: string): Promise<NodeClient> {
  const ways = waysTo(address, asked.url);
  const isClear = ways.length === 1 && ways[0] === address;
  if (isClear) return asked.at(address);
  try {
    return (await reachNode(asked, address)).client;
  } catch (error) {
    // A token with a prefix may not ask who answers, so only the node's own address will do.
    if (error instanceof ForbiddenError) return asked.at(address);
    throw error;
  }
}

/**
 * The URLs that may lead to the node: its own address, unless that means this machine from here,
 * and its port beside `asked`, unless that is a proxy.
 */
export function waysTo(address: string, asked: string): readonly string[] {
  const beside = new URL(address);
  beside.hostname = new URL(asked).hostname;
  const own = meansItself(address, asked) ? [] : [address];
  const alone = beside.origin === asked || asked.startsWith("https:");
  return alone ? own : [...new Set([...own, beside.origin])];
}

/** Whether the address means the machine of `asked`, and from here another one. */
function meansItself(address: string, asked: string): boolean {
  return isLoopback(address) && !isLoopback(asked);
}

function unreachable(address: string, asked: string, first: unknown): unknown {
  const named = `${asked} names a node at ${address}, which`;
  if (meansItself(address, asked)) {
    return new CommandError(
      `${named} is another machine from here: set ADDRESS there, or name the node by --node URL.`,
      EXIT.unreachable,
    );
  }
  if (!(first instanceof UnknownHostError)) return first;
  return new UnknownHostError(
    `${named} is a host unknown here: run the command where the nodes run (docker compose exec), ` +
      "or name a published address by --node URL.",
  );
}
