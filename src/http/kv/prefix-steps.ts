/** `POST /steps/delete` and `POST /steps/usage`: the steps that one node asks of another. */
import { Elysia } from "elysia";
import type { DeleteCursor, DeleteStep, UsageStep } from "../../api/prefixes.ts";
import { DELETE_BATCH_DOC, USAGE_PAGE_DOC } from "../openapi/prefix-docs.ts";
import type { HttpParts } from "../parts.ts";
import { invalidRequest, onlyFields, parseFields, readBody } from "../request/body.ts";
import { strictQuery } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";
import { DELIMITERS_MAX } from "./range-query.ts";

/** Enough for 65,536 partitions. */
const BODY_BYTES_MAX = 1024 ** 2;

/** A test for each field of a body. */
type Shape<T> = Readonly<Record<keyof T, (value: unknown) => boolean>>;

const isText = (value: unknown) => typeof value === "string" && value.isWellFormed();
const isCount = (value: unknown) => Number.isSafeInteger(value) && (value as number) >= 0;
const isAfter = (value: unknown) => value === null || isText(value);

const CURSOR: Shape<DeleteCursor> = {
  after: isAfter,
  epoch: Number.isFinite,
  sequence: isCount,
  newKeysLeft: isCount,
};

const DELETE_STEP: Shape<DeleteStep> = {
  partition: isCount,
  prefix: isText,
  cursor: (value) => value === null || invalidFieldOf(value, CURSOR) === undefined,
};

const USAGE_STEP: Shape<UsageStep> = {
  prefix: isText,
  after: isAfter,
  partitions: (value) =>
    Array.isArray(value) && value.every(isCount) && new Set(value).size === value.length,
  delimiters: (value = []) =>
    Array.isArray(value) &&
    value.length <= DELIMITERS_MAX &&
    value.every((delimiter) => isText(delimiter) && delimiter !== ""),
};

export function prefixSteps({ service, forwarded, bodies }: HttpParts) {
  async function read<T>(request: Request, shape: Shape<T>): Promise<T> {
    strictQuery(request.url, []);
    const body = await readBody(request, { maxValueBytes: BODY_BYTES_MAX, bodies });
    onlyFields(parseFields(body), Object.keys(shape));
    const step: T = JSON.parse(body);
    const field = invalidFieldOf(step, shape);
    if (field === undefined) return step;
    throw invalidRequest(`The field "${field}" is missing or invalid; see /swagger.`, { field });
  }

  const here = forwarded?.service ?? service;
  const routes = new Elysia({ name: "prefix-steps" }).post(
    "/steps/delete",
    async ({ request }) => jsonOf(await here.deleteBatch(await read(request, DELETE_STEP))),
    { parse: "none", detail: DELETE_BATCH_DOC },
  );
  const { partitioned } = service;
  if (partitioned === undefined) return routes;
  return routes.post(
    "/steps/usage",
    async ({ request }) => jsonOf(partitioned.usagePage(await read(request, USAGE_STEP))),
    { parse: "none", detail: USAGE_PAGE_DOC },
  );
}

function invalidFieldOf(value: unknown, shape: Shape<Record<string, unknown>>): string | undefined {
  const fields: Record<string, unknown> = Object(value);
  return Object.entries(shape).find(([name, isValid]) => !isValid(fields[name]))?.[0];
}
