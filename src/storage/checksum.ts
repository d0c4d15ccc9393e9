/**
 * Row checksums. SQLite checks its own structure and its WAL frames, but not the bytes of a row in
 * the database file. Without a checksum, a value with a flipped bit would be served as if a client
 * had written it.
 *
 * The checksum is zlib's CRC-32, so any tool can recompute it. That of an entry is in body-rows.ts.
 */
import { crc32 } from "node:zlib";
import type { LogStart } from "./log-record.ts";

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
