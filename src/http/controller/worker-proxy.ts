/**
 * `/via/{worker}/…`: proxies a client's request to a worker, for browsers that can't reach
 * addresses inside a container network. The cluster itself does not use it.
 */
import { Elysia } from "elysia";
import { refusal } from "../../base/errors.ts";
import { createProxy, PROXIED_HEADER } from "../forwarding/proxy.ts";
import { INDETERMINATE, UNAVAILABLE } from "../openapi/kv-docs.ts";
import { ANY_OBJECT, describeRoute, type ParameterDoc } from "../openapi/openapi.ts";
import type { ControllerParts } from "../parts.ts";

const PREFIX = "/via/";

/** The path as it appears in the OpenAPI document. */
export const VIA_TEMPLATE = "/via/{worker}/{path}";

/** Only a worker's client endpoints are allowed, so that the proxy can't reach other services. */
const PROXIED_ROUTES = new Set([
  ...["kv", "keys", "status", "digest", "dump", "health", "ready", "metrics", "config", "pull"],
  ...["replicate", "map"],
]);

const LEADER = {
  name: "The leading controller",
  details: {},
  unreachable: "leader_unreachable",
} as const;

/** Accepts the methods that a worker does. Bodies are streamed in both directions. */
export function via({ service, forwardTimeoutMs }: ControllerParts) {
  const proxy = createProxy(forwardTimeoutMs);
  const pass = ({ request }: { request: Request }) => {
    const { worker, rest } = targetOf(request.url);
    const { leads, leader } = service.election() ?? {};
    if (leader && !leads && !request.headers.has(PROXIED_HEADER)) {
      // Only the leading controller knows the workers' addresses.
      const target = { ...LEADER, address: leader.address };
      return proxy(request, target, `via/${worker}/${rest}`);
    }
    const address = service.addressOf(worker);
    if (address === undefined || !PROXIED_ROUTES.has(/^[^/?]*/.exec(rest)?.[0] ?? "")) {
      throw refusal(
        "not_found",
        address === undefined
          ? `There is no worker ${JSON.stringify(worker.slice(0, 64))}; GET /workers lists them.`
          : "This path can't be proxied to a worker; use a client endpoint such as " +
              "/via/w1/kv/greeting.",
      );
    }
    const target = {
      address,
      name: `The worker ${worker}`,
      details: { worker, address },
      unreachable: "worker_unreachable",
    } as const;
    return proxy(request, target, rest);
  };
  return new Elysia({ name: "worker-proxy" })
    .get("/via/*", pass, { detail: docOf("Proxy a GET to a worker") })
    .put("/via/*", pass, { parse: "none", detail: docOf("Proxy a PUT to a worker", BODY) })
    .post("/via/*", pass, { parse: "none", detail: docOf("Proxy a POST to a worker", BODY) })
    .delete("/via/*", pass, { parse: "none", detail: docOf("Proxy a DELETE to a worker") });
}

/**
 * Splits the URL into the worker ID and the rest, without decoding: a key's escapes must be kept.
 */
function targetOf(url: string): { worker: string; rest: string } {
  const path = url.slice(url.indexOf(PREFIX, url.indexOf("://") + 3) + PREFIX.length);
  const [worker = ""] = path.split(/[/?]/, 1);
  return { worker, rest: path.slice(worker.length).replace(/^\//, "") };
}

const PARAMETERS: readonly ParameterDoc[] = [
  {
    name: "worker",
    in: "path",
    required: true,
    description: "The ID of a registered worker.",
    example: "w1",
  },
  {
    name: "path",
    in: "path",
    required: true,
    description: "The path on that worker, including the query.",
    example: "kv/greeting",
  },
];

const BODY = { schema: ANY_OBJECT, example: { value: "hello" }, required: false };

function docOf(summary: string, body?: typeof BODY) {
  return describeRoute({
    tag: "workers",
    summary,
    description:
      "The request and the worker's response, including errors, are relayed unchanged. The " +
      "web page uses this because the browser may not be able to reach the workers.",
    parameters: PARAMETERS,
    ...(body && { body }),
    answers: { 200: { description: "The worker's response.", example: {} } },
    errors: [
      "invalid_request",
      "not_found",
      "method_not_allowed",
      "worker_unreachable",
      "controller_unavailable",
      "out_of_memory",
      ...UNAVAILABLE,
      ...INDETERMINATE,
    ],
  });
}
