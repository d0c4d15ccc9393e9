/**
 * Finds the entries that survive a flush, without visiting the keys that the flush hides; see
 * engine/flush/.
 */
import { PAST_ALL_KEYS } from "#base/encoding/binary-keys.ts";
import { prefixOf } from "./collections/member-entry.ts";
import { parseMetadata } from "./collections/metadata.ts";
import type { Entry } from "./formats/entry.ts";
import { QUORUM_KEY } from "./group/quorum-entry.ts";
import { ENTRY_BYTES, type IndexedStore } from "./indexed-store.ts";
import { ALL_DATABASES, DATABASE_PREFIX } from "./keys/databases.ts";
import { INTERNAL_PREFIX } from "./keys/internal-keys.ts";
import { AFTER_ALL } from "./store/collection-index.ts";

/**
 * The limits on the surviving entries. The node copies and stores all of them in one turn of the
 * event loop, which takes about 10 µs per entry.
 */
export const SURVIVORS_MAX = { entries: 10_000, bytes: 8 * 1024 * 1024 };

/**
 * The ranges of the key index that hold internal keys. They leave out collection members, which
 * sort first within the internal prefix, and the keys of databases 1 and up, which sort in its
 * middle.
 */
const INTERNAL_RANGES = [
  [QUORUM_KEY, "\0"],
  [`${INTERNAL_PREFIX}a`, DATABASE_PREFIX],
  [DATABASE_PREFIX + PAST_ALL_KEYS, INTERNAL_PREFIX + PAST_ALL_KEYS],
] as const;

export interface Survivors {
  readonly entries: readonly Entry[];
  readonly bytes: number;
}

/**
 * Returns the entries that survive a flush: all except tombstones, the hidden keys of flushed
 * databases, and collection members that no surviving key owns. Returns undefined if no flush of a
 * whole database hides a key, or if the survivors are too many to copy.
 */
export function survivorsOf(data: IndexedStore): Survivors | undefined {
  const { store, records, tombstones, collections, flushedKeys } = data;
  const expectedKeys = store.size - tombstones.size - collections.members - flushedKeys;
  if (flushedKeys === 0 || expectedKeys > SURVIVORS_MAX.entries) return undefined;
  const keys = [...keysOf(data)];
  // Give up if the count differs, because a key outside all known ranges would be lost.
  if (keys.length !== expectedKeys) return undefined;
  const entries: Entry[] = [];
  let bytes = 0;
  for (const number of keys.values().flatMap((key) => withMembers(data, key))) {
    const { bodyStart, bodyEnd } = records.body(number);
    bytes += ENTRY_BYTES + records.keyBytes(number) + bodyEnd - bodyStart;
    if (entries.length === SURVIVORS_MAX.entries || bytes > SURVIVORS_MAX.bytes) return undefined;
    entries.push(records.entry(number));
  }
  return { entries, bytes };
}

/** Yields the record numbers of the internal keys, and of the client keys that the flush leaves. */
function* keysOf(data: IndexedStore): Generator<number> {
  const { store, live, sinceFlush, byVersion } = data;
  for (const [from, to] of INTERNAL_RANGES) {
    const end = store.rank(to);
    for (let rank = store.rank(from); rank < end; rank++) yield store.numberAt(rank);
  }
  // Avoid the key order, because building it would sort all the flushed keys.
  const databases = ALL_DATABASES.filter((it) => sinceFlush.of(it) === undefined);
  for (const numbers of live.numbersIn({ databases, needsTtl: false })) {
    for (let rank = 0; rank < numbers.size; rank++) yield numbers.numberAt(rank);
  }
  yield* sinceFlush.numbers(byVersion);
}

function* withMembers({ store, records, collections }: IndexedStore, number: number) {
  yield number;
  if (!records.hasMetadata(number) || records.isPacked(number)) return;
  const prefix = prefixOf(parseMetadata(records.entry(number).value as string).id);
  const end = collections.rank(prefix + AFTER_ALL);
  for (let rank = collections.rank(prefix); rank < end; rank++) {
    yield store.find(collections.keyAt(rank));
  }
}
