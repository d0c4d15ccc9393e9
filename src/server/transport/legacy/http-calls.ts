/** Forwards requests on keys to a node that speaks protocol 3, and so takes them only over HTTP. */

import { formatDuration } from "#base/duration.ts";
import { refusal } from "#base/errors.ts";
import { memberTexts } from "#base/json-text.ts";
import type { KeyForward, Sent } from "#core/contracts/forward-port.ts";
import { ALIAS_HEADER } from "#core/contracts/idempotency-key.ts";
import { fromOldAnswer, needsTransact, toOldTransaction } from "#core/contracts/legacy/transact.ts";
import type { Operation } from "#core/contracts/operations.ts";
import type { FoundEntry } from "#core/contracts/service.ts";
import type { Settled, Transaction, TransactionAnswer } from "#core/contracts/transaction.ts";
import { databaseOf } from "#core/entries/databases.ts";
import { isText, toJson } from "#core/entries/value.ts";
import { type HttpSender, tooOld } from "../http-sender.ts";
import { readEntry, readVersion } from "../read-entry.ts";
import { batchBody, readBatchAnswer } from "./batch-call.ts";

export function createHttpCalls(http: HttpSender): KeyForward {
  return {
    async execute(to, transaction) {
      const { conditions, operations } = transaction;
      if ([...conditions, ...operations].some(({ key }) => databaseOf(key) > 0)) return tooOld(to);
      if (operations.some((operation) => operation.do === "load")) return tooOld(to);
      return sendPlain(http, to, transaction) ?? sendTransaction(http, to, transaction);
    },
    async settle(to, { ageMs, alias, ...request }) {
      if (databaseOf(request.key) > 0) return tooOld(to);
      const age = ageMs === undefined ? {} : { age: formatDuration(ageMs) };
      const body = JSON.stringify({ ...request, ...age });
      const headers = aliasHeader(alias);
      return http.sendIfSupported(
        to,
        { method: "POST", path: "/settle", body, headers },
        readSettled,
      );
    },
    async read(to, key, level) {
      if (databaseOf(key) > 0) return tooOld(to);
      const request = { method: "GET", path: `${pathOf(key)}&level=${level}` };
      return withAbsent(key, await http.send(to, request, (body) => readEntry(memberTexts(body))));
    },
  };
}

/**
 * Sends a plain put or delete as `PUT` or `DELETE`, the only writes that release 0.1 knows.
 * Returns undefined for any other transaction.
 */
function sendPlain(
  http: HttpSender,
  to: string,
  transaction: Transaction,
): Promise<Sent<TransactionAnswer>> | undefined {
  const operation = onlyOperationOf(transaction);
  if (operation?.do === "delete") {
    return http.send(to, { method: "DELETE", path: pathOf(operation.key) }, readDeleteAnswer);
  }
  const isPut = operation?.do === "put" && operation.ttlMs === undefined && !operation.keepsTtl;
  if (isPut && isText(operation)) {
    const body = `{"value":${toJson(operation).value}}`;
    return http.send(to, { method: "PUT", path: pathOf(operation.key), body }, readPutAnswer);
  }
  return undefined;
}

function onlyOperationOf(transaction: Transaction): Operation | undefined {
  const { conditions, operations, once } = transaction;
  const isPlain = conditions.length === 0 && once === undefined;
  return isPlain && operations.length === 1 ? operations[0] : undefined;
}

function sendTransaction(
  http: HttpSender,
  to: string,
  transaction: Transaction,
): Promise<Sent<TransactionAnswer>> {
  const { once } = transaction;
  if (needsTransact(transaction)) {
    const old = toOldTransaction(transaction);
    if (old === undefined) {
      const message = `The leader ${to} is too old for this command; upgrade it.`;
      const error = refusal("upgrade_first", message, { nodes: [to] });
      return Promise.resolve({ kind: "error", error });
    }
    const request = { method: "POST", path: "/transact", body: JSON.stringify(old) };
    return http.sendIfSupported(to, request, (body) => fromOldAnswer(JSON.parse(body)));
  }
  const headers = once
    ? [`idempotency-key: ${once.idempotencyKey}`, ...aliasHeader(once.alias)]
    : [];
  const request = { method: "POST", path: "/batch", body: batchBody(transaction), headers };
  return http.sendIfSupported(to, request, readBatchAnswer);
}

function aliasHeader(alias: string | undefined): string[] {
  return alias === undefined ? [] : [`${ALIAS_HEADER}: ${alias}`];
}

/** The key goes in the query string, where `.` and `..` are not normalized away. */
function pathOf(key: string): string {
  return `/kv/?key=${encodeURIComponent(key)}`;
}

function readPutAnswer(body: string): TransactionAnswer {
  const { key, version: text, acks, required, node } = JSON.parse(body);
  const version = readVersion(text);
  return { version, results: [{ key, value: undefined, version }], acks, required, node };
}

/** If the key was absent, the response has the version of its earlier tombstone, or null. */
function readDeleteAnswer(body: string): TransactionAnswer {
  const { key, version: text, existed, acks, required, node } = JSON.parse(body);
  const version = readVersion(text as string | null);
  const tombstone = existed || version === null ? {} : { tombstone: version };
  const result = { key, value: undefined, version: null, existed, ...tombstone };
  return { version: existed ? version : null, results: [result], acks, required, node };
}

function readSettled(body: string): Settled {
  const { outcome, version } = JSON.parse(body);
  return outcome === "applied" ? { outcome, version: readVersion(version) } : { outcome };
}

/** A missing key is a valid result, with the tombstone's version if there is one. */
function withAbsent(key: string, sent: Sent<FoundEntry>): Sent<FoundEntry | undefined> {
  if (sent.kind !== "error" || sent.error.code !== "not_found") {
    return sent;
  }
  const { version } = sent.error.details;
  const answer =
    typeof version === "string" ? { key, value: undefined, ...readVersion(version) } : undefined;
  return { kind: "answer", answer };
}
