/**
 * `/via/{worker}/…`: passes a person's call on to a worker, for a browser that can't reach
 * addresses inside a container network. The cluster itself never needs it.
 */
import { Elysia } from "elysia";
import { refusal } from "../../base/errors.ts";
import { createProxy } from "../forwarding/proxy.ts";
import { INDETERMINATE, UNAVAILABLE } from "../openapi/kv-docs.ts";
import { ANY_OBJECT, describeRoute, type ParameterDoc } from "../openapi/openapi.ts";
import type { ControllerParts } from "../parts.ts";

const PREFIX = "/via/";

/** How the path is written where the API is described. */
export const VIA_TEMPLATE = "/via/{worker}/{path}";

/** Calls of a worker that people make; nothing else, so that this is no way into other servers. */
const PROXIED_ROUTES = new Set([
  ...["kv", "keys", "status", "digest", "dump", "health", "ready", "metrics", "config", "pull"],
  ...["replicate", "map"],
]);

/** Any method that a worker takes; bodies stream through in both directions. */
export function via({ service, forwardTimeoutMs }: ControllerParts) {
  const proxy = createProxy(forwardTimeoutMs);
  const pass = ({ request }: { request: Request }) => {
    const { worker, rest } = targetOf(request.url);
    const address = service.addressOf(worker);
    if (address === undefined || !PROXIED_ROUTES.has(/^[^/?]*/.exec(rest)?.[0] ?? "")) {
      throw refusal(
        "not_found",
        address === undefined
          ? `There is no worker ${JSON.stringify(worker.slice(0, 64))}; GET /workers lists them.`
          : "That is no call of a worker that can be passed on; such as /via/w1/kv/greeting.",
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
    .get("/via/*", pass, { detail: docOf("Read at a worker") })
    .put("/via/*", pass, { parse: "none", detail: docOf("Write at a worker", BODY) })
    .post("/via/*", pass, { parse: "none", detail: docOf("Call a worker", BODY) })
    .delete("/via/*", pass, { parse: "none", detail: docOf("Remove at a worker") });
}

/** The worker's id and what stands behind it, byte for byte: a key's escapes must stay. */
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
    description: "The id of a worker that has registered.",
    example: "w1",
  },
  {
    name: "path",
    in: "path",
    required: true,
    description: "A call of that worker, with its query.",
    example: "kv/greeting",
  },
];

const BODY = { schema: ANY_OBJECT, example: { value: "hello" }, required: false };

function docOf(summary: string, body?: typeof BODY) {
  return describeRoute({
    tag: "workers",
    summary,
    description:
      "The call is passed on as it is, and so is the worker's answer, its errors too: for the " +
      "page, whose browser may not reach the workers' addresses.",
    parameters: PARAMETERS,
    ...(body && { body }),
    answers: { 200: { description: "Whatever the worker answers.", example: {} } },
    errors: [
      "invalid_request",
      "not_found",
      "method_not_allowed",
      "worker_unreachable",
      ...UNAVAILABLE,
      ...INDETERMINATE,
    ],
  });
}
