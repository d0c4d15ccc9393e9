/**
 * Protects against cross-site request forgery. Any page that a user visits can make the browser
 * send requests to this node from inside the user's network. The page can't read the responses, but
 * the requests would take effect. Cross-site requests therefore may not write or open a link.
 *
 * - `Sec-Fetch-Site` decides if it is present. Another port or host of the same site also counts as
 *   cross-site. Browsers omit the header unless the address is HTTPS or localhost.
 * - Without it, only `POST` is checked. Other writes need an `OPTIONS` preflight, which this server
 *   never approves. Custom headers need one too, so PAGE_HEADER identifies kvnode's own page even
 *   if a reverse proxy has changed `Host`.
 * - Any other request is accepted if `Origin` matches `Host`.
 *
 * After DNS rebinding, a page's requests are not cross-site; host-names.ts stops those.
 */
import { type KvError, refusal } from "#base/errors.ts";
import type { Fetch } from "../request/path.ts";
import { errorAnswer, READS } from "../response/answers.ts";

/** kvnode's own page sends this header with every request. */
export const PAGE_HEADER = "x-kvnode-page";

/** Rejects writes that a browser sends on behalf of another site. */
export function refuseCrossSiteWrites(handle: Fetch): Fetch {
  return (request) => {
    const { method } = request;
    if (READS.has(method)) return handle(request);
    const error = errorOf(method, request.headers);
    return error === undefined ? handle(request) : errorAnswer(error);
  };
}

/**
 * Throws if another site makes the browser read with the user's saved password: a script or frame
 * could reveal whether a key exists. Top-level navigation is allowed.
 */
export function refuseCrossSiteRead({ headers }: Request): void {
  const site = headers.get("sec-fetch-site");
  const isForeign = site === "cross-site" || site === "same-site";
  if (!isForeign || headers.get("sec-fetch-dest") === "document") return;
  throw crossSite(headers);
}

/** Rejects a browser's attempt to open a link. Nodes send no Origin header when they open one. */
export function refuseBrowserLink({ headers }: Request): Response | undefined {
  const origin = headers.get("origin");
  if (origin === null && !headers.has("sec-fetch-site")) return undefined;
  return errorAnswer(
    foreignPage(`${nameOf(origin)} tried to open a link between nodes; only nodes may do that.`),
  );
}

function errorOf(method: string, headers: Headers): KvError | undefined {
  const site = headers.get("sec-fetch-site");
  if (site === "same-origin" || site === "none") return undefined;
  if (site !== null) {
    return crossSite(headers);
  }
  if (method !== "POST") return undefined;
  const origin = headers.get("origin");
  if (origin === null || headers.has(PAGE_HEADER)) return undefined;
  const host = headers.get("host") ?? "";
  if (isAt(origin, host)) return undefined;
  return foreignPage(
    `${nameOf(origin)} sent this request, but the Host header is ${JSON.stringify(host)}; ` +
      "use kvnode's own page or CLI instead. If you use a reverse proxy, make it preserve " +
      "Host (nginx: proxy_set_header Host $http_host;).",
  );
}

/** Whether the origin matches the host. Default ports may be omitted. */
function isAt(origin: string, host: string): boolean {
  const page = URL.parse(origin);
  return page !== null && page.host === URL.parse(`${page.protocol}//${host}`)?.host;
}

/** Names the page for an error message. Files and sandboxed frames have the origin `null`. */
function nameOf(origin: string | null): string {
  return origin === null || origin === "null"
    ? "A page from another site"
    : `A page from ${origin}`;
}

function crossSite(headers: Headers): KvError {
  const page = nameOf(headers.get("origin"));
  return foreignPage(`${page} sent this cross-site request; use kvnode's own page or CLI instead.`);
}

function foreignPage(message: string): KvError {
  return refusal("foreign_page", message);
}
