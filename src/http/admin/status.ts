/** `GET /status`: this node's state and its view of the group. */
import { Elysia } from "elysia";
import type { Readiness } from "../../api/service.ts";
import type { NodeStatus, StatusAnswer } from "../../api/status.ts";
import { formatDuration } from "../../base/duration.ts";
import { generationOf } from "../../entries/epoch.ts";
import { describeRoute, schemaOf } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { invalidRequest } from "../request/body.ts";
import { strictQuery } from "../request/query.ts";
import { jsonText } from "../response/answers.ts";

/** Extra response fields, as JSON text without braces, and an example for OpenAPI. */
export interface StatusExtra {
  readonly members: (options: { withData: boolean }) => string;
  readonly example: Readonly<Record<string, unknown>>;
}

/** The status route, extended with the fields of another feature. */
export function status(parts: HttpParts, extra: StatusExtra) {
  return new Elysia({ name: "status" }).get(
    "/status",
    ({ request }) => {
      const withData = readFlag(strictQuery(request.url, ["data"]).get("data"));
      const canonical = JSON.stringify(ownStatus(parts));
      return jsonText(`${canonical.slice(0, -1)},${extra.members({ withData })}}`);
    },
    { detail: docOf(extra) },
  );
}

/** This group member's status. */
export function ownStatus({ service, address, stalls, metrics }: HttpParts): StatusAnswer {
  return {
    ...statusFields(service.status(), address),
    ...(stalls && { stalls: stalls() }),
    traffic: metrics.traffic(),
    ...readinessFields(service.readiness()),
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

/** The OpenAPI schema of the field `reason`. */
export const WHY_NOT_READY = {
  type: "string",
  nullable: true,
  description: "Why the node is not ready.",
};

/** The OpenAPI description of the field `disk`. */
export const DISK_FIELD = {
  description: "The average time of recent commits, and whether it has been too long for a while.",
};

/** The OpenAPI description of the field `stalls`. */
export const STALLS_FIELD = {
  description:
    "How often and how long the process has answered nobody for 100 ms or longer. `longestMs` " +
    "covers the last minute.",
};

/** An example of the field `traffic`. */
export const TRAFFIC_EXAMPLE = { requests: 1_200, writes: 400, writeMs: 212.5 };

/** An example of the field `stalls`. */
export const STALLS_EXAMPLE = { count: 1, totalMs: 130, longestMs: 0 };

/** The result of `/ready`, as status fields. */
export function readinessFields(readiness: Readiness) {
  return { ready: readiness.ready, reason: readiness.ready ? null : readiness.reason };
}

function readFlag(text: string | undefined): boolean {
  if (text === undefined || text === "true") return true;
  if (text === "false") return false;
  throw invalidRequest("The parameter data must be true or false.", { field: "data" });
}

function docOf(extra: StatusExtra) {
  return describeRoute({
    tag: "cluster",
    summary: "Get the status of this node and its followers",
    description:
      "`ready` and `reason` are the same as in `/ready`. `followers` is empty on a " +
      "follower. For each follower, `lagEntries` is the number of writes it has not " +
      "acknowledged, `lagMs` the age of the oldest one, and `queueBytes` the data in " +
      "flight; these may be out of date if it is not `connected`. `members` lists the " +
      "voters as known to this node. A `blank` node has never been synced or has " +
      "lost its data, and `rolledBack` is true if it was started from an outdated copy. " +
      "`possibleLoss` describes any writes that may have been lost, and is " +
      "normally empty. `node_type`, `data_count`, `data` and `data_truncated` are " +
      "compatibility fields. `data` contains up to 1,000 keys with their values; add " +
      "`?data=false` to omit it.",
    parameters: [
      {
        name: "data",
        in: "query",
        description: "Whether to include keys and values in the response.",
        example: false,
        schema: { type: "boolean", default: true },
      },
    ],
    answers: {
      200: {
        description: "The node's current status.",
        schema: schemaOf({ ...EXAMPLE, ...extra.example }, REQUIRED, FIELDS),
        example: { ...EXAMPLE, ...extra.example },
      },
    },
    errors: ["invalid_request"],
  });
}

/** An example of the fields of ReplicaUpkeep. */
export const UPKEEP_EXAMPLE = {
  tombstones: 0,
  tombstoneBytes: 0,
  catchingUp: false,
  rebuilding: false,
  rolledBack: false,
};

/** An example of the field `memory`. */
export const MEMORY_EXAMPLE = {
  limitBytes: 2_147_483_648,
  usedBytes: 117_440_704,
  residentBytes: 71_303_168,
  full: false,
  eviction: "none",
  evictedKeys: 0,
  refusedWrites: 0,
};

const EXAMPLE = {
  node: "leader",
  address: "http://127.0.0.1:5000",
  role: "leader",
  leader: "http://127.0.0.1:5000",
  epoch: 1,
  synced: true,
  watermark: 42,
  commitWatermark: 42,
  writeQuorum: 3,
  keys: 1,
  ...UPKEEP_EXAMPLE,
  followers: [
    {
      node: "follower1",
      address: "http://127.0.0.1:5001",
      connected: true,
      synced: true,
      watermark: 42,
      lagEntries: 0,
      lagMs: 0,
      queueBytes: 0,
      disk: { commitMs: 0.4, slow: false },
      full: false,
    },
  ],
  blank: false,
  durable: true,
  promised: 1,
  members: ["http://127.0.0.1:5000", "http://127.0.0.1:5001"],
  learners: [],
  readOnly: [],
  removed: false,
  names: { "http://127.0.0.1:5001": "follower1" },
  groupId: "5f0c1d2e3a4b5c6d",
  electionQuorum: 3,
  ledLast: true,
  possibleLoss: [],
  automaticFailover: false,
  storageFailed: false,
  disk: { commitMs: 0.4, slow: false },
  upgraded: true,
  featureLevel: 1,
  featureLevelMax: 1,
  memory: MEMORY_EXAMPLE,
  stalls: STALLS_EXAMPLE,
  traffic: TRAFFIC_EXAMPLE,
  ready: true,
  reason: null,
  minDelay: "0.1ms",
  maxDelay: "1ms",
};

const REQUIRED = ["node", "role", "leader", "epoch", "watermark", "writeQuorum", "keys"];

const FIELDS = {
  address: { nullable: true, description: "The address at which other nodes reach this node." },
  role: {
    enum: ["leader", "follower", "candidate"],
    description: "A candidate is requesting votes to become leader.",
  },
  leader: { nullable: true },
  writeQuorum: { nullable: true },
  learners: {
    description:
      "The members that do not vote, because they are joining or read-only. In `followers`, " +
      "they have `learner: true`.",
  },
  readOnly: { description: "The read-only members." },
  removed: { description: "Whether the node was removed from its group." },
  names: { description: "The names of the other members, by address, if known." },
  groupId: { nullable: true },
  electionQuorum: {
    nullable: true,
    description: "The quorum that elections assume. It is lower while a change is pending.",
  },
  ledLast: { description: "Whether the node's state comes from an epoch that it led itself." },
  durable: { description: "Whether the node's data survives a restart." },
  automaticFailover: { description: "Whether FAILOVER_TIMEOUT is set." },
  storageFailed: { description: "Whether the node's disk is full or failing." },
  disk: DISK_FIELD,
  stalls: STALLS_FIELD,
  upgraded: { description: "Whether every member is upgraded, so that none can be downgraded." },
  promised: { description: "The highest epoch that the node has voted for." },
  reason: WHY_NOT_READY,
};
