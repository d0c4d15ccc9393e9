/** `POST /hold`: workers pause each other's writes, so that a backup is consistent. */
import { HELD, HOLD_CALL, HOLD_MS_MAX } from "../../api/hold.ts";
import type { PartitionedService } from "../../api/service.ts";
import type { RouteDoc } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { readBody } from "../request/body.ts";
import { parseBody } from "../request/json-body.ts";
import { jsonOf } from "../response/answers.ts";
import { route } from "../route.ts";

export function hold(parts: HttpParts, partitioned: PartitionedService) {
  return route("POST /hold", DOC, async (request) => {
    return jsonOf(await partitioned.hold(parseBody(await readBody(request, parts), HOLD_CALL)));
  });
}

const DOC: RouteDoc = {
  tag: "cluster",
  summary: "Pause writes briefly",
  description:
    "Internal: workers use this to take a consistent backup. New writes wait, and the " +
    "response is sent when the writes in progress have finished. Writes resume " +
    `automatically after ${HOLD_MS_MAX} ms.`,
  body: { schema: HOLD_CALL },
  answer: { description: "The partitions that this worker leads.", schema: HELD },
  errors: ["invalid_request"],
};
