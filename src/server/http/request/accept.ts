/** Reads `Accept` and `Accept-Encoding`. */

/** Whether the client lists HTML, as browsers do. A wildcard, which curl sends, does not count. */
export async function asksForHtml(request: Request): Promise<boolean> {
  const listed = (await negotiatorOf(request, "accept")).mediaTypes();
  return listed.some((type) => type.toLowerCase() === "text/html");
}

export async function acceptsGzip(request: Request): Promise<boolean> {
  return (await negotiatorOf(request, "accept-encoding")).encoding(["gzip"]) === "gzip";
}

/** The library is loaded on first use, because most nodes never serve a page. */
async function negotiatorOf({ headers }: Request, header: string) {
  const { default: Negotiator } = await import("negotiator");
  return new Negotiator({ headers: { [header]: headers.get(header) ?? "" } });
}
