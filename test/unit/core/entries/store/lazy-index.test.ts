import { expect, test } from "bun:test";
import { randomBelow } from "#base/random.ts";
import { LazyIndex } from "#core/entries/store/lazy-index.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";

/** Orders record numbers by their keys in a map. */
function createIndex() {
  const keys = new Map<number, number>();
  const counts = { comparisons: 0 };
  let target = 0;
  const index = new LazyIndex(
    (number) => {
      counts.comparisons += 1;
      return Math.sign((keys.get(number) as number) - target);
    },
    (number) => {
      target = keys.get(number) as number;
    },
  );
  return { index, keys, counts };
}

test("a read finds every record in order, after additions, removals and renumbering", () => {
  const random = createSeededRandom(1);
  const { index, keys } = createIndex();
  for (const steps of [1, 10, 1_000, 30_000, 3, 30_000]) {
    for (let step = 0; step < steps; step++) {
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

test("short-lived records cost no search, even after long-lived ones have taken all slots", () => {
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
