/** Tries the addresses that nodes give to Sentinel clients. Only a client's machine can tell. */
import { connect } from "node:net";
import { hostnameOf, isLoopback } from "#base/loopback.ts";
import { list, nodeInSentence } from "#base/words.ts";
import { note } from "#server/diagnosis/note.ts";
import type { NodeResources } from "#server/diagnosis/resources.ts";
import type { NodeClient } from "../nodes/node-client.ts";

export async function silentAddresses(nodes: readonly NodeResources[], entry: NodeClient) {
  const tried = nodes.map(async ({ node, redis }) => {
    if (!redis?.address || (await answers(redis.address, entry))) return [];
    return `${redis.address} (${nodeInSentence(node)})`;
  });
  const silent = (await Promise.all(tried)).flat();
  const warning =
    `warning: Sentinel clients are sent to ${list(silent)}, where no Redis port answers from ` +
    "here. If clients can't connect either, open the port, or correct REDIS_ADDRESS " +
    "(KVNODE_REDIS_ADDRESS for kvnode redis-server).";
  return silent.length > 0 ? [note(warning)] : [];
}

/** An error such as NOAUTH is an answer, so no token is sent. With TLS, connecting is enough. */
function answers(address: string, entry: NodeClient): Promise<boolean> {
  const [url, overTls] = [`http://${address}`, entry.url.startsWith("https:")];
  if (isLoopback(url) && !isLoopback(entry.url)) return Promise.resolve(false);
  const socket = connect(Number(address.split(":").at(-1)), hostnameOf(url));
  return new Promise<boolean>((resolve) => {
    setTimeout(resolve, entry.timeoutMs, false).unref();
    socket.on("connect", () => (overTls ? resolve(true) : socket.write("PING\r\n")));
    socket.on("data", (reply) => resolve(/^[+-]/.test(String(reply))));
    socket.on("error", () => resolve(false)).on("close", () => resolve(false));
  }).finally(() => socket.destroy());
}
