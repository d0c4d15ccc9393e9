/** `POST /heartbeat`: how workers register, say that they live, and hear what is decided. */

import { Elysia } from "elysia";
import { KvError } from "../../base/errors.ts";
import { noteAudited } from "../access/audit.ts";
import { ANY_OBJECT, describeRoute, schemaOf } from "../openapi/openapi.ts";
import type { ControllerParts } from "../parts.ts";
import { type BodyLimits, invalidRequest, readBody } from "../request/body.ts";
import { jsonOf } from "../response/answers.ts";
import { readHeartbeat } from "./heartbeat-body.ts";

/** Enough for the reports of 65,536 replicas. */
const HEARTBEAT_BYTES_MAX = 64 * 1024 ** 2;

/** `status` stands in the answer for clients of report 004. */
export function heartbeat(parts: ControllerParts) {
  const { service, bodies } = parts;
  return new Elysia({ name: "controller-heartbeat" }).post(
    "/heartbeat",
    async ({ request }) => {
      const text = await readLarge(request, { maxValueBytes: HEARTBEAT_BYTES_MAX, bodies });
      const received = readHeartbeat(text);
      const { id: worker, address } = received;
      const joinsOrMoves = service.addressOf(worker) !== address;
      const answer = await service.heartbeat(received);
      // One that is refused comes again each second: `heartbeat.refused` tells of it once.
      if (joinsOrMoves) noteAudited(request, { worker, address });
      return jsonOf({ status: "ok", ...answer });
    },
    { parse: "none", detail: DOC },
  );
}

async function readLarge(request: Request, limits: BodyLimits): Promise<string> {
  try {
    return await readBody(request, limits);
  } catch (error) {
    if (error instanceof KvError && error.code === "too_large") {
      throw invalidRequest("The heartbeat is larger than 64 MiB; send reports of own copies only.");
    }
    throw error;
  }
}

const BODY_SCHEMA = {
  type: "object",
  required: ["id", "address"],
  properties: {
    id: { type: "string", description: "The worker's name, its own for good." },
    address: { type: "string", description: "Where the others reach it." },
    protocol: { type: "integer" },
    cluster: { type: "string", description: "Another one than the controller's is refused." },
    instance: { type: "string", description: "Another one means that it was restarted." },
    clusterId: { type: "string", description: "The cluster that its data belongs to." },
    settings: {
      type: "object",
      description: "partitions, replicas and writeQuorum, as it has them.",
    },
    mapVersion: { type: "integer", description: "The newest that it has taken in." },
    stopping: { type: "boolean" },
    copies: {
      type: "array",
      items: ANY_OBJECT,
      description: "What it says of its copies.",
    },
    complete: { type: "boolean", description: "`copies` are all that it has." },
  },
};

const ANSWER = {
  status: "ok",
  cluster: { id: "5f0c7a9be1d24c11", name: "kvnode", partitions: 64, replicas: 3, writeQuorum: 2 },
  mapVersion: 0,
  assignments: [],
  wantsAll: true,
};

const DOC = describeRoute({
  tag: "workers",
  summary: "A worker says that it lives",
  description:
    "A worker registers with its first heartbeat. The answer has the assignments that have " +
    "changed since `mapVersion`. What a worker says of itself makes it no copy of anything: that " +
    "counts only as primaries report it.",
  body: { schema: BODY_SCHEMA, example: { id: "w1", address: "http://worker1:8001" } },
  answers: {
    200: {
      description: "It is heard, and what follows from that is stored.",
      schema: schemaOf(ANSWER, Object.keys(ANSWER), {
        status: { enum: ["ok"] },
        assignments: { items: ANY_OBJECT },
        wantsAll: { description: "Send all reports with the next one." },
        successors: {
          type: "boolean",
          description: "To a worker that stops: somebody is left who could lead what it leads.",
        },
      }),
      example: ANSWER,
    },
  },
  errors: [
    ...(["invalid_request", "id_taken", "not_member", "unsafe", "overloaded"] as const),
    ...(["storage_failed", "stopping"] as const),
  ],
});
