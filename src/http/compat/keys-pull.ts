/**
 * Report 004's calls at a worker beside the canonical ones: `GET /keys`, `POST /replicate/{key}`
 * and `POST /pull`. The last two were its workers' own ways; here they are for hand-made use, and
 * what they bring is below everything that the cluster itself has written.
 */
import { Elysia } from "elysia";
import { checkKey } from "../../api/keys.ts";
import type { PartitionedService } from "../../api/service.ts";
import { keyOfPath } from "../kv/keys.ts";
import { ANY_VALUE, answerLike, describeRoute, KEY_IN_PATH } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { invalidRequest, parseFields, readBody } from "../request/body.ts";
import { errorFields, jsonOf, quote } from "../response/answers.ts";
import { streamMembers } from "../response/stream.ts";
import { answering, type ErrorForm, failures, readVersion, valueField } from "./shared.ts";

/** More keys than this nobody types. */
const PULLED_KEYS_MAX = 10_000;

/** The calls of report 004 at a worker. */
export function keysPull(parts: HttpParts, own: Pick<PartitionedService, "keys" | "pull">) {
  const { service } = parts;

  const keys = answering(parts, toError, () =>
    streamMembers('{"keys":[', quoted(own.keys()), "]}"),
  );

  const replicate = answering(parts, toError, async (request) => {
    const key = keyOfPath(request.url, "/replicate/");
    const fields = parseFields(await readBody(request, parts));
    const value = valueField(fields, parts);
    const version = readVersion(fields.get("version"));
    await service.replicateByHand({ key, value, ...(version === undefined ? {} : { version }) });
    return jsonOf({ success: true, key, status: "replicated" });
  });

  const pull = answering(parts, toError, async (request) => {
    const fields = parseFields(await readBody(request, parts));
    const source = readSource(fields.get("source"));
    const pulled = await own.pull({ source, keys: readKeys(fields.get("keys")) });
    return jsonOf({ pulled, success: true, status: "ok" });
  });

  return new Elysia({ name: "keys-pull" })
    .get("/keys", keys, { detail: KEYS_DOC })
    .post("/replicate/*", replicate, { parse: "none", detail: REPLICATE_KEY_DOC })
    .post("/pull", pull, { parse: "none", detail: PULL_DOC });
}

function* quoted(keys: Iterable<string>): Iterable<string> {
  for (const key of keys) yield quote(key);
}

function readSource(text: string | undefined): string {
  const source: unknown = text === undefined ? undefined : JSON.parse(text);
  if (typeof source === "string" && source !== "") return source;
  throw invalidRequest('The field "source" must be the URL or the id of another worker.', {
    field: "source",
  });
}

function readKeys(text: string | undefined): string[] | undefined {
  const keys: unknown = text === undefined ? null : JSON.parse(text);
  if (keys === null) return undefined;
  const isList = Array.isArray(keys) && keys.every((key) => typeof key === "string");
  if (isList && keys.length <= PULLED_KEYS_MAX) return keys.map(checkKey);
  throw invalidRequest(
    `The field "keys" must be a list of at most ${PULLED_KEYS_MAX} keys; leave it out for all.`,
    { field: "keys" },
  );
}

/** `detail` is where the report's framework puts its sentence. */
const toError: ErrorForm = (error) => {
  const fields = { ...errorFields(error), success: false, status: "error", detail: error.message };
  return [fields, error.status];
};

const KEYS_DOC = describeRoute({
  tag: "report 004",
  summary: "The keys of every copy that this worker holds (report 004)",
  description: "Streamed, in key order. GET /kv lists the keys of the whole cluster.",
  answers: {
    200: answerLike("Live keys.", { keys: ["greeting"] }, ["keys"]),
    ...failures(toError, { storage_failed: "The disk fails." }),
  },
});

const REPLICATE_KEY_DOC = describeRoute({
  tag: "report 004",
  summary: "Put an entry into this worker's copy by hand (report 004)",
  description:
    "As POST /replicate: a hand-made version n is 0.n, below every version of the cluster; an " +
    "older one than what stands there changes nothing, and linearizable reads never show one.",
  parameters: [KEY_IN_PATH],
  body: {
    schema: {
      type: "object",
      required: ["value"],
      additionalProperties: true,
      properties: { value: ANY_VALUE, version: { type: "integer", minimum: 1 } },
    },
    example: { value: "hello", version: 7 },
  },
  answers: {
    200: answerLike("Taken in, or older than what stands there.", {
      success: true,
      key: "greeting",
      status: "replicated",
    }),
    ...failures(toError, {
      invalid_request: "Bad input.",
      not_follower: "The primary takes none.",
      not_member: "The key is not this worker's.",
      too_large: "The value is too large.",
    }),
  },
});

const PULL_DOC = describeRoute({
  tag: "report 004",
  summary: "Take from another worker what should be here and is newer there (report 004)",
  description:
    "Copies bring themselves up to date; this waits until that has happened for what the source " +
    "holds newer, and takes what was put there by hand. `pulled` counts the keys.",
  body: {
    schema: {
      type: "object",
      required: ["source"],
      additionalProperties: true,
      properties: {
        source: { type: "string", description: "URL or id of another worker." },
        keys: { type: "array", items: { type: "string" }, description: "Default: all." },
      },
    },
    example: { source: "http://worker2:8002" },
  },
  answers: {
    200: answerLike("Done.", { pulled: 3, success: true, status: "ok" }, ["pulled"]),
    ...failures(toError, {
      invalid_request: "Bad input.",
      not_member: "The source is no worker of this cluster.",
      worker_unreachable: "The source does not answer.",
    }),
  },
});
