/** `GET /lab/write`: the trace of one write on the leader. */

import { KvError } from "#base/errors.ts";
import { SEEN_WRITE, toSeenWrite, type WriteTrace } from "#core/contracts/api/write-trace.ts";
import { object, orNull, text } from "#core/contracts/schema.ts";
import type { RouteDoc } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { jsonOf } from "../response/answers.ts";
import { route } from "../route.ts";

export function writeTrace({ service }: HttpParts) {
  return route("GET /lab/write", DOC, () => {
    if (service.traceWrite !== undefined) return jsonOf(answerOf(service.traceWrite()));
    throw new KvError({
      code: "not_found",
      message:
        "Workers of a partitioned cluster do not trace writes; use the leader of a " +
        "group, such as one started by `kvnode cluster`.",
    });
  });
}

const AGAIN = "The next write will be traced: write a key, then repeat this request.";

function answerOf(trace: WriteTrace | undefined) {
  return { write: trace ? toSeenWrite(trace) : null, next: AGAIN };
}

const DOC: RouteDoc = {
  tag: "cluster",
  summary: "Trace one write",
  description:
    "Leader only. Shows when a write was sent to each follower, arrived and was " +
    "acknowledged, and which acknowledgement completed it. Each request enables tracing for " +
    "the next client write only, so other writes are not slowed down: call this endpoint, " +
    "write a key, then call it again. Times are milliseconds since the leader accepted the " +
    "write, on the leader's clock. Times on followers are estimated from the link's " +
    "round-trip time, because their clocks are not comparable.",
  answer: {
    description: "The last traced write.",
    schema: object({ write: orNull(SEEN_WRITE), next: text(AGAIN) }),
  },
  errors: ["not_leader", "not_found"],
};
