/**
 * Helpers for the compatibility endpoints. Each family of endpoints parses its own request format,
 * calls the same service as the native API, and formats its own responses and errors. Unknown
 * fields are ignored.
 */

import type { TProperties } from "@sinclair/typebox";
import { type ErrorCode, KvError } from "#base/errors.ts";
import { checkKey } from "#core/contracts/requests/keys.ts";
import { object, text } from "#core/contracts/schema.ts";
import { exampleError } from "../openapi/error-docs.ts";
import { ANY_VALUE, answerLike, inQuery, type RouteDoc } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { checkValue, invalidField, parseFields, readBody, valueLimits } from "../request/body.ts";
import { type Fetch, keyOfPath } from "../request/path.ts";
import { queryOf } from "../request/query.ts";
import { errorFields, jsonOf, toKvError } from "../response/answers.ts";
import { type Endpoint, rawRoute } from "../route.ts";

/** Maps an error to the response body and status that a family of endpoints uses. */
export type ErrorForm = (error: KvError) => readonly [fields: object, status: number];

/** The OpenAPI description of a body. Other fields are ignored. */
export function bodyWith<F extends TProperties>(fields: F, isRequired = true) {
  return { required: isRequired, schema: object(fields, { additionalProperties: true }) };
}

export const ITEM = { key: text("greeting"), value: ANY_VALUE };

export const ITEM_IN_QUERY = [
  inQuery("key", text("greeting", "An alternative to the body.")),
  inQuery("value", text("hello", "An alternative to the body.")),
];

export const VALUE_FAILURES = {
  invalid_request: "Invalid request.",
  too_large: "The value is too large.",
  out_of_memory: "The memory limit is reached.",
};

export const WRITE_FAILURES = { ...VALUE_FAILURES, not_leader: "This node is not the leader." };

/**
 * The shared description of the write endpoints that report a failed quorum with the status 500.
 */
export const WRITE_WITH_500 = {
  description:
    "Returns 500 if the quorum is not reached; `outcome` tells you whether the write may have " +
    "been applied.",
  failures: {
    ...WRITE_FAILURES,
    quorum_timeout: "The quorum was not reached.",
    stopping: "The node is not ready.",
  },
};

export const KEY_READ = {
  description: "A collection has `type` and `size` instead of `value`.",
  failures: {
    invalid_request: "Invalid request.",
    recovering: "The node has no data yet, or no leader.",
    not_enough_replicas: "Too few followers can confirm the read.",
    quorum_timeout: "The read was not confirmed in time.",
    forward_lost: "The leader did not respond.",
  },
};

export interface CompatDoc extends Omit<RouteDoc, "tag"> {
  /** What each error means for this endpoint. */
  readonly failures?: Partial<Record<ErrorCode, string>>;
}

/**
 * Returns a function that creates routes whose errors are formatted, and documented, with `form`.
 */
export function dialect(parts: HttpParts, family: keyof typeof COMPAT_TAGS, form: ErrorForm) {
  return (endpoint: Endpoint, { failures = {}, ...doc }: CompatDoc, handle: Fetch) => {
    const answers = { ...doc.answers };
    for (const [code, meaning] of Object.entries(failures) as [ErrorCode, string][]) {
      const [example, status] = form(exampleError(code));
      const [always] = form(new KvError({ code, message: "" }));
      answers[status] = answerLike(meaning, example, Object.keys(always));
    }
    const tag = COMPAT_TAGS[family].name;
    return rawRoute(endpoint, { ...doc, tag, answers }, async (request) => {
      try {
        return await handle(request);
      } catch (error) {
        return jsonOf(...form(toKvError(error, parts.logger, request)));
      }
    });
  };
}

/** The body for clients that expect the message in `error`. The code moves to `code`. */
export function withMessageAsError(error: KvError, fields: object = {}): object {
  const { error: code, ...rest } = errorFields(error);
  return { ...rest, success: false, ...fields, error: error.message, code };
}

/** Whether a write's quorum was unavailable or timed out. Both cases share one status here. */
export function isQuorumFailure(error: KvError): boolean {
  return error.code === "not_enough_replicas" || error.outcome === "indeterminate";
}

/** The value and all fields are raw JSON text. */
export interface CompatItem {
  readonly key: string;
  readonly value: string;
  readonly fields: ReadonlyMap<string, string>;
}

export async function readItem(request: Request, parts: HttpParts): Promise<CompatItem> {
  const fields = parseFields(await readBody(request, valueLimits(parts)));
  const key: unknown = JSON.parse(required(fields, "key", "the body"));
  if (typeof key !== "string") throw invalidField("key", 'The field "key" must be a string.');
  return { key: checkKey(key), value: valueField(fields, parts), fields };
}

/** Reads the key from the path after `prefix`, and the value from the body. */
export async function readItemAt(
  prefix: string,
  request: Request,
  parts: HttpParts,
): Promise<CompatItem> {
  const key = keyOfPath(request.url, prefix);
  const fields = parseFields(await readBody(request, valueLimits(parts)));
  return { key, value: valueField(fields, parts), fields };
}

/**
 * Reads the key and value from the query, or else from the body. A value in the query is a string.
 */
export async function readItemOrQuery(request: Request, parts: HttpParts): Promise<CompatItem> {
  const query = queryOf(request.url, ["key", "value", "version"]);
  if (!query.has("key") && !query.has("value")) return await readItem(request, parts);
  const value = JSON.stringify(required(query, "value", "the query"));
  const key = checkKey(required(query, "key", "the query"));
  return { key, value: checkValue(value, parts.maxValueBytes), fields: query };
}

function valueField(fields: CompatItem["fields"], parts: HttpParts): string {
  return checkValue(required(fields, "value", "the body"), parts.maxValueBytes);
}

export function required(fields: CompatItem["fields"], name: string, where: string): string {
  const value = fields.get(name);
  if (value !== undefined) return value;
  throw invalidField(name, `The field "${name}" is missing in ${where}.`);
}

export const COMPAT_TAGS = {
  setGet: compatTag("/set, /get", "`POST /set` and `GET /get/{key}`"),
  writeRead: compatTag("/write, /read", "`POST /write` and `GET /read?key=`"),
  putAdmin: compatTag(
    "/put, /admin",
    "`PUT /put/{key}`, `POST /admin/set_quorum` and `GET /admin/store`",
  ),
  pingReplicate: compatTag("/ping, /replicate", "`GET /ping` and `POST /replicate`"),
  keysPull: compatTag("/keys, /pull", "`GET /keys`, `POST /replicate/{key}` and `POST /pull`"),
};

function compatTag(paths: string, endpoints: string) {
  return {
    name: `compatibility: ${paths}`,
    description:
      `For existing clients of ${endpoints}. These endpoints use the same data as \`/kv\`, ` +
      "but have their own request, response and error formats. New clients should use `/kv`.",
  };
}
