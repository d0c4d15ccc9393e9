/** `GET /clients`: who is connected to this node. */
import { Elysia } from "elysia";
import type { ClientList, OpenWatch, RedisClient } from "../../api/activity.ts";
import { wholeNumberOf } from "../../base/json-text.ts";
import { describeRoute, schemaOf } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { invalidRequest } from "../request/body.ts";
import { strictQuery } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";

const DEFAULT_LIMIT = 100;
const MAX_LIMIT = 1_000;

/** Creates the route. */
export function clients({ service, connections, watches, redisClients }: HttpParts) {
  return new Elysia({ name: "clients" }).get(
    "/clients",
    ({ request }) => {
      const limit = readLimit(strictQuery(request.url, ["limit"]).get("limit"));
      const redis = redisClients?.(limit) ?? null;
      const { open, underWay = 0 } = connections?.counts() ?? {};
      // `open` is derived from the open files, so it includes the Redis connections.
      const estimate = open === undefined ? null : Math.max(underWay, open - (redis?.count ?? 0));
      const list: ClientList = {
        node: service.nodeId,
        redis,
        watches: watches.list(limit),
        http: { connections: estimate, requests: underWay },
      };
      return jsonOf(list);
    },
    { detail: DOC },
  );
}

function readLimit(text: string | undefined): number {
  const limit = text === undefined ? DEFAULT_LIMIT : (wholeNumberOf(text) ?? 0);
  if (limit >= 1 && limit <= MAX_LIMIT) return limit;
  throw invalidRequest(`The limit must be a whole number from 1 to ${MAX_LIMIT}.`, {
    field: "limit",
  });
}

const CLIENT: RedisClient = {
  id: 7,
  address: "10.0.0.7:51234",
  name: "web",
  library: "ioredis 5.4.1",
  tokenName: "shop",
  lastCommand: "GET",
  subscriptions: 0,
  ageMs: 60_000,
  idleMs: 12,
};

const WATCH: OpenWatch = {
  address: "10.0.0.8:40112",
  tokenName: "shop",
  kind: "stream",
  prefix: "config/",
  ageMs: 90_000,
};

const LIST: ClientList = {
  node: "leader",
  redis: { count: 1, items: [CLIENT] },
  watches: { count: 1, items: [WATCH] },
  http: { connections: 3, requests: 2 },
};

function excerptOf(item: object) {
  const items = { items: schemaOf(item, Object.keys(item)) };
  return schemaOf({ count: 1, items: [] }, ["count", "items"], { items });
}

const DOC = describeRoute({
  tag: "operation",
  summary: "List connected clients",
  description:
    "Returns this node's Redis clients (most recently active first), its watches and blocking " +
    "reads (oldest first), and the approximate number of HTTP connections. `redis` is null " +
    "without REDIS_PORT.",
  parameters: [
    {
      name: "limit",
      in: "query",
      description: "The maximum number of items in each list. `count` includes the others.",
      example: 10,
      schema: { type: "integer", minimum: 1, maximum: MAX_LIMIT, default: DEFAULT_LIMIT },
    },
  ],
  answers: {
    200: {
      description: "The clients.",
      schema: schemaOf(LIST, Object.keys(LIST), {
        redis: { ...excerptOf(CLIENT), nullable: true },
        watches: excerptOf(WATCH),
        http: schemaOf(LIST.http, Object.keys(LIST.http), { connections: { nullable: true } }),
      }),
      example: LIST,
    },
  },
  errors: ["invalid_request"],
});
