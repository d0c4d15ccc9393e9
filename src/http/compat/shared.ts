/**
 * Helpers for the compatibility endpoints. Each family of endpoints parses its own request format,
 * calls the same service as the native API, and formats its own responses and errors. Unknown
 * fields are ignored.
 */

import type { TProperties } from "@sinclair/typebox";
import { checkKey } from "../../api/keys.ts";
import { object, text } from "../../api/schema.ts";
import { type ErrorCode, KvError } from "../../base/errors.ts";
import { exampleError } from "../openapi/error-docs.ts";
import { ANY_VALUE, type AnswerDoc, answerLike, inQuery } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { checkValue, invalidField, parseFields, readBody } from "../request/body.ts";
import type { Fetch } from "../request/path.ts";
import { queryOf } from "../request/query.ts";
import { jsonOf, toKvError } from "../response/answers.ts";

/** Maps an error to the response body and status that a family of endpoints uses. */
export type ErrorForm = (error: KvError) => readonly [fields: object, status: number];

/** The OpenAPI description of a body. Other fields are ignored. */
export function bodyWith<F extends TProperties>(fields: F, required = true) {
  return { required, schema: object(fields, { additionalProperties: true }) };
}

export const ITEM = { key: text("greeting"), value: ANY_VALUE };

export const ITEM_IN_QUERY = [
  inQuery("key", text("greeting", "An alternative to the body.")),
  inQuery("value", text("hello", "An alternative to the body.")),
];

export const WRITE_FAILURES = {
  invalid_request: "Invalid request.",
  not_leader: "This node is not the leader.",
  too_large: "The value is too large.",
  out_of_memory: "The memory limit is reached.",
};

/** Describes error responses in the given format. `meanings` has a description for each code. */
export function failures(
  form: ErrorForm,
  meanings: Partial<Record<ErrorCode, string>>,
): Record<number, AnswerDoc> {
  const answers = Object.entries(meanings).map(([name, meaning]) => {
    const code = name as ErrorCode;
    const [example, status] = form(exampleError(code));
    const [always] = form(new KvError({ code, message: "" }));
    return [status, answerLike(meaning, example, Object.keys(always))];
  });
  return Object.fromEntries(answers);
}

/** Wraps a handler so that its errors are returned in the given format. */
export function answering(parts: HttpParts, form: ErrorForm, handle: Fetch): Fetch {
  return async (request) => {
    try {
      return await handle(request);
    } catch (error) {
      return jsonOf(...form(toKvError(error, parts.logger, request)));
    }
  };
}

/** Whether a write's quorum was unavailable or timed out. Both cases share one status here. */
export function isQuorumFailure(error: KvError): boolean {
  return error.code === "not_enough_replicas" || error.outcome === "indeterminate";
}

/** The number of acknowledgements that a failed write received, if the error reports it. */
export function acksOf(error: KvError): number {
  const { acks } = error.details;
  return typeof acks === "number" ? acks : 0;
}

/** The value and all fields are raw JSON text. */
export interface Item {
  readonly key: string;
  readonly value: string;
  readonly fields: ReadonlyMap<string, string>;
}

export async function readItem(request: Request, parts: HttpParts): Promise<Item> {
  const fields = parseFields(await readBody(request, parts));
  const key = stringField(fields, "key");
  return { key: checkKey(key), value: valueField(fields, parts), fields };
}

/** A value in the query is always a string. */
export async function readItemOrQuery(request: Request, parts: HttpParts): Promise<Item> {
  const query = queryOf(request.url, ["key", "value", "version"]);
  if (!query.has("key") && !query.has("value")) return await readItem(request, parts);
  const value = query.get("value");
  if (value === undefined) throw missing("value", "the query");
  return {
    key: checkKey(requiredParameter(query, "key")),
    value: checkValue(JSON.stringify(value), parts.maxValueBytes),
    fields: query,
  };
}

export function valueField(fields: ReadonlyMap<string, string>, parts: HttpParts): string {
  const value = fields.get("value");
  if (value === undefined) throw missing("value", "the body");
  return checkValue(value, parts.maxValueBytes);
}

/** Returns a query parameter, or throws `invalid_request` if it is missing. */
export function requiredParameter(query: ReadonlyMap<string, string>, name: string): string {
  const value = query.get(name);
  if (value === undefined) throw missing(name, "the query");
  return value;
}

function stringField(fields: ReadonlyMap<string, string>, name: string): string {
  const text = fields.get(name);
  if (text === undefined) throw missing(name, "the body");
  const value: unknown = JSON.parse(text);
  if (typeof value === "string") return value;
  throw invalidField(name, `The field "${name}" must be a string.`);
}

function missing(name: string, where: string): KvError {
  return invalidField(name, `The field "${name}" is missing in ${where}.`);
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
