/** The set from which eviction samples, against a sorted array. */
import { expect, test } from "bun:test";
import { RankedSet } from "#core/entries/store/ranked-set.ts";

test.each([
  ["dense", 1],
  ["sparse", 997],
])("a %s set finds the number at each rank, also after removals", (_, step) => {
  const set = new RankedSet();
  const added = Array.from({ length: 3_000 }, (_, at) => 1 + at * step);
  const isRemoved = (_: number, at: number) => at % 7 === 0 || (at > 900 && at < 2_100);
  for (const number of added) set.change(number, 1);
  for (const number of added.filter(isRemoved)) set.change(number, -1);
  const found = Array.from({ length: set.size }, (_, rank) => set.numberAt(rank));
  expect(found).toEqual(added.filter((number, at) => !isRemoved(number, at)));
});
