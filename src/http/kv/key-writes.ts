/** `PUT` and `DELETE /kv/{key}`, each a transaction with one operation. This is the hot path. */

import type { Operation } from "../../api/operations.ts";
import type { TransactionAnswer } from "../../api/transaction.ts";
import type { HttpParts } from "../parts.ts";
import { readBody, valueOfBody } from "../request/body.ts";
import { keyOfPath } from "../request/path.ts";
import { hasPreconditions } from "../request/preconditions.ts";
import { databaseIn, strictQuery } from "../request/query.ts";
import { ttlOfJson } from "../request/ttl.ts";
import { quote, writtenText } from "../response/answers.ts";
import { confirmedFields, versionText } from "../response/transaction-text.ts";
import { isRaw, rawPutOf } from "./raw.ts";
import { executeOne } from "./transactions.ts";

const PREFIX = "/kv/";
const PARAMETERS = ["key", "db"];

/** Creates the handlers for `PUT` and `DELETE`. */
export function createKeyWrites(parts: HttpParts) {
  const { service, maxValueBytes } = parts;
  const ownNode = quote(service.nodeId);
  const confirmed = (answer: TransactionAnswer) =>
    confirmedFields(answer, answer.node === undefined ? ownNode : quote(answer.node));

  async function put(request: Request): Promise<Response> {
    const { url } = request;
    const operation =
      url.includes("?") && isRaw(url)
        ? await rawPutOf(request, parts)
        : putOf(keyOf(url), await readBody(request, parts));
    const answer = await executeOne(request, parts, operation, databaseIn(url));
    const version = versionText(answer.version);
    return writtenText(`{"key":${quote(operation.key)},"version":${version},${confirmed(answer)}}`);
  }

  function putOf(key: string, body: string): Operation {
    let ttl: string | undefined;
    const value = valueOfBody(body, maxValueBytes, (found) => {
      ttl = found;
    });
    if (ttl === undefined) return { do: "put", key, value };
    return { do: "put", key, value, ttlMs: ttlOfJson(ttl) };
  }

  async function remove(request: Request): Promise<Response> {
    const key = keyOf(request.url);
    const answer = await executeOne(request, parts, { do: "delete", key }, databaseIn(request.url));
    const { existed, tombstone } = answer.results[0] ?? {};
    // With a precondition or an idempotency key, a null version means that nothing was written.
    const earlier = tombstone === undefined || hasPreconditions(request) ? null : tombstone;
    const version = versionText(answer.version ?? earlier);
    return writtenText(
      `{"key":${quote(key)},"version":${version},"existed":${existed},${confirmed(answer)}}`,
    );
  }

  return { put, remove };
}

function keyOf(url: string): string {
  if (url.includes("?")) strictQuery(url, PARAMETERS);
  return keyOfPath(url, PREFIX);
}
