/** Replies in RESP 2 and 3 (https://redis.io/docs/latest/develop/reference/protocol-spec). */

import { bytesOfKey } from "#base/encoding/binary-keys.ts";
import { createTextBytes, isAscii, toByteString } from "#base/encoding/utf8.ts";
import type { TimeSlice } from "#base/scheduling/time-slice.ts";
import { madeProgress } from "#base/work/progress.ts";

/** An encoded reply. A string is sent as UTF-8, so most replies need no buffer. */
export type Reply = string | Buffer;

export type Protocol = 2 | 3;

export const OK = "+OK\r\n";

/** Fails a command. The message is the error code and text, with one character per byte. */
export class ReplyError extends Error {}

export function fail(message: string): never {
  throw new ReplyError(`ERR ${message}`);
}

const DIGITS = Array.from({ length: 10 }, (_, digit) => `:${digit}\r\n`);

const integerBytes = createTextBytes(16).fill("\r\n");

export function integer(number: number | boolean): Reply {
  if (typeof number === "boolean") return DIGITS[number ? 1 : 0] as string;
  if (number >= 0 && number < 10) return DIGITS[number] as string;
  if (number < 0 || number !== (number | 0)) return `:${number}\r\n`;
  // A template would create two more strings, and take three times as long.
  let start = integerBytes.length - 2;
  for (let left = number; left > 0; left = (left / 10) | 0)
    integerBytes[--start] = 0x30 + (left % 10);
  integerBytes[--start] = 0x3a;
  return integerBytes.latin1Slice(start, integerBytes.length);
}

export function bulk(text: string): Reply {
  return `$${Buffer.byteLength(text)}\r\n${text}\r\n`;
}

/** Takes and returns a byte string. */
export function bulkBytes(bytes: string): string {
  return `$${bytes.length}\r\n${bytes}\r\n`;
}

/** Replies with a command argument or a value, given as one character per byte. */
export function echoed(bytes: string): Reply {
  const reply = bulkBytes(bytes);
  return isAscii(bytes) ? reply : Buffer.from(reply, "latin1");
}

export function keyBulk(key: string): Reply {
  return key.isWellFormed() ? bulk(key) : echoed(bytesOfKey(key));
}

/** The null reply, in place of a bulk string or an array. */
export function nil(protocol: Protocol, of: "$" | "*" = "$"): Reply {
  return protocol === 3 ? "_\r\n" : `${of}-1\r\n`;
}

export function isNil(reply: Reply): boolean {
  return reply === "*-1\r\n" || reply === "$-1\r\n" || reply === "_\r\n";
}

export function array(items: readonly Reply[]): Reply {
  return joined([`*${items.length}\r\n`, ...items]);
}

export function set(protocol: Protocol, items: readonly Reply[]): Reply {
  return protocol === 3 ? joined([`~${items.length}\r\n`, ...items]) : array(items);
}

export function map(protocol: Protocol, fields: Readonly<Record<string, Reply>>): Reply {
  const items = Object.entries(fields).flatMap(([name, value]) => [bulk(name), value]);
  return protocol === 3 ? joined([`%${items.length / 2}\r\n`, ...items]) : array(items);
}

/** A reply with human-readable text. */
export function verbatim(protocol: Protocol, text: string): Reply {
  return protocol === 3 ? `=${Buffer.byteLength(text) + 4}\r\ntxt:${text}\r\n` : bulk(text);
}

export function joined(replies: readonly Reply[]): Reply {
  if (replies.length === 1) return replies[0] as Reply;
  if (replies.every((reply) => typeof reply === "string")) return replies.join("");
  return Buffer.concat(replies.map((one) => (typeof one === "string" ? Buffer.from(one) : one)));
}

/** The most bytes to copy in one step. Copying this many takes about a millisecond. */
const COPIED_BYTES = 1024 * 1024;

/** Like `joined`, for replies that may add up to hundreds of megabytes. */
export async function joinedInSlices(replies: readonly Reply[], slice: TimeSlice): Promise<Reply> {
  if (replies.reduce((sum, { length }) => sum + length, 0) <= COPIED_BYTES) return joined(replies);
  let length = 0;
  for (const reply of replies) {
    length += Buffer.byteLength(reply);
    if (slice.over) await slice.next();
  }
  const whole = Buffer.allocUnsafe(length);
  let end = 0;
  for (const reply of replies) {
    const bytes = typeof reply === "string" ? Buffer.from(reply) : reply;
    for (let from = 0; from < bytes.length; from += COPIED_BYTES) {
      end += bytes.copy(whole, end, from, Math.min(bytes.length, from + COPIED_BYTES));
      if (slice.over) await slice.next();
    }
  }
  return whole;
}

/** An encoded reply as a byte string. */
export function toBytes(reply: Reply): string {
  return typeof reply === "string" ? toByteString(reply) : reply.toString("latin1");
}

export function fromBytes(bytes: string): Reply {
  return isAscii(bytes) ? bytes : Buffer.from(bytes, "latin1");
}

/** An ASCII header followed by byte strings. For many of them, it is much faster than `array`. */
export function bulks(header: string, items: readonly string[]): Reply {
  let reply = header;
  let isText = true;
  // Build the reply in parts, each of which `isAscii` flattens as a side effect. As a single rope
  // string, the reply would take many times its size in memory.
  for (let start = 0; start < items.length; start += ITEMS_PER_PART) {
    let part = "";
    const end = Math.min(items.length, start + ITEMS_PER_PART);
    for (let at = start; at < end; at++) part += `$${items[at]?.length}\r\n${items[at]}\r\n`;
    isText = isAscii(part) && isText;
    reply += part;
    madeProgress();
  }
  return isText ? reply : Buffer.from(reply, "latin1");
}

const ITEMS_PER_PART = 1_024;
