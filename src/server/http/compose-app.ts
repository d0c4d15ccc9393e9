/**
 * Assembles an app from its routes, and adds what all apps share: JSON errors, access control,
 * request metrics and the API documentation.
 */

import { Elysia } from "elysia";
import { invariant } from "#base/invariant.ts";
import { audited } from "./access/audit.ts";
import { refuseCrossSiteWrites } from "./access/cross-site.ts";
import { guard } from "./access/guard.ts";
import { countRequests, type RequestCounts, type RequestObserver } from "./metrics/requests.ts";
import { docs } from "./pages/swagger.ts";
import type { DocsOptions } from "./pages/swagger-document.ts";
import type { AppOptions } from "./parts.ts";
import type { Fetch } from "./request/path.ts";
import { refuseConditionalWrites } from "./request/preconditions.ts";
import { errorAnswer, toKvError } from "./response/answers.ts";
import type { Route } from "./route.ts";
import { showHttps } from "./server/https-addresses.ts";
import { createNoRoute, type Elsewhere } from "./server/not-found.ts";

export interface ComposeOptions
  extends Pick<AppOptions<unknown, unknown>, "logger" | "access" | "connections" | "overTls"> {
  readonly routes: readonly Route[];
  /** Wraps the router, so that some requests can be handled without it. */
  readonly around?: (routed: Fetch) => Fetch;
  readonly requests: RequestCounts;
  readonly observer?: RequestObserver;
  readonly docs: DocsOptions;
  readonly elsewhere?: readonly Elsewhere[];
}

export interface App {
  readonly fetch: Fetch;
  readonly routes: readonly { readonly method: string; readonly path: string }[];
}

export function composeApp(options: ComposeOptions): App {
  const { requests, logger, elsewhere, access, connections, overTls = false } = options;
  const routes = [...options.routes, ...docs(options.routes, options.docs)];
  const noRoute = createNoRoute(routes, elsewhere);
  const app = new Elysia({
    name: "kvnode",
    strictPath: true,
    // With this option, Elysia skips a few more characters of the URL before it looks for the path.
    // Over TLS, that gets it past the longer `https://`.
    handler: { standardHostname: overTls },
  }).onError(({ code, error, request, path }) => {
    if (code === "NOT_FOUND") return noRoute(path, request.method);
    return errorAnswer(toKvError(error, logger, request));
  });
  for (const { method, path, handle } of routes) {
    // Handlers read their bodies themselves.
    app.route(method, path, ({ request }) => handle(request), { parse: "none" });
  }
  // Wrap `fetch` directly, because Elysia would rebuild its own wrappers for every request.
  const routed = refuseConditionalWrites(audited(app.fetch, logger, connections));
  const calls = options.around?.(routed) ?? routed;
  let fetch = refuseCrossSiteWrites(overTls ? showHttps(calls) : calls);
  if (access !== undefined) {
    invariant(connections !== undefined, "the guard needs the connections to identify clients");
    fetch = guard({ access, connections, logger, noRoute }, fetch);
  }
  return { fetch: countRequests(requests, fetch, options.observer), routes };
}
