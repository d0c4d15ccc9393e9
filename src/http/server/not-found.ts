/**
 * What stands for a request that no route takes: 404, 405 where another method would do, and the
 * answer to `OPTIONS`, which no route has for itself.
 */
import { KvError, refusal } from "../../base/errors.ts";
import { errorAnswer, NO_STORE } from "../response/answers.ts";

interface Route {
  readonly method: string;
  readonly path: string;
}

/** Paths that another kind of node answers, and the sentence that leads there. */
export interface Elsewhere {
  readonly paths: readonly string[];
  readonly message: string;
}

/** Makes what answers a path and method that no route takes. */
export function createNoRoute(routes: readonly Route[], elsewhere?: Elsewhere) {
  return (path: string, method: string): Response => {
    const allow = allowedAt(routes, path);
    if (allow.length === 0) {
      const isElsewhere = elsewhere?.paths.some((pattern) => fits(pattern, path)) === true;
      const message = isElsewhere ? elsewhere.message : adviceFor(routes, path);
      return errorAnswer(new KvError({ code: "not_found", message }));
    }
    if (method === "OPTIONS") return optionsAnswer(allow);
    return errorAnswer(
      refusal(
        "method_not_allowed",
        `${method} is not allowed here; allowed: ${allow.join(", ")}.`,
        { allow },
      ),
    );
  };
}

/**
 * Load balancers ask `OPTIONS` to find out who lives (HAProxy's plain `option httpchk`), and some
 * count nothing but 200. It permits no page of another site anything, see foreign-pages.ts.
 */
function optionsAnswer(allow: readonly string[]): Response {
  const headers = { allow: [...allow, "OPTIONS"].sort().join(", "), "cache-control": NO_STORE };
  return new Response(null, { headers });
}

function allowedAt(routes: readonly Route[], path: string): string[] {
  const allowed = new Set<string>();
  for (const route of routes) {
    if (!fits(route.path, path)) continue;
    allowed.add(route.method);
    if (route.method === "GET") allowed.add("HEAD");
  }
  return [...allowed].sort();
}

function fits(pattern: string, path: string): boolean {
  if (pattern.endsWith("*")) return path.startsWith(pattern.slice(0, -1));
  return path === pattern;
}

/** Base URLs with a slash at their end, or paths with one too many, are the usual cause. */
function adviceFor(routes: readonly Route[], path: string): string {
  const meant = path.replace(/^\/+/, "/").replace(/(.)\/+$/, "$1");
  const isSlashes = meant !== path && allowedAt(routes, meant).length > 0;
  return isSlashes
    ? `There is no such route: the path has a slash too many; ask for ${meant.slice(0, 64)}.`
    : "There is no such route; /swagger lists what there is.";
}
