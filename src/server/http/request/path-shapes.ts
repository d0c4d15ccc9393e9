/**
 * The shapes of the paths that `rewritten-url.ts` can check. The runtime's router captures neither
 * an empty segment nor the text of a wildcard, so each shape needs its own route.
 *
 * Each route adds to the time and memory of a start, and about 5,000 crash the runtime. That rules
 * out a second empty segment in every position.
 */

/** The decoded segments of the original path: `s0`, `s1` and so on. `/kv/{key}` has no `s0`. */
export type PathSegments = Readonly<Record<string, string>>;

/** Empty segments (`a//b`) count, but a trailing slash does not. */
const SEGMENTS_MAX = 32;
/**
 * A path with several empty segments is accepted only if they are all within this many segments of
 * its start.
 */
const LEADING_SEGMENTS = 5;

/** Builds server routes that send every checked shape to one handler, and capture its segments. */
export function routesBySegments<Handler>(handler: Handler): Record<string, Handler> {
  // The router decodes each segment that it captures, so the hot path captures only its key.
  const routes: Record<string, Handler> = { "/kv/:s1": handler };
  function add(pattern: string, segments: readonly string[]): void {
    if (!isChecked(segments)) return;
    // With the longest patterns first, the runtime registers them in half the time.
    for (const next of [`:s${segments.length}`, ""]) add(`${pattern}/${next}`, [...segments, next]);
    routes[`${pattern}/`] = handler;
    if (pattern !== "") routes[pattern] = handler;
  }
  add("", []);
  return routes;
}

function isChecked(segments: readonly string[]): boolean {
  if (segments.length > SEGMENTS_MAX || segments[0] === "") return false;
  const lastEmpty = segments.lastIndexOf("");
  return lastEmpty < LEADING_SEGMENTS || segments.indexOf("") === lastEmpty;
}
