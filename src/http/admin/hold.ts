/** `POST /hold`: what workers ask of each other so that a backup is of one moment. */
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
    throw invalidRequest('The field "id" must be a short text.', { field: "id" });
  }
  if (does !== "hold" && does !== "release") {
    throw invalidRequest('The field "does" must be hold or release.', { field: "does" });
  }
  return { id, does };
}

const DOC = describeRoute({
  tag: "cluster",
  summary: "Hold writes back for a moment",
  description:
    "What workers ask of each other, so that a backup is of one moment: new writes wait, and the " +
    `answer comes when those under way are done. After ${HOLD_MS_MAX} ms they go on by themselves.`,
  body: {
    schema: {
      type: "object",
      required: ["id", "does"],
      properties: {
        id: { type: "string", description: "Who asks." },
        does: { type: "string", enum: ["hold", "release"] },
      },
    },
    example: { id: "w1 1", does: "release" },
  },
  answers: {
    200: answerLike(
      "What this worker leads, and at a release whether writes were held until then.",
      { held: false, partitions: [{ partition: 7, generation: 3 }] },
      ["held", "partitions"],
    ),
  },
  errors: ["invalid_request"],
});
