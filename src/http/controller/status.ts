/** `GET /status`, all that a controller knows, and `GET /events`, what has happened lately. */

import { Elysia } from "elysia";
import { PARTITION_STATES } from "../../api/status.ts";
import { wholeNumberOf } from "../../base/json-text.ts";
import { CLUSTER_EVENTS } from "../../base/log-events.ts";
import { generationOf } from "../../entries/epoch.ts";
import { ANY_OBJECT, describeRoute, schemaOf } from "../openapi/openapi.ts";
import type { ControllerParts } from "../parts.ts";
import { invalidRequest } from "../request/body.ts";
import { strictQuery } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";
import { WORKER_EXAMPLE, WORKER_SCHEMA } from "./workers.ts";

/** Both are for people and their tools; workers hear what they need in answers to heartbeats. */
export function status({ service }: ControllerParts) {
  return new Elysia({ name: "controller-status" })
    .get(
      "/status",
      ({ request }) => {
        // `data` is allowed, so that one call fits every kind of node.
        strictQuery(request.url, ["data"]);
        const { partitions, ...rest } = service.status();
        const shown = partitions.map(({ epoch, ...partition }) => {
          return { ...partition, epoch: epoch === null ? null : generationOf(epoch) };
        });
        return jsonOf({ ...rest, partitions: shown });
      },
      { detail: STATUS_DOC },
    )
    .get(
      "/events",
      ({ request }) => {
        const after = readNumber(strictQuery(request.url, ["after"]).get("after"));
        return jsonOf({ events: service.events(after) });
      },
      { detail: EVENTS_DOC },
    );
}

function readNumber(text: string | undefined): number {
  if (text === undefined) return 0;
  const number = wholeNumberOf(text);
  if (number !== undefined && number >= 0) return number;
  throw invalidRequest("The parameter after must be the number of an event, such as 42.", {
    field: "after",
  });
}

const EVENT_EXAMPLE = {
  number: 42,
  at: "2025-01-01T12:00:00.000Z",
  type: "worker_down",
  message: "w2 has not been heard for 6s.",
  worker: "w2",
};

const EVENTS_SCHEMA = {
  type: "array",
  items: schemaOf({ ...EVENT_EXAMPLE, partition: 7 }, ["number", "at", "type", "message"], {
    at: { format: "date-time" },
    type: { enum: Object.keys(CLUSTER_EVENTS) },
    message: { description: "One sentence." },
  }),
};

const EVENTS_DOC = describeRoute({
  tag: "cluster",
  summary: "What has happened lately",
  description: "At most the last 200 events, oldest first; `after` leaves out what is known.",
  parameters: [
    {
      name: "after",
      in: "query",
      description: "Only events with a higher number.",
      example: 41,
      schema: { type: "integer", default: 0 },
    },
  ],
  answers: {
    200: {
      description: "The events.",
      schema: { type: "object", required: ["events"], properties: { events: EVENTS_SCHEMA } },
      example: { events: [EVENT_EXAMPLE] },
    },
  },
  errors: ["invalid_request"],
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
    generation: { description: "The number of the decision that holds." },
    epoch: { nullable: true, description: "As its primary reports it." },
    primary: { nullable: true, description: "The worker's id." },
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
};

const STATUS_DOC = describeRoute({
  tag: "cluster",
  summary: "The whole cluster",
  description:
    "`cluster` holds from the cluster's first day on, and is null before the first worker " +
    "registers. Of each partition: who keeps it as what, its `state`, `missing`, the members " +
    "that are down or have lost what they held, and `needed`: so many of them must come back " +
    "before it can be written. `moving` are copies that are being brought up to date, " +
    "`refused` heartbeats that were refused lately, `problem` why nothing can be decided, and " +
    "`advice` whom to start so that all partitions can be written.",
  answers: {
    200: {
      description: "What the controller knows now.",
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
        },
      ),
      example: STATUS_EXAMPLE,
    },
  },
  errors: ["invalid_request"],
});
