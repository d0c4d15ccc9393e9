/** Parses a client's node addresses, and decides which leader redirects it may follow. */
import { invalid, type KvnodeError } from "./errors.ts";
import type { Route } from "./exchange.ts";
import { NodeOrder } from "./node-order.ts";
import { Transport } from "./transport.ts";
import type { Credentials } from "./types.ts";

const DEFAULT_NODE = "127.0.0.1:5000";

export class Nodes extends NodeOrder {
  /** In a browser, a page may only connect to the configured nodes. */
  readonly #onlyGiven: boolean;
  /**
   * The credentials are meant for HTTPS. Plain HTTP is used only for an explicit `http://` address.
   */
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

  routeTo(node: string): Route {
    return { node, transport: this.#transport };
  }

  /**
   * Records a failure, and prefers the leader if the error names one. Returns false if that leader
   * may not be contacted, so that a retry is pointless.
   */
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

/** Parses `host:port` or a URL, which may include a proxy's path. */
function urlOf(text: string, scheme: string): string {
  const typed = text.trim();
  try {
    const { protocol, origin, pathname } = new URL(
      /^[a-z][a-z0-9+.-]*:\/\//i.test(typed) ? typed : `${scheme}://${typed}`,
    );
    if (/^https?:$/.test(protocol)) return (origin + pathname).replace(/\/+$/, "");
  } catch {}
  // The URL may contain a token as its password.
  const shown = JSON.stringify(typed.replace(/[^/]*@/g, ""));
  throw invalid(`${shown} is not a valid node address; use the form ${scheme}://${DEFAULT_NODE}.`);
}

/** The origin of the current page, or undefined outside a browser. */
function originOfPage(): string | undefined {
  const { location } = globalThis as { location?: { readonly origin: string } };
  return location?.origin.startsWith("http") ? location.origin : undefined;
}
