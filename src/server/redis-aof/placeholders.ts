/**
 * Placeholders are short strings that stand in, during a replay, for values and names that kvnode
 * can't store. Later commands can thus still delete, rename or overwrite such a key. The key is
 * refused only if its placeholder is still there at the end.
 */
import { randomUUID } from "node:crypto";
import { KEY_BYTES_MAX } from "#base/encoding/binary-keys.ts";
import { keyFlagsOf } from "../redis/commands/table/command.ts";
import { keyArguments } from "../redis/commands/toolkit/plans.ts";
import type { Args } from "../redis/resp/parser.ts";
import { KEY_TOO_LARGE, type Refusal, type UnsupportedRecord } from "../redis-files/records.ts";
import type { Call, ValueRecord } from "./scratch.ts";

/** The tag that identifies a placeholder. It is random, so that no real value contains it. */
const TAG = randomUUID();
export const PLACEHOLDER_BYTES_MAX = 512;
/** How much of a long name is kept for messages. */
const SHOWN_BYTES = 128;

const IGNORES_VALUES = /^(DEL|UNLINK|GETDEL|GETEX|P?EXPIRE(AT)?|PERSIST|RENAME)$/;
/** Commands that move or copy a value unread, with an effect that depends on the destination. */
const CARRIES_VALUE = /^(RENAMENX|MOVE|COPY)$/;
export const SETS_STRINGS = /^(M?SET(NX)?|[MP]?SETEX|GETSET)$/;

export function placeholderFor({ reason, valueBytes }: Refusal): string {
  return TAG + JSON.stringify({ reason, valueBytes });
}

export function refusalIn(value: string | undefined): Refusal | undefined {
  return value?.startsWith(TAG) ? JSON.parse(value.slice(TAG.length)) : undefined;
}

export function shortKey(key: string): string {
  if (key.length <= KEY_BYTES_MAX) return key;
  return key.slice(0, SHOWN_BYTES) + TAG + Bun.SHA256.hash(key, "hex");
}

export function withShortKeys(command: Call["command"], args: Args): Args {
  if (args.every(({ length }) => length <= KEY_BYTES_MAX)) return args;
  const keys = new Set(keyArguments(command, args));
  return args.map((arg) => (keys.has(arg) ? shortKey(arg) : arg));
}

/** Whether the command's effect is independent of the value of its key number `index`. */
export function ignoresValue({ command, args }: Call, index: number): boolean {
  const { typed } = command;
  if (IGNORES_VALUES.test(typed)) return true;
  if (SETS_STRINGS.test(typed)) return typed !== "MSETNX";
  if (CARRIES_VALUE.test(typed)) return index === 0 || args.some((arg) => /^replace$/i.test(arg));
  const [first, others = first] = keyFlagsOf(command, args);
  return (index === 0 ? first : others) === "OW update";
}

export function* withoutPlaceholders(
  records: Iterable<ValueRecord>,
): Generator<ValueRecord | UnsupportedRecord> {
  for (const record of records) {
    const { db, key, expiresAtMs } = record;
    const isLong = key.startsWith(TAG, SHOWN_BYTES);
    const refusal = isLong ? KEY_TOO_LARGE : record.kind === "string" && refusalIn(record.value);
    if (!refusal) yield record;
    else if (record.kind === "string" || record.isFirst) {
      const shown = isLong ? key.slice(0, SHOWN_BYTES) : key;
      yield { kind: "unsupported", db, key: shown, expiresAtMs, ...refusal };
    }
  }
}
