/** `GET /events` on a group member or a worker, and what it shares with the controller's. */
import { Elysia } from "elysia";
import type { RecentEvent } from "../../api/activity.ts";
import { wholeNumberOf } from "../../base/json-text.ts";
import { EVENTS_KEPT } from "../../base/recent-events.ts";
import { describeRoute, type ParameterDoc, schemaOf } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { invalidRequest } from "../request/body.ts";
import { strictQuery } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";

/** Creates the route. */
export function events({ recentEvents }: HttpParts) {
  return new Elysia({ name: "events" }).get(
    "/events",
    ({ request }) => {
      const after = readAfter(request.url);
      const found: readonly RecentEvent[] = recentEvents?.after(after) ?? [];
      return jsonOf({ events: found });
    },
    { detail: DOC },
  );
}

/** Returns the number of the last event that the client has seen, or 0. */
export function readAfter(url: string): number {
  const text = strictQuery(url, ["after"]).get("after");
  if (text === undefined) return 0;
  const number = wholeNumberOf(text);
  if (number !== undefined && number >= 0) return number;
  throw invalidRequest("The parameter after must be an event number, such as 42.", {
    field: "after",
  });
}

export const AFTER_DOC: ParameterDoc = {
  name: "after",
  in: "query",
  description: "Return only events with a higher number.",
  example: 41,
  schema: { type: "integer", default: 0 },
};

const EVENT: RecentEvent = {
  number: 42,
  at: "2025-01-01T12:00:00.000Z",
  type: "leader.leads",
  message: "The node became leader in epoch 2.",
  level: "info",
};

const EVENT_SCHEMA = schemaOf({ ...EVENT, partition: 7 }, Object.keys(EVENT), {
  at: { format: "date-time" },
  type: { description: "The name of the log event." },
  level: { enum: ["info", "warn", "error"] },
});

const DOC = describeRoute({
  tag: "operation",
  summary: "List recent events",
  description:
    `Returns up to the last ${EVENTS_KEPT} notable log events of this node, oldest first, ` +
    "whatever its LOG_LEVEL. The numbers start again at 1 when the node restarts.",
  parameters: [AFTER_DOC],
  answers: {
    200: {
      description: "The events.",
      schema: schemaOf({ events: [] }, ["events"], { events: { items: EVENT_SCHEMA } }),
      example: { events: [EVENT] },
    },
  },
  errors: ["invalid_request"],
});
