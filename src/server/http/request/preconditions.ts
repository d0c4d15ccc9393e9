/** Entity tags, the headers that compare them (RFC 9110, 13.1), and idempotency keys. */

import { sha256Prefix } from "#base/encoding/hash.ts";
import { toFingerprintForm } from "#core/contracts/requests/fingerprint-form.ts";
import { parseRequestId, type RequestId } from "#core/contracts/requests/idempotency-key.ts";
import type { Condition, Transaction } from "#core/contracts/requests/transaction.ts";
import { errorAnswer, READS } from "../response/answers.ts";
import { invalidField, invalidRequest } from "./body.ts";
import { type Fetch, isKeyUrl } from "./path.ts";

/** An entity tag without its quotes. */
interface EntityTag {
  readonly text: string;
  readonly weak: boolean;
}

/** One member of a list, with the empty members and spaces before it. A tag may contain commas. */
const LISTED_TAG = /[ \t,]*(W\/)?"([^"\s]*)"[ \t]*(?:,[ \t,]*|$)/gy;

/** Parses the value of the header `name`; throws `invalid_request` if it is malformed. */
function parseTags(name: string, header: string): "*" | EntityTag[] {
  if (header === "*") return "*";
  const matches = [...header.matchAll(LISTED_TAG)];
  if (matches.length === 0 || matches.map(([whole]) => whole).join("") !== header) {
    throw invalidField(
      name,
      `${name} must be * or a list of versions in quotes, such as "1.42", "1.43".`,
    );
  }
  return matches.map(([, weak, text = ""]) => ({ text, weak: weak !== undefined }));
}

/** Whether an If-Match header accepts this version. A weak tag never does. */
export function acceptsVersion(header: string, version: string): boolean {
  const tags = parseTags("If-Match", header);
  return tags === "*" || tags.some(({ text, weak }) => !weak && text === version);
}

/** Whether a read's If-None-Match header lists this tag. Malformed members match nothing. */
export function namesTag(header: string, tag: string): boolean {
  return header.split(",").some((each) => {
    const candidate = each.trim();
    return candidate === "*" || candidate === tag || candidate === `W/${tag}`;
  });
}

/**
 * Rejects writes with If-Match or If-None-Match on routes that would ignore the header and apply
 * the write anyway. Only `/kv/{key}` evaluates these headers.
 */
export function refuseConditionalWrites(handle: Fetch): Fetch {
  return (request) => {
    const { method, url } = request;
    if (READS.has(method) || isKeyUrl(url)) return handle(request);
    const name = CONDITIONS.find((header) => request.headers.has(header));
    if (name === undefined || PROXIED_KEY.test(url)) return handle(request);
    return errorAnswer(
      invalidRequest(
        `Only /kv/{key} supports ${name}; send this ${method} without it, or use conditions ` +
          "in POST /batch.",
      ),
    );
  };
}

/** Matches a proxied single-key URL. The proxy passes both conditional headers on to the target. */
const PROXIED_KEY = /^https?:\/\/[^/]+\/via\/[^/?]+\/kv\//;
const CONDITIONS = ["If-Match", "If-None-Match"];

const IF_MATCH = "if-match";
const IF_NONE_MATCH = "if-none-match";
export const IDEMPOTENCY_KEY = "idempotency-key";

/** A version as clients write it. */
export const VERSION_FORM = /^\d+\.\d+$/;

export function hasPreconditions({ headers }: Request): boolean {
  return headers.has(IF_MATCH) || headers.has(IF_NONE_MATCH) || headers.has(IDEMPOTENCY_KEY);
}

/**
 * Returns the preconditions that the headers set on this key. The order of their fields is part of
 * the fingerprint of a request.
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
  // A single version must use the `version` field, because stored request fingerprints depend on
  // it.
  const isSingle = version !== undefined && versionIn.length === 1;
  return isSingle ? { key, exists: true, version } : { key, versionIn };
}

/** Weak comparison. */
function ifNoneMatch(key: string, tags: "*" | readonly EntityTag[]): Condition {
  return tags === "*" ? { key, exists: false } : { key, versionNotIn: versionsOf(tags) };
}

/** Returns the tags that are versions. Other tags are valid, but never match. */
function versionsOf(tags: readonly EntityTag[]): string[] {
  return tags.map(({ text }) => text).filter((text) => VERSION_FORM.test(text));
}

/** The transaction, applied only once if the request has an idempotency key. */
export function onceOf(
  request: Request,
  transaction: Omit<Transaction, "once">,
  tag = "",
): Transaction {
  const given = request.headers.get(IDEMPOTENCY_KEY);
  if (given === null) return transaction;
  const operations = transaction.operations.map(toFingerprintForm);
  const fingerprint =
    tag + sha256Prefix(JSON.stringify({ ...transaction, operations })).toString(36);
  return { ...transaction, once: { ...requestIdOf(given), fingerprint } };
}

/** Parses an idempotency key; throws `invalid_request` if it is malformed. */
export function requestIdOf(text: string): RequestId {
  const id = parseRequestId(text);
  if (id === undefined) {
    throw invalidField(
      "Idempotency-Key",
      "An idempotency key must have 1 to 64 visible ASCII characters and no spaces, such as " +
        "a UUID.",
    );
  }
  return id;
}
