/** Parses a write's precondition and idempotency headers. */
import { FORWARDED_HEADER } from "../../api/forward-port.ts";
import { ALIAS_HEADER, parseRequestId, type RequestId } from "../../api/idempotency-key.ts";
import { toOldOperation } from "../../api/legacy/transact.ts";
import type { Condition, Transaction } from "../../api/transaction.ts";
import { sha256Prefix } from "../../base/hash.ts";
import { invalidRequest } from "./body.ts";
import { type EntityTag, parseTags } from "./entity-tags.ts";

const IF_MATCH = "if-match";
const IF_NONE_MATCH = "if-none-match";
const IDEMPOTENCY_KEY = "idempotency-key";

/** A version as clients write it. */
export const VERSION_FORM = /^\d+\.\d+$/;

/** Whether a write has a precondition or an idempotency key. */
export function hasPreconditions({ headers }: Request): boolean {
  return headers.has(IF_MATCH) || headers.has(IF_NONE_MATCH) || headers.has(IDEMPOTENCY_KEY);
}

/**
 * Returns the preconditions that the headers set on this key. Their fields are in the same order as
 * in `readBatch`: a request must have the same fingerprint whether or not it was forwarded as a
 * batch.
 */
export function conditionsOf({ headers }: Request, key: string): Condition[] {
  const match = headers.get(IF_MATCH);
  const noneMatch = headers.get(IF_NONE_MATCH);
  if (match === null && noneMatch === null) return [];
  return [
    ...(match === null ? [] : [ifMatch(key, parseTags("If-Match", match))]),
    ...(noneMatch === null ? [] : [ifNoneMatch(key, parseTags("If-None-Match", noneMatch))]),
  ];
}

/** Strong comparison: a weak tag matches nothing. */
function ifMatch(key: string, tags: "*" | readonly EntityTag[]): Condition {
  if (tags === "*") return { key, exists: true };
  const versionIn = versionsOf(tags.filter(({ weak }) => !weak));
  const [version] = versionIn;
  // Leaders of earlier releases understand a single version only.
  const isSingle = version !== undefined && versionIn.length === 1;
  return isSingle ? { key, exists: true, version } : { key, versionIn };
}

/** Weak comparison. */
function ifNoneMatch(key: string, tags: "*" | readonly EntityTag[]): Condition {
  return tags === "*" ? { key, exists: false } : { key, versionNotIn: versionsOf(tags) };
}

/** Other tags are valid, but match no value. */
function versionsOf(tags: readonly EntityTag[]): string[] {
  return tags.map(({ text }) => text).filter((text) => VERSION_FORM.test(text));
}

/** The transaction, applied only once if the request has an idempotency key. */
export function onceOf(request: Request, transaction: Omit<Transaction, "once">): Transaction {
  const given = request.headers.get(IDEMPOTENCY_KEY);
  if (given === null) return transaction;
  // A retry must have the same fingerprint across an upgrade.
  const operations = transaction.operations.map(toOldOperation);
  const fingerprint = sha256Prefix(JSON.stringify({ ...transaction, operations })).toString(36);
  return { ...transaction, once: { ...requestIdOf(request, given), fingerprint } };
}

/** The idempotency key `text` of this request; throws `invalid_request` if it is malformed. */
export function requestIdOf({ headers }: Request, text: string): RequestId {
  const id = parseRequestId(text);
  if (id === undefined) {
    throw invalidRequest(
      "An idempotency key must have 1 to 64 visible ASCII characters and no spaces, such as " +
        "a UUID.",
      { field: "Idempotency-Key" },
    );
  }
  const alias = headers.has(FORWARDED_HEADER) ? headers.get(ALIAS_HEADER) : null;
  return alias === null ? id : { ...id, alias };
}
