/** `POST /hold`: workers pause each other's writes, so that a backup is consistent. */
import { Elysia } from "elysia";
import { HOLD_MS_MAX, type HoldCall } from "../../api/hold.ts";
import type { PartitionedService } from "../../api/service.ts";
import { answerLike, describeRoute } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { invalidRequest, onlyFields, parseFields, readBody } from "../request/body.ts";
import { strictQuery } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";

const ID_LENGTH_MAX = 256;

export function hold(parts: HttpParts, partitioned: PartitionedService) {
  return new Elysia({ name: "hold" }).post(
    "/hold",
    async ({ request }) => {
      strictQuery(request.url, []);
      return jsonOf(await partitioned.hold(readCall(await readBody(request, parts))));
    },
    { parse: "none", detail: DOC },
  );
}

function readCall(body: string): HoldCall {
  onlyFields(parseFields(body), ["id", "does"]);
  const { id, does } = JSON.parse(body) as Record<string, unknown>;
  if (typeof id !== "string" || id.length > ID_LENGTH_MAX) {
    throw invalidRequest('The field "id" must be a short string.', { field: "id" });
  }
  if (does !== "hold" && does !== "release") {
    throw invalidRequest('The field "does" must be hold or release.', { field: "does" });
  }
  return { id, does };
}

const DOC = describeRoute({
  tag: "cluster",
  summary: "Pause writes briefly",
  description:
    "Internal: workers use this to take a consistent backup. New writes wait, and the " +
    "response is sent when the writes in progress have finished. Writes resume " +
    `automatically after ${HOLD_MS_MAX} ms.`,
  body: {
    schema: {
      type: "object",
      required: ["id", "does"],
      properties: {
        id: { type: "string", description: "Identifies the requester." },
        does: { type: "string", enum: ["hold", "release"] },
      },
    },
    example: { id: "w1 1", does: "release" },
  },
  answers: {
    200: answerLike(
      "The partitions that this worker leads. For a release, `held` reports whether writes " +
        "were still paused, and `format` the backup format that its data needs, if not 1.",
      { held: false, partitions: [{ partition: 7, generation: 3 }], format: 2 },
      ["held", "partitions"],
    ),
  },
  errors: ["invalid_request"],
});
