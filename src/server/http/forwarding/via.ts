/**
 * `/via/{node}/…`: proxies a client's request to another node, for browsers, which may contact only
 * the page's origin and may have no route into a container network. Nodes themselves do not use it.
 */
import { refusal } from "#base/errors.ts";
import type { Connections } from "../connections.ts";
import { INDETERMINATE, UNAVAILABLE } from "../openapi/error-docs.ts";
import { EXAMPLE_LIBRARY, inPath, type RouteDoc } from "../openapi/openapi.ts";
import type { Route } from "../route.ts";
import { createProxy, type Upstream } from "./proxy.ts";

const PREFIX = "/via/";

/** Where a request goes. `prefix` is put before its path. */
export type ViaDestination = "here" | { readonly target: Upstream; readonly prefix?: string };

/** Finds the node with this name or alias. Throws `not_found` if there is none. */
export type FindNode = (request: Request, name: string) => ViaDestination | Promise<ViaDestination>;

/** Only a node's client endpoints are allowed, so that the proxy can't reach other services. */
const PROXIED_ROUTES = new Set([
  "kv",
  "keys",
  "status",
  "digest",
  "dump",
  "health",
  "ready",
  "metrics",
  "config",
  "pull",
  "replicate",
  "map",
  "usage",
  "watch",
  "slowlog",
  "clients",
  "top",
  "events",
  "databases",
  "functions",
]);

/** Paths that get the long timeout, because they scan data, stream or change the members. */
const LONG = /^(watch|top|usage|digest|members|admin\/promote|kv\?(.*&)?(prefix|all)=)/;
const LONG_MS = 3_600_000;

/** Sends a request to `path`, which has no leading slash, at the node with this name. */
export type SendVia = (request: Request, name: string, path: string) => Promise<Response>;

export interface ViaTargets {
  readonly find: FindNode;
  /** The paths that the console needs at these nodes, besides PROXIED_ROUTES. */
  readonly morePaths?: RegExp;
}

/** Bodies are streamed in both directions. A request for this node itself is redirected. */
export function createVia(
  { find, morePaths }: ViaTargets,
  forwardTimeoutMs: number,
  connections?: Connections,
): SendVia {
  const proxy = createProxy(forwardTimeoutMs);
  const patientProxy = createProxy(LONG_MS, Number.POSITIVE_INFINITY);
  return async (request, name, path) => {
    const destination = await find(request, name);
    if (!PROXIED_ROUTES.has(/^[^/?]*/.exec(path)?.[0] ?? "") && !morePaths?.test(path)) {
      throw refusal(
        "not_found",
        "This path can't be proxied; use a client endpoint such as /via/w1/kv/greeting.",
      );
    }
    if (destination === "here") {
      return new Response(null, { status: 307, headers: { location: `/${path}` } });
    }
    const { target, prefix = "" } = destination;
    const isListing = request.method === "GET" && path.startsWith("kv?");
    if (!LONG.test(path) || isListing) return proxy(request, target, prefix + path);
    connections?.disableTimeout(request);
    return patientProxy(request, target, prefix + path);
  };
}

/** Splits the URL into the name and the rest, without decoding it: a key's escapes must be kept. */
export function splitVia(url: string): [name: string, path: string] {
  const path = url.slice(url.indexOf(PREFIX, url.indexOf("://") + 3) + PREFIX.length);
  const [name = ""] = path.split(/[/?]/, 1);
  return [name.replaceAll(/%3A/gi, ":"), path.slice(name.length).replace(/^\//, "")];
}

/** `parameter` is what the OpenAPI document calls the node. */
export function via(send: SendVia, parameter: "node" | "worker", hasLeader = false) {
  const alias = hasLeader ? "leader" : "any";
  const handle = (request: Request) => send(request, ...splitVia(request.url));
  const proxied = (method: string, path: string, example?: object): Route => {
    const body = example && { example, required: false };
    const doc = { ...docOf(method, { parameter, alias, path }), body };
    return { method, path: "/via/*", doc, handle };
  };
  const key = "kv/greeting";
  return [
    proxied("GET", key),
    proxied("PUT", key, { value: "hello" }),
    hasLeader
      ? proxied("POST", "admin/promote", {})
      : proxied("POST", "functions", { source: EXAMPLE_LIBRARY }),
    proxied("PATCH", key, { ttl: "1h" }),
    proxied("DELETE", key),
  ];
}

function docOf(
  method: string,
  { parameter, alias, path }: Record<"parameter" | "alias" | "path", string>,
): RouteDoc {
  return {
    tag: parameter === "worker" ? "workers" : "cluster",
    summary: `Proxy a ${method} to a ${parameter}`,
    description:
      "The request and the response, including errors, are relayed unchanged, and the other " +
      "node checks the client's token. A request for this node itself is redirected with 307. " +
      "The console uses this because the browser may not be able to reach the other nodes.",
    parameters: [
      inPath(
        parameter,
        alias,
        "A node's ID. In a group, `leader` is the current leader, and `id:leader` a node with " +
          "that ID. In a partitioned cluster, `any` is any live worker.",
      ),
      inPath("path", path, "The path on that node, including the query."),
    ],
    answer: { description: "The other node's response.", example: {} },
    errors: [
      "invalid_request",
      "not_found",
      "method_not_allowed",
      "worker_unreachable",
      "leader_unreachable",
      "controller_unavailable",
      "out_of_memory",
      ...UNAVAILABLE,
      ...INDETERMINATE,
    ],
  };
}
