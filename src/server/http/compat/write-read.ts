/**
 * Compatibility endpoints `POST /write`, which takes JSON or query parameters, and `GET
 * /read?key=`. Their `version` is an integer: the sequence number.
 */

import { checkKey } from "#core/contracts/requests/keys.ts";
import { text } from "#core/contracts/schema.ts";
import { LOCAL_IN_QUERY, readByDefault } from "../kv/current-reads.ts";
import { writeItem } from "../kv/transactions.ts";
import { answerLike, inQuery } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { queryOf } from "../request/query.ts";
import { errorFields, jsonOf, jsonText, quote } from "../response/answers.ts";
import { plainValueField } from "../response/transaction-text.ts";
import {
  bodyWith,
  type CompatDoc,
  dialect,
  type ErrorForm,
  ITEM,
  ITEM_IN_QUERY,
  isQuorumFailure,
  KEY_READ,
  readItemOrQuery,
  required,
  WRITE_FAILURES,
} from "./shared.ts";

export function writeRead(parts: HttpParts) {
  const route = dialect(parts, "writeRead", toError);
  const node = quote(parts.service.nodeId);

  async function write(request: Request): Promise<Response> {
    const { key, value } = await readItemOrQuery(request, parts);
    const { version, acks } = await writeItem(request, parts, { key, value });
    return jsonText(
      `{"status":"success","key":${quote(key)},"value":${value},"node":${node},` +
        `"version":${version.sequence},"acks":${acks}}`,
    );
  }

  async function read(request: Request): Promise<Response> {
    const key = checkKey(required(queryOf(request.url, ["key"]), "key", "the query"));
    const entry = await readByDefault(request, parts, key);
    parts.metrics.lookedUp(entry);
    if (entry?.value === undefined) return jsonOf(noSuchKey(key), 404);
    return jsonText(
      `{"key":${quote(key)},${plainValueField(entry)},"node":${node},` +
        `"version":${entry.sequence}}`,
    );
  }

  return [route("POST /write", WRITE_DOC, write), route("GET /read", READ_DOC, read)];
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

const WRITE_DOC: CompatDoc = {
  summary: "Write a value with /write",
  description:
    "Send the key and value as JSON or as query parameters; a value in the query is stored " +
    "as a string. Returns 503 if the quorum is not reached; `outcome` tells you whether the " +
    "write may have been applied.",
  parameters: ITEM_IN_QUERY,
  body: bodyWith(ITEM, false),
  answer: answerLike("Acknowledged.", {
    status: "success",
    key: "greeting",
    value: "hello",
    node: "leader",
    version: 42,
    acks: 3,
  }),
  failures: {
    ...WRITE_FAILURES,
    quorum_timeout: "The quorum was not reached, or the node is not ready.",
  },
};

const READ_DOC: CompatDoc = {
  summary: "Read a value with /read",
  ...KEY_READ,
  parameters: [{ ...inQuery("key", text("greeting", "The key.")), required: true }, LOCAL_IN_QUERY],
  answer: answerLike("The value.", {
    key: "greeting",
    value: "hello",
    node: "follower1",
    version: 42,
  }),
  answers: {
    404: answerLike("No such key.", noSuchKey("greeting"), ["status", "error", "detail"]),
  },
};
