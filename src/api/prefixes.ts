/** The calls on all keys with a prefix: grouping by delimiter, usage, and deleting. */

import type { ReadEntry } from "../entries/reading.ts";
import type { Usage } from "./answers.ts";

/** Selects the keys with a prefix, and groups them by delimiters, none of which is empty. */
export interface Grouping {
  readonly prefix: string;
  readonly delimiters?: readonly string[] | undefined;
}

/**
 * Returns the key up to and including the first delimiter after the prefix, or undefined if it has
 * none. The first is the one that ends first, so all keys that start with the result share it.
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
  readonly signal?: AbortSignal | undefined;
}

/** Asks for the usage of the next keys in some partitions. */
export interface UsageStep extends Grouping {
  readonly partitions: readonly number[];
  readonly after: string | null;
}

/** The usage of a run of keys. Its prefixes are unordered, and may have keys on other pages. */
export interface UsagePage extends Omit<Usage, "truncated"> {
  /** The partitions that it covers, which may be fewer than were asked for. */
  readonly partitions: readonly number[];
  /** The `after` of the next page, or null on the last one. */
  readonly next: string | null;
}

export interface DeletePrefixOptions {
  readonly prefix: string;
  /** Stops after the batches in progress. The call then fails, with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Called after each batch with the number of keys deleted so far. It may throw to stop. */
  readonly onProgress?: ((deleted: number) => void) | undefined;
}

/** How far a prefix delete has come in one partition. */
export interface DeleteCursor {
  readonly after: string | null;
  /** The leader's epoch and newest sequence number at the start. Later entries are new. */
  readonly epoch: number;
  readonly sequence: number;
  /** How many more new entries may be deleted. After that they are skipped, so the delete ends. */
  readonly newKeysLeft: number;
}

/** Asks a partition's leader to delete the next batch of keys. */
export interface DeleteStep {
  readonly partition: number;
  readonly prefix: string;
  /** Null deletes nothing, and only returns the first cursor. */
  readonly cursor: DeleteCursor | null;
}

export interface DeletedBatch {
  readonly deleted: number;
  /** Null if the partition is done. */
  readonly next: DeleteCursor | null;
}
