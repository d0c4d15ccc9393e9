/** `POST /admin/drain`: the endpoint behind `kvnode drain`. */

import { Elysia } from "elysia";
import { noteAudited } from "../access/audit.ts";
import { describeRoute } from "../openapi/openapi.ts";
import type { ControllerParts } from "../parts.ts";
import { invalidRequest, onlyFields, parseFields, readBody } from "../request/body.ts";
import { strictQuery } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";
import { WORKER_EXAMPLE, WORKER_SCHEMA } from "./workers.ts";

/** Responds once the request is stored. The partitions move afterward. */
export function drain(parts: ControllerParts) {
  return new Elysia({ name: "controller-drain" }).post(
    "/admin/drain",
    async ({ request }) => {
      strictQuery(request.url, []);
      const body = await readBody(request, parts);
      const fields = parseFields(body);
      onlyFields(fields, ["worker", "undo"]);
      const undo = fields.has("undo") && readBoolean(fields, "undo");
      const worker = readText(fields, "worker");
      noteAudited(request, { worker: worker.slice(0, 64), undo });
      const here = async () => jsonOf(await parts.service.drain(worker, !undo));
      return parts.atLeader(request, here, body);
    },
    { parse: "none", detail: DOC },
  );
}

function readText(fields: ReadonlyMap<string, string>, name: string): string {
  const value: unknown = JSON.parse(fields.get(name) ?? "null");
  if (typeof value === "string" && value !== "") return value;
  throw invalidRequest(`The field "${name}" must be a worker ID, such as "w1".`, {
    field: name,
  });
}

function readBoolean(fields: ReadonlyMap<string, string>, name: string): boolean {
  const value: unknown = JSON.parse(fields.get(name) ?? "null");
  if (typeof value === "boolean") return value;
  throw invalidRequest(`The field "${name}" must be true or false.`, { field: name });
}

const DOC = describeRoute({
  tag: "cluster",
  summary: "Drain a worker, or cancel a drain",
  description:
    "Moves the worker's replicas to other workers and assigns it no new ones. Each replica " +
    "is removed only after its replacement has caught up. The drain is stored durably. With " +
    "`undo`, the worker gets its share of partitions back.",
  body: {
    schema: {
      type: "object",
      additionalProperties: false,
      required: ["worker"],
      properties: {
        worker: { type: "string", description: "The worker's ID." },
        undo: { type: "boolean" },
      },
    },
    example: { worker: "w1" },
  },
  answers: {
    200: {
      description: "The request is stored. Returns the worker's current state.",
      schema: WORKER_SCHEMA,
      example: { ...WORKER_EXAMPLE, status: "draining" },
    },
  },
  errors: [
    ...(["invalid_request", "not_found", "unsafe", "too_large"] as const),
    ...(["storage_failed", "stopping", "controller_unavailable"] as const),
  ],
});
