/**
 * The marker that kvnode appends to append-only files that lack some of its writes. It is an
 * unknown command, so Redis prints its name and exits instead of serving old data. See
 * ../redis-server/DESIGN.md.
 */
import { fstatSync, readSync } from "node:fs";

const MARKER_BYTES_MAX = 256;

/** The marker for a file of `offset` bytes. Keep it short: Valkey prints only 128 characters. */
export function markerAt(offset: number): Buffer {
  const name =
    "kvnode has later writes. Start and stop it once, or export its group. " +
    `For the older data, run truncate -s ${offset} on this file`;
  return Buffer.from(`*1\r\n$${name.length}\r\n${name}\r\n`);
}

/** The size of an open file without its marker, and whether it has one. */
export function dataEndOf(fd: number): { readonly end: number; readonly hasMarker: boolean } {
  const { size } = fstatSync(fd);
  const tail = Buffer.alloc(Math.min(size, MARKER_BYTES_MAX));
  const start = size - tail.length;
  readSync(fd, tail, 0, tail.length, start);
  const at = tail.lastIndexOf("*");
  const hasMarker = at >= 0 && tail.subarray(at).equals(markerAt(start + at));
  return { end: hasMarker ? start + at : size, hasMarker };
}

/**
 * Whether the file has nothing after `offset` except a marker. That marker may be missing, cut off
 * or partly zeroed.
 */
export function hasOnlyMarkerAfter(fd: number, offset: number): boolean {
  const marker = markerAt(offset);
  const length = fstatSync(fd).size - offset;
  if (length < 0 || length > marker.length) return false;
  const tail = Buffer.alloc(length);
  readSync(fd, tail, 0, length, offset);
  return tail.every((byte, at) => byte === 0 || byte === marker[at]);
}
