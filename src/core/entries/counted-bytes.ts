/** Computes the memory that is charged to a key, both to admit a write and to evict the key. */

import { memoryOfMembers } from "./collections/metadata.ts";
import { bodyLength } from "./formats/body.ts";
import { headerOf } from "./formats/chunks.ts";
import type { EntryHeader, Write } from "./formats/entry.ts";
import { isCollection } from "./formats/value.ts";
import { ENTRY_BYTES } from "./indexed-store.ts";

/**
 * A shorter value is counted as having this many bytes. Any 64-bit counter fits in this size, so an
 * increment never counts as growth.
 */
const VALUE_BYTES_MIN = 24;
export const COUNTED_BYTES_MIN = ENTRY_BYTES + VALUE_BYTES_MIN;

/** Returns the memory that is charged to a key, or 0 if the key does not exist. */
export function countedBytes(write: Write | EntryHeader | undefined): number {
  if (write?.value === undefined) return 0;
  // A string in chunks counts as its plain size, without the chunks' overhead. That overhead is
  // bounded, and leaving it out lets a group at its memory limit still change part of the string.
  const { key, value = "", type, valueBytes = 0 } = headerOf(write);
  if (isCollection(type)) return COUNTED_BYTES_MIN + key.length + memoryOfMembers(value.toString());
  const bodyBytes = bodyLength({ key, value, type }) + valueBytes;
  return ENTRY_BYTES + key.length + Math.max(VALUE_BYTES_MIN, bodyBytes);
}
