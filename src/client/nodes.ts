/** The nodes that a client knows, and which of them it asks next. */
import { invalid, type KvnodeError } from "./errors.ts";
import type { Route } from "./exchange.ts";
import { NodeOrder } from "./node-order.ts";
import { Transport } from "./transport.ts";
import type { Credentials } from "./types.ts";

const DEFAULT_NODE = "127.0.0.1:5000";

export class Nodes extends NodeOrder {
  /** A browser lets a page speak to no others. */
  readonly #onlyGiven: boolean;
  /** The credentials are for https: plain HTTP is spoken only where the caller wrote `http://`. */
  readonly #wantsTls: boolean;
  readonly #transport: Transport;

  constructor(addresses: string | readonly string[] | undefined, { token, tls }: Credentials = {}) {
    const page = originOfPage();
    const named = typeof addresses === "string" ? addresses.split(",") : (addresses ?? []);
    const hasHttps = named.some((text) => /^\s*https:/i.test(text));
    const wantsTls = tls !== undefined || (token !== undefined && hasHttps);
    const scheme = wantsTls ? "https" : "http";
    const urls = named.filter((text) => text.trim() !== "").map((text) => urlOf(text, scheme));
    super(urls.length > 0 ? urls : [page ?? urlOf(DEFAULT_NODE, scheme)]);
    this.#wantsTls = wantsTls;
    this.#onlyGiven = page !== undefined;
    this.#transport = new Transport({ token, tls });
  }

  /** How a request gets to this node. */
  routeTo(node: string): Route {
    return { node, transport: this.#transport };
  }

  /** This node did not do what it was asked for. Gives whether one that may be asked might. */
  refused(node: string, { code, details }: KvnodeError): boolean {
    const leader = code === "not_leader" ? details.leader : undefined;
    const mayAsk = !this.#onlyGiven || this.known.has(leader as string);
    if (typeof leader === "string" && mayAsk && this.#isSafe(leader)) this.prefer(leader);
    else this.demote(node);
    return typeof leader !== "string" || mayAsk;
  }

  #isSafe(node: string): boolean {
    return !this.#wantsTls || node.startsWith("https://") || this.known.has(node);
  }
}

/** `host:port` or a URL, which may have a path behind a proxy. */
function urlOf(text: string, scheme: string): string {
  const typed = text.trim();
  try {
    const { protocol, origin, pathname } = new URL(
      /^[a-z][a-z0-9+.-]*:\/\//i.test(typed) ? typed : `${scheme}://${typed}`,
    );
    if (/^https?:$/.test(protocol)) return (origin + pathname).replace(/\/+$/, "");
  } catch {}
  // A token may have been written as its password.
  const shown = JSON.stringify(typed.replace(/[^/]*@/g, ""));
  throw invalid(`${shown} is no node's address; write it as ${scheme}://${DEFAULT_NODE}.`);
}

/** The origin of the page that this runs in; undefined outside of browsers. */
function originOfPage(): string | undefined {
  const { location } = globalThis as { location?: { readonly origin: string } };
  return location?.origin.startsWith("http") ? location.origin : undefined;
}
