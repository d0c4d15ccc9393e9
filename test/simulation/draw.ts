/** The seeded draws that only tests need. The others are shared with the playground. */
import type { Random } from "#base/random.ts";

export function shuffled<T>(random: Random, items: readonly T[]): T[] {
  return items
    .map((item) => ({ item, at: random.next() }))
    .sort((one, other) => one.at - other.at)
    .map(({ item }) => item);
}

/** The time in ms until the next event of a Poisson process with this rate. */
export function untilNextMs(random: Random, perSecond: number): number {
  return (-Math.log(1 - random.next()) / perSecond) * 1_000;
}
