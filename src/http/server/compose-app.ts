/**
 * What every app is made of, whatever it answers: its features, each a named Elysia instance, and
 * what all of them share: errors as JSON, the count of requests, and the page that describes them.
 */

import { type AnyElysia, Elysia } from "elysia";
import { invariant } from "../../base/invariant.ts";
import { Audit } from "../access/audit.ts";
import { guard } from "../access/guard.ts";
import type { RequestCounter } from "../metrics/process-metrics.ts";
import { countRequests, type Fetch } from "../metrics/requests.ts";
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
  /** Takes the calls that are not to wait for the router. */
  readonly around?: (routed: Fetch) => Fetch;
  readonly requests: RequestCounter;
  readonly docs: DocsOptions;
  readonly elsewhere?: Elsewhere;
}

export interface App {
  readonly fetch: Fetch;
  readonly routes: readonly { readonly method: string; readonly path: string }[];
}

/** Composes the app; it does not listen. */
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
    // Where it begins to look for the path: behind `http://`, or three letters behind `https://`.
    handler: { standardHostname: overTls },
  }).onError(({ code, error, request, path }) => {
    if (code === "NOT_FOUND") return noRoute(path, request.method);
    return errorAnswer(toKvError(error, logger, request));
  });
  for (const feature of features) app.use(feature);
  app.use(docs(app.routes, about));
  noRoute = createNoRoute(app.routes, elsewhere);
  // Around it and not as its own wrappers, which it would make anew for each request.
  const audit = new Audit(options);
  const calls = refuseConditionalWrites(around(audit.around(app.fetch)));
  let fetch = refuseCrossSiteWrites(overTls ? showHttps(calls) : calls);
  if (access !== undefined) {
    invariant(connections !== undefined, "a guard knows where requests come from");
    fetch = guard({ access, connections, audit, noRoute }, fetch);
  }
  return { fetch: countRequests(requests, fetch), routes: app.routes };
}
