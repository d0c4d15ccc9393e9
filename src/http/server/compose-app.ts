/**
 * Assembles an app from its features, each a named Elysia instance, and adds what all apps share:
 * JSON errors, request metrics and the API documentation.
 */

import { type AnyElysia, Elysia } from "elysia";
import { invariant } from "../../base/invariant.ts";
import { Audit } from "../access/audit.ts";
import { guard } from "../access/guard.ts";
import type { RequestCounter } from "../metrics/process-metrics.ts";
import { countRequests, type Fetch, type RequestObserver } from "../metrics/requests.ts";
import { type DocsOptions, docs } from "../openapi/docs.ts";
import type { AppOptions } from "../parts.ts";
import { refuseConditionalWrites } from "../request/entity-tags.ts";
import { errorAnswer, toKvError } from "../response/answers.ts";
import { refuseCrossSiteWrites } from "./cross-site.ts";
import { showHttps } from "./https-addresses.ts";
import { createNoRoute, type Elsewhere } from "./not-found.ts";

export interface ComposeOptions
  extends Pick<AppOptions<unknown, unknown>, "logger" | "access" | "connections" | "overTls"> {
  readonly features: readonly AnyElysia[];
  /** Intercepts the requests that bypass the router. */
  readonly around?: (routed: Fetch) => Fetch;
  readonly requests: RequestCounter;
  readonly observer?: RequestObserver;
  readonly docs: DocsOptions;
  readonly elsewhere?: readonly Elsewhere[];
}

export interface App {
  readonly fetch: Fetch;
  readonly routes: readonly { readonly method: string; readonly path: string }[];
}

/** Builds the app without opening a port. */
export function composeApp(options: ComposeOptions): App {
  const {
    features,
    requests,
    logger,
    docs: about,
    elsewhere,
    access,
    connections,
    overTls = false,
    around = (routed) => routed,
  } = options;
  let noRoute: (path: string, method: string) => Response;
  const app = new Elysia({
    name: "kvnode",
    strictPath: true,
    // Elysia looks for the path right after `http://`, or three characters after `https://`.
    handler: { standardHostname: overTls },
  }).onError(({ code, error, request, path }) => {
    if (code === "NOT_FOUND") return noRoute(path, request.method);
    return errorAnswer(toKvError(error, logger, request));
  });
  for (const feature of features) app.use(feature);
  app.use(docs(app.routes, about));
  noRoute = createNoRoute(app.routes, elsewhere);
  // Wrap `fetch` directly, because Elysia would rebuild its own wrappers for every request.
  const audit = new Audit(options);
  const calls = refuseConditionalWrites(around(audit.around(app.fetch)));
  let fetch = refuseCrossSiteWrites(overTls ? showHttps(calls) : calls);
  if (access !== undefined) {
    invariant(connections !== undefined, "the guard needs the connections to identify clients");
    fetch = guard({ access, connections, audit, noRoute }, fetch);
  }
  return { fetch: countRequests(requests, fetch, options.observer), routes: app.routes };
}
