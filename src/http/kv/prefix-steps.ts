/** `POST /steps/delete` and `POST /steps/usage`: the steps that one node asks of another. */
import type { DeleteCursor, DeleteStep, UsageStep } from "../../api/prefixes.ts";
import type { HttpParts } from "../parts.ts";
import { invalidRequest, onlyFields, parseFields, readBody } from "../request/body.ts";
import { DELIMITERS_MAX } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";
import { route } from "../route.ts";
import { DELETE_BATCH_DOC, USAGE_PAGE_DOC } from "./prefix-docs.ts";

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
    const body = await readBody(request, { maxValueBytes: BODY_BYTES_MAX, bodies });
    onlyFields(parseFields(body), Object.keys(shape));
    const step: T = JSON.parse(body);
    const field = invalidFieldOf(step, shape);
    if (field === undefined) return step;
    throw invalidRequest(`The field "${field}" is missing or invalid; see /swagger.`, { field });
  }

  const here = forwarded?.service ?? service;
  const remove = route("POST /steps/delete", DELETE_BATCH_DOC, async (request) =>
    jsonOf(await here.deleteBatch(await read(request, DELETE_STEP))),
  );
  const { partitioned } = service;
  if (partitioned === undefined) return [remove];
  const count = route("POST /steps/usage", USAGE_PAGE_DOC, async (request) =>
    jsonOf(partitioned.usagePage(await read(request, USAGE_STEP))),
  );
  return [remove, count];
}

function invalidFieldOf(value: unknown, shape: Shape<Record<string, unknown>>): string | undefined {
  const fields: Record<string, unknown> = Object(value);
  return Object.entries(shape).find(([name, isValid]) => !isValid(fields[name]))?.[0];
}
