/** Builds one page of a listing in limited time, whatever lies between its keys. */
import type { ListPage } from "../api/service.ts";
import { type SliceClock, TimeSlice } from "../base/time-slice.ts";
import type { ReadEntry } from "../entries/reading.ts";

/** A page ends early once its values have this many UTF-16 units. A thousand can have a billion. */
const PAGE_UNITS_MAX = 8 * 1024 * 1024;
/**
 * A page also ends early once it has passed this many deleted or expired keys and then taken this
 * long. The count keeps ordinary pages full on a busy machine.
 */
const PASSED = { keys: 256, ms: 20 };

/** `walk` is in key order. Its entries without a value are deleted or expired. */
export function listPage(walk: Iterable<ReadEntry>, limit: number, clock: SliceClock): ListPage {
  const items: ReadEntry[] = [];
  let units = 0;
  let passed = 0;
  let slice: TimeSlice | undefined;
  for (const entry of walk) {
    if (entry.value === undefined) {
      passed += 1;
      if (passed === PASSED.keys) slice = new TimeSlice(clock, PASSED.ms);
      if (slice?.over) return { items, next: entry.key };
    } else if (items.length === limit || units > PAGE_UNITS_MAX) {
      return { items, next: items.at(-1)?.key ?? null };
    } else {
      items.push(entry);
      units += entry.value.length;
    }
  }
  return { items, next: null };
}
