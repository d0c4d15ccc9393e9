/** Compaction releases the memory of deleted keys, and no reader can tell that it ran. */
import { expect, test } from "bun:test";
import { randomBelow } from "#base/random.ts";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { INTERNAL_PREFIX } from "#core/entries/keys/internal-keys.ts";
import { Replica } from "#core/entries/replica.ts";
import { ChunkedArray } from "#core/entries/store/chunked-array.ts";
import { EntryStore } from "#core/entries/store/entry-store.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { FULL_SUITE } from "../../../support/runner/tier.ts";

const ALL = Number.POSITIVE_INFINITY;
/** More than two chunks of record numbers and of buckets. */
const KEYS = 10_000;

const entryOf = (at: number): Entry => ({
  key: `k${at}`,
  value: "x".repeat(1_000),
  epoch: 1,
  sequence: at + 1,
});

/** A replica of which every tenth key is left. */
function thinnedReplica(): Replica {
  const replica = new Replica();
  for (let at = 0; at < KEYS; at++) replica.apply(entryOf(at));
  for (let at = 0; at < KEYS; at++) if (at % 10 !== 0) replica.forget(`k${at}`);
  return replica;
}

function contentsOf(replica: Replica) {
  const byKey = [...replica.walk({ prefix: "", after: null })];
  return {
    byKey,
    found: byKey.map(({ key }) => replica.get(key)),
    // The entries of one batch have no order.
    byVersion: [
      ...Map.groupBy(replica.above(0, ALL, ALL), ({ sequence }) => sequence).values(),
    ].map((batch) => batch.toSorted((one, other) => (one.key < other.key ? -1 : 1))),
    expiring: [replica.expiredKeys(ALL, ALL), replica.expiredInternalKeys(ALL, ALL)],
    digest: runAtOnce(replica.digesting()).toHex(),
  };
}

test.each([10, 1_000])("a store with one in %d keys left is as small as a new one", (every) => {
  const store = new EntryStore();
  for (let at = 0; at < KEYS; at++) store.put(entryOf(at), store.find(`k${at}`));
  for (let at = 0; at < KEYS; at++)
    if (at % every !== every - 1) store.remove(store.find(`k${at}`));
  for (let pass = 0; pass < 3; pass++) runAtOnce(store.compacting(() => {}));
  expect(store.highest).toBeLessThan(1.25 * store.size + 20);
  expect(store.allocatedBytes).toBeLessThan(1.6 * store.liveBytes + 16_384);
  expect([...store.compacting(() => {})]).toEqual([]);
});

test.if(FULL_SUITE)("a replica that is compacted between writes equals one that is not", () => {
  const random = createSeededRandom(1);
  const [compacted, plain] = [new Replica(), new Replica()];
  let steps = compacted.compacting();
  let stepsTaken = 0;
  let sequence = 0;
  // The replicas grow and shrink twice, so that released numbers and buckets are used again.
  for (const deleteShare of [0, 0.95, 0.1, 1]) {
    for (let write = 0; write < 2 * KEYS; write++) {
      const at = randomBelow(random, KEYS);
      const key = `${at % 7 === 0 ? INTERNAL_PREFIX : "é"}${at}`;
      const isDelete = random.next() < deleteShare;
      const value = isDelete ? undefined : "x".repeat(randomBelow(random, 50));
      const expiresAtMs = isDelete || at % 3 === 0 ? undefined : at + 1;
      // Some writes share a sequence number, as those of a batch do.
      sequence += write % 4 === 0 ? 1 : 0;
      for (const replica of [compacted, plain]) {
        replica.apply({ key, value, expiresAtMs, epoch: 1, sequence });
        if (write % 100 === 0) replica.dropTombstones(sequence - 100);
      }
      if (write % 50 !== 0) continue;
      if (steps.next().done) steps = compacted.compacting();
      else stepsTaken += 1;
    }
    expect(contentsOf(compacted)).toEqual(contentsOf(plain));
  }
  expect(stepsTaken).toBeGreaterThan(50);
});

test("an iteration that is in progress misses no key", () => {
  const replica = thinnedReplica();
  const keys = new Set<string>();
  for (const { key } of replica.all()) {
    if (keys.add(key).size === KEYS / 20) runAtOnce(replica.compacting());
  }
  expect(keys.size).toBe(KEYS / 10);
  expect([...replica.compacting()].length).toBeGreaterThan(0);
});

test("a chunked array keeps its numbers as it grows, and forgets released chunks", () => {
  const array = new ChunkedArray(Float64Array);
  const indexes = [0, 15, 16, 100, 4_095, 4_096, 50_000, 2 ** 24];
  for (const index of indexes) array.set(index, index + 0.5);
  expect(indexes.map((index) => array.get(index) - 0.5)).toEqual(indexes);
  expect(array.get(20_000)).toBe(0);
  array.releaseAbove(4_096);
  expect([array.get(4_096), array.get(50_000)]).toEqual([4_096.5, 0]);
});
