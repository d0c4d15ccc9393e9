/** A replica that is restored from its image equals one that is loaded from its entries. */
import { expect, test } from "bun:test";
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import fc from "fast-check";
import { randomBelow } from "#base/random.ts";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { memberKey, prefixOf, storedValue } from "#core/entries/collections/member-entry.ts";
import { collectionId, formatMetadata } from "#core/entries/collections/metadata.ts";
import { storedKey } from "#core/entries/databases.ts";
import type { Write } from "#core/entries/entry.ts";
import { INTERNAL_PREFIX } from "#core/entries/internal-keys.ts";
import { Replica } from "#core/entries/replica.ts";
import { loadInSteps } from "#core/replication/holding.ts";
import { FrameReader, FrameWriter } from "#core/storage/image-stream.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { forAll } from "../../../support/for-all.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/temporary-directory.ts";
import { byTier } from "../../../support/tier.ts";

const path = join(temporaryDirectories(FAST_ROOT)(), "image");
const ALL = Number.POSITIVE_INFINITY;
const TYPES = ["hash", "set", "zset", "list", "stream", "chunks"] as const;

/** Returns a function that makes the same `count` random changes to each of some replicas. */
function changer(seed: number, count: number) {
  const random = createSeededRandom(seed);
  const below = (limit: number) => randomBelow(random, limit);
  const pick = <T>(...choices: T[]) => choices[below(choices.length)] as T;
  const time = () => pick(undefined, 1 + below(1_000));
  function write(): Write {
    const name = `n${below(count / 8)}`;
    const key = storedKey(pick(0, 3), name + pick("", "\udc80"));
    const type = pick(...TYPES);
    const id = collectionId(type, below(2), 0);
    const isPacked = type !== "chunks" && pick(true, false);
    const earliestMs = isPacked && type === "hash" ? time() : undefined;
    const metadata = formatMetadata({ id, size: 1, bytes: 1, extra: "", isPacked, earliestMs });
    const member = storedValue(prefixOf(id), { name, value: `score-0${below(9)}` });
    return pick<Write>(
      { key, value: "1".repeat(1 + below(below(200) === 0 ? 300_000 : 100)) },
      { key, value: metadata, type },
      { key: `${INTERNAL_PREFIX}once/${name}`, value: "1" },
      { key: memberKey(prefixOf(id), name), value: member, type: "bytes" },
    );
  }
  let sequence = pick(1, 2 ** 32 - count);
  return (...replicas: Replica[]) => {
    const deletes = pick(1, 1, 7);
    for (let left = count; left > 0; left--) {
      const written = { ...write(), expiresAtMs: time() };
      const content = below(8) < deletes ? { key: written.key, value: undefined } : written;
      sequence += below(2);
      const entry = { ...content, epoch: pick(0, 1, 1, 1), sequence };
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

test.each(COUNTS)("the image equals the rows, before and after %d more writes", (count) => {
  forAll(byTier({ quick: 1, all: 1, long: 6 }), [fc.nat()], (seed) => {
    const change = changer(seed, count);
    let replica = new Replica();
    for (let restart = 0; restart < 4; restart++) {
      const loaded = runAtOnce(loadInSteps(replica.all())).take();
      replica = throughImage(replica);
      expect(contentsOf(replica)).toEqual(contentsOf(loaded));
      change(replica, loaded);
      expect(contentsOf(replica)).toEqual(contentsOf(loaded));
    }
  });
});
