/**
 * Compatibility endpoints `POST /write`, which takes JSON or query parameters, and `GET
 * /read?key=`. Their `version` is an integer: the sequence number.
 */

import { Elysia } from "elysia";
import { checkKey } from "../../api/keys.ts";
import { writeItem } from "../kv/transactions.ts";
import { answerLike, describeRoute } from "../openapi/openapi.ts";
import { type HttpParts, keysFor } from "../parts.ts";
import { queryOf } from "../request/query.ts";
import { errorFields, jsonOf, jsonText, quote } from "../response/answers.ts";
import { plainValueField } from "../response/transaction-text.ts";
import {
  answering,
  type ErrorForm,
  failures,
  ITEM_IN_QUERY,
  ITEM_SCHEMA,
  isQuorumFailure,
  readItemOrQuery,
  requiredParameter,
} from "./shared.ts";
import { COMPAT_TAGS } from "./tags.ts";

export function writeRead(parts: HttpParts) {
  const { service } = parts;
  const node = quote(service.nodeId);

  const write = answering(parts, toError, async (request) => {
    const { key, value } = await readItemOrQuery(request, parts);
    const { version, acks } = await writeItem(request, parts, { key, value });
    return jsonText(
      `{"status":"success","key":${quote(key)},"value":${value},"node":${node},` +
        `"version":${version.sequence},"acks":${acks}}`,
    );
  });

  const read = answering(parts, toError, async (request) => {
    const key = checkKey(requiredParameter(queryOf(request.url, ["key"]), "key"));
    const entry = await keysFor(request, parts).service.readLocal(key);
    if (entry?.value === undefined) {
      return jsonOf(noSuchKey(key), 404);
    }
    return jsonText(
      `{"key":${quote(key)},${plainValueField(entry)},"node":${node},` +
        `"version":${entry.sequence}}`,
    );
  });

  return new Elysia({ name: "write-read" })
    .post("/write", write, { parse: "none", detail: WRITE_DOC })
    .get("/read", read, { detail: READ_DOC });
}

function noSuchKey(key: string) {
  const message = "There is no such key.";
  return { status: "error", error: "not_found", detail: message, message, key };
}

/** Clients of these endpoints expect the error message in `detail`. */
const toError: ErrorForm = (error) => {
  const fields = { ...errorFields(error), status: "error", detail: error.message };
  return [fields, isQuorumFailure(error) ? 503 : error.status];
};

const WRITE_DOC = describeRoute({
  tag: COMPAT_TAGS.writeRead.name,
  summary: "Write a value with /write",
  description:
    "Send the key and value as JSON or as query parameters; a value in the query is stored " +
    "as a string. Returns 503 if the quorum is not reached; `outcome` tells you whether the " +
    "write may have been applied.",
  parameters: ITEM_IN_QUERY,
  body: { required: false, schema: ITEM_SCHEMA, example: { key: "greeting", value: "hello" } },
  answers: {
    200: answerLike("Acknowledged.", {
      status: "success",
      key: "greeting",
      value: "hello",
      node: "leader",
      version: 42,
      acks: 3,
    }),
    ...failures(toError, {
      invalid_request: "Invalid request.",
      not_leader: "This node is not the leader.",
      too_large: "The value is too large.",
      out_of_memory: "The memory limit is reached.",
      quorum_timeout: "The quorum was not reached, or the node is not ready.",
    }),
  },
});

const READ_DOC = describeRoute({
  tag: COMPAT_TAGS.writeRead.name,
  summary: "Read a local value with /read",
  description: "A collection has `type` and `size` instead of `value`.",
  parameters: [
    { name: "key", in: "query", required: true, description: "The key.", example: "greeting" },
  ],
  answers: {
    200: answerLike("The value.", {
      key: "greeting",
      value: "hello",
      node: "follower1",
      version: 42,
    }),
    404: answerLike("No such key.", noSuchKey("greeting"), ["status", "error", "detail"]),
    ...failures(toError, {
      invalid_request: "Invalid request.",
      recovering: "The node has no data yet.",
    }),
  },
});
