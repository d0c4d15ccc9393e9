/** Groups entries into messages. */

import type { Entry } from "../../entries/formats/entry.ts";
import { entrySizeOf } from "../../entries/formats/packed-entry.ts";

/** Approximate size limit of one message in UTF-16 code units. A single write may exceed it. */
export const MESSAGE_UNITS_MAX = 4 * 1024 * 1024;

/** Splits entries into parts that fit in a frame, almost always just one. Never splits a batch. */
export function split(entries: readonly Entry[]): (readonly Entry[])[] {
  if (sizeOfAll(entries) <= MESSAGE_UNITS_MAX) {
    return [entries];
  }
  const parts: Entry[][] = [];
  let part: Entry[] = [];
  let units = 0;
  let last: Entry | undefined;
  for (const entry of entries) {
    const size = sizeOf(entry);
    const mayEnd = part.length > 0 && entry.sequence !== last?.sequence;
    last = entry;
    if (units + size > MESSAGE_UNITS_MAX && mayEnd) {
      parts.push(part);
      part = [];
      units = 0;
    }
    part.push(entry);
    units += size;
  }
  parts.push(part);
  return parts;
}

function sizeOf(entry: Entry): number {
  return entrySizeOf(entry) + 29;
}

/** Returns the approximate size of the entries in a frame, in bytes. */
export function sizeOfAll(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += sizeOf(entry);
  return bytes;
}
