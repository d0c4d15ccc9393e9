/** The choice of victims in a cache that is too large for one sample. */
import { expect, spyOn, test } from "bun:test";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { EvictableKeys } from "#core/entries/evictable-keys.ts";
import { FLUSH_KEY, Flushes } from "#core/entries/flush-entry.ts";
import { ImagePieceWriter, PieceReader } from "#core/entries/formats/image.ts";
import { KeyUsage } from "#core/entries/indexes/key-usage.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import { Replica } from "#core/entries/replica.ts";
import { unpackedSet, ViewLeader } from "./view-leader.ts";

const HOUR_MS = 3_600_000;
const BATCH = 50;

const names = (prefix: string, count: number, database = 0) =>
  Array.from({ length: count }, (_, at) => storedKey(database, `${prefix}${at}`));

class Cache extends ViewLeader {
  /** Database 1 is tracked too, but another member protects it. */
  evictBy(eviction: "lru" | "expiring-lru" | "expiring"): this {
    const scope = { databases: [0, 2], needsTtl: eviction !== "lru" };
    Object.assign(this.memory, { eviction, scope });
    this.replica.trackUsage({ ...scope, databases: [0, 1, 2] }, () => {});
    this.replica.useHints(true);
    return this;
  }

  async write(keys: readonly string[], ttlMs?: number): Promise<void> {
    const puts = keys.map((key) => ({ do: "put", key, value: "1", ttlMs }) as const);
    for (let at = 0; at < puts.length; at += BATCH) {
      await this.finish(this.redis(...puts.slice(at, at + BATCH)));
    }
  }

  read(keys: readonly string[]): void {
    this.replica.emptyBuffer();
    for (const key of keys) this.replica.usage?.read(key);
  }

  /** Evicts this many keys one at a time, and returns how many samples that took. */
  evict(count: number): number {
    using sampled = spyOn(EvictableKeys.prototype, "leastUsed");
    for (let left = count; left > 0; left--) {
      this.engine.evictor.evict(1);
      if (left % BATCH === 0) this.replica.dropTombstones(this.sequence);
    }
    return sampled.mock.calls.length;
  }

  left(keys: readonly string[]): number {
    return keys.filter((key) => this.replica.get(key)?.value !== undefined).length;
  }
}

const [HOT, COLD] = [names("hot", 300), [...names("cold", 500), ...names("cold", 500, 2)]];

test.each([
  ["lru", "before"],
  ["lru", "after"],
  ["expiring-lru", "before"],
  ["expiring-lru", "after"],
] as const)("%s, set %s the writes, needs few samples to find idle keys", async (policy, when) => {
  const cache = new Cache();
  const [jobs, permanent] = [names("job", 100, 1), names("permanent", 100)];
  if (when === "before") cache.evictBy("lru");
  await cache.write(permanent);
  await cache.write([...jobs, ...HOT, ...COLD], HOUR_MS);
  cache.evictBy(policy).read(HOT);
  const { internalKeys } = cache.replica;
  expect(cache.evict(600)).toBeLessThan(150);
  expect(cache.left(HOT)).toBe(HOT.length);
  expect(cache.left(jobs)).toBe(jobs.length);
  expect(cache.left(permanent)).toBe(policy === "lru" ? 0 : permanent.length);
  expect(cache.replica).toMatchObject({ keys: 900, internalKeys });
});

test("a threshold of idleness does not outlast the reads that make all keys older", async () => {
  const cache = new Cache().evictBy("lru");
  const busy = names("busy", 300);
  await cache.write([...HOT, ...busy, ...COLD]);
  cache.read([...HOT, ...busy]);
  cache.evict(1);
  for (let round = 0; round < 30; round++) cache.read(busy);
  cache.evict(300);
  expect(cache.left(HOT)).toBe(HOT.length);
});

test("one large eviction takes each key once, and none that is uncommitted", async () => {
  const cache = new Cache();
  await cache.write(COLD);
  void cache.redis({ do: "put", key: "pending", value: "1" });
  cache.evictBy("lru").engine.evictor.evict(Number.POSITIVE_INFINITY);
  const victims = cache.batches.at(-1)?.map(({ key }) => key);
  expect(victims?.sort()).toEqual(COLD.toSorted());
});

test("expiring takes the keys by their TTLs, also beyond its first candidates", async () => {
  const cache = new Cache().evictBy("expiring");
  for (const [at, key] of HOT.entries()) await cache.write([key], HOUR_MS - at);
  cache.engine.evictor.evict(Number.POSITIVE_INFINITY);
  expect(cache.batches.at(-1)?.map(({ key }) => key)).toEqual(HOT.toReversed());
});

test("the search for idle collections reads none of their members", async () => {
  const cache = new Cache().evictBy("lru");
  const sets = names("set", 300);
  for (const key of sets) {
    await cache.run(key, (view) => {
      const set = unpackedSet(view, key);
      for (const member of names("member", 10)) set.add(member);
    });
  }
  cache.read(sets.slice(0, 50));
  using read = spyOn(KeyUsage.prototype, "isEvictable");
  expect(cache.evict(200)).toBeLessThan(150);
  expect(read.mock.calls.length).toBeLessThan(3_000);
  expect(cache.left(sets.slice(0, 50))).toBe(50);
  cache.cleanUp();
  expect(cache.replica.collections.members).toBe(1_000);
});

test("during a flush, the hidden keys go first, and the flush entry stays", async () => {
  const cache = new Cache();
  await cache.write(COLD);
  const value = Flushes.format(["", storedKey(2, "")], undefined);
  cache.propose([{ key: FLUSH_KEY, value }], undefined);
  await cache.evictBy("lru").write(HOT);
  cache.evict(COLD.length + 1);
  expect(cache.left(COLD)).toBe(0);
  expect(cache.left(HOT)).toBe(HOT.length - 1);
  expect(cache.replica.flushes).toBeDefined();
});

test("a cache that starts from an image goes on where it was", async () => {
  const before = new Cache().evictBy("lru");
  await before.write([...HOT, ...COLD]);
  before.read(HOT);
  before.evict(200);
  const [image, replica] = [new PieceReader(), new Replica()];
  const writer = new ImagePieceWriter(2 ** 30, (piece) => image.pieces.push(piece));
  before.replica.save(writer);
  writer.endPiece();
  runAtOnce(replica.restore(image));
  const after = new Cache(replica).evictBy("lru");
  expect(replica.bytes).toBe(before.replica.bytes);
  expect(after.evict(600)).toBeLessThan(150);
  const listed = replica.walk({ prefix: "", after: null }).map(({ key }) => key);
  expect([...listed]).toEqual(HOT.toSorted());
});
