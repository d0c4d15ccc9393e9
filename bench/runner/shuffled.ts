/** A random order, so that drift in the machine's speed affects all cases equally. */
import type { Random } from "#base/random.ts";

export function shuffled<Item>(items: readonly Item[], random: Random): Item[] {
  const keyed = items.map((item) => ({ item, key: random.next() }));
  return keyed.sort((one, other) => one.key - other.key).map(({ item }) => item);
}
