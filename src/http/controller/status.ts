/** `GET /status`, the controller's view of the cluster, and `GET /events`, its recent events. */

import { Elysia } from "elysia";
import { PARTITION_STATES } from "../../api/status.ts";
import { CLUSTER_EVENTS } from "../../base/log-events.ts";
import { generationOf } from "../../entries/epoch.ts";
import { AFTER_DOC, readAfter } from "../activity/events.ts";
import { ANY_OBJECT, describeRoute, schemaOf } from "../openapi/openapi.ts";
import type { ControllerParts } from "../parts.ts";
import { strictQuery } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";
import { WORKER_EXAMPLE, WORKER_SCHEMA } from "./workers.ts";

/** Both are for operators and their tools. Workers get what they need in heartbeat responses. */
export function status({ service, atLeader }: ControllerParts) {
  return new Elysia({ name: "controller-status" })
    .get(
      "/status",
      ({ request }) => {
        // `data` is accepted so that the same request works on any node.
        strictQuery(request.url, ["data"]);
        return atLeader(request, () => {
          const { partitions, ...rest } = service.status();
          const shown = partitions.map(({ epoch, ...partition }) => {
            return { ...partition, epoch: epoch === null ? null : generationOf(epoch) };
          });
          return jsonOf({ ...rest, partitions: shown });
        });
      },
      { detail: STATUS_DOC },
    )
    .get(
      "/events",
      ({ request }) => {
        const after = readAfter(request.url);
        return atLeader(request, () => jsonOf({ events: service.events(after) }));
      },
      { detail: EVENTS_DOC },
    );
}

const EVENT_EXAMPLE = {
  number: 42,
  at: "2025-01-01T12:00:00.000Z",
  type: "worker_down",
  message: "w2 has sent no heartbeat for 6s.",
  worker: "w2",
};

const EVENTS_SCHEMA = {
  type: "array",
  items: schemaOf({ ...EVENT_EXAMPLE, partition: 7 }, ["number", "at", "type", "message"], {
    at: { format: "date-time" },
    type: { enum: Object.keys(CLUSTER_EVENTS) },
    message: { description: "A one-sentence description." },
  }),
};

const EVENTS_DOC = describeRoute({
  tag: "cluster",
  summary: "List recent events",
  description:
    "Returns up to the last 200 events, oldest first. Use `after` to skip events you have seen.",
  parameters: [AFTER_DOC],
  answers: {
    200: {
      description: "The events.",
      schema: { type: "object", required: ["events"], properties: { events: EVENTS_SCHEMA } },
      example: { events: [EVENT_EXAMPLE] },
    },
  },
  errors: ["invalid_request", "controller_unavailable"],
});

const PARTITION_EXAMPLE = {
  partition: 0,
  generation: 1,
  epoch: 1,
  primary: "w1",
  members: [
    { id: "w1", address: "http://worker1:8001", role: "primary", state: "synced", lagEntries: 0 },
  ],
  state: "ok",
  missing: [],
  needed: 0,
};

const PARTITION_SCHEMA = schemaOf(
  PARTITION_EXAMPLE,
  ["partition", "generation", "epoch", "primary", "members", "state", "missing"],
  {
    generation: { description: "The number of the current assignment." },
    epoch: { nullable: true, description: "The epoch reported by the primary." },
    primary: { nullable: true, description: "The worker's ID." },
    state: { enum: PARTITION_STATES },
  },
);

const STATUS_EXAMPLE = {
  node: "controller",
  role: "controller",
  cluster: { id: "5f0c7a9be1d24c11", name: "kvnode", partitions: 64, replicas: 3, writeQuorum: 2 },
  mapVersion: 7,
  uptimeMs: 60_000,
  workers: [WORKER_EXAMPLE],
  partitions: [PARTITION_EXAMPLE],
  moving: [{ partition: 3, worker: "w2", since: EVENT_EXAMPLE.at }],
  refused: [],
  events: [EVENT_EXAMPLE],
  problem: null,
  advice: null,
  upgraded: true,
  featureLevel: 1,
  featureLevelMax: 1,
  upgradeWaitsFor: [],
};

const STATUS_DOC = describeRoute({
  tag: "cluster",
  summary: "Get the status of the cluster",
  description:
    "`cluster` is fixed when the cluster is created, and is null until the first worker " +
    "registers. Each partition lists its members with their roles, its `state`, the members " +
    "that are down or have lost their data (`missing`), and how many of those must return " +
    "before it accepts writes (`needed`). `moving` lists replicas that are catching up, and " +
    "`refused` lists recently rejected heartbeats. `problem` explains why the controller " +
    "can't make decisions, and `advice` names the workers to start so that all partitions " +
    "accept writes.",
  answers: {
    200: {
      description: "The controller's current view of the cluster.",
      schema: schemaOf(
        STATUS_EXAMPLE,
        ["node", "role", "cluster", "workers", "partitions", "moving", "events"],
        {
          role: { enum: ["controller"] },
          cluster: { nullable: true },
          uptimeMs: { type: "number" },
          workers: { items: WORKER_SCHEMA },
          partitions: { items: PARTITION_SCHEMA },
          refused: { items: ANY_OBJECT },
          events: EVENTS_SCHEMA,
          problem: { type: "string", nullable: true },
          advice: { type: "string", nullable: true },
          election: {
            ...ANY_OBJECT,
            description: "With CONTROLLER_STORE, the leading controller and the state of etcd.",
          },
          upgraded: { description: "Whether every worker is upgraded." },
          upgradeWaitsFor: {
            items: { type: "string" },
            description: "Until then, the workers that run an earlier release or are not up.",
          },
        },
      ),
      example: STATUS_EXAMPLE,
    },
  },
  errors: ["invalid_request", "controller_unavailable"],
});
