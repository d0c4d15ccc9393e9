/**
 * Transactions as 0.2 spells them: in `POST /transact`, with which its nodes forward
 * Redis commands, and in the fingerprints of idempotency keys. Values are JSON text with a flag for
 * base64, and INCR is an `add` that does not abort its transaction.
 */

import type { JsonValue } from "#base/value-bytes.ts";
import type { LoadedHistory } from "../../entries/collections/stream-history.ts";
import { fromJson, toJson } from "../../entries/value.ts";
import type { Operation, Result } from "../operations.ts";
import { TOUCHED_BYTES_MAX, type Transaction, type TransactionAnswer } from "../transaction.ts";

type WithJson<T> = T extends { readonly value: string } ? Omit<T, "type"> & JsonValue : T;

export type OldOperation = WithJson<Exclude<Operation, { readonly do: "increment" | "compare" }>>;

export interface OldTransaction extends Pick<Transaction, "conditions" | "holdersOf"> {
  readonly operations: readonly OldOperation[];
  readonly lenient: true;
}

type OldResult = Omit<Result, "type"> & { readonly raw?: true };

export interface OldAnswer extends Omit<TransactionAnswer, "results"> {
  readonly results: readonly OldResult[];
}

/** The order of the fields is part of a request's fingerprint. */
export function toOldOperation(operation: Operation): OldOperation {
  const { key } = operation;
  switch (operation.do) {
    case "put": {
      const { ttlMs, keepsTtl } = operation;
      return { do: "put", key, ...toJson(operation), ttlMs, keepsTtl: keepsTtl || undefined };
    }
    case "append":
      return { do: "append", key, ...toJson(operation), bytesMax: operation.bytesMax };
    case "get":
    case "watch":
      return { do: "get", key };
    case "increment":
      return { do: "add", key, by: Number(operation.by) };
    case "load": {
      const { history, ttlMs, ...load } = operation;
      return { ...load, lastId: history && toOldHistory(history), ttlMs } as OldOperation;
    }
    default:
      return operation as OldOperation;
  }
}

/** Below feature level 3, a `load` has the whole history of a stream in `lastId`. */
export function toOldHistory({ lastId, entriesAdded, maxDeletedId }: LoadedHistory): string {
  return entriesAdded === undefined ? lastId : `${lastId},${entriesAdded},${maxDeletedId}`;
}

export function fromOldHistory(text: string): LoadedHistory {
  const [lastId = "", added, maxDeletedId = ""] = text.split(",");
  return added === undefined ? { lastId } : { lastId, entriesAdded: Number(added), maxDeletedId };
}

/** Whether the transaction comes from the Redis port, so that `POST /batch` can't express it. */
export function needsTransact({ bytesMax, valuesOnly }: Transaction): boolean {
  return bytesMax !== undefined && !valuesOnly;
}

/** Returns undefined if 0.2 can't run the transaction. */
export function toOldTransaction(transaction: Transaction): OldTransaction | undefined {
  const { conditions, holdersOf } = transaction;
  const operations = transaction.operations.map(toOldOperation);
  const isKnown = operations.every((each) =>
    each.do === "add" ? Number.isSafeInteger(each.by) : each.do !== "call",
  );
  return isKnown ? { conditions, operations, holdersOf, lenient: true } : undefined;
}

export function fromOldTransaction(old: OldTransaction): Transaction {
  const operations = old.operations.map((operation): Operation => {
    if (operation.do === "add") {
      // The sender can't show a result beyond 2^53.
      return { do: "increment", key: operation.key, by: String(operation.by), safe: true };
    }
    return "value" in operation ? { ...operation, ...fromJson(operation) } : operation;
  });
  // The sender's WATCH reads versions, so the transaction does not count as unversioned.
  const { conditions, holdersOf } = old;
  return { conditions, operations, holdersOf, bytesMax: TOUCHED_BYTES_MAX };
}

export function toOldAnswer(answer: TransactionAnswer): OldAnswer {
  const results = answer.results.map(({ type, ...result }) =>
    result.value === undefined ? result : { ...result, ...toJson({ value: result.value, type }) },
  );
  return { ...answer, results };
}

export function fromOldAnswer(answer: OldAnswer): TransactionAnswer {
  const results = answer.results.map(({ raw, ...result }) =>
    result.value === undefined || !raw
      ? result
      : { ...result, ...fromJson({ value: result.value, raw }) },
  );
  return { ...answer, results };
}
