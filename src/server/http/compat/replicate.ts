/**
 * Compatibility endpoints `GET /ping` and `POST /replicate`, and `GET /keys`, `POST
 * /replicate/{key}` and `POST /pull`. Replication does not use them. They are for manual use, and
 * the entries that they insert have lower versions than anything written through the cluster.
 */

import { printableKey } from "#base/encoding/binary-keys.ts";
import { wholeNumberOf } from "#base/encoding/json-text.ts";
import type { PartitionedService } from "#core/contracts/interfaces/service.ts";
import { checkKey } from "#core/contracts/requests/keys.ts";
import { optional, rare, text, texts, whole } from "#core/contracts/schema.ts";
import { clientGone } from "../connections.ts";
import { LOCAL_IN_QUERY, untilReadable } from "../kv/current-reads.ts";
import { ANY_VALUE, answerLike, KEY_IN_PATH } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { invalidField, parseObject, readBody } from "../request/body.ts";
import { checkBody, withFallbacks } from "../request/json-body.ts";
import { errorFields, jsonOf, quote } from "../response/answers.ts";
import { type MemberFormat, streamMembers } from "../response/stream.ts";
import {
  bodyWith,
  type CompatDoc,
  type CompatItem,
  dialect,
  type ErrorForm,
  ITEM,
  ITEM_IN_QUERY,
  KEY_READ,
  readItemAt,
  readItemOrQuery,
  VALUE_FAILURES,
  withMessageAsError,
} from "./shared.ts";

const MANUAL_VERSION = optional(whole(7, { minimum: 1 }));
const INSERTED = answerLike("The entry was stored, or a newer one exists.", {
  success: true,
  key: "greeting",
  status: "replicated",
});

const KEY_LIST: MemberFormat<string> = {
  head: '{"keys":[',
  member: (key) => quote(printableKey(key)),
  tail: "]}",
};

export function pingReplicate(parts: HttpParts) {
  const route = dialect(parts, "pingReplicate", replicateError);
  return [
    route("GET /ping", PING_DOC, () => jsonOf({ status: "ok", node: parts.service.nodeId })),
    route("POST /replicate", REPLICATE_DOC, async (request) =>
      insert(parts, await readItemOrQuery(request, parts)),
    ),
  ];
}

const replicateError: ErrorForm = (error) => {
  return [withMessageAsError(error, { status: "error" }), error.status];
};

const PING_DOC: CompatDoc = {
  summary: "Ping the node",
  answer: { description: "The process is alive.", example: { status: "ok", node: "leader" } },
};

const REPLICATE_DOC: CompatDoc = {
  summary: "Insert an entry into a follower manually",
  description:
    "For manual tests. Version n is stored as 0.n, which is lower than any version assigned " +
    "by a leader. If the stored version is newer, nothing changes. The default is one more " +
    "than the key's last manual version. The key, value and version can also be query " +
    "parameters; a value in the query is stored as a string.",
  parameters: ITEM_IN_QUERY,
  body: bodyWith({ ...ITEM, version: MANUAL_VERSION }, false),
  answer: INSERTED,
  failures: { ...VALUE_FAILURES, not_follower: "This node is the leader." },
};

export function keysPull(parts: HttpParts, own: Pick<PartitionedService, "keys" | "pull">) {
  const route = dialect(parts, "keysPull", toError);
  return [
    route("GET /keys", KEYS_DOC, async (request) => {
      await untilReadable(request, parts);
      return streamMembers(own.keys(), KEY_LIST, parts.scheduler.pacer.slice(clientGone(request)));
    }),
    route("POST /replicate/*", REPLICATE_KEY_DOC, async (request) =>
      insert(parts, await readItemAt("/replicate/", request, parts)),
    ),
    route("POST /pull", PULL_DOC, async (request) => {
      const body = withFallbacks(parseObject(await readBody(request, parts)), PULL.schema);
      const { source, keys } = checkBody(body as object, PULL.schema);
      parts.connections?.disableTimeout(request);
      const signal = clientGone(request);
      const pulled = await own.pull({ source, keys: keys?.map(checkKey), signal });
      return jsonOf({ pulled, success: true, status: "ok" });
    }),
  ];
}

async function insert(
  { service }: HttpParts,
  { key, value, fields }: CompatItem,
): Promise<Response> {
  const given = fields.get("version");
  const version = given === undefined ? undefined : (wholeNumberOf(given) ?? 0);
  if (version !== undefined && version < 1) {
    throw invalidField("version", "The version must be a whole number of at least 1.");
  }
  await service.replicateManually({ key, value, ...(version && { version }) });
  return jsonOf({ success: true, key, status: "replicated" });
}

/** Clients of these endpoints expect the error message in `detail`. */
const toError: ErrorForm = (error) => {
  const fields = { ...errorFields(error), success: false, status: "error", detail: error.message };
  return [fields, error.status];
};

const KEYS_DOC: CompatDoc = {
  summary: "List the keys stored on this node",
  description:
    "Streams the keys of all local replicas in key order. To list the keys of a whole " +
    "partitioned cluster, use GET /kv.",
  parameters: [LOCAL_IN_QUERY],
  answer: answerLike("Live keys.", { keys: ["greeting"] }, ["keys"]),
  failures: { ...KEY_READ.failures, storage_failed: "The disk is failing." },
};

const REPLICATE_KEY_DOC: CompatDoc = {
  summary: "Insert an entry into a local replica manually",
  description:
    "Works like POST /replicate. Version n is stored as 0.n, which is lower than any " +
    "version assigned by the cluster. If the stored version is newer, nothing changes. " +
    "Linearizable reads never return manual entries.",
  parameters: [KEY_IN_PATH],
  body: bodyWith({ value: ANY_VALUE, version: MANUAL_VERSION }),
  answer: INSERTED,
  failures: {
    ...VALUE_FAILURES,
    not_follower: "This node is the key's primary.",
    not_member: "This worker has no replica of the key's partition.",
  },
};

const PULL = bodyWith({
  source: text("http://worker2:8002", { minLength: 1, description: "Another worker's URL or ID." }),
  // Far more keys than a manual request needs.
  keys: rare(texts(["greeting"], { maxItems: 10_000, description: "Default: all keys." })),
});

const PULL_DOC: CompatDoc = {
  summary: "Pull newer entries from another worker",
  description:
    "Replicas catch up automatically. This request waits until the local replicas have the " +
    "entries that are newer on the source, and also copies the source's manual entries. " +
    "`pulled` is the number of keys.",
  body: PULL,
  answer: answerLike("Done.", { pulled: 3, success: true, status: "ok" }, ["pulled"]),
  failures: {
    invalid_request: "Invalid request.",
    not_member: "The source is not a worker of this cluster.",
    worker_unreachable: "The source did not respond.",
  },
};
