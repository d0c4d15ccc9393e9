/** How entries are put into messages. */
import type { Entry } from "../../entries/entry.ts";

/** About how many UTF-16 units of text one message holds, unless a single entry has more. */
const MESSAGE_UNITS_MAX = 4 * 1024 * 1024;

/** The entries of each write: those of a batch stand behind one another, with one sequence. */
export function writesOf(entries: readonly Entry[]): (readonly Entry[])[] {
  const writes: Entry[][] = [];
  let last: Entry | undefined;
  for (const entry of entries) {
    if (entry.sequence === last?.sequence) {
      writes[writes.length - 1]?.push(entry);
    } else {
      writes.push([entry]);
    }
    last = entry;
  }
  return writes;
}

/** Splits entries into parts that a frame can hold, nearly always one; never within a batch. */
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
  return entry.key.length + (entry.value?.length ?? 0) + 29;
}

/** About how many bytes they take in a frame. */
export function sizeOfAll(entries: readonly Entry[]): number {
  return entries.reduce((sum, entry) => sum + sizeOf(entry), 0);
}
