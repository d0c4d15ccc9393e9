/** `GET /workers`: the registered workers and their liveness. */
import { Elysia } from "elysia";
import { describeRoute, schemaOf } from "../openapi/openapi.ts";
import type { ControllerParts } from "../parts.ts";
import { strictQuery } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";

/** Lists all workers in slot order. */
export function workers({ service, atLeader }: ControllerParts) {
  return new Elysia({ name: "controller-workers" }).get(
    "/workers",
    ({ request }) => {
      strictQuery(request.url, []);
      return atLeader(request, () => jsonOf({ workers: service.workers() }));
    },
    { detail: DOC },
  );
}

/** An example of a worker in `/workers` and `/status`. */
export const WORKER_EXAMPLE = {
  id: "w1",
  address: "http://worker1:8001",
  slot: 0,
  status: "up",
  heartbeatAgeMs: 312,
  partitions: 48,
  primaries: 16,
  disk: { commitMs: 0.4, slow: false },
};

/** The OpenAPI schema of a worker. */
export const WORKER_SCHEMA = schemaOf(WORKER_EXAMPLE, Object.keys(WORKER_EXAMPLE), {
  slot: { description: "Assigned once and never reused." },
  status: { enum: ["up", "down", "draining"] },
  heartbeatAgeMs: {
    type: "number",
    nullable: true,
    description: "Null if no heartbeat has arrived since the controller started.",
  },
  partitions: { description: "The number of partitions with a replica on this worker." },
  primaries: { description: "The number of partitions whose primary is this worker." },
  disk: { nullable: true, description: "The speed of its disk; null until it has reported it." },
});

const DOC = describeRoute({
  tag: "cluster",
  summary: "List the workers",
  description: "Returns every registered worker with the age of its last heartbeat.",
  answers: {
    200: {
      description: "The workers.",
      schema: {
        type: "object",
        required: ["workers"],
        properties: { workers: { type: "array", items: WORKER_SCHEMA } },
      },
      example: { workers: [WORKER_EXAMPLE] },
    },
  },
  errors: ["invalid_request", "controller_unavailable"],
});
