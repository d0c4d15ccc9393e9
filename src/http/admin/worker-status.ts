/** `GET /status` on a worker: its replicas and the state of its connection to the controller. */
import { Elysia } from "elysia";
import type { PartitionedService } from "../../api/service.ts";
import { formatDuration } from "../../base/duration.ts";
import { describeRoute, schemaOf } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { strictQuery } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";
import {
  DISK_FIELD,
  MEMORY_EXAMPLE,
  readinessFields,
  STALLS_EXAMPLE,
  STALLS_FIELD,
  TRAFFIC_EXAMPLE,
  UPKEEP_EXAMPLE,
  WHY_NOT_READY,
} from "./status.ts";

/** The cost grows with the number of replicas, not with the number of keys. */
export function workerStatus(
  { address, service, stalls, metrics }: HttpParts,
  partitioned: PartitionedService,
) {
  return new Elysia({ name: "worker-status" }).get(
    "/status",
    ({ request }) => {
      // `data` is accepted so that the same request works on any node. A worker never sends its
      // data.
      strictQuery(request.url, ["data"]);
      const { node, role, keys, minDelayMs, maxDelayMs, ...rest } = partitioned.status();
      return jsonOf({
        node,
        address: address ?? null,
        role,
        keys,
        ...rest,
        stalls: stalls?.(),
        traffic: metrics.traffic(),
        ...readinessFields(service.readiness()),
        minDelay: formatDuration(minDelayMs),
        maxDelay: formatDuration(maxDelayMs),
        node_type: role,
        data_count: keys,
      });
    },
    { detail: DOC },
  );
}

const REPLICA = {
  partition: 7,
  generation: 1,
  role: "primary",
  primary: "http://worker1:8001",
  synced: true,
  blank: false,
  watermark: 42,
  commitWatermark: 42,
  keys: 1,
  followers: [{ worker: "w2", connected: true, synced: true, lagEntries: 0, full: false }],
  ...UPKEEP_EXAMPLE,
};

const REPLICA_SCHEMA = schemaOf(
  REPLICA,
  ["partition", "generation", "role", "primary", "synced", "watermark"],
  {
    generation: { description: "The generation of the controller's assignment." },
    role: { enum: ["primary", "candidate", "replica", "learner", "away"] },
    primary: { nullable: true, description: "The URL of the partition's primary." },
    followers: { description: "Only reported by the primary." },
  },
);

const EXAMPLE = {
  node: "w1",
  address: "http://worker1:8001",
  role: "worker",
  keys: 1,
  controller: "http://controller:8000",
  controllerState: "heard",
  controllerReason: null,
  cluster: { id: "5f0c1d2e3a4b5c6d", name: "kvnode", partitions: 64, replicas: 3, writeQuorum: 2 },
  durable: true,
  disk: { commitMs: 0.4, slow: false },
  ...UPKEEP_EXAMPLE,
  primaries: 1,
  partitions: [REPLICA],
  possibleLoss: [],
  upgraded: true,
  featureLevel: 1,
  featureLevelMax: 1,
  memory: MEMORY_EXAMPLE,
  stalls: STALLS_EXAMPLE,
  traffic: TRAFFIC_EXAMPLE,
  ready: true,
  reason: null,
  minDelay: "0ms",
  maxDelay: "0ms",
  node_type: "worker",
  data_count: 1,
};

const DOC = describeRoute({
  tag: "cluster",
  summary: "Get the status of this worker and its replicas",
  description:
    "`ready` and `reason` are the same as in `/ready`. `cluster` is null until the worker " +
    "has registered with a controller. `controllerState` is the state of the connection to " +
    "the controller; if it is `lost` or `refused`, `controllerReason` explains why, and " +
    "reads and writes continue. For the whole cluster, use the controller's `/status`.",
  parameters: [
    {
      name: "data",
      in: "query",
      description: "Ignored: a worker's status never includes keys and values.",
      example: false,
      schema: { type: "boolean" },
    },
  ],
  answers: {
    200: {
      description: "The worker's current status.",
      schema: schemaOf(EXAMPLE, ["node", "role", "controller", "cluster", "partitions"], {
        address: { nullable: true },
        role: { enum: ["worker"] },
        controllerState: { enum: ["none", "heard", "lost", "refused"] },
        controllerReason: { type: "string", nullable: true },
        cluster: { nullable: true },
        partitions: { items: REPLICA_SCHEMA },
        disk: DISK_FIELD,
        stalls: STALLS_FIELD,
        reason: WHY_NOT_READY,
      }),
      example: EXAMPLE,
    },
  },
  errors: ["invalid_request"],
});
