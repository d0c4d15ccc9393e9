import { expect, test } from "bun:test";
import { randomBelow } from "#base/random.ts";
import { LazyIndex } from "#core/entries/store/lazy-index.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";

/** Orders record numbers by their keys in a map. */
function createIndex() {
  const keys = new Map<number, number>();
  const counts = { comparisons: 0 };
  let target = 0;
  const index = new LazyIndex({
    compare(number) {
      counts.comparisons += 1;
      return Math.sign((keys.get(number) as number) - target);
    },
    target(number) {
      target = keys.get(number) as number;
    },
    wordOf: (number, depth) => (depth === 0 ? 1 + (keys.get(number) as number) : 0),
    weigh: (number) => number % 64,
  });
  return { index, keys, counts };
}

test("a read finds every record in order, after additions, removals and renumbering", () => {
  const random = createSeededRandom(1);
  const { index, keys } = createIndex();
  for (const steps of [1, 10, 1_000, 30_000, 3, 30_000]) {
    for (let step = 0; step < steps; step++) {
      index.useHints(step % 10_000 < 7_000);
      const [number, other] = [1 + randomBelow(random, 9_000), 1 + randomBelow(random, 9_000)];
      const key = keys.get(number);
      if (key === undefined) {
        keys.set(number, random.next());
        index.add(number);
        continue;
      }
      if (keys.has(other)) index.remove(number);
      else {
        keys.set(other, key);
        index.renumber(number, other);
      }
      keys.delete(number);
    }
    const found = Array.from({ length: index.size }, (_, rank) => index.ordered().at(rank));
    expect(found).toEqual([...keys].sort((a, b) => a[1] - b[1]).map(([number]) => number));
  }
});

test("short-lived records cost no search, even after long-lived ones have taken all cells", () => {
  const { index, keys, counts } = createIndex();
  for (let number = 1; number <= 3_001; number++) keys.set(number, number);
  for (let number = 1; number <= 3_000; number++) index.add(number);
  for (let round = 0; round < 5_000; round++) {
    if (round === 2_500) counts.comparisons = 0;
    index.add(3_001);
    index.remove(3_001);
  }
  expect(counts.comparisons).toBe(0);
});

test("in a large index, a read has few waiting records to index", () => {
  const { index, keys, counts } = createIndex();
  for (let number = 1; number <= 302_000; number++) {
    keys.set(number, number);
    index.add(number);
    if (number === 300_000) index.ordered();
  }
  counts.comparisons = 0;
  index.ordered();
  // A search takes about 20 comparisons.
  expect(counts.comparisons).toBeLessThan(250 * 25);
});

test("gathered changes give the same order, ranks and weights", () => {
  const random = createSeededRandom(2);
  const { index, keys } = createIndex();
  for (let round = 0; round < 40; round++) {
    const [first, length] = [1 + randomBelow(random, 6_000), randomBelow(random, 4_000)];
    const [removedShare, spread] = [(round % 4) / 3, round % 3 === 0 ? 1 : 0.001];
    const low = random.next();
    index.useHints(round % 10 > 2);
    index.gather();
    for (let step = 0; step < length; step++) {
      const number = first + (round % 8 < 4 ? step : randomBelow(random, length));
      if (keys.has(number)) index.remove(number);
      // As with a tombstone, the old key can't be compared anymore.
      keys.delete(number);
      if (random.next() < removedShare) continue;
      keys.set(number, low + spread * random.next());
      index.add(number);
    }
    expect(index.size).toBe(keys.size);
    const sorted = [...keys].sort((a, b) => a[1] - b[1]).map(([number]) => number);
    expect(sorted.map((_, rank) => index.ordered().at(rank))).toEqual(sorted);
    const weight = sorted.reduce((sum, number) => sum + (number % 64), 0);
    expect(index.ordered().weight(0, keys.size)).toBe(weight);
  }
});

test("removing neighbors in order takes one search", () => {
  const { index, keys, counts } = createIndex();
  for (let number = 1; number <= 300; number++) keys.set(number, number);
  for (const number of keys.keys()) index.add(number);
  index.ordered();
  counts.comparisons = 0;
  for (let number = 100; number < 200; number++) index.remove(number);
  expect(counts.comparisons).toBeLessThan(20);
});

test("with hints, few removals need a search while blocks are split and merged", () => {
  const random = createSeededRandom(3);
  const { index: first, keys, counts } = createIndex();
  first.useHints(true);
  const index = first.emptied();
  let searches = 0;
  for (let step = 0; step < 15_000; step++) {
    const number = 1 + (step % 5_000);
    counts.comparisons = 0;
    if (keys.has(number)) index.remove(number);
    searches += Math.sign(counts.comparisons);
    // The range of the keys moves, which empties the first blocks.
    keys.set(number, step / 5_000 + random.next());
    index.add(number);
    index.ordered();
  }
  expect(searches).toBeLessThan(200);
  const found = Array.from({ length: index.size }, (_, rank) => index.ordered().at(rank));
  expect(found).toEqual([...keys].sort((a, b) => a[1] - b[1]).map(([number]) => number));
});
