/** Iterates over a replica's entries in key order. The replica may change between the steps. */

import type { Entry, WalkedEntry } from "./formats/entry.ts";
import type { IndexedStore } from "./indexed-store.ts";
import { databaseOf } from "./keys/databases.ts";
import { INTERNAL_PREFIX, isInternal, LAST_INTERNAL_KEY } from "./keys/internal-keys.ts";
import { compareKeys } from "./keys/key-order.ts";
import type { EntryStore } from "./store/entry-store.ts";
import { NO_RECORD } from "./store/places.ts";

export interface KeyRange {
  /** A stored prefix, which selects one database; see `storedPrefix`. */
  readonly prefix: string;
  /** Lists only keys after this one. Null starts at the beginning. */
  readonly after: string | null;
  /** If false, every value is empty and `valueBytes` gives its size, so no value is decoded. */
  readonly values?: boolean | undefined;
}

/** How many keys are taken from an index at once. */
const PAGE = 256;

/** Yields the client keys of a range that have a value. */
export function* walkRange(store: EntryStore, range: KeyRange): Generator<WalkedEntry> {
  const { prefix, after, values = true } = range;
  const from = after !== null && compareKeys(after, prefix) >= 0 ? after : prefix;
  const database = databaseOf(prefix);
  for (const entry of store.from(from, values)) {
    const { key } = entry;
    if (!key.startsWith(prefix)) return;
    if (!isInternal(key) && databaseOf(key) === database) {
      if (key !== after) yield entry;
    } else if (key.startsWith(INTERNAL_PREFIX) && compareKeys(key, LAST_INTERNAL_KEY) < 0) {
      // Jump over the whole reserved range. It may hold half a million internal keys, and any
      // number of keys of other databases.
      yield* walkRange(store, { prefix, after: LAST_INTERNAL_KEY, values });
      return;
    }
  }
}

/**
 * Yields every entry, in three long runs of mostly ascending keys: the keys in the key index, then
 * the live collection members that the index leaves out, and then the tombstones. Undefined is a
 * step that found nothing, at which the caller may pause.
 */
export function* walkAll(data: IndexedStore): Generator<Entry | undefined> {
  const { store, collections } = data;
  const current = (key: string) => {
    const number = store.find(key);
    return number === NO_RECORD ? undefined : store.records.entry(number, key);
  };
  yield* store.from("");
  for (let from = INTERNAL_PREFIX; ;) {
    const keys = collections.unscoredKeysFrom(from).take(PAGE).toArray();
    if (keys.length === 0) break;
    for (const key of keys) yield current(key);
    from = `${keys.at(-1)}\0`;
  }
  for (let after = 0; ;) {
    const { keys, last } = tombstonesAbove(data, after);
    if (last === after) return;
    yield undefined;
    for (const key of keys) yield current(key);
    after = last;
  }
}

/**
 * Returns the keys of the next page of tombstones above the sequence number `after`. A page never
 * ends inside a batch.
 */
function tombstonesAbove({ store, tombstones }: IndexedStore, after: number) {
  const keys: string[] = [];
  let last = after;
  let left = PAGE;
  for (const number of tombstones.above(after)) {
    const sequence = store.records.sequence(number);
    if (left-- <= 0 && sequence !== last) break;
    last = sequence;
    keys.push(store.records.key(number));
  }
  return { keys, last };
}
