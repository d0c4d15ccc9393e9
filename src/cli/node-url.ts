/** Parses and checks the URL given by --node. */

import { CommandError, EXIT } from "../base/exit-code.ts";
import { whyNoAddress } from "../config/address.ts";
import { NotAllowed, quoteGiven } from "../config/setting.ts";
import { isDenial, NodeClient } from "./node-client.ts";

export const DEFAULT_NODE = "http://127.0.0.1:5000";

/** Accepts `host:port`, `http://host:port/`, `https://proxy/path`, or the port of a local node. */
export function parseNode(typed: string): string {
  const text = typed.replace(/^:?(\d{1,5})$/, "127.0.0.1:$1");
  const [, scheme = "http", authority = "", path = "", rest = ""] =
    /^(?:([a-z][a-z0-9+.-]*):\/\/)?([^/?#]*)([^?#]*)(.*)$/is.exec(text) ?? [];
  const protocol = scheme.toLowerCase().replace("https", "http");
  const reason = whyNoAddress(protocol, authority, rest);
  const url = /\s/.test(text) ? null : URL.parse(`${scheme}://${authority}${path}`);
  if (reason !== "" || url === null) {
    throw new NotAllowed(`expected a node's URL, such as ${DEFAULT_NODE}${reason}`);
  }
  return (url.origin + url.pathname).replace(/\/+$/, "");
}

/**
 * Checks a URL with a path before the command runs. The path may belong to a proxy, but more often
 * it was copied from an endpoint (`/kv`), and the command would then use the wrong keys.
 */
export async function refuseEndpointUrl(node: string, timeoutMs: number): Promise<void> {
  const path = new URL(node).pathname;
  if (path === "/") return;
  const client = new NodeClient(node, timeoutMs);
  const status = await client.request({ path: "/status?data=false" });
  const { body } = isDenial(status) ? await client.request({ path: "/health" }) : status;
  if (typeof body.role === "string") return;
  throw new CommandError(
    `${node} is not a node's base URL: remove ${quoteGiven(path)}.`,
    EXIT.usage,
  );
}
