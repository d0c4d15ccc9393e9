/**
 * Whether a request's URL says what the client has sent. The runtime shows a URL as a browser would
 * write it: `\` has become `/`, `.` and `..` are resolved, and what is not UTF-8 is an escaped
 * U+FFFD. The call would be about another key, without a word; so it is refused.
 *
 * The runtime's router still sees the path as it came. So there is a route for each shape of
 * path, and the segments that it has matched are compared with the URL.
 */
import { FORWARDED_HEADER } from "../../api/forward-port.ts";
import { errorAnswer } from "../response/answers.ts";
import { invalidRequest } from "./body.ts";

/** What stood between the slashes of a path as it was sent, decoded: `s0`, `s1` and so on. */
export type Segments = Readonly<Record<string, string>>;

/** How many segments are compared; deeper paths pass unchecked. */
const SEGMENTS_MAX = 32;
/** The same for paths with an empty segment (`a//b`). */
const WITH_EMPTY_MAX = 5;

/** U+FFFD, as the runtime and nearly all programs escape it. */
const REPLACEMENT = "%EF%BF%BD";

const BACKSLASHES = /\\|%5c/gi;

/** Routes for the runtime's server that lead longer paths to one handler, with their segments. */
export function routesBySegments<Handler>(handler: Handler): Record<string, Handler> {
  const routes: Record<string, Handler> = { "/": handler };
  let patterns = [""];
  for (let index = 0; index < SEGMENTS_MAX; index++) {
    const full = patterns.map((pattern) => `${pattern}/:s${index}`);
    const mayBeEmpty = index > 0 && index < WITH_EMPTY_MAX;
    const withEmpty = mayBeEmpty ? patterns.map((pattern) => `${pattern}/`) : [];
    for (const pattern of full) {
      routes[pattern] = handler;
      routes[`${pattern}/`] = handler;
    }
    for (const pattern of withEmpty) routes[pattern] = handler;
    patterns = [...full, ...withEmpty];
  }
  return routes;
}

/** The refusal of a request whose URL says something else than what was sent, or undefined. */
export function refuseRewrittenUrl(
  request: Request,
  segments: Segments | undefined,
): Response | undefined {
  const { url } = request;
  const start = url.indexOf("/", url.indexOf("://") + 3);
  if (segments !== undefined && isPlain(url, start, segments)) return undefined;
  const query = url.indexOf("?", start);
  const path = query === -1 ? url.slice(start) : url.slice(start, query);
  const reason =
    (segments === undefined ? misreadUnrouted(path) : misreadRouted(path, segments)) ??
    misreadBytes(url, request.headers);
  return reason === undefined ? undefined : errorAnswer(invalidRequest(reason));
}

/** The quick check for `/kv/{key}`: two segments sent, two shown, no backslash and no escape. */
function isPlain(url: string, start: number, { s0, s1, s2 }: Segments): boolean {
  if (s1 === undefined || s2 !== undefined || s1.includes("\\") || s0?.includes("\\")) return false;
  const second = url.indexOf("/", start + 1);
  return second !== -1 && isLast(url, second) && !url.includes("%");
}

/** No route took the path as it was sent. If one would take it as it is shown, it was changed. */
function misreadUnrouted(path: string): string | undefined {
  const shown = path.slice(1).split("/");
  const isUnknown = shown.length > (shown.includes("") ? WITH_EMPTY_MAX : SEGMENTS_MAX);
  return isUnknown || path.startsWith("//") ? undefined : DOTS;
}

/** Whether one segment follows the slash, and no other slash. */
function isLast(path: string, slash: number): boolean {
  return slash < path.length - 1 && path.indexOf("/", slash + 1) === -1;
}

function misreadRouted(path: string, segments: Segments): string | undefined {
  const sent = Object.values(segments);
  const backslashes = sent.join("").split("\\").length - 1;
  if (backslashes > 0 && backslashes > (path.match(BACKSLASHES)?.length ?? 0)) return BACKSLASH;
  const shown = path.split("/").filter((segment) => segment !== "");
  return shown.length === sent.length ? undefined : DOTS;
}

const BACKSLASH = "A backslash in a path is taken for a slash; write it as %5C.";
const DOTS =
  "A path with . or .. between its slashes is taken for a shorter one; write a key that has them " +
  "with %2F for its slashes, and . or .. alone as /kv/?key=..";

/**
 * Nearly all clients escape a URL themselves, from text: there, U+FFFD was meant. curl does so with
 * the path and sends a query as it was typed; of those that don't say who they are nobody knows.
 */
function misreadBytes(url: string, headers: Headers): string | undefined {
  if (!url.includes(REPLACEMENT) || headers.has(FORWARDED_HEADER)) return undefined;
  const agent = headers.get("user-agent") ?? "";
  const query = url.split("?").slice(1).join("?");
  const isTyped = agent === "" || (/curl/i.test(agent) && query.includes(REPLACEMENT));
  if (!isTyped) return undefined;
  return (
    "The URL holds what is not UTF-8, or an escaped U+FFFD, which can't be told apart: encode it " +
    `as UTF-8, or write U+FFFD as ${REPLACEMENT.toLowerCase()}.`
  );
}
