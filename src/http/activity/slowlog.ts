/** `GET /slowlog` and `DELETE /slowlog`: this node's most recent slow requests. */
import { Elysia } from "elysia";
import type { SlowLogPage, SlowRequest } from "../../api/activity.ts";
import { SLOW_KEYS_KEPT, SLOW_REQUESTS_KEPT } from "../../api/slow-log.ts";
import { answerLike, describeRoute, schemaOf } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { strictQuery } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";

/** Creates the routes. */
export function slowlog({ service: { nodeId: node }, slow: { log } }: HttpParts) {
  return new Elysia({ name: "slowlog" })
    .get(
      "/slowlog",
      ({ request }) => {
        strictQuery(request.url, []);
        const page: SlowLogPage = { node, thresholdMs: log.thresholdMs, requests: log.requests() };
        return jsonOf(page);
      },
      { detail: GET_DOC },
    )
    .delete(
      "/slowlog",
      ({ request }) => {
        strictQuery(request.url, []);
        const removed = log.requests().length;
        log.reset();
        return jsonOf({ node, removed });
      },
      { parse: "none", detail: DELETE_DOC },
    );
}

const REQUEST: SlowRequest = {
  id: 17,
  at: "2025-01-01T12:00:00.000Z",
  protocol: "redis",
  operation: "INCR",
  keys: ["visits"],
  keyCount: 1,
  client: "10.0.0.7:51234",
  clientName: "web",
  outcome: "ok",
  totalMs: 41.5,
  queueMs: 19.5,
  diskMs: 1.25,
  followersMs: 20.5,
  leaderMs: 0,
  otherMs: 0.25,
};

const REQUEST_SCHEMA = schemaOf({ ...REQUEST, db: 1 }, Object.keys(REQUEST), {
  db: { description: "The database of the first key. Absent for database 0." },
  at: { format: "date-time" },
  protocol: { enum: ["http", "redis", "forwarded"] },
  keys: { description: `The first ${SLOW_KEYS_KEPT} keys.` },
  clientName: { description: "The name of the Redis connection, token or forwarding node." },
  outcome: { description: "`ok`, or the error code that the client received." },
  queueMs: { description: "Waiting behind other requests for the keys, or for a leader." },
  diskMs: { description: "The leader's commit to its own disk." },
  followersMs: { description: "Waiting for followers, beyond the time of that commit." },
  leaderMs: { type: "number", description: "Waiting for the leader, if that is another node." },
  otherMs: { description: "The rest of `totalMs`." },
});

const PAGE: SlowLogPage = { node: "leader", thresholdMs: 10, requests: [REQUEST] };

const GET_DOC = describeRoute({
  tag: "operation",
  summary: "List slow requests",
  description:
    `Returns this node's last ${SLOW_REQUESTS_KEPT} requests that took at least ` +
    "SLOWLOG_THRESHOLD, newest first, and what each one waited for. It contains no values.",
  answers: {
    200: {
      description: "The slow requests.",
      schema: schemaOf(PAGE, Object.keys(PAGE), {
        thresholdMs: { type: "number" },
        requests: { items: REQUEST_SCHEMA },
      }),
      example: PAGE,
    },
  },
  errors: ["invalid_request"],
});

const DELETE_DOC = describeRoute({
  tag: "operation",
  summary: "Empty the slow log",
  description: "Removes all entries from this node's slow log.",
  answers: {
    200: answerLike("The log is empty.", { node: "leader", removed: 12 }, ["node", "removed"]),
  },
  errors: ["invalid_request"],
});
