/** Reads `Accept` and `Accept-Encoding`. */

import Negotiator from "negotiator";

/** Whether the client lists HTML, as browsers do. A wildcard, which curl sends, does not count. */
export function asksForHtml({ headers }: Request): boolean {
  const listed = new Negotiator({ headers: { accept: headers.get("accept") ?? "" } }).mediaTypes();
  return listed.some((type) => type.toLowerCase() === "text/html");
}

export function acceptsGzip(request: Request): boolean {
  const headers = { "accept-encoding": request.headers.get("accept-encoding") ?? "" };
  return new Negotiator({ headers }).encoding(["gzip"]) === "gzip";
}
