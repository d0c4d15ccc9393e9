/**
 * Row checksums. SQLite checks its own structure and its WAL frames, but not the bytes of a row in
 * the database file. Without a checksum, a value with a flipped bit would be served as if a client
 * had written it.
 *
 * The checksum is zlib's CRC-32, so any tool can recompute it. It covers side, epoch and sequence
 * as three little-endian doubles, then the key and the value as UTF-8.
 */
import { crc32 } from "node:zlib";
import type { Entry } from "../entries/entry.ts";
import type { LogStart } from "./log-record.ts";

const numbers = new Float64Array(3);
const numberBytes = new Uint8Array(numbers.buffer);

/** The 32-bit checksum of an entry on a side. */
export function entryChecksum(side: number, { key, value, epoch, sequence }: Entry): number {
  numbers[0] = side;
  numbers[1] = epoch;
  numbers[2] = sequence;
  const ofKey = crc32(key, crc32(numberBytes));
  // A tombstone must not have the same checksum as a value that was truncated to nothing.
  return value === undefined ? ofKey ^ 1 : crc32(value, ofKey);
}

/** The checksum of a group record's stored JSON. */
export function recordChecksum(group: number, record: string): number {
  return crc32(record, group);
}

/** The checksum of a controller record's kind, ID and stored JSON. */
export function controllerChecksum(kind: string, id: string, value: string): number {
  return crc32(value, crc32(`${kind} ${id} `));
}

/** The checksum of a row in the `sides` table. */
export function sideChecksum(side: number, group: number, state: string): number {
  return crc32(`${side} ${group} ${state}`);
}

/** The checksum of the row in the `log` table. */
export function logChecksum({ salt, span, number }: LogStart): number {
  return crc32(`log ${salt} ${span} ${number}`);
}
