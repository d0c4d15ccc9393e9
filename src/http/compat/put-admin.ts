/**
 * Compatibility endpoints `PUT` or `POST /put/{key}`, `POST /admin/set_quorum` and `GET
 * /admin/store`. The matching read, `GET /get/{key}`, is in set-get.ts.
 */

import { whole } from "../../api/schema.ts";
import type { ReadEntry } from "../../entries/reading.ts";
import { toJson } from "../../entries/value.ts";
import { formatVersion } from "../../entries/version.ts";
import { noteAudited } from "../access/audit.ts";
import { writeItem } from "../kv/transactions.ts";
import { ANY_VALUE, answerLike, KEY_IN_PATH, type RouteDoc } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { parseFields, parseObject, readBody } from "../request/body.ts";
import { checkBody } from "../request/json-body.ts";
import { keyOfPath } from "../request/path.ts";
import { errorFields, jsonOf, jsonText, quote } from "../response/answers.ts";
import { streamMembers } from "../response/stream.ts";
import { rawRoute } from "../route.ts";
import {
  acksOf,
  answering,
  bodyWith,
  COMPAT_TAGS,
  type ErrorForm,
  failures,
  isQuorumFailure,
  valueField,
  WRITE_FAILURES,
} from "./shared.ts";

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
    const { quorum } = checkBody(parseObject(await readBody(request, parts)), QUORUM.schema);
    const { writeQuorum } = await service.configure(noteAudited(request, { writeQuorum: quorum }));
    return jsonOf({ status: "ok", quorum: writeQuorum });
  });

  const store = answering(parts, adminError, () =>
    streamMembers(service.entries(), { head: '{"store":{', member: storeMember, tail: "}}" }),
  );

  return [
    rawRoute("PUT /put/*", PUT_DOC, put),
    rawRoute("POST /put/*", PUT_DOC, put),
    rawRoute("POST /admin/set_quorum", QUORUM_DOC, setQuorum),
    rawRoute("GET /admin/store", STORE_DOC, store),
  ];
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

const PUT_DOC: RouteDoc = {
  tag: COMPAT_TAGS.putAdmin.name,
  summary: "Write a value with /put",
  description:
    "Returns 500 if the quorum is not reached; `outcome` tells you whether the write may have " +
    "been applied.",
  parameters: [KEY_IN_PATH],
  body: bodyWith({ value: ANY_VALUE }),
  answer: answerLike("Acknowledged.", {
    status: "ok",
    replicas_confirmed: 3,
    key: "greeting",
    version: "1.42",
  }),
  answers: failures(putError, {
    ...WRITE_FAILURES,
    quorum_timeout: "The quorum was not reached.",
    stopping: "The node is not ready.",
  }),
};

const QUORUM = bodyWith({ quorum: whole(3, { minimum: 0 }) });

const QUORUM_DOC: RouteDoc = {
  tag: COMPAT_TAGS.putAdmin.name,
  summary: "Set the write quorum",
  body: QUORUM,
  answer: answerLike("The new quorum is in effect.", { status: "ok", quorum: 3 }),
  answers: failures(adminError, {
    invalid_request: "Invalid request; nothing changed.",
    not_leader: "This node is not the leader.",
  }),
};

const STORE_DOC: RouteDoc = {
  tag: COMPAT_TAGS.putAdmin.name,
  summary: "Get all keys and values",
  description: "The response is streamed in no particular order, while writes continue.",
  answer: answerLike("All live keys.", { store: { greeting: "hello" } }),
  answers: failures(adminError, { recovering: "The node has no data yet." }),
};
