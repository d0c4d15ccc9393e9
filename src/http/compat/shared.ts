/**
 * What the reports' dialects share: a dialect reads a request in its report's words, calls the
 * canonical service, and answers (also errors) in its report's words. Unknown fields are ignored.
 */

import { checkKey } from "../../api/keys.ts";
import { type ErrorCode, KvError } from "../../base/errors.ts";
import { wholeNumberOf } from "../../base/json-text.ts";
import { exampleOf } from "../openapi/error-docs.ts";
import { ANY_VALUE, type AnswerDoc, answerLike, type ParameterDoc } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { checkValue, invalidRequest, parseFields, readBody } from "../request/body.ts";
import { queryOf } from "../request/query.ts";
import { jsonOf, toKvError } from "../response/answers.ts";

/** An error in a report's words, and the status that the report has for it. */
export type ErrorForm = (error: KvError) => readonly [fields: object, status: number];

/** A body with key and value, as OpenAPI describes it; more fields are ignored. */
export const ITEM_SCHEMA = {
  type: "object",
  required: ["key", "value"],
  additionalProperties: true,
  properties: { key: { type: "string" }, value: ANY_VALUE },
};

/** The same as query parameters. */
export const ITEM_IN_QUERY: readonly ParameterDoc[] = [
  { name: "key", in: "query", description: "Instead of the body.", example: "greeting" },
  { name: "value", in: "query", description: "Instead of the body.", example: "hello" },
];

/** The answers to errors in a report's form; `meanings` says for each code what it means there. */
export function failures(
  form: ErrorForm,
  meanings: Partial<Record<ErrorCode, string>>,
): Record<number, AnswerDoc> {
  const answers = Object.entries(meanings).map(([name, meaning]) => {
    const code = name as ErrorCode;
    const [example, status] = form(exampleOf(code));
    const [always] = form(new KvError({ code, message: "" }));
    return [status, answerLike(meaning, example, Object.keys(always))];
  });
  return Object.fromEntries(answers);
}

/** A handler that answers its failures in a report's form. */
export function answering(
  parts: HttpParts,
  form: ErrorForm,
  handle: (request: Request) => Response | Promise<Response>,
): (context: { request: Request }) => Promise<Response> {
  return async ({ request }) => {
    try {
      return await handle(request);
    } catch (error) {
      return jsonOf(...form(toKvError(error, parts.logger, request)));
    }
  };
}

/** A write's quorum was not there or did not answer; each report has one status for both. */
export function isQuorumFailure(error: KvError): boolean {
  return error.code === "not_enough_replicas" || error.outcome === "indeterminate";
}

/** Acknowledgements that a failed write had, as far as the error says. */
export function acksOf(error: KvError): number {
  const { acks } = error.details;
  return typeof acks === "number" ? acks : 0;
}

/** Key and value of a body `{"key", "value"}`; the value as its own text. */
export async function readItem(
  request: Request,
  parts: HttpParts,
): Promise<{ key: string; value: string; fields: ReadonlyMap<string, string> }> {
  const fields = parseFields(await readBody(request, parts));
  const key = stringField(fields, "key");
  return { key: checkKey(key), value: valueField(fields, parts), fields };
}

/**
 * Key and value of a body or, as report 001 does it, of the query, whose value is a text. Fields
 * beside them come as raw JSON text.
 */
export async function readItemOrQuery(
  request: Request,
  parts: HttpParts,
): Promise<{ key: string; value: string; fields: ReadonlyMap<string, string> }> {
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

/** The raw text of the field "value", which may be kept. */
export function valueField(fields: ReadonlyMap<string, string>, parts: HttpParts): string {
  const value = fields.get("value");
  if (value === undefined) throw missing("value", "the body");
  return checkValue(value, parts.maxValueBytes);
}

/** A query parameter that must be there. */
export function requiredParameter(query: ReadonlyMap<string, string>, name: string): string {
  const value = query.get(name);
  if (value === undefined) throw missing(name, "the query");
  return value;
}

/** A hand-made version from JSON text, undefined where none is given. */
export function readVersion(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const version = wholeNumberOf(text) ?? 0;
  if (version >= 1) return version;
  throw invalidRequest("The version must be a whole number from 1.", { field: "version" });
}

function stringField(fields: ReadonlyMap<string, string>, name: string): string {
  const text = fields.get(name);
  if (text === undefined) throw missing(name, "the body");
  const value: unknown = JSON.parse(text);
  if (typeof value === "string") return value;
  throw invalidRequest(`The field "${name}" must be a string.`, { field: name });
}

function missing(name: string, where: string): KvError {
  return invalidRequest(`The field "${name}" is missing in ${where}.`, { field: name });
}
