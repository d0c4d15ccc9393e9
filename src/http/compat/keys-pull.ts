/**
 * Compatibility endpoints `GET /keys`, `POST /replicate/{key}` and `POST /pull`. Replication does
 * not use the last two. They are for manual use, and the entries that they insert have lower
 * versions than anything written through the cluster.
 */
import { checkKey } from "../../api/keys.ts";
import { rare, text, texts } from "../../api/schema.ts";
import type { PartitionedService } from "../../api/service.ts";
import { ANY_VALUE, answerLike, KEY_IN_PATH, type RouteDoc } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { invalidRequest, parseFields, readBody } from "../request/body.ts";
import { keyOfPath } from "../request/path.ts";
import { errorFields, jsonOf, quote } from "../response/answers.ts";
import { streamMembers } from "../response/stream.ts";
import { rawRoute } from "../route.ts";
import {
  answering,
  bodyWith,
  COMPAT_TAGS,
  type ErrorForm,
  failures,
  MANUAL_VERSION,
  readVersion,
  valueField,
} from "./shared.ts";

/** Far more keys than a manual request needs. */
const PULLED_KEYS_MAX = 10_000;

export function keysPull(parts: HttpParts, own: Pick<PartitionedService, "keys" | "pull">) {
  const { service } = parts;

  const keys = answering(parts, toError, () =>
    streamMembers(own.keys(), { head: '{"keys":[', member: quote, tail: "]}" }),
  );

  const replicate = answering(parts, toError, async (request) => {
    const key = keyOfPath(request.url, "/replicate/");
    const fields = parseFields(await readBody(request, parts));
    const value = valueField(fields, parts);
    const version = readVersion(fields.get("version"));
    await service.replicateManually({ key, value, ...(version === undefined ? {} : { version }) });
    return jsonOf({ success: true, key, status: "replicated" });
  });

  const pull = answering(parts, toError, async (request) => {
    const fields = parseFields(await readBody(request, parts));
    const source = readSource(fields.get("source"));
    const pulled = await own.pull({ source, keys: readKeys(fields.get("keys")) });
    return jsonOf({ pulled, success: true, status: "ok" });
  });

  return [
    rawRoute("GET /keys", KEYS_DOC, keys),
    rawRoute("POST /replicate/*", REPLICATE_KEY_DOC, replicate),
    rawRoute("POST /pull", PULL_DOC, pull),
  ];
}

function readSource(text: string | undefined): string {
  const source: unknown = text === undefined ? undefined : JSON.parse(text);
  if (typeof source === "string" && source !== "") return source;
  throw invalidRequest('The field "source" must be the URL or ID of another worker.', {
    field: "source",
  });
}

function readKeys(text: string | undefined): string[] | undefined {
  const keys: unknown = text === undefined ? null : JSON.parse(text);
  if (keys === null) return undefined;
  const isList = Array.isArray(keys) && keys.every((key) => typeof key === "string");
  if (isList && keys.length <= PULLED_KEYS_MAX) return keys.map(checkKey);
  throw invalidRequest(
    `The field "keys" must be a list of at most ${PULLED_KEYS_MAX} keys; omit it to pull ` +
      "all keys.",
    { field: "keys" },
  );
}

/** Clients of these endpoints expect the error message in `detail`. */
const toError: ErrorForm = (error) => {
  const fields = { ...errorFields(error), success: false, status: "error", detail: error.message };
  return [fields, error.status];
};

const KEYS_DOC: RouteDoc = {
  tag: COMPAT_TAGS.keysPull.name,
  summary: "List the keys stored on this node",
  description:
    "Streams the keys of all local replicas in key order. To list the keys of a whole " +
    "partitioned cluster, use GET /kv.",
  answer: answerLike("Live keys.", { keys: ["greeting"] }, ["keys"]),
  answers: failures(toError, { storage_failed: "The disk is failing." }),
};

const REPLICATE_KEY_DOC: RouteDoc = {
  tag: COMPAT_TAGS.keysPull.name,
  summary: "Insert an entry into a local replica manually",
  description:
    "Works like POST /replicate. Version n is stored as 0.n, which is lower than any " +
    "version assigned by the cluster. If the stored version is newer, nothing changes. " +
    "Linearizable reads never return manual entries.",
  parameters: [KEY_IN_PATH],
  body: bodyWith({ value: ANY_VALUE, version: MANUAL_VERSION }),
  answer: answerLike("The entry was stored, or a newer one exists.", {
    success: true,
    key: "greeting",
    status: "replicated",
  }),
  answers: failures(toError, {
    invalid_request: "Invalid request.",
    not_follower: "This node is the key's primary.",
    not_member: "This worker has no replica of the key's partition.",
    too_large: "The value is too large.",
    out_of_memory: "The memory limit is reached.",
  }),
};

const PULL_DOC: RouteDoc = {
  tag: COMPAT_TAGS.keysPull.name,
  summary: "Pull newer entries from another worker",
  description:
    "Replicas catch up automatically. This request waits until the local replicas have the " +
    "entries that are newer on the source, and also copies the source's manual entries. " +
    "`pulled` is the number of keys.",
  body: bodyWith({
    source: text("http://worker2:8002", "The URL or ID of another worker."),
    keys: rare(texts(["greeting"], "Default: all keys.")),
  }),
  answer: answerLike("Done.", { pulled: 3, success: true, status: "ok" }, ["pulled"]),
  answers: failures(toError, {
    invalid_request: "Invalid request.",
    not_member: "The source is not a worker of this cluster.",
    worker_unreachable: "The source did not respond.",
  }),
};
