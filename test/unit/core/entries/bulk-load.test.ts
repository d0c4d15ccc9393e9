/** A replica whose indexes are built in bulk equals one that is built by inserts. */
import { expect, spyOn, test } from "bun:test";
import { randomBelow } from "#base/random.ts";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { memberKey, prefixOf, storedValue } from "#core/entries/collections/member-entry.ts";
import { collectionId } from "#core/entries/collections/metadata.ts";
import { toSortable } from "#core/entries/collections/sortable.ts";
import type { DecodedWrite, Entry } from "#core/entries/formats/entry.ts";
import { GATHERED_AFTER } from "#core/entries/indexed-store.ts";
import { Recent } from "#core/entries/indexes/recent.ts";
import { Replica } from "#core/entries/replica.ts";
import { buildInBulk } from "#core/entries/store/bulk-sort.ts";
import { Records } from "#core/entries/store/records.ts";
import { ScoreProbe } from "#core/entries/store/score-probe.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";

const ALL = Number.POSITIVE_INFINITY;

/** Entries with long common prefixes, equal scores, shared versions and repeated keys. */
function entrySource(seed: number): () => Entry {
  const random = createSeededRandom(seed);
  const below = (limit: number) => randomBelow(random, limit);
  const pick = <T>(...choices: T[]) => choices[below(choices.length)] as T;
  const bytes = (length: number) => Array.from({ length }, () => pick("\0", "a", "\xff")).join("");
  const write = (): DecodedWrite => {
    const name = pick("", "shared:", "\xe9".repeat(126)) + bytes(below(6));
    const type = pick(undefined, "zset" as const, "hash" as const, "list" as const);
    if (type === undefined) {
      const key = name + pick("", "\u{10000}", "\udc80");
      return { key, value: "1", expiresAtMs: pick(undefined, 1 + below(1_000)) };
    }
    const prefix = prefixOf(collectionId(type, below(2), 0));
    const value = storedValue(prefix, { name, value: `${bytes(1)}middle${bytes(1)}` });
    return { key: memberKey(prefix, name), value, type: "bytes" };
  };
  const used = new Set<string>();
  return function next(): Entry {
    const written = write();
    const { key } = written;
    const version = { epoch: below(3), sequence: pick(1, 2 ** 32 - 100) + below(200) };
    const identity = `${key} ${version.epoch} ${version.sequence}`;
    if (used.has(identity)) return next();
    used.add(identity);
    return { ...(below(8) === 0 ? { key, value: undefined } : written), ...version };
  };
}

function contentsOf(replica: Replica) {
  const { collections } = replica;
  const byVersion = replica.above(0, ALL, ALL);
  return {
    byKey: [...replica.walk({ prefix: "", after: null })],
    withInternal: [...replica.sorted()].filter((entry) => entry?.value !== undefined),
    members: Array.from({ length: collections.members }, (_, rank) => collections.keyAt(rank)),
    sequences: byVersion.map(({ sequence }) => sequence),
    replicated: byVersion.map(({ key }) => key).sort(),
    expiring: replica.expiredKeys(ALL, ALL).sort(),
    counts: [replica.keys, replica.tombstones, replica.bytes, replica.newest],
  };
}

const LOADS = [0, 1, 40, 3_000].flatMap((count) => [
  [count, "key"] as const,
  [count, "version"] as const,
  [count, "none"] as const,
]);

test.each(LOADS)("%d entries by %s, with writes during and after indexing", (count, order) => {
  const next = entrySource(count);
  const [bulk, plain] = [new Replica(), new Replica()];
  const write = (length: number) => {
    for (const entry of Array.from({ length }, next)) {
      bulk.apply(entry);
      plain.apply(entry);
    }
  };
  if (order === "version") write(count / 10);
  bulk.deferIndexes(order);
  write(count);
  for (const _ of bulk.indexing()) write(10);
  expect(contentsOf(bulk)).toEqual(contentsOf(plain));
  write(count / 4);
  for (const replica of [bulk, plain]) replica.dropTombstones(ALL);
  expect(contentsOf(bulk)).toEqual(contentsOf(plain));
});

test.each([false, true])("large batches equal single writes (watched: %p)", (isWatched) => {
  const next = entrySource(Number(isWatched));
  const [bulk, plain] = [new Replica(), new Replica()];
  if (isWatched) bulk.record(new Recent(0));
  const stateOf = (replica: Replica) => ({
    ...contentsOf(replica),
    fields: replica.expiredFields(ALL, ALL).sort(),
    digest: runAtOnce(replica.digesting()),
  });
  const compacting = bulk.compacting();
  for (const [at, removedShare] of [0, 0, 0.5, 0.9, 0, 1, 0.1].entries()) {
    const version = { epoch: 1, sequence: at + 1 };
    const writes = Array.from({ length: 4 * GATHERED_AFTER }, next).map(
      (write, place): DecodedWrite => {
        if (place % 10 < 10 * removedShare) return { key: write.key, value: undefined };
        return place % 7 === 0 && write.value ? { ...write, expiresAtMs: 1 + place } : write;
      },
    );
    const batch = [...new Map(writes.map((write) => [write.key, write])).values()];
    // A follower may receive a batch twice, and may be read in the middle of one.
    for (const [place, write] of (at % 3 === 1 ? [...batch, ...batch] : batch).entries()) {
      for (const replica of [bulk, plain]) replica.apply({ ...write, ...version }, true);
      plain.emptyBuffer();
      if (at === 2 && place === 1.5 * GATHERED_AFTER) bulk.collections.rank("");
    }
    expect(bulk.bytes).toBe(plain.bytes);
    if (at === 5) {
      for (const replica of [bulk, plain]) replica.dropTombstones(ALL, false, ALL);
      runAtOnce(compacting);
    }
    if (at % 3 > 0 || at === 6) expect(stateOf(bulk)).toEqual(stateOf(plain));
  }
});

test.each([false, true])("a large batch needs few comparisons (watched: %p)", (isWatched) => {
  const replica = new Replica();
  if (isWatched) replica.record(new Recent(0));
  const count = 16 * GATHERED_AFTER;
  const prefix = prefixOf(collectionId("zset", 1, 0));
  const spies = [spyOn(Records.prototype, "compareKey"), spyOn(ScoreProbe.prototype, "compare")];
  const comparisons = () => spies.reduce((sum, { mock }) => sum + mock.calls.length, 0);
  try {
    for (const sequence of [1, 2]) {
      const before = comparisons();
      for (let at = 0; at < count; at++) {
        const value = sequence === 1 ? toSortable((at * 7_919) % count) : undefined;
        const type = value === undefined ? undefined : "bytes";
        replica.apply({ key: memberKey(prefix, `${at}`), value, type, epoch: 1, sequence }, true);
      }
      replica.emptyBuffer();
      expect(replica.collections.members).toBe(sequence === 1 ? count : 0);
      // A search of both indexes takes about 28.
      expect((comparisons() - before) / count).toBeLessThan(4);
    }
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
});

test.each<[string, (number: number) => number]>([
  ["ascending", (number) => number],
  ["descending", (number) => 50_000 - number],
  ["equal", () => 1],
  ["short runs of", (number) => Math.ceil(number / 3)],
  ["long runs of", (number) => Math.ceil(number / 9_000)],
  ["scattered", (number) => 1 + ((number * 7_919) % 1_009)],
])("sorts %s words in short steps", (_, first) => {
  const count = 40_000;
  const sorted: number[] = [];
  let reads = 0;
  const wordOf = (number: number, depth: number) => {
    reads += 1;
    return depth === 0 ? first(number) : count + 1 - number;
  };
  const append = (number: number) => sorted.push(number);
  for (const _step of buildInBulk({ includes: () => true, wordOf, append }, count)) {
    expect(reads).toBeLessThan(10_000);
    reads = 0;
  }
  const numbers = Array.from({ length: count }, (_each, at) => at + 1);
  expect(sorted).toEqual(numbers.sort((a, b) => first(a) - first(b) || b - a));
});
