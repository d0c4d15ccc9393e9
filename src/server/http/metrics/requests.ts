/** Middleware that applies to every request, regardless of its route. */

import type { KvService } from "#core/contracts/interfaces/service.ts";
import type { Fetch } from "../request/path.ts";

/** The first path segments of the routes that read and write keys. */
export const KEY_ROUTES = ["/kv", "/batch", "/set", "/get", "/write", "/read", "/put"];

/** First path segments that get their own label. The rest are `other`, to limit memory use. */
const COUNTED = [
  ...KEY_ROUTES,
  "/",
  "/status",
  "/config",
  "/digest",
  "/dump",
  "/health",
  "/ready",
  "/metrics",
  "/swagger",
  "/admin",
  "/ping",
  "/replicate",
  "/keys",
  "/settle",
  "/watch",
  "/pull",
  "/map",
  "/workers",
  "/heartbeat",
  "/events",
  "/via",
  "/playground",
  "/stories",
  "/usage",
  "/slowlog",
  "/clients",
  "/top",
];
const ROUTE_CLASSES = new Map(COUNTED.map((route) => [route.slice(1), route]));

/** Counts responses by route class (`/kv`, `/get`, …) and status. */
export class RequestCounts {
  readonly #counts = new Map<string, Map<number, number>>();

  add(route: string, status: number): void {
    let statuses = this.#counts.get(route);
    if (statuses === undefined) {
      statuses = new Map();
      this.#counts.set(route, statuses);
    }
    statuses.set(status, (statuses.get(status) ?? 0) + 1);
  }

  series() {
    return [...this.#counts].flatMap(([route, statuses]) =>
      [...statuses].map(([status, count]) => [route, status, count] as const),
    );
  }
}

/** Is told how long each request took. */
export interface RequestObserver {
  answered(request: Request, route: string, response: Response, totalMs: number): void;
}

/** Counts responses by route class and status, and reports their duration to `observer`. */
export function countRequests(
  counts: RequestCounts,
  handle: Fetch,
  observer?: RequestObserver,
): Fetch {
  return (request) => {
    const startedAtMs = performance.now();
    const answer = handle(request);
    const route = routeClass(request.url);
    if (answer instanceof Response) {
      counts.add(route, answer.status);
      observer?.answered(request, route, answer, performance.now() - startedAtMs);
      return answer;
    }
    return answer.then((response) => {
      counts.add(route, response.status);
      observer?.answered(request, route, response, performance.now() - startedAtMs);
      return response;
    });
  };
}

function routeClass(url: string): string {
  const start = url.indexOf("/", url.indexOf("://") + 3) + 1;
  if (url.startsWith("kv/", start)) return "/kv";
  let end = start;
  while (end < url.length) {
    const code = url.charCodeAt(end);
    if (code === 0x2f || code === 0x3f) break;
    end++;
  }
  return ROUTE_CLASSES.get(url.slice(start, end)) ?? "other";
}

/**
 * A follower that has lost contact with its leader may serve stale data. During that time, every
 * response gets the header `Warning: 110` (RFC 7234, section 5.5.1).
 */
export function addStaleWarning(service: KvService, fetch: Fetch): Fetch {
  return (request) => {
    const answer = fetch(request);
    const { warning } = service;
    if (warning === undefined) return answer;
    const header = `110 kvnode "${warning}"`;
    return answer instanceof Promise
      ? answer.then((response) => withWarning(response, header))
      : withWarning(answer, header);
  };
}

function withWarning(response: Response, header: string): Response {
  response.headers.set("warning", header);
  return response;
}
