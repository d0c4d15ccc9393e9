/**
 * `GET /health` (alive) and `GET /ready` (fit to serve), the two checks that container engines and
 * load balancers ask. They ignore query parameters, which such programs add.
 */
import { Elysia } from "elysia";
import type { Readiness } from "../../api/service.ts";
import { ERROR, exampleOf } from "../openapi/error-docs.ts";
import { describeRoute } from "../openapi/openapi.ts";
import type { ControllerParts, HttpParts } from "../parts.ts";
import { jsonOf } from "../response/answers.ts";

/** At a node of a group, and at a worker. */
export function health({ service }: HttpParts) {
  const node = service.nodeId;
  return checks(service, {
    health: () => ({ status: "ok", node, role: service.status().role }),
    example: { status: "ok", node: "leader", role: "leader" },
    ready: {
      summary: "Is the node fit to serve?",
      description:
        "A leader: enough synced followers for its quorum, and room for more writes. A " +
        "follower: connected and synced. Nobody whose disk fails. At a leader `error` is the " +
        "code that a write is refused with.",
      node: "leader",
      not: { reason: exampleOf("not_enough_replicas").message, error: "not_enough_replicas" },
    },
  });
}

/** At a controller. */
export function controllerHealth({ service }: ControllerParts) {
  const node = service.nodeId;
  const up = { status: "controller up", role: "controller" };
  return checks(service, {
    health() {
      const alive = service.workers().filter(({ status }) => status !== "down").length;
      const { status, role } = up;
      return { status, workers_count: alive, node, role, problem: service.problem() };
    },
    description: "`workers_count` counts the living; `problem` says why nothing can be decided.",
    example: { ...up, workers_count: 4, node: "controller" },
    ready: {
      summary: "Is the controller fit to judge?",
      description: "Its disk works, and it has listened to the workers for one HEARTBEAT_TIMEOUT.",
      node: "controller",
      not: { reason: "It has listened to the workers for 2s of 6s.", error: "recovering" },
    },
  });
}

interface Checks {
  /** The answer of `/health`, how it is described, and an example. */
  readonly health: () => object;
  readonly description?: string;
  readonly example: object;
  /** How `/ready` is described; `not` is an example of why a node is not. */
  readonly ready: {
    readonly summary: string;
    readonly description: string;
    readonly node: string;
    readonly not: { readonly reason: string; readonly error: string };
  };
}

function checks(
  service: { readonly nodeId: string; readiness(): Readiness },
  { health: healthOf, description, example, ready }: Checks,
) {
  const healthDoc = describeRoute({
    tag: "operation",
    summary: "Is the process alive?",
    description,
    answers: { 200: { description: "It is.", example } },
  });
  const { summary, description: fit, node, not } = ready;
  const readyDoc = describeRoute({
    tag: "operation",
    summary,
    description: fit,
    answers: {
      200: { description: "It is.", example: { ready: true, node } },
      503: {
        description: "It is not; `reason` says why.",
        schema: ERROR,
        example: { ready: false, node, ...not, message: not.reason },
      },
    },
  });
  return new Elysia({ name: "health" })
    .get("/health", () => jsonOf(healthOf()), { detail: healthDoc })
    .get(
      "/ready",
      () => {
        const readiness = service.readiness();
        if (readiness.ready) return jsonOf({ ready: true, node: service.nodeId });
        const { reason, error } = readiness;
        const body = { ready: false, node: service.nodeId, reason, error, message: reason };
        return jsonOf(body, 503);
      },
      { detail: readyDoc },
    );
}
