/** The usage codes that order keys by their use. */
import { expect, test } from "bun:test";
import { countedBytes } from "#core/entries/counted-bytes.ts";
import { Replica } from "#core/entries/replica.ts";

const SCOPE = { databases: [0], needsTtl: false };

function replicaWith(count: number, name = (at: number) => `k${at}`) {
  const replica = new Replica();
  replica.trackUsage(SCOPE, () => {});
  const keys = Array.from({ length: count }, (_, at) => name(at));
  for (const [at, key] of keys.entries()) {
    replica.apply({ key, value: "1", epoch: 1, sequence: at + 1 });
  }
  replica.emptyBuffer();
  return { replica, keys };
}

function leastUsed(replica: Replica): string[] {
  const evictable = replica.evictable(SCOPE);
  return Array.from(evictable.leastUsed(0, 256), (number) => evictable.keyOf(number));
}

test("a key keeps its code when compaction gives it another number", () => {
  const { replica, keys } = replicaWith(5_000);
  const [hot, cold] = [keys.slice(-100, -50), keys.slice(-50)];
  for (const key of [...hot, ...keys.slice(0, -100), ...hot, ...hot]) replica.usage?.read(key);
  for (const key of keys.slice(0, -100)) replica.forget(key);
  for (const _ of replica.compacting());
  const order = leastUsed(replica);
  expect(order.slice(0, 50).sort()).toEqual(cold.sort());
});

test.each([
  ["outlast newer keys that nobody reads", 0, "new"],
  ["go first once newer keys are read too", 2, "k"],
])("keys that were read often %s", (_, reads, first) => {
  const { replica, keys } = replicaWith(50);
  for (let round = 0; round < 7; round++) for (const key of keys) replica.usage?.read(key);
  for (let at = 0; at < 100; at++) {
    replica.apply({ key: `new${at}`, value: "1", epoch: 1, sequence: 100 + at });
    replica.emptyBuffer();
    for (let back = 0; back < reads; back++) replica.usage?.read(`new${at - back}`);
  }
  const [victim] = leastUsed(replica);
  expect(victim).toStartWith(first);
});

test.each([
  ["short", 40_000, 1, [32_768, 1_024]],
  ["long", 100, 16_000, [100, 5]],
])("the %s names that wait to be sent are bounded", (_, count, length, totalAndFirst) => {
  const { replica, keys } = replicaWith(count, (at) => String(at).padEnd(length, "k"));
  for (const key of keys) replica.usage?.read(key);
  const sizes: number[] = [];
  while (replica.usage?.hasUnsent) sizes.push(replica.usage.take().length);
  expect([sizes.reduce((sum, size) => sum + size), sizes[0]]).toEqual(totalAndFirst);
});

test.each(["plain", "é€", "😀", "\udc80\udcff\udcbf"])(
  "evicting %j frees what its write was charged",
  (key) => {
    const evictable = replicaWith(1, () => key).replica.evictable(SCOPE);
    const freed = Array.from(evictable.leastUsed(0, 1), (number) => evictable.bytesOf(number));
    expect(freed).toEqual([countedBytes({ key, value: "1" })]);
  },
);

test("internal keys are never evictable", () => {
  const { replica } = replicaWith(3, (at) => ["\0kvnode\0x", "a", "\0"][at] as string);
  expect(leastUsed(replica).sort()).toEqual(["\0", "a"]);
});
