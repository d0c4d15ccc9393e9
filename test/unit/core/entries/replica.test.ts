/** Compares the replica with a simple model that searches for the newest entry of each key. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { compareVersions } from "#core/entries/formats/version.ts";
import { QUORUM_KEY } from "#core/entries/group/quorum-entry.ts";
import { DROPPED_AT_ONCE, Replica } from "#core/entries/replica.ts";
import { liveOf } from "../../../support/checks/live-entries.ts";
import { forAll } from "../../../support/runner/for-all.ts";
import { cases } from "../../../support/runner/tier.ts";

const KEYS = ["a", "a/", "a/b", "ab", "b", "\uffff", "😀", "😀/x", "z"];
const EVERYTHING = 1_000_000;

/** A group's entries: each sequence number occurs once, and epochs never decrease. */
const history = fc
  .array(fc.tuple(fc.constantFrom(...KEYS), fc.option(fc.nat(99), { freq: 3 }), fc.nat(1)), {
    minLength: 1,
    maxLength: 60,
    size: "max",
  })
  .map((writes) => {
    let epoch = 1;
    return writes.map(([key, value, rise], index): Entry => {
      epoch += rise;
      return { key, value: value === null ? undefined : String(value), epoch, sequence: index + 1 };
    });
  });

/** The same entries in another order, some of them twice. */
function shuffledTwice(entries: readonly Entry[]): fc.Arbitrary<Entry[]> {
  return fc
    .subarray([...entries])
    .chain((twice) =>
      fc.shuffledSubarray([...entries, ...twice], { minLength: entries.length + twice.length }),
    );
}

const arrivals = history.chain((entries) =>
  fc.record({
    entries: fc.constant(entries),
    one: shuffledTwice(entries),
    other: shuffledTwice(entries),
  }),
);

function replicaOf(entries: readonly Entry[]): Replica {
  const replica = new Replica();
  for (const entry of entries) {
    replica.apply(entry);
  }
  return replica;
}

/** The newest entry of each key. */
function newest(entries: readonly Entry[]): Entry[] {
  return KEYS.flatMap((key) => {
    const ofKey = entries.filter((entry) => entry.key === key);
    return ofKey.toSorted(compareVersions).slice(-1);
  });
}

const byBytes = (a: Entry, b: Entry) => Buffer.compare(Buffer.from(a.key), Buffer.from(b.key));
const bySequence = (a: Entry, b: Entry) => a.sequence - b.sequence;

describe("a replica", () => {
  test("reaches the same state for any order of entries, with or without duplicates", async () => {
    await forAll(cases(500), [arrivals], ({ entries, one, other }) => {
      const replica = replicaOf(one);
      const should = newest(entries);
      for (const key of KEYS) {
        expect(replica.get(key)).toEqual(should.find((entry) => entry.key === key) as Entry);
      }
      expect(replica.keys).toBe(should.filter(({ value }) => value !== undefined).length);
      expect(replica.tombstones).toBe(should.length - replica.keys);
      expect(runAtOnce(replica.digesting()).toHex()).toBe(
        runAtOnce(replicaOf(other).digesting()).toHex(),
      );
      expect(runAtOnce(replica.digesting()).keys).toBe(replica.keys);
    });
  });

  test("reports whether each entry was newer", async () => {
    await forAll(cases(200), [arrivals], ({ one }) => {
      const replica = new Replica();
      for (const entry of one) {
        const before = replica.get(entry.key);
        const newer = before === undefined || compareVersions(entry, before) > 0;
        expect(replica.apply(entry)).toBe(newer);
        expect(replica.get(entry.key)).toEqual(newer ? entry : (before as Entry));
      }
    });
  });

  test("lists the keys that have a value, in order and page by page", async () => {
    const where = fc.record({
      prefix: fc.constantFrom("", "a", "a/", "😀", "none"),
      after: fc.option(fc.constantFrom(...KEYS, "", "a0", "zz")),
      limit: fc.integer({ min: 1, max: 12 }),
    });
    await forAll(cases(1_000), [arrivals, where], ({ one }, { prefix, after, limit }) => {
      const should = newest(one)
        .filter(({ key, value }) => value !== undefined && key.startsWith(prefix))
        .filter(({ key }) => after === null || Buffer.from(key).compare(Buffer.from(after)) > 0)
        .sort(byBytes)
        .slice(0, limit);
      expect([...replicaOf(one).walk({ prefix, after }).take(limit)]).toEqual(should);
    });
  });

  test("returns every live entry once", async () => {
    await forAll(cases(100), [arrivals], ({ one }) => {
      const should = newest(one).filter(({ value }) => value !== undefined);
      expect(liveOf(replicaOf(one).all()).sort(bySequence)).toEqual(should.sort(bySequence));
    });
  });

  test("returns the entries above a sequence number, also after writes and queries", async () => {
    const bounds = fc.tuple(fc.nat(60), fc.nat(70));
    await forAll(cases(500), [arrivals, bounds], ({ one }, [from, upTo]) => {
      const half = one.slice(0, one.length / 2);
      const replica = replicaOf(half);
      const above = (entries: readonly Entry[]) =>
        newest(entries)
          .filter(({ sequence }) => sequence > from && sequence <= upTo)
          .sort(bySequence);
      expect(replica.above(from, upTo, EVERYTHING)).toEqual(above(half));
      for (const entry of one.slice(half.length)) {
        replica.apply(entry);
      }
      expect(replica.above(from, upTo, EVERYTHING)).toEqual(above(one));
    });
  });

  test("returns those entries in non-empty pages that omit nothing", async () => {
    await forAll(cases(200), [arrivals, fc.integer({ min: 1, max: 120 })], ({ one }, budget) => {
      const replica = replicaOf(one);
      const pages: Entry[][] = [];
      for (let from = 0; pages.at(-1)?.length !== 0; from = pages.at(-1)?.at(-1)?.sequence ?? 0) {
        pages.push(replica.above(from, EVERYTHING, budget));
      }
      expect(pages.flat()).toEqual(replica.above(0, EVERYTHING, EVERYTHING));
    });
  });

  test("purges tombstones up to a sequence number, and nothing else", async () => {
    await forAll(cases(300), [arrivals, fc.nat(60)], ({ one }, upTo) => {
      const replica = replicaOf(one);
      replica.dropTombstones(upTo);
      const left = newest(one).filter(
        ({ value, sequence }) => value !== undefined || sequence > upTo,
      );
      expect(replica.above(0, EVERYTHING, EVERYTHING)).toEqual(left.sort(bySequence));
      expect(KEYS.filter((key) => replica.get(key) !== undefined).sort()).toEqual(
        left.map(({ key }) => key).sort(),
      );
      const listed = [...replica.walk({ prefix: "", after: null })];
      expect(listed.sort(bySequence)).toEqual(left.filter(({ value }) => value !== undefined));
    });
  });
});

describe("large numbers of tombstones", () => {
  test("are purged in batches, oldest first, until none is left", () => {
    const count = 100_000;
    const replica = new Replica();
    for (let sequence = 1; sequence <= count; sequence++) {
      replica.apply({ key: `key-${sequence}`, value: undefined, epoch: 1, sequence });
    }
    const dropped: string[] = [];
    while (replica.tombstones > 0) {
      const some = replica.dropTombstones(count);
      expect(some.length).toBe(Math.min(DROPPED_AT_ONCE, count - dropped.length));
      dropped.push(...some);
    }
    expect(dropped).toEqual(Array.from({ length: count }, (_, at) => `key-${at + 1}`));
    expect(replica.get("key-7")).toBeUndefined();
  });
});

describe("the version index", () => {
  const SWEEPING = 5_000;

  test.each([
    ["in order", (sequence: number) => sequence],
    ["out of order", (sequence: number) => (sequence * 2_003) % SWEEPING],
  ])("loses nothing when stale items are removed, with entries arriving %s", (_, order) => {
    const replica = new Replica();
    const entries: Entry[] = [];
    for (let at = 0; at < SWEEPING; at++) {
      const sequence = order(at) + 1;
      const entry = { key: `key${sequence % 7}`, value: "1", epoch: 1, sequence };
      entries.push(entry);
      replica.apply(entry);
      if (at % 97 === 0) {
        const newestOfAll = new Map<string, Entry>();
        for (const each of entries) {
          const stored = newestOfAll.get(each.key);
          if (stored === undefined || stored.sequence < each.sequence) {
            newestOfAll.set(each.key, each);
          }
        }
        const should = [...newestOfAll.values()].sort(bySequence);
        expect(replica.above(0, EVERYTHING, EVERYTHING)).toEqual(should);
      }
    }
  });
});

describe("a digest computed in steps", () => {
  /** Values are large, so that each step covers only a few entries. */
  const VALUE = JSON.stringify("x".repeat(60_000));
  const KEYS_IN_ALL = 16;

  test("matches the final state, whatever is written in the meantime", async () => {
    const write = fc.record({
      key: fc.nat(KEYS_IN_ALL).map((at) => `key${at}`),
      what: fc.constantFrom("value", "tombstone", "forget", "drop"),
    });
    const meanwhile = fc.array(fc.array(write, { maxLength: 5 }), { minLength: 1, maxLength: 6 });
    await forAll(cases(40), [meanwhile, fc.boolean()], (rounds, twice) => {
      const replica = new Replica();
      let sequence = 0;
      const put = (key: string, value: string | undefined) => {
        sequence += 1;
        replica.apply({ key, value, epoch: 1, sequence });
      };
      for (let at = 0; at < KEYS_IN_ALL; at++) {
        put(`key${at}`, VALUE);
      }
      put(QUORUM_KEY, "{}");
      const other = twice ? replica.digesting() : undefined;
      other?.next();
      const steps = replica.digesting();
      let count = 0;
      for (;;) {
        const step = steps.next();
        if (step.done) {
          expect(step.value.toHex()).toBe(
            runAtOnce(replicaOf([...replica.all()]).digesting()).toHex(),
          );
          expect(step.value.keys).toBe(replica.keys);
          break;
        }
        for (const { key, what } of rounds[count % rounds.length] ?? []) {
          if (what === "forget") {
            replica.forget(key);
          } else if (what === "drop") {
            replica.dropTombstones(sequence);
          } else {
            put(key, what === "value" ? `"${sequence}"` : undefined);
          }
        }
        count += 1;
      }
      expect(count).toBeGreaterThan(1);
      other?.return(runAtOnce(replica.digesting()));
    });
  });
});

describe("manually inserted entries", () => {
  const byHand = (key: string, sequence: number): Entry => ({
    key,
    value: `"${sequence}"`,
    epoch: 0,
    sequence,
  });

  test("lose to every replicated entry, whichever arrives first", () => {
    const ofGroup: Entry = { key: "a", value: "1", epoch: 1, sequence: 1 };
    for (const order of [
      [byHand("a", 99), ofGroup],
      [ofGroup, byHand("a", 99)],
    ]) {
      expect(replicaOf(order).get("a")).toEqual(ofGroup);
    }
  });

  test("are listed, but are not part of a catch-up", () => {
    const replica = replicaOf([byHand("a", 1), byHand("a", 3), byHand("a", 2)]);
    expect(replica.get("a")).toMatchObject({ sequence: 3 });
    expect([...replica.walk({ prefix: "", after: null })]).toHaveLength(1);
    expect(replica.above(0, EVERYTHING, EVERYTHING)).toEqual([]);
  });
});

describe("a replica that adopts another leader's state", () => {
  const dead: Entry = { key: "a", value: '"dead"', epoch: 1, sequence: 9 };
  const older: Entry = { key: "a", value: '"older"', epoch: 1, sequence: 3 };

  test("replaces an entry with an older one, in every view", () => {
    const replica = replicaOf([dead]);
    replica.replace(older);
    expect(replica.get("a")).toEqual(older);
    expect(replica.above(0, EVERYTHING, EVERYTHING)).toEqual([older]);
    expect([...replica.walk({ prefix: "", after: null })]).toEqual([older]);
    expect(runAtOnce(replica.digesting()).toHex()).toBe(
      runAtOnce(replicaOf([older]).digesting()).toHex(),
    );
  });

  test("replaces a tombstone with a value, and a value with a tombstone", () => {
    const replica = replicaOf([{ ...dead, value: undefined }]);
    replica.replace(older);
    expect(replica).toMatchObject({ keys: 1, tombstones: 0 });
    replica.replace({ ...older, value: undefined });
    expect(replica).toMatchObject({ keys: 0, tombstones: 1 });
    expect(replica.dropTombstones(3)).toEqual(["a"]);
    expect(replica.get("a")).toBeUndefined();
  });

  test("removes a key without a trace", () => {
    const other: Entry = { key: "b", value: "1", epoch: 1, sequence: 1 };
    const replica = replicaOf([other, dead]);
    replica.forget("a");
    replica.forget("never");
    expect([...replica.all()]).toEqual([other]);
    expect(replica.above(0, EVERYTHING, EVERYTHING)).toEqual([other]);
    expect(replica.keys).toBe(1);
    expect(replica.apply(older)).toBe(true);
    expect([...replica.walk({ prefix: "a", after: null })]).toEqual([older]);
  });

  test("remembers the highest sequence number that it ever held", () => {
    const replica = new Replica();
    expect(replica.newest).toBe(0);
    replica.apply({ key: "hand", value: "1", epoch: 0, sequence: 99 });
    expect(replica.newest).toBe(0);
    replica.apply(dead);
    replica.replace(older);
    replica.forget("a");
    expect(replica.newest).toBe(9);
  });

  test("returns everything, including tombstones and manually inserted entries", () => {
    const entries = [older, { key: "t", value: undefined, epoch: 1, sequence: 4 }];
    const hand = { key: "hand", value: "1", epoch: 0, sequence: 1 };
    expect([...replicaOf([...entries, hand]).all()]).toEqual([...entries, hand]);
  });
});

describe("the group's internal entry", () => {
  const quorum: Entry = { key: QUORUM_KEY, value: "{}", epoch: 1, sequence: 2 };
  const key: Entry = { key: "a", value: "1", epoch: 1, sequence: 1 };

  test("is excluded from lists, counts and digests", () => {
    const replica = replicaOf([key, quorum]);
    expect(replica.keys).toBe(1);
    expect([...replica.walk({ prefix: "", after: null })]).toEqual([key]);
    expect(runAtOnce(replica.digesting()).toHex()).toBe(
      runAtOnce(replicaOf([key]).digesting()).toHex(),
    );
  });

  test("is replicated like any other", () => {
    const replica = replicaOf([key, quorum]);
    expect(replica.get(QUORUM_KEY)).toEqual(quorum);
    expect(replica.above(0, EVERYTHING, EVERYTHING)).toEqual([key, quorum]);
    expect([...replica.all()]).toContainEqual(quorum);
    const newer = { ...quorum, sequence: 5 };
    expect(replica.apply(newer)).toBe(true);
    expect(replica).toMatchObject({ keys: 1, newest: 5 });
    replica.forget(QUORUM_KEY);
    expect(replica.keys).toBe(1);
  });
});

test("a digest's follower sees the state after each write, until it leaves", () => {
  const first: Entry = { key: "a", value: "1", epoch: 1, sequence: 1 };
  const overwrite: Entry = { ...first, value: "2", sequence: 2 };
  const [replica, left] = [replicaOf([first]), new AbortController()];
  const seen: string[] = [];
  runAtOnce(replica.digesting({ signal: left.signal, reached: (now) => seen.push(now.toHex()) }));
  replica.apply(overwrite);
  replica.apply({ ...first, value: undefined, sequence: 3 });
  left.abort();
  replica.apply({ ...first, sequence: 4 });
  expect(replica.keys).toBe(1);
  const states = [[overwrite], []].map((all) => runAtOnce(replicaOf(all).digesting()).toHex());
  expect(seen).toEqual(states);
});
