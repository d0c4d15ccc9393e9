/**
 * Rejects requests whose URL the runtime has rewritten. The runtime normalizes URLs like a browser:
 * `\` becomes `/`, `.` and `..` are resolved, and invalid UTF-8 becomes an escaped U+FFFD. Such a
 * request would silently operate on a different key.
 *
 * The runtime's router still sees the original path. We therefore register a route for each path
 * shape (`path-shapes.ts`), and compare the matched segments with the normalized URL. A path of any
 * other shape can't be compared, and is rejected too.
 */
import { FORWARDED_HEADER } from "#core/contracts/interfaces/forward-port.ts";
import { errorAnswer } from "../response/answers.ts";
import { invalidRequest } from "./body.ts";
import { type PathSegments, routesBySegments } from "./path-shapes.ts";

/** U+FFFD, as the runtime and nearly all programs escape it. */
const REPLACEMENT = "%EF%BF%BD";

const BACKSLASHES = /\\|%5c/gi;

/** Returns an error response if the URL differs from what the client sent, or else undefined. */
export function refuseRewrittenUrl(
  request: Request,
  segments: PathSegments | undefined,
): Response | undefined {
  const { url } = request;
  const start = url.indexOf("/", url.indexOf("://") + 3);
  if (segments !== undefined && isPlain(url, start, segments)) return undefined;
  const reason = misreadPath(url, start, segments) ?? misreadBytes(url, request.headers);
  return reason === undefined ? undefined : errorAnswer(invalidRequest(reason));
}

/**
 * Returns the handlers for a server that proxies requests to nodes. It must check paths itself,
 * because a node receives only the normalized one.
 */
export function withPathCheck<Server>(
  answer: (request: Request, server: Server) => Response | Promise<Response>,
) {
  const fetch: typeof answer = (request, server) => {
    const { url, params } = request as Request & { params?: PathSegments };
    const start = url.startsWith("/") ? 0 : url.indexOf("/", url.indexOf("://") + 3);
    const reason = misreadPath(url, start, params) ?? misreadBytes(url, request.headers);
    return reason === undefined ? answer(request, server) : errorAnswer(invalidRequest(reason));
  };
  return { routes: routesBySegments(fetch), fetch };
}

/**
 * Fast path for `/kv/{key}`: true if both the original and the normalized path have two segments,
 * and there is no backslash or escape.
 */
function isPlain(url: string, start: number, { s0, s1 }: PathSegments): boolean {
  if (s0 !== undefined || s1 === undefined || s1.includes("\\")) return false;
  const second = url.indexOf("/", start + 1);
  const isLast = second < url.length - 1 && !url.includes("/", second + 1);
  return second !== -1 && isLast && !url.includes("%");
}

function misreadPath(url: string, start: number, segments?: PathSegments): string | undefined {
  const query = url.indexOf("?", start);
  const path = query === -1 ? url.slice(start) : url.slice(start, query);
  if (segments !== undefined) return misreadRouted(path, segments);
  // Such a path addresses nothing, and the response to an unknown path explains more.
  return path.startsWith("//") ? undefined : UNCHECKED;
}

function misreadRouted(path: string, segments: PathSegments): string | undefined {
  const sent = Object.values(segments.s1 === undefined ? segments : { s0: "kv", ...segments });
  const backslashes = sent.join("").split("\\").length - 1;
  if (backslashes > 0 && backslashes > (path.match(BACKSLASHES)?.length ?? 0)) return BACKSLASH;
  const shown = path.split("/").filter((segment) => segment !== "");
  return shown.length === sent.length ? undefined : DOTS;
}

const BACKSLASH = "A backslash in a path would be treated as a slash; write it as %5C.";
const DOTS =
  "A . or .. segment would be removed from the path; escape the key's slashes as %2F, or " +
  "pass . or .. alone as /kv/?key=..";
const UNCHECKED = "The path has too many segments or double slashes; write a key's slashes as %2F.";

/** The clients that escape every byte outside ASCII, so that their U+FFFD is intentional. */
const ESCAPES_URL = /^(Mozilla\/|Bun\/|Deno\/|node|undici|axios\/|python|okhttp\/)/i;
/** The clients that escape the path, but send the query as it is given. */
const ESCAPES_PATH = /^(curl|Go-http-client)\//;

/** Returns an error message if a U+FFFD in the URL may stand for invalid UTF-8. */
function misreadBytes(url: string, headers: Headers): string | undefined {
  if (!url.includes(REPLACEMENT) || headers.has(FORWARDED_HEADER)) return undefined;
  const agent = headers.get("user-agent") ?? "";
  const query = url.split("?").slice(1).join("?");
  if (ESCAPES_URL.test(agent)) return undefined;
  if (ESCAPES_PATH.test(agent) && !query.includes(REPLACEMENT)) return undefined;
  return (
    "The URL contains invalid UTF-8 or an escaped U+FFFD, which can't be told apart; encode " +
    `the URL as UTF-8, or write U+FFFD as ${REPLACEMENT.toLowerCase()}.`
  );
}
