/** `GET /status`: a node's state, and its view of its group or its replicas. */

import type { TProperties } from "@sinclair/typebox";
import { formatDuration } from "#base/text/duration.ts";
import {
  MEMBER_STATUS,
  type NodeStatus,
  SERVER_STATUS,
  type StatusAnswer,
  WORKER_STATUS,
} from "#core/contracts/api/status.ts";
import type { PartitionedService, Readiness } from "#core/contracts/interfaces/service.ts";
import { flag, object, text, whole } from "#core/contracts/schema.ts";
import { generationOf } from "#core/entries/formats/epoch.ts";
import { tokenOf } from "../access/caller.ts";
import { mayDump } from "../access/user-rules.ts";
import { inQuery, type RouteDoc } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { flagOf } from "../request/query.ts";
import { jsonOf, jsonText } from "../response/answers.ts";
import { route } from "../route.ts";

/** Extra response fields, as JSON text without braces, and their description. */
export interface StatusExtra {
  readonly members: (options: { withData: boolean }) => string;
  readonly fields: TProperties;
}

/** The status of a group member, extended with the fields of another feature. */
export function status(parts: HttpParts, extra: StatusExtra) {
  const doc: RouteDoc = {
    tag: "cluster",
    summary: "Get the status of this node and its followers",
    parameters: [
      inQuery("data", flag(false, { default: true, description: "Whether to include `data`." })),
    ],
    answer: {
      description: "The node's current status.",
      schema: object({ ...MEMBER_STATUS, ...SERVER_STATUS, ...extra.fields }),
    },
  };
  return route("GET /status", doc, (request, query) => {
    const withData = (flagOf(query, "data") ?? true) && mayDump(tokenOf(request));
    const canonical = JSON.stringify(ownStatus(parts));
    return jsonText(`${canonical.slice(0, -1)},${extra.members({ withData })}}`);
  });
}

export function ownStatus(parts: HttpParts): StatusAnswer {
  return { ...statusFields(parts.service.status(), parts.address), ...serverFields(parts) };
}

function serverFields({ service, stalls, metrics, redis, version: release }: HttpParts) {
  const readiness = readinessFields(service.readiness());
  const time = new Date().toISOString();
  return {
    release,
    time,
    stalls: stalls?.(),
    redis: redis?.(),
    traffic: metrics.traffic(),
    ...readiness,
  };
}

/** The status fields of the native API. */
export function statusFields(status: NodeStatus, address: string | undefined) {
  const { node, minDelayMs, maxDelayMs, ...rest } = status;
  return {
    node,
    address: address ?? null,
    ...rest,
    epoch: generationOf(rest.epoch),
    promised: generationOf(rest.promised),
    minDelay: formatDuration(minDelayMs),
    maxDelay: formatDuration(maxDelayMs),
  };
}

export function readinessFields(readiness: Readiness) {
  if (readiness.ready) return { ready: true, reason: null };
  return { ready: false, reason: readiness.reason, cause: readiness.cause };
}

/** A worker's `GET /status`. Its cost grows with the number of replicas, not of keys. */
export function workerStatus(parts: HttpParts, partitioned: PartitionedService) {
  return route("GET /status", WORKER_DOC, () => {
    const { node, role, keys, minDelayMs, maxDelayMs, ...rest } = partitioned.status();
    return jsonOf({
      node,
      address: parts.address ?? null,
      role,
      keys,
      ...rest,
      ...serverFields(parts),
      minDelay: formatDuration(minDelayMs),
      maxDelay: formatDuration(maxDelayMs),
      node_type: role,
      data_count: keys,
    });
  });
}

export const IGNORED_DATA = inQuery(
  "data",
  flag(false, "Ignored. It is accepted so that the same request works on any node."),
);

const WORKER_DOC: RouteDoc = {
  tag: "cluster",
  summary: "Get the status of this worker and its replicas",
  description: "For the whole cluster, use the controller's `/status`.",
  parameters: [IGNORED_DATA],
  answer: {
    description: "The worker's current status.",
    schema: object({
      ...WORKER_STATUS,
      ...SERVER_STATUS,
      node_type: text("worker", "For compatibility: the same as `role`."),
      data_count: whole(1, "For compatibility: the same as `keys`."),
    }),
  },
};
