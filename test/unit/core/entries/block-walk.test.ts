/** The walk that copies a replica into a block file while writes go on, and its estimate. */
import { expect, test } from "bun:test";
import { randomBelow } from "#base/random.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { entriesIn } from "#core/entries/formats/entry-block.ts";
import { unpacked } from "#core/entries/formats/packed-entry.ts";
import { Replica } from "#core/entries/replica.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";

function entryOf(at: number, sequence = at + 1): Entry {
  return { key: `k${at}`, value: `${sequence}`.padEnd(at % 50, "é"), epoch: 1, sequence };
}

function replicaOf(keys: number): Replica {
  const replica = new Replica();
  for (let at = 0; at < keys; at++) replica.apply(entryOf(at));
  return replica;
}

const entriesOf = (block: Uint8Array) => Array.from(entriesIn(block), unpacked);
const byKey = (entries: Iterable<Entry>) => new Map(Array.from(entries, (it) => [it.key, it]));

test("an empty replica has one empty block, so that its file exists", () => {
  expect(Array.from(new Replica().blocks(), entriesOf)).toEqual([[]]);
});

test("the blocks have each entry once, even if it is buffered, deleted or large", () => {
  const replica = replicaOf(100);
  replica.apply({ key: "k1", value: undefined, epoch: 1, sequence: 101 });
  replica.apply({ key: "large", value: "x".repeat(2_000_000), epoch: 1, sequence: 102 });
  replica.apply({ key: "ttl", value: "v", expiresAtMs: 5, epoch: 1, sequence: 103 });
  const blocks = [...replica.blocks(500)];
  const entries = blocks.flatMap(entriesOf);
  expect(blocks.length).toBeGreaterThan(5);
  expect(entries.length).toBe(102);
  expect(byKey(entries)).toEqual(byKey(replica.all().map(unpacked)));
  expect(blocks.reduce((sum, { length }) => sum + length, 0)).toBe(replica.blockBytes);
});

test.each([1, 2, 3, 4])(
  "the walk has every unchanged entry while records move (seed %d)",
  (seed) => {
    const KEYS = 2_000;
    const random = createSeededRandom(seed);
    const replica = replicaOf(KEYS);
    for (let at = 0; at < KEYS; at++) if (random.next() < 0.6) replica.forget(`k${at}`);
    const unchanged = byKey(replica.all().map(unpacked));
    const walked: Entry[] = [];
    const compacting = replica.compacting();
    let sequence = KEYS;
    let compactingSteps = 0;
    for (const block of replica.blocks(1_000)) {
      walked.push(...entriesOf(block));
      for (let change = 0; change < 10; change++) {
        const entry = entryOf(randomBelow(random, KEYS), ++sequence);
        unchanged.delete(entry.key);
        if (random.next() < 0.7) replica.forget(entry.key);
        else replica.apply(entry);
      }
      if (!compacting.next().done) compactingSteps += 1;
    }
    expect(compactingSteps).toBeGreaterThan(5);
    expect(unchanged.size).toBeGreaterThan(KEYS / 10);
    expect(byKey(walked.filter(({ key }) => unchanged.has(key)))).toEqual(unchanged);
  },
);

test("the walk ends although each step adds more records than it copies", () => {
  const replica = replicaOf(10);
  let keys = 10;
  for (const _ of Iterator.from(replica.blocks(1)).take(100)) {
    for (let added = 0; added < 5; added++) replica.apply(entryOf(keys++));
    replica.emptyBuffer();
  }
  expect(keys).toBe(10 + 5 * 10);
});

test("a sample of a small replica is exact", () => {
  const { all, newer } = replicaOf(20).sampleFrom(16, 100);
  expect([all.records, newer.records]).toEqual([20, 5]);
  expect(new Replica().sampleFrom(1, 100).newer).toEqual({ records: 0, bytes: 0 });
});

test.each([2, 10, 64])("a sample is not misled if one in %d keys has changed", (every) => {
  const KEYS = 6_400;
  const replica = replicaOf(KEYS);
  for (let at = 0; at < KEYS; at += every) replica.apply(entryOf(at, KEYS + 1 + at));
  const { records } = replica.sampleFrom(KEYS + 1, 1_600).newer;
  expect(Math.abs(records / (KEYS / every) - 1)).toBeLessThan(0.25);
});
