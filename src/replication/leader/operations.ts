/** Applies one operation of a transaction to a key's value. This file is pure. */
import type { Failure, Operation, TimeToLive } from "../../api/transaction.ts";
import { refusal } from "../../base/errors.ts";
import { wholeNumberOf } from "../../base/json-text.ts";
import { addDecimals, isDecimal } from "../../base/long-double.ts";
import { utf8Length } from "../../base/utf8.ts";
import { concatenated, type StoredValue, toBytes } from "../../base/value-bytes.ts";
import type { Version } from "../../entries/version.ts";

/** A key's state while operations are being applied. */
export interface Draft {
  readonly value: string | undefined;
  /** Null if the key does not exist; "own" if this transaction has written it. */
  readonly version: Version | null | "own";
  readonly expiresAtMs?: number;
  readonly raw?: true;
}

export const ABSENT: Draft = { value: undefined, version: null };

/** Returns the same draft if nothing changes. A failure changes nothing either. */
export function apply(operation: Operation, before: Draft, clockMs: number): Draft | Failure {
  const expiryOf = (ttlMs: TimeToLive | undefined) =>
    typeof ttlMs === "number" ? Math.ceil(clockMs + ttlMs) : undefined;
  switch (operation.do) {
    case "get":
      return before;
    case "test":
      return passes(operation, before, clockMs) ? before : "skipped";
    case "delete":
      return before.value === undefined ? before : ABSENT;
    case "put":
      return written(
        operation,
        operation.keepsTtl ? before.expiresAtMs : expiryOf(operation.ttlMs),
      );
    case "add": {
      const { by, ttlMs } = operation;
      return written(sum(before, by), ttlMs === undefined ? before.expiresAtMs : expiryOf(ttlMs));
    }
    case "addDecimal":
      return written(decimalSum(before, operation.by), before.expiresAtMs);
    case "append":
      return written(joined(before, operation), before.expiresAtMs);
    case "renew": {
      if (before.value === undefined) {
        throw refusal("not_found", "There is no such key, so its TTL cannot be renewed.", {
          key: operation.key,
        });
      }
      const { expiresAtMs: _, ...kept } = before;
      return { ...kept, ...expiryField(expiryOf(operation.ttlMs)) };
    }
  }
}

/** Returns a draft's expiry field, or an empty object if the key does not expire. */
export function expiryField(expiresAtMs: number | undefined): Pick<Draft, "expiresAtMs"> {
  return expiresAtMs === undefined ? {} : { expiresAtMs };
}

function written(stored: StoredValue | Failure, expiresAtMs: number | undefined): Draft | Failure {
  if (typeof stored === "string") return stored;
  const { value, raw } = stored;
  return { value, version: "own", ...(raw && { raw }), ...expiryField(expiresAtMs) };
}

function passes(test: Operation & { do: "test" }, draft: Draft, clockMs: number): boolean {
  if (draft.value === undefined) return test.is === "absent";
  // Expiry times are rounded up. Without the same rounding here, equal TTLs would compare as
  // different.
  const leftMs = (draft.expiresAtMs ?? Number.POSITIVE_INFINITY) - Math.ceil(clockMs);
  const { ttlMs = 0 } = test;
  return {
    absent: false,
    present: true,
    endless: draft.expiresAtMs === undefined,
    ending: draft.expiresAtMs !== undefined,
    sooner: leftMs < ttlMs,
    later: leftMs > ttlMs,
  }[test.is];
}

/** Matches an integer, or a string that contains one. */
const WHOLE = /^(?:(-?\d+)|"(0|-?[1-9]\d*)")$/;

function sum({ value = "0", raw }: Draft, by: number): StoredValue | Failure {
  const [, digits, inQuotes] = WHOLE.exec(value) ?? [];
  const number = Number(digits ?? inQuotes ?? wholeNumberOf(value));
  if (raw || !(Math.abs(number) <= 2 ** 63)) return "no number";
  const isExact = Number.isSafeInteger(number) && Number.isSafeInteger(number + by);
  return isExact ? { value: String(number + by) } : "overflow";
}

function decimalSum({ value = "0", raw }: Draft, by: string): StoredValue | Failure {
  const text = String(toBytes(value, raw));
  const total = addDecimals(text, by);
  if (total !== undefined) return { value: `"${total}"` };
  return isDecimal(text) && isDecimal(by) ? "overflow" : "no number";
}

function joined(before: Draft, more: Operation & { do: "append" }): StoredValue | Failure {
  const stored = concatenated([{ ...before, value: before.value ?? '""' }, more]);
  return utf8Length(stored.value) > more.bytesMax ? "too large" : stored;
}
