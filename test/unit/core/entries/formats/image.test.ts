/** A replica is reproduced by its image, by its blocks, and by a walk during which it changes. */
import { expect, test } from "bun:test";
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import * as fc from "fast-check";
import { randomBelow } from "#base/random.ts";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { memberKey, prefixOf, storedValue } from "#core/entries/collections/member-entry.ts";
import { collectionId, formatMetadata } from "#core/entries/collections/metadata.ts";
import type { DecodedWrite } from "#core/entries/formats/entry.ts";
import { entriesIn, toBlock } from "#core/entries/formats/entry-block.ts";
import { ImagePieceWriter } from "#core/entries/formats/image.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import { INTERNAL_PREFIX } from "#core/entries/keys/internal-keys.ts";
import { Replica } from "#core/entries/replica.ts";
import { checksumOf, IncomingImage } from "#core/replication/follower/incoming-image.ts";
import { loadInSteps } from "#core/replication/replica-contents.ts";
import { FrameReader, FrameWriter } from "#core/storage/image/image-stream.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { forAll } from "../../../../support/runner/for-all.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../../support/runner/temporary-directory.ts";
import { byTier } from "../../../../support/runner/tier.ts";

const path = join(temporaryDirectories(FAST_ROOT)(), "image");
const ALL = Number.POSITIVE_INFINITY;
const TYPES = ["hash", "set", "zset", "list", "stream", "chunks"] as const;

/** Returns a function that makes the same random changes to each of some replicas. */
function changer(seed: number, count: number, epochs = [0, 1, 1, 1]) {
  const random = createSeededRandom(seed);
  const below = (limit: number) => randomBelow(random, limit);
  const pick = <T>(...choices: T[]) => choices[below(choices.length)] as T;
  const time = () => pick(undefined, 1 + below(1_000));
  function write(): DecodedWrite {
    const name = `n${below(count / 8)}`;
    const key = storedKey(pick(0, 3), name + pick("", "\udc80"));
    const type = pick(...TYPES);
    const id = collectionId(type, below(2), 0);
    const isPacked = type !== "chunks" && pick(true, false);
    const earliestMs = isPacked && type === "hash" ? time() : undefined;
    const metadata = formatMetadata({ id, size: 1, bytes: 1, extra: "", isPacked, earliestMs });
    const member = storedValue(prefixOf(id), { name, value: `score-0${below(9)}` });
    return pick<DecodedWrite>(
      { key, value: "1".repeat(1 + below(below(200) === 0 ? 300_000 : 100)) },
      { key, value: metadata, type },
      { key: `${INTERNAL_PREFIX}once/${name}`, value: "1" },
      { key: memberKey(prefixOf(id), name), value: member, type: "bytes" },
    );
  }
  let sequence = pick(1, 2 ** 32 - count);
  return (replicas: Replica[], writes = count) => {
    const deletes = pick(1, 1, 7);
    for (let left = writes; left > 0; left--) {
      const written = { ...write(), expiresAtMs: time() };
      const content = below(8) < deletes ? { key: written.key, value: undefined } : written;
      sequence += below(2);
      const entry = { ...content, epoch: pick(...epochs), sequence };
      for (const replica of replicas) replica.apply(entry);
    }
    const [upTo, steps] = [sequence - below(count), pick(0, 2, ALL)];
    for (const replica of replicas) {
      replica.dropTombstones(upTo, false, ALL);
      replica.compacting().take(steps).toArray();
    }
  };
}

function contentsOf(replica: Replica) {
  const { collections, keys, internalKeys, tombstones, tombstoneBytes, bytes, newest } = replica;
  const byVersion = replica.above(0, ALL, ALL);
  const names = Array.from(replica.all(), ({ key }) => key).sort();
  const evictable = replica.evictable({ databases: [0, 3], needsTtl: false });
  return {
    entries: names.map((key) => replica.get(key)),
    sorted: [...replica.sorted()].filter((entry) => entry?.value !== undefined),
    members: Array.from({ length: collections.members }, (_, rank) => collections.keyAt(rank)),
    owned: TYPES.map((type) => collections.isOwned(collectionId(type, 0, 0))),
    sequences: byVersion.map(({ sequence }) => sequence),
    replicated: byVersion.map(({ key }) => key).sort(),
    expired: replica.expiredKeys(500, ALL).sort(),
    expiredInternal: replica.expiredInternalKeys(500, ALL).sort(),
    expiredFields: replica.expiredFields(500, ALL).sort(),
    evictable: Array.from(evictable.leastUsed(0, 2 ** 20), (number) =>
      evictable.keyOf(number),
    ).sort(),
    databases: [0, 3].map((database) => replica.databaseStats(database, () => 0)),
    counts: [keys, internalKeys, tombstones, tombstoneBytes, bytes, newest, collections.keys],
  };
}

function throughImage(replica: Replica): Replica {
  const handle = openSync(path, "w+");
  const to = new FrameWriter(handle, () => {});
  replica.save(to);
  to.endFrame();
  const restored = new Replica();
  runAtOnce(restored.restore(new FrameReader(handle)));
  closeSync(handle);
  return restored;
}

const COUNTS = [8, byTier({ quick: 400, all: 6_000 })];

test.each(COUNTS)("the image equals the rows, before and after %d more writes", async (count) => {
  await forAll(byTier({ quick: 1, all: 1, long: 6 }), [fc.nat()], (seed) => {
    const change = changer(seed, count);
    let replica = new Replica();
    for (let restart = 0; restart < 4; restart++) {
      const loaded = runAtOnce(loadInSteps({ entries: replica.all() })).take();
      replica = throughImage(replica);
      expect(contentsOf(replica)).toEqual(contentsOf(loaded));
      change([replica, loaded]);
      expect(contentsOf(replica)).toEqual(contentsOf(loaded));
    }
  });
});

/** Returns the follower's replica and the blocks of its block file. */
function throughPieces(replica: Replica, pieceBytes: number) {
  const build = { id: "1", crc32 };
  const pieces: Uint8Array[] = [];
  const writer = new ImagePieceWriter(pieceBytes, (piece) => pieces.push(piece));
  replica.save(writer, { withUsage: false });
  writer.endPiece();
  const [received, blocks] = [new Replica(), [] as Uint8Array[]];
  let image: IncomingImage | undefined;
  let outcome: string | undefined;
  for (const [index, bytes] of pieces.entries()) {
    const content = { upTo: replica.newest, count: pieces.length, index, bytes };
    const piece = { ...content, checksum: checksumOf(content, build) };
    image ??= new IncomingImage(piece, received, "file");
    const offered = [{ ...piece, bytes: Buffer.from("garbage") }, piece, piece];
    expect(offered.map((each) => image?.add(each, build))).toEqual([false, true, false]);
    outcome ??= image.continue(ALL, (block) => blocks.push(block));
  }
  expect(outcome).toBe("done");
  return { received, blocks };
}

/** `newest` is left out, because only the original remembers that of a dropped tombstone. */
function expectSame(copy: Replica, original: Replica): void {
  const [found, expected] = [copy, original].map(contentsOf);
  for (const contents of [found, expected]) contents?.counts.splice(5, 1);
  expect(found).toEqual(expected);
}

const RUNS = byTier({ quick: 1, all: 2, long: 20 });
const SIZES = [0, 8, byTier({ quick: 200, all: 2_000 })];

test.each(SIZES)(
  "pieces and blocks reproduce a replica, after rounds of %d writes",
  async (count) => {
    await forAll(RUNS, [fc.nat()], (seed) => {
      const [change, replica] = [changer(seed, count, [1]), new Replica()];
      for (const pieceBytes of [0, 100, 256 * 1024]) {
        change([replica]);
        const { received, blocks } = throughPieces(replica, pieceBytes);
        expectSame(received, replica);
        for (const file of [blocks, [...replica.blocks()], [toBlock([...replica.all()])]]) {
          const stored = { entries: [], file: file.values().flatMap(entriesIn) };
          expectSame(runAtOnce(loadInSteps(stored)).take(), replica);
        }
      }
    });
  },
);

test.each(SIZES)("removals and older rows override a file of %d writes", async (count) => {
  await forAll(RUNS, [fc.nat()], (seed) => {
    const [replica, older] = [new Replica(), new Replica()];
    changer(seed, count, [2])([replica]);
    changer(seed + 1, count)([older]);
    const removals = [...replica.all()]
      .filter((_, index) => index % 3 === 0)
      .map(({ key }) => ({ key, value: undefined, epoch: 0, sequence: 0 }));
    const file = [...replica.blocks(), toBlock(removals)].values().flatMap(entriesIn);
    for (const { key } of removals) replica.forget(key);
    for (const entry of older.all()) replica.replace(entry);
    expectSame(runAtOnce(loadInSteps({ entries: older.all(), file })).take(), replica);
  });
});

test("`sorted` yields only current entries, and all unchanged, despite compaction", async () => {
  const count = byTier({ quick: 800, all: 8_000 });
  await forAll(RUNS, [fc.nat()], (seed) => {
    const [change, replica] = [changer(seed, count, [1]), new Replica()];
    // Once these are gone, compaction moves and renumbers the other records.
    const fillers = Array.from({ length: 3 * count }, (_, index) => `n${index} filler`);
    for (const key of fillers) replica.apply({ key, value: "1", epoch: 1, sequence: 1 });
    change([replica]);
    const missed = new Map(replica.all().map((entry) => [entry.key, entry]));
    const random = createSeededRandom(seed);
    for (const entry of replica.sorted()) {
      if (entry !== undefined) {
        expect(replica.get(entry.key)).toEqual(entry);
        missed.delete(entry.key);
      }
      if (random.next() > 0.02) continue;
      for (const key of fillers.splice(0, count / 8)) replica.forget(key);
      change([replica], 5);
      replica.emptyBuffer();
    }
    expect([...missed].filter(([key, old]) => Bun.deepEquals(replica.get(key), old))).toEqual([]);
  });
});
