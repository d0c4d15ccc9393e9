/**
 * Operations on numbers. An absent key counts as 0. A counter is stored as a JSON number, and
 * beyond 2^53 as a JSON string, because JSON parsers would round it.
 */

import { checked, constant, fields, NUMBER, TEXT } from "#base/encoding/codec.ts";
import { wholeNumberOf } from "#base/encoding/json-text.ts";
import { type KvError, refusal } from "#base/errors.ts";
import { INTEGER } from "#base/numbers/integers.ts";
import { addDecimals, digitsOf, isDecimal } from "#base/numbers/long-double.ts";
import type { CounterOperation, Failure } from "../../contracts/requests/operations.ts";
import { bytesOf, isCollection, type PresentValue } from "../../entries/formats/value.ts";
import { failed, shown } from "../results.ts";
import { type View, wrongType } from "../view.ts";
import { type Handlers, KEY, TTL } from "./handler.ts";

const JSON_INTEGER = /^-?\d{1,19}$/;
/** Two integers of this many characters can be added exactly as doubles. */
const EXACT_LENGTH_MAX = 15;

const NO_INTEGER = "an increment is not an integer";
const INTEGER_TEXT = checked(TEXT, (text) => INTEGER.test(text), NO_INTEGER);
const SAFE_INTEGER = checked(NUMBER, Number.isSafeInteger, NO_INTEGER);

export const COUNTER_HANDLERS: Handlers<CounterOperation> = {
  add: {
    run({ key, by, ttlMs }, view) {
      const item = view.get(key);
      const total = sum(item, String(by), view);
      if (total === "wrong type") throw wrongType(key);
      if (typeof total !== "number") throw notAdded(key, total === "no number");
      const expiresAtMs = ttlMs === undefined ? item?.expiresAtMs : view.expiryOf(ttlMs);
      return shown(view.put(key, { value: String(total) }, expiresAtMs), view);
    },
    codec: fields({ do: constant("add"), key: KEY, by: SAFE_INTEGER, ttlMs: TTL }),
  },
  increment: {
    brief: true,
    run({ key, by }, view) {
      const item = view.get(key);
      const total = sum(item, by, view);
      if (typeof total === "string") return failed(key, total);
      const value = typeof total === "number" ? String(total) : `"${total}"`;
      return shown(view.put(key, { value }, item?.expiresAtMs), view);
    },
    codec: {
      write(to, { key, by }) {
        KEY.write(to, key);
        INTEGER_TEXT.write(to, by);
        to.flag(false);
      },
      read(from) {
        const key = KEY.read(from);
        const by = INTEGER_TEXT.read(from);
        // The flag is unused, but the last release still expects it.
        from.flag();
        return { do: "increment", key, by };
      },
    },
  },
  addDecimal: {
    run({ key, by }, view) {
      const item = view.get(key);
      if (isCollection(item?.type)) return failed(key, "wrong type");
      const result = decimalSum(item === undefined ? "0" : bytesOf(item), by, view);
      if (typeof result === "string") return failed(key, result);
      return shown(view.put(key, { value: `"${result.total}"` }, item?.expiresAtMs), view);
    },
    codec: fields({ do: constant("addDecimal"), key: KEY, by: TEXT }),
  },
};

export function decimalSum(current: string, by: string, view: View): { total: string } | Failure {
  view.work.touched(current.length);
  view.work.addedDigits(digitsOf(current) + digitsOf(by));
  const total = addDecimals(current, by);
  if (total !== undefined) return { total };
  return isDecimal(current) && isDecimal(by) ? "overflow" : "no number";
}

/** Returns a number if the sum is within ±2^53, and otherwise a bigint. */
export function sum(
  item: PresentValue | undefined,
  by: string,
  view: View,
): number | bigint | Failure {
  if (isCollection(item?.type)) return "wrong type";
  view.work.touched(item?.value.length ?? 0);
  const current = item === undefined ? "0" : integerIn(item);
  if (current === undefined) return "no number";
  if (current.length <= EXACT_LENGTH_MAX && by.length <= EXACT_LENGTH_MAX) {
    return Number(current) + Number(by);
  }
  if (!isInt64(BigInt(current))) return "no number";
  const total = BigInt(current) + BigInt(by);
  if (!isInt64(total)) return "overflow";
  return Number.isSafeInteger(Number(total)) ? Number(total) : total;
}

/** The digits of an integer, or of a string that contains one. JSON may also write 1000 as 1e3. */
function integerIn(item: PresentValue): string | undefined {
  const { value, type } = item;
  if (type === "bytes") return undefined;
  if (type === undefined && !value.startsWith('"')) {
    return JSON_INTEGER.test(value) ? value : wholeNumberOf(value)?.toString();
  }
  const text = bytesOf(item);
  return INTEGER.test(text) ? text : undefined;
}

function isInt64(number: bigint): boolean {
  return BigInt.asIntN(64, number) === number;
}

function notAdded(key: string, isNoNumber: boolean): KvError {
  const message = isNoNumber
    ? "The key's value is not an integer, so nothing can be added to it; store an integer " +
      "there first."
    : "The sum would exceed 2^53 and lose precision; nothing was added.";
  return refusal("invalid_request", message, { key });
}
