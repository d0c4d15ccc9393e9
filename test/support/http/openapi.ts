/** A node's OpenAPI document: its operations, their examples, and checks against its schemas. */
import { Ajv, type ValidateFunction } from "ajv";
import { type Answer, answerOf, call } from "./call.ts";

/** A body or an answer of one media type. */
export interface Media {
  readonly schema: object;
  readonly example?: unknown;
  readonly examples?: Readonly<Record<string, { readonly value: unknown }>>;
}

interface Parameter extends Media {
  readonly name: string;
  readonly in: string;
  readonly required?: boolean;
}

export interface Operation {
  readonly method: string;
  readonly path: string;
  readonly operationId: string;
  readonly tags: readonly string[];
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: { readonly content: Readonly<Record<string, Media>> };
  readonly responses: Readonly<Record<string, { readonly content?: Record<string, Media> }>>;
}

export class ApiDocument {
  readonly json: Record<string, unknown>;
  readonly operations: readonly Operation[];
  readonly #ajv = new Ajv({
    strict: false,
    allErrors: true,
    meta: false,
    validateSchema: false,
    validateFormats: false,
  });
  readonly #compiled = new Map<string, ValidateFunction>();

  static async of(url: string): Promise<ApiDocument> {
    return new ApiDocument((await call("GET", `${url}/swagger/json`)).body);
  }

  private constructor(json: Record<string, unknown>) {
    this.json = json;
    const paths = json.paths as Record<string, Record<string, Operation>>;
    this.operations = Object.entries(paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, rest]) => {
        return { ...rest, method: method.toUpperCase(), path };
      }),
    );
  }

  /** How the value differs from the schema; empty if it conforms. */
  violations(schema: object, value: unknown): string[] {
    const text = JSON.stringify(schema);
    const validate =
      this.#compiled.get(text) ??
      this.#ajv.compile({ ...schema, components: this.json.components });
    this.#compiled.set(text, validate);
    validate(value);
    return (validate.errors ?? []).map(({ instancePath, message, params }) => {
      return `${instancePath} ${message} ${JSON.stringify(params)}`;
    });
  }

  /**
   * How a real answer differs from what the operation describes. With `exact`, fields that a
   * successful answer's schema does not name count too: a generated client can't see them.
   */
  violationsOf(operation: Operation, answer: Answer, exact: boolean): string[] {
    const described = operation.responses[answer.status] ?? operation.responses.default;
    if (described === undefined) return [`status ${answer.status} is not described`];
    if (answer.status === 304) return described.content ? ["304 has no content"] : [];
    const [type = ""] = answer.headers.get("content-type")?.split(";") ?? [];
    const [, media] =
      Object.entries(described.content ?? {}).find(([name]) => name.startsWith(type)) ?? [];
    if (media === undefined) return [`${type} is not described for ${answer.status}`];
    if (type !== "application/json") return [];
    const schema = exact && answer.status === 200 ? closed(media.schema) : media.schema;
    return this.violations(schema, answer.body);
  }
}

function closed(schema: object): object {
  return JSON.parse(JSON.stringify(schema), (_, part) =>
    part?.type === "object" && part.properties ? { additionalProperties: false, ...part } : part,
  );
}

/** Every example that is given for it. */
export function examplesOf({ example, examples = {} }: Media): unknown[] {
  const named = Object.values(examples).map(({ value }) => value);
  return example === undefined ? named : [example, ...named];
}

/** The examples of the required parameters at that place, by name. */
export function requiredExamples({ parameters = [] }: Operation, place: "path" | "query") {
  const wanted = parameters.filter((each) => each.in === place && each.required);
  return Object.fromEntries(wanted.map(({ name, example }) => [name, example]));
}

/** The example of the JSON body, if the operation takes one. */
export function exampleBody({ requestBody }: Operation): unknown {
  return requestBody?.content["application/json"]?.examples?.example?.value;
}

/** Sends the operation's own example. */
export async function sendExample(url: string, operation: Operation): Promise<Answer> {
  const inPath = requiredExamples(operation, "path");
  const path = operation.path.replace(/\{(\w+)\}/g, (_, name) => String(inPath[name]));
  const query = new URLSearchParams(requiredExamples(operation, "query") as Record<string, string>);
  const body = JSON.stringify(exampleBody(operation)) ?? null;
  const response = await fetch(`${url}${path}?${query}`, { method: operation.method, body });
  if (response.headers.get("content-type")?.startsWith("application/json")) {
    return await answerOf(response);
  }
  // Some streams never end.
  await response.body?.cancel();
  return { status: response.status, headers: response.headers, text: "", body: undefined };
}
