/**
 * `GET /playground` and `/stories`. Both serve one self-contained page, whose script checks the
 * URL.
 */
import type { RouteDoc } from "../openapi/openapi.ts";
import { acceptsGzip } from "../request/accept.ts";
import { namesTag } from "../request/preconditions.ts";
import { rawRoute } from "../route.ts";
import { gzippedPlayground } from "./playground-file.ts";
import { PAGE_HEADERS } from "./ui.ts";

const DOC: RouteDoc = {
  tag: "operation",
  summary: "Open the playground",
  description:
    "A web page that runs the replication code on a simulated network, where you control every " +
    "message. It does not use this node's data.",
  answer: { description: "The page.", contentType: "text/html" },
};

const STORIES_DOC: RouteDoc = {
  ...DOC,
  summary: "View the replication stories",
  description:
    "The playground, opened at its stories. They show how some of the simulator's injected bugs " +
    "violate a guarantee, and what prevents that.",
};

export function playground() {
  return [
    rawRoute("GET /playground", DOC, playgroundPage),
    rawRoute("GET /stories", STORIES_DOC, playgroundPage),
  ];
}

/** The page, loaded on the first request, because most nodes never get one. */
let loaded: ReturnType<typeof load> | undefined;

export async function playgroundPage(request: Request): Promise<Response> {
  loaded ??= load().catch((error: unknown) => {
    loaded = undefined;
    throw error;
  });
  const { bodies, policy, hash } = await loaded;
  const encoding = (await acceptsGzip(request)) ? "gzip" : "identity";
  const etag = `"${hash}-${encoding}"`;
  const own = { "content-security-policy": policy, vary: "accept-encoding", etag };
  const headers = new Headers({ ...PAGE_HEADERS, ...own });
  if (namesTag(request.headers.get("if-none-match") ?? "", etag)) {
    return new Response(null, { status: 304, headers });
  }
  if (encoding === "gzip") headers.set("content-encoding", encoding);
  return new Response(bodies[encoding], { headers });
}

async function load() {
  const gzipped = await gzippedPlayground();
  const bodies = { gzip: new Blob([gzipped]), identity: new Blob([Bun.gunzipSync(gzipped)]) };
  // The document has its policy in a meta tag, where `frame-ancestors` is not allowed.
  const [policy] = /default-src [^"]+/.exec(await bodies.identity.text()) ?? [];
  const hash = Bun.hash(gzipped).toString(16);
  return { bodies, policy: `${policy}; frame-ancestors 'none'`, hash };
}
