/** No reader of a replica can tell whether an entry is in its buffer or in its store. */
import { expect, spyOn, test } from "bun:test";
import fc from "fast-check";
import type { Entry } from "../../../src/entries/entry.ts";
import { INTERNAL_PREFIX } from "../../../src/entries/internal-keys.ts";
import { Recent } from "../../../src/entries/recent.ts";
import { Replica } from "../../../src/entries/replica.ts";

const ALL = 1e9;
const RANGE = { prefix: "", after: null };

/** The type forces a row here for every new member of Replica. */
const USES: Record<Exclude<keyof Replica, "flush">, (it: Replica) => unknown> = {
  collections: (it: Replica) => it.collections.members,
  currentFor: (it) => it.currentFor({ key: "a", value: "1", epoch: 1, sequence: 1 })?.sequence,
  prefetch: (it) => [it.prefetch([]), it.keys],
  expiringKeys: (it) => it.expiringKeys,
  deferIndexes: (it) => [it.deferIndexes("version"), it.bytes],
  indexing: (it) => [it.deferIndexes("version"), ...it.indexing(), it.above(0, ALL, ALL)],
  stored: (it) => it.stored,
  bytes: (it) => it.bytes,
  keys: (it) => it.keys,
  newest: (it) => it.newest,
  forgotten: (it) => it.forgotten,
  tombstones: (it) => it.tombstones,
  tombstoneBytes: (it) => it.tombstoneBytes,
  oldestTombstonesEnd: (it) => it.oldestTombstonesEnd(9),
  horizon: (it) => it.horizon,
  raiseHorizon: (it) => it.raiseHorizon(3),
  manualEntries: (it) => it.manualEntries(),
  databaseStats: (it) => it.databaseStats(0, () => 0),
  hasExpiringKeys: (it) => it.hasExpiringKeys,
  internalKeys: (it) => it.internalKeys,
  forgottenWithMembers: (it) => it.forgottenWithMembers,
  removedWithMembers: (it) => it.removedWithMembers(0, ALL),
  mayLack: (it) => it.mayLack(3),
  removed: (it) => it.removed(0, ALL),
  expiredKeys: (it) => it.expiredKeys(1_000, 9),
  expiredInternalKeys: (it) => it.expiredInternalKeys(1_000, 9),
  get: (it) => it.get("a"),
  outline: (it) => it.outline("a"),
  peek: (it) => it.peek("a")?.bodyEnd,
  sequenceOf: (it) => it.sequenceOf("a"),
  apply: (it) => it.apply({ key: "a", value: "0", epoch: 1, sequence: 2 }),
  replace: (it) => it.replace({ key: "a", value: "0", epoch: 1, sequence: 1 }),
  forget: (it) => it.forget("a"),
  all: (it) => [...it.all()],
  sorted: (it) => [...it.sorted()],
  walk: (it) => [...it.walk(RANGE)],
  ordered: (it) => [...it.ordered(RANGE)],
  run: (it) => [0, 1, 2].map((index) => it.run(RANGE, 3, 0).keyAt(index)),
  above: (it) => it.above(0, ALL, ALL),
  firstAbove: (it) => it.firstAbove(1),
  dropTombstones: (it) => it.dropTombstones(ALL),
  digest: (it) => it.digest().toHex(),
  compacting: (it) => [[...it.compacting()], [...it.all()]],
  digesting: (it) => it.digesting().next().value?.toHex(),
  record(it) {
    const recent = new Recent(0);
    it.record(recent);
    it.apply({ key: "a", value: "0", epoch: 1, sequence: 99 });
    return [recent.write(99), [...recent.changedSince(0)]];
  },
};

const history = fc
  .array(
    fc.record({
      key: fc.constantFrom("a", "b", `${INTERNAL_PREFIX}c`),
      value: fc.constantFrom(undefined, "1", '"a longer one"'),
      expiresAtMs: fc.constantFrom(undefined, 5),
    }),
  )
  .map((all) => all.map((each, at): Entry => ({ ...each, epoch: 1, sequence: at + 1 })));

test.each(Object.entries(USES))("%s finds buffered entries", (_, use) => {
  fc.assert(
    fc.property(history, (entries) => {
      const [buffered, flushed] = [new Replica(), new Replica()];
      for (const entry of entries) {
        buffered.apply(entry);
        flushed.apply(entry);
        flushed.flush();
      }
      expect(use(buffered)).toEqual(use(flushed));
      expect([...buffered.all()]).toEqual([...flushed.all()]);
    }),
  );
});

test("a higher sequence number from an older epoch still loses", () => {
  const replica = new Replica();
  replica.apply({ key: "a", value: "1", epoch: 2, sequence: 1 });
  replica.apply({ key: "b", value: "1", epoch: 1, sequence: 2 });
  expect(replica.apply({ key: "a", value: "2", epoch: 1, sequence: 3 })).toBe(false);
  expect(replica.get("a")?.value).toBe("1");
});

test("a buffer that is never flushed explicitly flushes itself", () => {
  const replica = new Replica();
  const flush = spyOn(replica, "flush");
  const flushes = Array.from({ length: 7 }, (_, at) => {
    replica.apply({ key: "a", value: "1".repeat(100_000), epoch: 1, sequence: at + 1 });
    return flush.mock.calls.length;
  });
  // The first entry of an epoch is not buffered.
  expect(flushes).toEqual([1, 1, 1, 2, 2, 2, 3]);
});
