/**
 * A page of any site that a person looks at may have the browser call this node, with the person's
 * way into the network and without asking. It can't read the answers, but what it asks for would be
 * done. So what a browser sends for a page of another site changes nothing here, and opens no link.
 *
 * - `Sec-Fetch-Site` is the browser's own word on it. Another port or another host of the same site
 *   is foreign too. Browsers leave it out where the address is neither https nor this machine.
 * - Without it, methods other than `POST` are left alone: for them browsers ask first, with
 *   `OPTIONS`, and no answer of ours permits them. The same holds for headers that a page adds, so
 *   PAGE_HEADER marks the calls of our own page, whatever a reverse proxy has made of `Host`.
 * - All else is a page's own where `Origin` and `Host` agree.
 *
 * A name of another site that was made to point to this node passes as its own address
 * (DNS rebinding): only a list of permitted names could tell. Links are safe from that, too.
 */
import { type KvError, refusal } from "../../base/errors.ts";
import type { Fetch } from "../metrics/requests.ts";
import { errorAnswer, READS } from "../response/answers.ts";

/** Sent by the script of kvnode's own page with every call. */
export const PAGE_HEADER = "x-kvnode-page";

/** Refuses what a browser sends on behalf of another site's page. */
export function refuseCrossSiteWrites(handle: Fetch): Fetch {
  return (request) => {
    const { method } = request;
    if (READS.has(method)) return handle(request);
    const error = errorOf(method, request.headers);
    return error === undefined ? handle(request) : errorAnswer(error);
  };
}

/**
 * Throws where another site's page has the browser read with a person's password: as a script or a
 * frame it would learn whether a key is there. A link that the person follows is let through.
 */
export function refuseCrossSiteRead({ headers }: Request): void {
  const site = headers.get("sec-fetch-site");
  const isForeign = site === "cross-site" || site === "same-site";
  if (!isForeign || headers.get("sec-fetch-dest") === "document") return;
  throw foreignPage(
    `${nameOf(headers.get("origin"))} asked for this; use kvnode's own page or command instead.`,
  );
}

/** The refusal of a link that a page wants to open; nodes name no origin when they open one. */
export function refuseBrowserLink({ headers }: Request): Response | undefined {
  const origin = headers.get("origin");
  if (origin === null && !headers.has("sec-fetch-site")) return undefined;
  return errorAnswer(
    foreignPage(`${nameOf(origin)} asked for a link between nodes; only nodes open those.`),
  );
}

function errorOf(method: string, headers: Headers): KvError | undefined {
  const site = headers.get("sec-fetch-site");
  if (site === "same-origin" || site === "none") return undefined;
  if (site !== null) {
    return foreignPage(
      `${nameOf(headers.get("origin"))} asked for this; use kvnode's own page or command instead.`,
    );
  }
  if (method !== "POST") return undefined;
  const origin = headers.get("origin");
  if (origin === null || headers.has(PAGE_HEADER)) return undefined;
  const host = headers.get("host") ?? "";
  if (isAt(origin, host)) return undefined;
  return foreignPage(
    `${nameOf(origin)} asked for this, and the Host header says ${JSON.stringify(host)}: use ` +
      "kvnode's own page or command instead; or, if a reverse proxy stands between, have it pass " +
      "Host on as it came (nginx: proxy_set_header Host $http_host;).",
  );
}

/** Whether that is the origin of what is served at that host; a default port may be left out. */
function isAt(origin: string, host: string): boolean {
  const page = URL.parse(origin);
  return page !== null && page.host === URL.parse(`${page.protocol}//${host}`)?.host;
}

/** Pages from files and sandboxed frames have the origin `null`. */
function nameOf(origin: string | null): string {
  return origin === null || origin === "null" ? "A page of another site" : `A page of ${origin}`;
}

function foreignPage(message: string): KvError {
  return refusal("foreign_page", message);
}
