/** `POST /presence`: a worker tells a controller that gets none of its heartbeats that it is up. */
import { Elysia } from "elysia";
import { describeRoute, schemaOf } from "../openapi/openapi.ts";
import type { ControllerParts } from "../parts.ts";
import { readBody } from "../request/body.ts";
import { jsonOf } from "../response/answers.ts";
import { readHeartbeat } from "./heartbeat-body.ts";

const BODY_BYTES_MAX = 4_096;

/** It is never forwarded, and registers no worker. */
export function presence({ service, bodies }: ControllerParts) {
  return new Elysia({ name: "controller-presence" }).post(
    "/presence",
    async ({ request }) => {
      const text = await readBody(request, { maxValueBytes: BODY_BYTES_MAX, bodies });
      const { id, address } = readHeartbeat(text);
      return jsonOf({ leads: service.presence({ id, address }) });
    },
    { parse: "none", detail: DOC },
  );
}

const EXAMPLE = { id: "w1", address: "http://worker1:8001" };

const DOC = describeRoute({
  tag: "workers",
  summary: "Tell a standby controller that a worker is up",
  description:
    "A worker with several controllers sends its heartbeats to one, and this request to the " +
    "others. A controller that takes over thus knows which workers have been silent.",
  body: { schema: schemaOf(EXAMPLE, ["id", "address"]), example: EXAMPLE },
  answers: {
    200: {
      description: "`leads` says whether this controller holds the lead in etcd.",
      example: { leads: false },
    },
  },
  errors: ["invalid_request", "too_large"],
});
