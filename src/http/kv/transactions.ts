/** `PATCH /kv/{key}`, `POST /batch` and `POST /settle`, and writes to one key. */

import { checkKey } from "../../api/keys.ts";
import type { Operation } from "../../api/operations.ts";
import { BATCH_BYTES_MAX, type TransactionAnswer } from "../../api/transaction.ts";
import { invariant } from "../../base/invariant.ts";
import type { Version } from "../../entries/version.ts";
import { type HttpParts, keysFor } from "../parts.ts";
import { readBatch, wholeNumber } from "../request/batch-body.ts";
import { invalidRequest, onlyFields, parseFields, readBody } from "../request/body.ts";
import { keyOfPath } from "../request/path.ts";
import { conditionsOf, onceOf, requestIdOf } from "../request/preconditions.ts";
import { databaseIn, strictQuery } from "../request/query.ts";
import { ttlOf, ttlOfJson } from "../request/ttl.ts";
import { quote, writtenText } from "../response/answers.ts";
import { streamMembers } from "../response/stream.ts";
import {
  confirmedFields,
  resultText,
  ttlField,
  valueField,
  versionText,
} from "../response/transaction-text.ts";
import { rawRoute, route } from "../route.ts";
import { BATCH_DOC, PATCH_DOC, SETTLE_DOC } from "./transaction-docs.ts";

/** A batch's response with more than this in values is streamed, as encoding it takes long. */
const STREAMED_UNITS = 8 * 1024 * 1024;

/** Runs one operation with the preconditions and idempotency key in the request's headers. */
export function executeOne(
  request: Request,
  parts: HttpParts,
  operation: Operation,
  database = 0,
): Promise<TransactionAnswer> {
  const conditions = conditionsOf(request, operation.key);
  const transaction = onceOf(request, { conditions, operations: [operation] });
  const { writes } = keysFor(request, parts, database);
  const asked = operation.do === "renew" ? { ...transaction, valuesOnly: true } : transaction;
  return writes.execute(asked, parts.slow.timingOf(request));
}

/** Writes one value, honoring any preconditions and idempotency key in the request's headers. */
export async function writeItem(
  request: Request,
  parts: HttpParts,
  { key, value }: { readonly key: string; readonly value: string },
): Promise<{ readonly version: Version; readonly acks: number }> {
  const { version, acks } = await executeOne(request, parts, { do: "put", key, value });
  invariant(version !== null, "a put returns a version");
  return { version, acks };
}

/** The routes for atomic updates and for `POST /settle`. */
export function transactions(parts: HttpParts) {
  const ownNode = quote(parts.service.nodeId);
  const nodeOf = ({ node }: TransactionAnswer) => (node === undefined ? ownNode : quote(node));

  async function patch(request: Request): Promise<Response> {
    const { url } = request;
    if (url.includes("?")) strictQuery(url, ["key", "db"]);
    const key = keyOfPath(url, "/kv/");
    const fields = parseFields(await readBody(request, parts));
    const answer = await executeOne(request, parts, patchOf(key, fields), databaseIn(url));
    const [result] = answer.results;
    if (result === undefined) throw new Error("one operation has one result");
    return writtenText(
      `{"key":${quote(key)},${valueField(result)},"version":${versionText(result.version)}` +
        `${ttlField(result)},${confirmedFields(answer, nodeOf(answer))}}`,
    );
  }

  async function batch(request: Request): Promise<Response> {
    const limits = { ...parts, maxValueBytes: BATCH_BYTES_MAX };
    const asked = readBatch(await readBody(request, limits), parts.maxValueBytes);
    const { writes } = keysFor(request, parts, databaseIn(request.url));
    const transaction = { ...onceOf(request, asked), valuesOnly: true };
    const answer = await writes.execute(transaction, parts.slow.timingOf(request));
    const { version, results } = answer;
    const head = `{"version":${versionText(version)},"results":[`;
    const tail = `],${confirmedFields(answer, nodeOf(answer))}}`;
    const units = results.reduce((sum, { value = "" }) => sum + value.length, 0);
    if (units > STREAMED_UNITS) return streamMembers(results, { head, member: resultText, tail });
    return writtenText(head + results.map(resultText).join(",") + tail);
  }

  async function settle(request: Request): Promise<Response> {
    const fields = parseFields(await readBody(request, parts));
    onlyFields(fields, ["idempotencyKey", "key", "age"]);
    const age = fields.get("age");
    const inDoubt = {
      ...requestIdOf(request, textOf(fields, "idempotencyKey")),
      key: checkKey(textOf(fields, "key")),
      ...(age === undefined ? {} : { ageMs: ttlOf(textOf(fields, "age"), "age") }),
    };
    const { service } = keysFor(request, parts, databaseIn(request.url));
    const settled = await service.settle(inDoubt, parts.slow.timingOf(request));
    const version =
      settled.outcome === "applied" ? `,"version":${versionText(settled.version)}` : "";
    return writtenText(`{"outcome":"${settled.outcome}"${version}}`);
  }

  return [
    rawRoute("PATCH /kv/*", PATCH_DOC, patch),
    rawRoute("PATCH /kv/", undefined, patch),
    route("POST /batch", BATCH_DOC, batch),
    route("POST /settle", SETTLE_DOC, settle),
  ];
}

function patchOf(key: string, fields: ReadonlyMap<string, string>): Operation {
  onlyFields(fields, ["add", "ttl"]);
  const by = fields.get("add");
  const ttl = fields.get("ttl");
  const expiry = ttl === undefined ? {} : { ttlMs: ttlOfJson(ttl) };
  if (by !== undefined) return { do: "add", key, by: wholeNumber(by, "add"), ...expiry };
  if (expiry.ttlMs === undefined) {
    throw invalidRequest('The body is empty; send {"add": 1}, {"ttl": "30s"} or both.');
  }
  return { do: "renew", key, ttlMs: expiry.ttlMs };
}

function textOf(fields: ReadonlyMap<string, string>, name: string): string {
  const text = fields.get(name);
  const value: unknown = text === undefined ? undefined : JSON.parse(text);
  if (typeof value === "string") return value;
  throw invalidRequest(`The field "${name}" is required and must be a string.`, { field: name });
}
