/**
 * Report 003: `GET /ping`, and `POST /replicate` as all four reports have it. Its `/write` and
 * `/read` stand in report-001.ts, and `/dump` is canonical.
 */
import { Elysia } from "elysia";
import { answerLike, describeRoute } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { errorFields, jsonOf } from "../response/answers.ts";
import {
  answering,
  type ErrorForm,
  failures,
  ITEM_IN_QUERY,
  ITEM_SCHEMA,
  readItemOrQuery,
  readVersion,
} from "./shared.ts";

/** The calls of report 003. */
export function pingReplicate(parts: HttpParts) {
  const { service } = parts;

  const replicate = answering(parts, replicateError, async (request) => {
    const { key, value, fields } = await readItemOrQuery(request, parts);
    const version = readVersion(fields.get("version"));
    await service.replicateByHand({ key, value, ...(version === undefined ? {} : { version }) });
    return jsonOf({ success: true, key, status: "replicated" });
  });

  return new Elysia({ name: "ping-replicate" })
    .get("/ping", () => jsonOf({ status: "ok", node: service.nodeId }), { detail: PING_DOC })
    .post("/replicate", replicate, { parse: "none", detail: REPLICATE_DOC });
}

const replicateError: ErrorForm = (error) => {
  const { error: code, ...rest } = errorFields(error);
  const fields = { ...rest, success: false, status: "error", error: error.message, code };
  return [fields, error.status];
};

const PING_DOC = describeRoute({
  tag: "report 003",
  summary: "Is the process alive? (report 003)",
  answers: { 200: { description: "It is.", example: { status: "ok", node: "leader" } } },
});

const REPLICATE_DOC = describeRoute({
  tag: "report 003",
  summary: "Put an entry into a follower by hand (reports 000 to 003)",
  description:
    "For hand-made tests. A hand-made version n is 0.n, below every version of a leader; an " +
    "older one than what stands there changes nothing; none given means one above what stands " +
    "there by hand. Key, value and version may stand in the query instead, where the value is " +
    "a text.",
  parameters: ITEM_IN_QUERY,
  body: {
    required: false,
    schema: {
      ...ITEM_SCHEMA,
      properties: { ...ITEM_SCHEMA.properties, version: { type: "integer", minimum: 1 } },
    },
    example: { key: "greeting", value: "hello", version: 7 },
  },
  answers: {
    200: answerLike("Taken in, or older than what stands there.", {
      success: true,
      key: "greeting",
      status: "replicated",
    }),
    ...failures(replicateError, {
      invalid_request: "Bad input.",
      not_follower: "A leader takes none.",
      too_large: "The value is too large.",
    }),
  },
});
