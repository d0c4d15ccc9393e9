/** Helpers for describing routes in OpenAPI. Most descriptions are next to their routes. */

import type { DocumentDecoration } from "elysia";
import { LAST_DATABASE } from "../../base/databases.ts";
import type { ErrorCode } from "../../base/errors.ts";
import { errorAnswers } from "./error-docs.ts";

type Schema = Record<string, unknown>;

/** A path, query or header parameter. It is always a string on the wire. */
export interface ParameterDoc {
  readonly name: string;
  readonly in: "path" | "query" | "header";
  readonly description: string;
  readonly example: unknown;
  readonly required?: boolean;
  readonly schema?: Schema;
}

/** An endpoint's response for one status code. */
export interface AnswerDoc {
  readonly description: string;
  readonly example?: unknown;
  readonly schema?: Schema;
  /** Default: JSON. */
  readonly contentType?: string;
  /** Response headers, each with its description. */
  readonly headers?: Readonly<Record<string, string>>;
}

export interface RouteDoc {
  readonly tag: string;
  readonly summary: string;
  readonly description?: string | undefined;
  readonly parameters?: readonly ParameterDoc[];
  readonly body?: {
    readonly schema: Schema;
    readonly example: unknown;
    readonly required?: boolean;
  };
  /** Responses by status code, excluding those in `errors`. */
  readonly answers: Readonly<Record<number, AnswerDoc>>;
  /** Native error codes. Each is listed under its HTTP status. */
  readonly errors?: readonly ErrorCode[];
}

/** Any JSON value. */
export const ANY_VALUE: Schema = { description: "Any JSON value." };

/** Any JSON object. Client generators treat a bare `type: "object"` as having no fields. */
export const ANY_OBJECT: Schema = { type: "object", additionalProperties: true };

/** An object with these fields and no others. */
export function closedObject(required: readonly string[], properties: Schema): Schema {
  return { type: "object", required, additionalProperties: false, properties };
}

/** The key in the path. */
export const KEY_IN_PATH: ParameterDoc = {
  name: "key",
  in: "path",
  required: true,
  description:
    "1 to 1,024 bytes of UTF-8. Slashes need no escaping; write a backslash as %5C. Escape " +
    "the slashes around a `.` or `..` segment as %2F (`a%2F..%2Fb`), or clients will " +
    "normalize the path. To use the key `.` or `..` itself, leave the path key empty and " +
    "use the query: `/kv/?key=..`.",
  example: "greeting",
};

/** Selects the database of a request on keys. */
export const DATABASE_IN_QUERY: ParameterDoc = {
  name: "db",
  in: "query",
  description: "The database, as in Redis's `SELECT`.",
  example: 0,
  schema: { type: "integer", minimum: 0, maximum: LAST_DATABASE, default: 0 },
};

/** Converts a route description to the form that Elysia and OpenAPI expect. */
export function describeRoute(doc: RouteDoc): DocumentDecoration {
  const responses: Record<string, unknown> = errorAnswers(doc.errors ?? []);
  for (const [status, answer] of Object.entries(doc.answers)) {
    const { content, ...bodiless } = toResponse(answer);
    responses[status] = status === "304" ? bodiless : { ...bodiless, content };
  }
  const detail = {
    tags: [doc.tag],
    summary: doc.summary,
    description: doc.description,
    parameters: (doc.parameters ?? []).map((parameter) => ({
      schema: { type: "string" },
      ...parameter,
    })),
    requestBody: doc.body && {
      required: doc.body.required ?? true,
      content: { "application/json": { schema: doc.body.schema, example: doc.body.example } },
    },
    responses,
  };
  return detail as DocumentDecoration;
}

function toResponse(answer: AnswerDoc): Schema {
  const content = {
    [answer.contentType ?? "application/json"]: {
      schema: answer.schema ?? ANY_OBJECT,
      ...(answer.example === undefined ? {} : { example: answer.example }),
    },
  };
  const headers = Object.fromEntries(
    Object.entries(answer.headers ?? {}).map(([name, description]) => [
      name,
      { description, schema: { type: "string" } },
    ]),
  );
  return { description: answer.description, headers, content };
}

/**
 * Infers a schema from an example. Each field gets the type of its example, except that `value` is
 * any JSON. `more` adds what an example can't show: nullability, enums, descriptions and optional
 * fields.
 */
export function schemaOf(
  example: object,
  required: readonly string[] = [],
  more: Readonly<Record<string, Schema>> = {},
): Schema {
  const properties: Record<string, Schema> = { ...more };
  for (const [name, value] of Object.entries(example)) {
    properties[name] = { ...(name === "value" ? ANY_VALUE : typeOf(value)), ...more[name] };
  }
  return { type: "object", ...(required.length === 0 ? {} : { required }), properties };
}

function typeOf(value: unknown): Schema {
  if (Array.isArray(value)) return { type: "array", items: typeOf(value[0] ?? "") };
  if (typeof value === "object" && value !== null) return ANY_OBJECT;
  return { type: Number.isInteger(value) ? "integer" : typeof value };
}

/** Describes a response whose schema is inferred from its example. */
export function answerLike(
  description: string,
  example: object,
  required?: readonly string[],
): AnswerDoc {
  return { description, schema: schemaOf(example, required), example };
}
