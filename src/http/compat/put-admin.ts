/**
 * Compatibility endpoints `PUT` or `POST /put/{key}`, `POST /admin/set_quorum` and `GET
 * /admin/store`. The matching read, `GET /get/{key}`, is in set-get.ts.
 */

import { Elysia } from "elysia";
import type { ReadEntry } from "../../entries/reading.ts";
import { toJson } from "../../entries/value.ts";
import { formatVersion } from "../../entries/version.ts";
import { noteAudited } from "../access/audit.ts";
import { readQuorum } from "../admin/config.ts";
import { keyOfPath } from "../kv/keys.ts";
import { writeItem } from "../kv/transactions.ts";
import { ANY_VALUE, answerLike, describeRoute, KEY_IN_PATH } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { invalidRequest, parseFields, readBody } from "../request/body.ts";
import { errorFields, jsonOf, jsonText, quote } from "../response/answers.ts";
import { streamMembers } from "../response/stream.ts";
import {
  acksOf,
  answering,
  type ErrorForm,
  failures,
  isQuorumFailure,
  valueField,
} from "./shared.ts";
import { COMPAT_TAGS } from "./tags.ts";

export function putAdmin(parts: HttpParts) {
  const { service } = parts;

  const put = answering(parts, putError, async (request) => {
    const key = keyOfPath(request.url, "/put/");
    const fields = parseFields(await readBody(request, parts));
    const value = valueField(fields, parts);
    const { version, acks } = await writeItem(request, parts, { key, value });
    return jsonText(
      `{"status":"ok","replicas_confirmed":${acks},"key":${quote(key)},` +
        `"version":"${formatVersion(version)}"}`,
    );
  });

  const setQuorum = answering(parts, adminError, async (request) => {
    const fields = parseFields(await readBody(request, parts));
    const text = fields.get("quorum");
    if (text === undefined) {
      throw invalidRequest('The field "quorum" is missing in the body.', { field: "quorum" });
    }
    const quorum = readQuorum(text, "quorum");
    const { writeQuorum } = await service.configure(noteAudited(request, { writeQuorum: quorum }));
    return jsonOf({ status: "ok", quorum: writeQuorum });
  });

  const store = answering(parts, adminError, () =>
    streamMembers(service.entries(), { head: '{"store":{', member: storeMember, tail: "}}" }),
  );

  return new Elysia({ name: "put-admin" })
    .put("/put/*", put, { parse: "none", detail: PUT_DOC })
    .post("/put/*", put, { parse: "none", detail: PUT_DOC })
    .post("/admin/set_quorum", setQuorum, { parse: "none", detail: QUORUM_DOC })
    .get("/admin/store", store, { detail: STORE_DOC });
}

function storeMember(entry: ReadEntry): string {
  return `${quote(entry.key)}:${toJson(entry).value}`;
}

const putError: ErrorForm = (error) => {
  const fields = errorFields(error);
  if (error.code === "not_leader") {
    return [{ ...fields, error: "not leader", code: error.code }, error.status];
  }
  const status = isQuorumFailure(error) ? 500 : error.status;
  const reason = isQuorumFailure(error) ? "quorum not reached" : error.message;
  return [{ ...fields, status: "error", replicas_confirmed: acksOf(error), reason }, status];
};

const adminError: ErrorForm = (error) => {
  return [{ ...errorFields(error), status: "error", reason: error.message }, error.status];
};

const PUT_DOC = describeRoute({
  tag: COMPAT_TAGS.putAdmin.name,
  summary: "Write a value with /put",
  description:
    "Returns 500 if the quorum is not reached; `outcome` tells you whether the write may have " +
    "been applied.",
  parameters: [KEY_IN_PATH],
  body: {
    schema: { type: "object", required: ["value"], properties: { value: ANY_VALUE } },
    example: { value: "hello" },
  },
  answers: {
    200: answerLike("Acknowledged.", {
      status: "ok",
      replicas_confirmed: 3,
      key: "greeting",
      version: "1.42",
    }),
    ...failures(putError, {
      invalid_request: "Invalid request.",
      not_leader: "This node is not the leader.",
      too_large: "The value is too large.",
      out_of_memory: "The memory limit is reached.",
      quorum_timeout: "The quorum was not reached.",
      stopping: "The node is not ready.",
    }),
  },
});

const QUORUM_DOC = describeRoute({
  tag: COMPAT_TAGS.putAdmin.name,
  summary: "Set the write quorum",
  body: {
    schema: {
      type: "object",
      required: ["quorum"],
      properties: { quorum: { type: "integer", minimum: 0 } },
    },
    example: { quorum: 3 },
  },
  answers: {
    200: answerLike("The new quorum is in effect.", { status: "ok", quorum: 3 }),
    ...failures(adminError, {
      invalid_request: "Invalid request; nothing changed.",
      not_leader: "This node is not the leader.",
    }),
  },
});

const STORE_DOC = describeRoute({
  tag: COMPAT_TAGS.putAdmin.name,
  summary: "Get all keys and values",
  description: "The response is streamed in no particular order, while writes continue.",
  answers: {
    200: {
      description: "All live keys.",
      schema: {
        type: "object",
        properties: { store: { type: "object", additionalProperties: true } },
      },
      example: { store: { greeting: "hello" } },
    },
    ...failures(adminError, { recovering: "The node has no data yet." }),
  },
});
