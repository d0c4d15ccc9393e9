/** Compatibility endpoints `GET /ping` and `POST /replicate`. */
import { answerLike, type RouteDoc } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { errorFields, jsonOf } from "../response/answers.ts";
import { rawRoute } from "../route.ts";
import {
  answering,
  bodyWith,
  COMPAT_TAGS,
  type ErrorForm,
  failures,
  ITEM,
  ITEM_IN_QUERY,
  MANUAL_VERSION,
  readItemOrQuery,
  readVersion,
} from "./shared.ts";

export function pingReplicate(parts: HttpParts) {
  const { service } = parts;

  const replicate = answering(parts, replicateError, async (request) => {
    const { key, value, fields } = await readItemOrQuery(request, parts);
    const version = readVersion(fields.get("version"));
    await service.replicateManually({ key, value, ...(version === undefined ? {} : { version }) });
    return jsonOf({ success: true, key, status: "replicated" });
  });

  return [
    rawRoute("GET /ping", PING_DOC, () => jsonOf({ status: "ok", node: service.nodeId })),
    rawRoute("POST /replicate", REPLICATE_DOC, replicate),
  ];
}

const replicateError: ErrorForm = (error) => {
  const { error: code, ...rest } = errorFields(error);
  const fields = { ...rest, success: false, status: "error", error: error.message, code };
  return [fields, error.status];
};

const PING_DOC: RouteDoc = {
  tag: COMPAT_TAGS.pingReplicate.name,
  summary: "Ping the node",
  answer: { description: "The process is alive.", example: { status: "ok", node: "leader" } },
};

const REPLICATE_DOC: RouteDoc = {
  tag: COMPAT_TAGS.pingReplicate.name,
  summary: "Insert an entry into a follower manually",
  description:
    "For manual tests. Version n is stored as 0.n, which is lower than any version assigned " +
    "by a leader. If the stored version is newer, nothing changes. The default is one more " +
    "than the key's last manual version. The key, value and version can also be query " +
    "parameters; a value in the query is stored as a string.",
  parameters: ITEM_IN_QUERY,
  body: bodyWith({ ...ITEM, version: MANUAL_VERSION }, false),
  answer: answerLike("The entry was stored, or a newer one exists.", {
    success: true,
    key: "greeting",
    status: "replicated",
  }),
  answers: failures(replicateError, {
    invalid_request: "Invalid request.",
    not_follower: "This node is the leader.",
    too_large: "The value is too large.",
    out_of_memory: "The memory limit is reached.",
  }),
};
