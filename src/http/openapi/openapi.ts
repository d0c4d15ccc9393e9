/** Short ways to describe a route for OpenAPI; the descriptions stand beside the routes. */
import type { DocumentDecoration } from "elysia";
import type { ErrorCode } from "../../base/errors.ts";
import { errorAnswers } from "./error-docs.ts";

type Schema = Record<string, unknown>;

/** A parameter in the path or in the query, always a text on the wire. */
export interface ParameterDoc {
  readonly name: string;
  readonly in: "path" | "query" | "header";
  readonly description: string;
  readonly example: unknown;
  readonly required?: boolean;
  readonly schema?: Schema;
}

/** What a call answers with one status. */
export interface AnswerDoc {
  readonly description: string;
  readonly example?: unknown;
  readonly schema?: Schema;
  /** Default: JSON. */
  readonly contentType?: string;
  /** Names of headers, each with its meaning. */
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
  /** By status, the errors left out. */
  readonly answers: Readonly<Record<number, AnswerDoc>>;
  /** Canonical errors; each falls under the status of its code. */
  readonly errors?: readonly ErrorCode[];
}

/** Any JSON value. */
export const ANY_VALUE: Schema = { description: "Any JSON value." };

/** Any JSON object. Generators take a bare `type: "object"` for one that has no fields. */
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
    "1 to 1,024 bytes of UTF-8. Slashes may stand as they are, a backslash is %5C; send `.` or " +
    "`..` between slashes with %2F (`a%2F..%2Fb`), since clients resolve them otherwise. A key " +
    "of exactly `.` or `..` goes into the query behind an empty path key: `/kv/?key=..`.",
  example: "greeting",
};

/** Turns a description into what Elysia and OpenAPI want. */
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
 * A schema read off an example: every field has the type of what stands there, and a `value` is any
 * JSON. `more` says what an example can't: null, a list of words, a meaning, fields that are not
 * always there.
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

/** An answer whose schema is read off its example. */
export function answerLike(
  description: string,
  example: object,
  required?: readonly string[],
): AnswerDoc {
  return { description, schema: schemaOf(example, required), example };
}
