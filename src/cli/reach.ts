/**
 * Finds a working URL for a node that another node refers to. The advertised address may be
 * unreachable from here (a name in a container network) or lead to a different node (another
 * machine's 127.0.0.1). If a container publishes its port under the same number, the node is
 * reachable on the same host as the node that referred to it.
 */

import { CommandError, EXIT } from "../base/exit-code.ts";
import { isLoopback } from "../base/loopback.ts";
import { ForbiddenError, UnknownHostError } from "./call-errors.ts";
import type { NodeClient } from "./node-client.ts";

/** A reachable node and its status. */
export interface ReachedNode {
  readonly client: NodeClient;
  readonly status: Readonly<Record<string, unknown>>;
}

/**
 * Connects to the node that `asked` knows as `address`, or throws CommandError. A node found at
 * another URL must prove to be the right one: by default by its address, or else through `isMeant`.
 */
export async function reachNode(
  asked: NodeClient,
  address: string,
  isExpected = (status: ReachedNode["status"]) => status.address === address,
): Promise<ReachedNode> {
  const found = new AbortController();
  const answers = candidateUrls(address, asked.url).map(async (url) => {
    const client = asked.at(url);
    const status = await client.get("/status?data=false", found.signal);
    if (url === address || isExpected(status)) return { client, status };
    throw new CommandError(`${url} is a different node.`, EXIT.unreachable);
  });
  try {
    return await Promise.any(answers);
  } catch (error) {
    throw unreachable(address, asked.url, (error as AggregateError).errors[0]);
  } finally {
    // A pending DNS lookup would keep the command from exiting.
    found.abort();
  }
}

/**
 * Returns a client for the node that `asked` knows as `address`. No request is sent if that address
 * is the only candidate.
 */
export async function clientForAddress(asked: NodeClient, address: string): Promise<NodeClient> {
  const urls = candidateUrls(address, asked.url);
  const isClear = urls.length === 1 && urls[0] === address;
  if (isClear) return asked.at(address);
  try {
    return (await reachNode(asked, address)).client;
  } catch (error) {
    // A token with a prefix may not read /status, so only the advertised address can be trusted.
    if (error instanceof ForbiddenError) return asked.at(address);
    throw error;
  }
}

/**
 * Returns the URLs that may lead to the node: its address, unless that is another machine's
 * loopback address, and its port on the host of `asked`, unless `asked` may be a proxy.
 */
export function candidateUrls(address: string, asked: string): readonly string[] {
  const sameHost = new URL(address);
  sameHost.hostname = new URL(asked).hostname;
  const own = isRemoteLoopback(address, asked) ? [] : [address];
  const alone = sameHost.origin === asked || asked.startsWith("https:");
  return alone ? own : [...new Set([...own, sameHost.origin])];
}

/** Whether the address is a loopback address on a remote machine. */
function isRemoteLoopback(address: string, asked: string): boolean {
  return isLoopback(address) && !isLoopback(asked);
}

function unreachable(address: string, asked: string, first: unknown): unknown {
  const named = `${asked} refers to a node at ${address}, which`;
  if (isRemoteLoopback(address, asked)) {
    return new CommandError(
      `${named} is only valid on that machine: set ADDRESS on that node, or select it with ` +
        "--node URL.",
      EXIT.unreachable,
    );
  }
  if (!(first instanceof UnknownHostError)) return first;
  return new UnknownHostError(
    `${named} does not resolve here: run the command where the nodes run (docker compose ` +
      "exec), or pass a published address with --node URL.",
  );
}
