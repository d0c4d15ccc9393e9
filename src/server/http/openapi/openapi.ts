/** Helpers for describing routes in OpenAPI. Most descriptions are next to their routes. */

import { type TSchema, Type } from "@sinclair/typebox";
import type { DocumentDecoration } from "elysia";
import type { ErrorCode } from "#base/errors.ts";
import { LAST_DATABASE } from "#base/keyspace/databases.ts";
import { about, anyObject, exampleOf, whole } from "#core/contracts/schema.ts";
import { DEFAULT_LIMIT, MAX_LIMIT } from "../request/query.ts";
import { errorAnswers } from "./error-docs.ts";

type JsonSchema = Record<string, unknown>;

/** A path, query or header parameter. It is always a string on the wire. */
export interface ParameterDoc {
  readonly name: string;
  readonly in: "path" | "query" | "header";
  readonly description: string;
  readonly example: unknown;
  readonly required?: boolean;
  readonly schema?: JsonSchema;
}

/**
 * A request or response body. The default schema is any object, and the default example is derived
 * from the schema.
 */
interface BodyDoc {
  readonly schema?: JsonSchema;
  readonly example?: unknown;
}

interface RequestDoc extends BodyDoc {
  readonly description?: string;
  readonly required?: boolean;
}

export interface AnswerDoc extends BodyDoc {
  readonly description: string;
  /** Set for a body that is not JSON, which is then described as a string. */
  readonly contentType?: string;
  /** Response headers, each with its description. */
  readonly headers?: Readonly<Record<string, string>>;
}

export interface RouteDoc {
  readonly tag: string;
  readonly summary: string;
  readonly description?: string | undefined;
  readonly parameters?: readonly ParameterDoc[];
  /** The query parameter that may be given several times. */
  readonly repeatable?: string;
  readonly body?: RequestDoc | undefined;
  /** The response with status 200. */
  readonly answer: AnswerDoc;
  /** Other responses by status, besides those in `errors`. */
  readonly answers?: Readonly<Record<number, AnswerDoc>>;
  /** Native error codes. Each is listed under its HTTP status. */
  readonly errors?: readonly ErrorCode[];
}

export const ANY_VALUE = Type.Unknown({ description: "Any JSON value.", example: "hello" });

export const EXAMPLE_LIBRARY =
  "#!lua name=greetings\nredis.register_function('greet', function() return 1 end)";

/** Describes a query parameter, with the example and description from its schema. */
export function inQuery(name: string, { example, description = "", ...schema }: TSchema) {
  return { name, in: "query", description, example, schema } satisfies ParameterDoc;
}

export function inPath(name: string, example: string, description: string): ParameterDoc {
  return { name, in: "path", required: true, description, example };
}

/**
 * Moves the example into the description. The viewer's "Fill example" sends all examples at once,
 * so this is for a parameter that excludes others, or whose value depends on the stored data.
 */
export function notInExample({ example, ...parameter }: ParameterDoc): ParameterDoc {
  const sentence = example === "" ? "" : ` Example: \`${example}\`.`;
  return { ...parameter, description: parameter.description + sentence, example: undefined };
}

export const KEY_IN_PATH = inPath(
  "key",
  "greeting",
  "1 to 1,024 bytes of UTF-8. Enter the key as it is, because this page and generated clients " +
    "escape it. If you write the URL yourself, escape a backslash as %5C, and the slashes " +
    "around a `.` or `..` segment as %2F (`a%2F..%2Fb`). The keys `.` and `..` themselves " +
    "need the query: `/kv/?key=..`.",
);

export const KEY_ENCODING_IN_QUERY: ParameterDoc = {
  name: "keyEncoding",
  in: "query",
  description:
    "With `base64`, the request's keys and prefix, and a listing's `after` and `next`, are in " +
    "base64. A key can then be any 0 to 16,384 bytes.",
  // No example, because the API viewer would send it with every request.
  example: undefined,
  schema: { type: "string", enum: ["base64"] },
};

export const DATABASE_IN_QUERY = inQuery(
  "db",
  about(
    whole(0, { minimum: 0, maximum: LAST_DATABASE, default: 0 }),
    "The database, as in Redis's `SELECT`.",
  ),
);

/** Every native request on keys takes these. */
export const KEY_OPTIONS = [DATABASE_IN_QUERY, KEY_ENCODING_IN_QUERY];

export function limitInQuery(description: string): ParameterDoc {
  const range = { minimum: 1, maximum: MAX_LIMIT, default: DEFAULT_LIMIT };
  return inQuery("limit", whole(DEFAULT_LIMIT, { ...range, description }));
}

/** Converts a route description to the form that Elysia and OpenAPI expect. */
export function describeRoute(doc: RouteDoc): DocumentDecoration {
  const responses: Record<string, unknown> = errorAnswers(doc.errors ?? []);
  for (const [status, answer] of Object.entries({ 200: doc.answer, ...doc.answers })) {
    const { content, ...bodiless } = toResponse(answer);
    responses[status] = status === "304" ? bodiless : { ...bodiless, content };
  }
  const detail = {
    tags: [doc.tag],
    summary: doc.summary,
    description: doc.description,
    parameters: (doc.parameters ?? []).map((parameter) => ({
      schema: { type: "string" },
      // Otherwise the viewer would send the example of every optional parameter.
      "x-fill-example": parameter.required ? "yes" : "no",
      ...parameter,
    })),
    requestBody: doc.body && {
      description: doc.body.description,
      required: doc.body.required ?? true,
      content: contentOf(doc.body),
    },
    responses,
  };
  return detail as DocumentDecoration;
}

function toResponse(answer: AnswerDoc): JsonSchema {
  const { description, contentType, example } = answer;
  const headers = Object.fromEntries(
    Object.entries(answer.headers ?? {}).map(([name, description]) => [
      name,
      { description, schema: { type: "string" } },
    ]),
  );
  const content = contentType && { [contentType]: { schema: { type: "string" }, example } };
  return { description, headers, content: content || contentOf(answer) };
}

function contentOf({ schema = anyObject(), example = exampleOf(schema) }: BodyDoc): JsonSchema {
  // The viewer misreads a plain `example` that is an object, such as {"value": 1}.
  return { "application/json": { schema, examples: { example: { value: example } } } };
}

/** Describes a response that has no type of its own. Each field gets the type of its example. */
export function answerLike(description: string, example: object, required?: string[]): AnswerDoc {
  const fields = Object.entries(example).map(([name, value]) => {
    return [name, name === "value" ? ANY_VALUE : typeOf(value)];
  });
  const schema = { type: "object", required, properties: Object.fromEntries(fields) };
  return { description, schema, example };
}

function typeOf(value: unknown): JsonSchema {
  if (Array.isArray(value)) return { type: "array", items: typeOf(value[0] ?? "") };
  if (typeof value === "object" && value !== null) return anyObject();
  return { type: Number.isInteger(value) ? "integer" : typeof value };
}
