/**
 * `GET /health` (liveness) and `GET /ready` (readiness), for container runtimes and load balancers.
 * Both ignore query parameters, because those programs often add some.
 */
import { Elysia } from "elysia";
import type { Readiness } from "../../api/service.ts";
import { ERROR, exampleOf } from "../openapi/error-docs.ts";
import { describeRoute } from "../openapi/openapi.ts";
import type { ControllerParts, HttpParts } from "../parts.ts";
import { jsonOf } from "../response/answers.ts";

/** The checks of a group member or a worker. */
export function health({ service }: HttpParts) {
  const node = service.nodeId;
  return checks(service, {
    health: () => ({ status: "ok", node, role: service.status().role }),
    example: { status: "ok", node: "leader", role: "leader" },
    ready: {
      summary: "Check that the node is ready",
      description:
        "A leader is ready if it has enough synced followers for its quorum and capacity " +
        "for more writes. A follower is ready if it is connected and synced. A node with a " +
        "failing disk is never ready, nor is a follower whose disk is slow while its leader's " +
        "is much faster. On a leader, `error` is the code that a write would fail with.",
      node: "leader",
      not: { reason: exampleOf("not_enough_replicas").message, error: "not_enough_replicas" },
    },
  });
}

/** The checks of a controller. */
export function controllerHealth({ service }: ControllerParts) {
  const node = service.nodeId;
  const more = () => ({ election: service.election() });
  const up = { status: "controller up", role: "controller" };
  return checks(service, {
    health() {
      const alive = service.workers().filter(({ status }) => status !== "down").length;
      const { status, role } = up;
      return { status, workers_count: alive, node, role, problem: service.problem(), ...more() };
    },
    description:
      "`workers_count` is the number of live workers. `problem` explains why the controller " +
      "can't make decisions, if that is the case.",
    more,
    example: { ...up, workers_count: 4, node: "controller" },
    ready: {
      summary: "Check that the controller is ready",
      description:
        "The controller is ready if its disk works and it has been collecting heartbeats for " +
        "one HEARTBEAT_TIMEOUT. With CONTROLLER_STORE, it must reach etcd and know the leader, " +
        "which `election` names; a standby is ready too.",
      node: "controller",
      not: {
        reason: "The controller is still collecting heartbeats after its start (2s of 6s).",
        error: "recovering",
      },
    },
  });
}

interface Checks {
  /** The response of `/health`, followed by its OpenAPI description and example. */
  readonly health: () => object;
  readonly description?: string;
  readonly example: object;
  /** Further fields of the response of `/ready`. */
  readonly more?: () => object;
  /** The OpenAPI description of `/ready`. `not` is an example of a failed check. */
  readonly ready: {
    readonly summary: string;
    readonly description: string;
    readonly node: string;
    readonly not: { readonly reason: string; readonly error: string };
  };
}

function checks(
  service: { readonly nodeId: string; readiness(): Readiness },
  { health: healthOf, description, example, more, ready }: Checks,
) {
  const healthDoc = describeRoute({
    tag: "operation",
    summary: "Check that the process is alive",
    description,
    answers: { 200: { description: "The process is alive.", example } },
  });
  const { summary, description: fit, node, not } = ready;
  const readyDoc = describeRoute({
    tag: "operation",
    summary,
    description: fit,
    answers: {
      200: { description: "The node is ready.", example: { ready: true, node } },
      503: {
        description: "The node is not ready; `reason` explains why.",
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
        if (readiness.ready) return jsonOf({ ready: true, node: service.nodeId, ...more?.() });
        const { reason, error } = readiness;
        const body = { ready: false, node: service.nodeId, reason, error, message: reason };
        return jsonOf({ ...body, ...more?.() }, 503);
      },
      { detail: readyDoc },
    );
}
