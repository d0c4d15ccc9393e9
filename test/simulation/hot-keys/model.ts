/** What the operations of the hot-key clients do to one key. Counters are exact `bigint`s. */

import type { Operation, OperationResult } from "#core/contracts/requests/operations.ts";
import { bytesOf, type PresentValue, toJson, type Value } from "#core/entries/formats/value.ts";
import { decoded } from "../../support/data/decoded.ts";

/** Undefined if the key is absent. */
export type Held = (PresentValue & { readonly hasTtl: boolean }) | undefined;

export interface Effect {
  /** The same object as before if the operation wrote nothing. */
  readonly held: Held;
  /** The expected result, in the format of `resultText`. */
  readonly result: string;
}

export function applyOperation(operation: Operation, held: Held): Effect {
  const hasTtl = held?.hasTtl ?? false;
  switch (operation.do) {
    case "get":
      return { held, result: heldText(held) };
    case "delete":
      return { held: undefined, result: held === undefined ? "absent" : "deleted" };
    case "put": {
      const { value, type, ttlMs, keepsTtl } = decoded(operation);
      const after = { value, type, hasTtl: keepsTtl ? hasTtl : ttlMs !== undefined };
      return { held: after, result: withTtl("stored", after.hasTtl) };
    }
    case "append": {
      const value = bytesOf(held ?? {}) + operation.value;
      return { held: { value, type: "string", hasTtl }, result: withTtl(value.length, hasTtl) };
    }
    case "increment":
      return increment(held, BigInt(operation.by));
    default:
      throw new Error(`the model has no operation ${operation.do}`);
  }
}

function increment(held: Held, by: bigint): Effect {
  const text = held === undefined ? "0" : bytesOf(held);
  if (held?.type === "bytes" || !/^(0|-?[1-9]\d*)$/.test(text) || !isInt64(BigInt(text))) {
    return { held, result: "no number" };
  }
  const sum = BigInt(text) + by;
  if (!isInt64(sum)) {
    return { held, result: "overflow" };
  }
  const isSafe = -(2n ** 53n) < sum && sum < 2n ** 53n;
  const after = { value: isSafe ? `${sum}` : `"${sum}"`, hasTtl: held?.hasTtl ?? false };
  return { held: after, result: heldText(after) };
}

function isInt64(number: bigint): boolean {
  return -(2n ** 63n) <= number && number < 2n ** 63n;
}

/** Formats a node's result for comparison with the model's. */
export function resultText(operation: Operation, result: OperationResult): string {
  const hasTtl = result.ttlMs !== undefined;
  switch (operation.do) {
    case "delete":
      return result.existed ? "deleted" : "absent";
    case "put":
      return withTtl("stored", hasTtl);
    case "append":
      return withTtl(`${result.value}`, hasTtl);
    default:
      return result.failed ?? withTtl(valueText(result), hasTtl);
  }
}

export function heldText(held: Held): string {
  return withTtl(valueText(held), held?.hasTtl ?? false);
}

/** The value as HTTP shows it, because a failed precondition reports only that form. */
export function valueText(held: Value | undefined): string {
  if (held?.value === undefined) {
    return "absent";
  }
  const { value, raw } = toJson(held);
  return raw ? `base64 ${value}` : value;
}

function withTtl(text: string | number, hasTtl: boolean): string {
  return hasTtl ? `${text} with a TTL` : `${text}`;
}
