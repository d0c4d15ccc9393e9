/** The calls on all keys with a prefix: grouping by delimiter, usage, and deleting. */

import type { StopSignal } from "#base/clock.ts";
import type { ReadEntry } from "../../entries/formats/reading.ts";
import type { Usage } from "../api/answers.ts";
import { about, list, object, orNull, rare, real, type TypeOf, text, whole } from "../schema.ts";
import type { Origin } from "./origin.ts";

/** Selects the keys with a prefix, and groups them by delimiters, none of which is empty. */
export interface Grouping {
  readonly prefix: string;
  readonly delimiters?: readonly string[] | undefined;
}

/**
 * Returns the key up to and including the first delimiter after the prefix, or undefined if it has
 * none. Of several delimiters, the one that ends first counts, so all keys that start with the
 * result get the same result.
 */
export function commonPrefixOf(key: string, { prefix, delimiters }: Grouping): string | undefined {
  if (delimiters === undefined) return undefined;
  let end = Number.POSITIVE_INFINITY;
  for (const delimiter of delimiters) {
    const at = key.indexOf(delimiter, prefix.length);
    if (at !== -1) end = Math.min(end, at + delimiter.length);
  }
  return end > key.length ? undefined : key.slice(0, end);
}

export interface ListedEntry extends ReadEntry {
  /** Set if `key` is a common prefix, which stands for all keys that start with it. */
  readonly isPrefix?: true;
}

/** The item that stands for a common prefix. */
export function prefixEntry(prefix: string): ListedEntry {
  return { key: prefix, value: "", epoch: 0, sequence: 0, isPrefix: true };
}

export interface UsageOptions extends Grouping {
  /** How many of the largest common prefixes to return. */
  readonly limit: number;
  /** Stops the scan, which then rejects with the signal's reason. */
  readonly signal: StopSignal;
  /** Called after each step, with the number of keys so far. */
  readonly onProgress?: (keys: number) => void;
}

/**
 * The most delimiters in a request. The limit is low because each key is searched for every one.
 */
export const DELIMITERS_MAX = 8;

const KEY_TEXT = text("");
const AFTER = orNull(KEY_TEXT, { example: null });
const COUNT = whole(0, { minimum: 0, maximum: Number.MAX_SAFE_INTEGER });

/** Asks for the usage of the next keys in some partitions. */
export const USAGE_STEP = object({
  prefix: KEY_TEXT,
  delimiters: rare(
    list(about(KEY_TEXT, { format: "unicode", minLength: 1, example: "/" }), {
      maxItems: DELIMITERS_MAX,
    }),
  ),
  partitions: list(COUNT, { uniqueItems: true }),
  after: AFTER,
});
export type UsageStep = TypeOf<typeof USAGE_STEP>;

/**
 * The usage of one page of consecutive keys. The page's prefixes are unordered, and may have more
 * keys on other pages.
 */
export interface UsagePage extends Omit<Usage, "truncated"> {
  /** The partitions that the page covers, which may be fewer than were asked for. */
  readonly partitions: readonly number[];
  /** The `after` that requests the next page, or null on the last page. */
  readonly next: string | null;
}

export interface DeletePrefixOptions {
  readonly prefix: string;
  readonly origin?: Origin | undefined;
  /** Stops after the batches in progress. The call then fails, with the signal's reason. */
  readonly signal: StopSignal;
  /**
   * Called after each batch with the number of keys deleted so far. The callback may throw to stop
   * the delete.
   */
  readonly onProgress?: ((deleted: number) => void) | undefined;
}

/**
 * The progress of a prefix delete in one partition. An entry is *new* if it was written after the
 * delete started.
 */
const CURSOR = object({
  after: AFTER,
  epoch: real(1, "The leader's epoch at the start."),
  sequence: about(COUNT, "The newest sequence number at the start."),
  newKeysLeft: about(COUNT, "How many more new entries may be deleted before they are skipped."),
});
export type DeleteCursor = TypeOf<typeof CURSOR>;

/** Asks a partition's leader to delete the next batch of keys. */
export const DELETE_STEP = object({
  partition: about(COUNT, "0 in a group."),
  prefix: about(KEY_TEXT, { example: "session:" }),
  cursor: orNull(CURSOR, { example: null, description: "Null only asks for the first cursor." }),
});
export type DeleteStep = TypeOf<typeof DELETE_STEP>;

export const DELETED_BATCH = object({
  deleted: whole(0),
  next: orNull(CURSOR, { example: null, description: "The next `cursor`, or null at the end." }),
});
export type DeletedBatch = TypeOf<typeof DELETED_BATCH>;
