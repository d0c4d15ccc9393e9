/** Adds up the next keys of some replicas, for one time slice. */
import { commonPrefixOf, type UsagePage, type UsageStep } from "../../api/prefixes.ts";
import { type SliceClock, TimeSlice } from "../../base/time-slice.ts";
import { utf8Length } from "../../base/utf8.ts";
import type { Walk } from "../list-page.ts";
import { mergeOrdered } from "../ordered-merge.ts";

/** A page ends once it has this many prefixes, which bounds the memory of a scan. */
export const PAGE_PREFIXES_MAX = 2_000;
/** The clock is read after this many keys. A page has at least as many, unless it is the last. */
const KEYS_PER_CHECK = 256;

/** `walks` are the replicas of `step.partitions`. */
export function usagePage(walks: readonly Walk[], step: UsageStep, clock: SliceClock): UsagePage {
  const range = { prefix: step.prefix, after: step.after, values: false };
  const prefixes: { prefix: string; keys: number; bytes: number }[] = [];
  let last: (typeof prefixes)[number] | undefined;
  let keys = 0;
  let bytes = 0;
  let passed = 0;
  let next: string | null = null;
  let slice: TimeSlice | undefined;
  for (const { key, value, valueBytes = 0 } of mergeOrdered(walks.map((walk) => walk(range)))) {
    // Started here, because positioning thousands of replicas could use up the whole slice.
    slice ??= new TimeSlice(clock);
    if (value !== undefined) {
      const size = utf8Length(key) + valueBytes;
      keys += 1;
      bytes += size;
      if (last === undefined || !key.startsWith(last.prefix)) {
        const prefix = commonPrefixOf(key, step);
        last = prefix === undefined ? undefined : { prefix, keys: 0, bytes: 0 };
        if (last !== undefined) prefixes.push(last);
      }
      if (last !== undefined) {
        last.keys += 1;
        last.bytes += size;
      }
    }
    passed += 1;
    if (prefixes.length === PAGE_PREFIXES_MAX || (passed % KEYS_PER_CHECK === 0 && slice.over)) {
      next = key;
      break;
    }
  }
  return { keys, bytes, prefixes, next, partitions: step.partitions };
}
