/**
 * The callee's checks of a well-formed call. The caller's MAX_VALUE_BYTES may be higher, and
 * without PEER_SECRET the caller may be anyone, so a call must pass what an HTTP request would.
 */

import { isJson } from "#base/encoding/json-syntax.ts";
import { findUnkeepable } from "#base/encoding/json-text.ts";
import { type KvError, refusal } from "#base/errors.ts";
import { checkLoad } from "../../contracts/requests/check-load.ts";
import { parseRequestId, type RequestId } from "../../contracts/requests/idempotency-key.ts";
import { checkValueSize, type Transaction } from "../../contracts/requests/transaction.ts";
import { isCollection } from "../../entries/formats/value.ts";

/** The length of the longest idempotency key when it is quoted and every character is escaped. */
const ALIAS_LENGTH_MAX = 2 + 2 * 64;

/** Returns the transaction with this node's limits. Throws `too_large` or `invalid_request`. */
export function checkTransaction(transaction: Transaction, maxValueBytes: number): Transaction {
  const { conditions, operations, once, partition } = transaction;
  if (conditions.length + operations.length === 0 && partition === undefined)
    throw invalid("it is empty");
  if (once !== undefined) checkRequestId(once);
  let appends = false;
  for (const operation of operations) {
    if (operation.do === "load") checkLoad(operation, maxValueBytes);
    if (!("value" in operation)) continue;
    if (isCollection(operation.type)) throw invalid("a value has the type of a collection");
    if (operation.type === undefined && !isStorable(operation.value.toString())) {
      throw invalid("a value is not JSON that can be stored");
    }
    checkValueSize(operation, maxValueBytes);
    appends ||= operation.do === "append";
  }
  if (!appends) return transaction;
  const limited = operations.map((operation) =>
    operation.do === "append" ? { ...operation, bytesMax: maxValueBytes } : operation,
  );
  return { ...transaction, operations: limited };
}

/** Throws `invalid_request` for an idempotency key that no client could have sent. */
export function checkRequestId<T extends RequestId>(request: T): T {
  const { idempotencyKey, alias = "" } = request;
  if (parseRequestId(idempotencyKey) === undefined || alias.length > ALIAS_LENGTH_MAX) {
    throw invalid("its idempotency key is malformed");
  }
  return request;
}

function isStorable(text: string): boolean {
  return isJson(text) && findUnkeepable(text) === undefined;
}

function invalid(why: string): KvError {
  return refusal(
    "invalid_request",
    `The forwarded request is invalid, because ${why}; clients should use the HTTP API.`,
  );
}
