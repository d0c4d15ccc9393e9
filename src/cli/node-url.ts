/** Parses and checks the URLs given by --node. */

import { UsageError } from "../base/exit-code.ts";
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

/** Parses a comma-separated list of what `parseNode` accepts. */
export function parseNodes(typed: string): readonly string[] {
  const parts = typed.split(",").map((part) => part.trim());
  const given = parts.filter((part) => part !== "");
  if (given.length < 2) return [parseNode(given[0] ?? typed)];
  return given.map((part, index) => {
    try {
      return parseNode(part);
    } catch (error) {
      if (!(error instanceof NotAllowed)) throw error;
      // The position identifies the address without repeating a password in it.
      throw new NotAllowed(`in address ${index + 1}: ${error.message}`);
    }
  });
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
  throw new UsageError(`${node} is not a node's base URL: remove ${quoteGiven(path)}.`);
}
