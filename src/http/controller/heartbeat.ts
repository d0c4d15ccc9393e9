/** `POST /heartbeat`: workers register, report their state and receive their assignments. */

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

/** The response includes `status` for compatibility. */
export function heartbeat(parts: ControllerParts) {
  const { service, bodies, atLeader } = parts;
  return new Elysia({ name: "controller-heartbeat" }).post(
    "/heartbeat",
    async ({ request }) => {
      const text = await readLarge(request, { maxValueBytes: HEARTBEAT_BYTES_MAX, bodies });
      const received = readHeartbeat(text);
      const { id: worker, address } = received;
      // A heartbeat that is forwarded shows this controller, too, that the worker is up.
      service.presence(received);
      const here = async () => {
        const joinsOrMoves = service.addressOf(worker) !== address;
        const answer = await service.heartbeat(received);
        // A rejected worker retries every second, so `heartbeat.refused` logs that once instead.
        if (joinsOrMoves) noteAudited(request, { worker, address });
        return jsonOf({ status: "ok", ...answer });
      };
      return atLeader(request, here, text);
    },
    { parse: "none", detail: DOC },
  );
}

async function readLarge(request: Request, limits: BodyLimits): Promise<string> {
  try {
    return await readBody(request, limits);
  } catch (error) {
    if (error instanceof KvError && error.code === "too_large") {
      throw invalidRequest(
        "The heartbeat is larger than 64 MiB; report only the worker's own replicas.",
      );
    }
    throw error;
  }
}

const BODY_SCHEMA = {
  type: "object",
  required: ["id", "address"],
  properties: {
    id: { type: "string", description: "The worker's permanent, unique name." },
    address: { type: "string", description: "The address at which other nodes reach the worker." },
    protocol: { type: "integer" },
    peerProtocol: { type: "integer", description: "The newest peer protocol of the worker." },
    cluster: { type: "string", description: "The cluster name. It must match the controller's." },
    instance: { type: "string", description: "Changes when the worker restarts." },
    clusterId: { type: "string", description: "The cluster that the worker's data belongs to." },
    settings: {
      type: "object",
      description: "The worker's partitions, replicas and writeQuorum settings.",
    },
    mapVersion: {
      type: "integer",
      description: "The newest map version that the worker has applied.",
    },
    stopping: { type: "boolean" },
    copies: {
      type: "array",
      items: ANY_OBJECT,
      description: "Reports on the worker's replicas.",
    },
    complete: {
      type: "boolean",
      description: "Whether `copies` covers all of the worker's replicas.",
    },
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
  summary: "Send a worker's heartbeat",
  description:
    "A worker registers with its first heartbeat. The response contains the assignments " +
    "that have changed since `mapVersion`. A worker's own report never makes its replica " +
    "count; only the primary's report does.",
  body: { schema: BODY_SCHEMA, example: { id: "w1", address: "http://worker1:8001" } },
  answers: {
    200: {
      description: "The heartbeat was accepted, and any resulting decisions are stored.",
      schema: schemaOf(ANSWER, Object.keys(ANSWER), {
        status: { enum: ["ok"] },
        assignments: { items: ANY_OBJECT },
        wantsAll: { description: "Asks for all replica reports in the next heartbeat." },
        upgraded: { type: "boolean", description: "Present once every worker is upgraded." },
        spares: {
          type: "object",
          additionalProperties: { type: "string" },
          description: "By ID, the addresses of the running workers that no assignment names.",
        },
        successors: {
          type: "boolean",
          description:
            "For a worker that is stopping: whether another worker could lead its partitions.",
        },
      }),
      example: ANSWER,
    },
  },
  errors: [
    ...(["invalid_request", "id_taken", "not_member", "unsafe", "overloaded"] as const),
    ...(["upgrade_first", "storage_failed", "stopping", "controller_unavailable"] as const),
  ],
});
