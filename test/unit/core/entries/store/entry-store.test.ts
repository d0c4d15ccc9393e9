/** Compares the packed store with a map of entries that is sorted on every query. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { randomBelow } from "#base/random.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { compareKeys } from "#core/entries/keys/key-order.ts";
import { EntryStore } from "#core/entries/store/entry-store.ts";
import { NO_RECORD } from "#core/entries/store/places.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { forAll } from "../../../../support/runner/for-all.ts";
import { cases } from "../../../../support/runner/tier.ts";

const byKey = (a: Entry, b: Entry) => compareKeys(a.key, b.key);

/** A store and a model of its expected contents. */
class Pair {
  readonly store = new EntryStore();
  readonly model = new Map<string, Entry>();
  #sequence = 0;

  put(key: string, value: string | undefined): void {
    this.#sequence += 1;
    // An integer, a fraction and a value above 32 bits must all survive a round trip.
    const epoch = [1, 7.25, 2 ** 40 + 2 ** -8][this.#sequence % 3] as number;
    const entry = { key, value, epoch, sequence: this.#sequence * 2 ** 33 };
    this.store.put(entry, this.store.find(key));
    this.model.set(key, entry);
  }

  remove(key: string): void {
    const number = this.store.find(key);
    expect(number !== NO_RECORD).toBe(this.model.delete(key));
    if (number !== NO_RECORD) {
      this.store.remove(number);
    }
  }

  get(key: string): Entry | undefined {
    const number = this.store.find(key);
    return number === NO_RECORD ? undefined : this.store.records.entry(number);
  }

  listed(first: string): Entry[] {
    const live = [...this.model.values()].filter(({ value }) => value !== undefined);
    return live.filter(({ key }) => compareKeys(key, first) >= 0).sort(byKey);
  }

  check(keys: Iterable<string>): void {
    const { store, model } = this;
    expect(store.size).toBe(model.size);
    for (const key of keys) {
      expect(this.get(key)).toEqual(model.get(key));
    }
    const all = [...model.values()].sort(byKey);
    expect([...store.from("")]).toEqual(this.listed(""));
    const numbers = [...store.numbers()];
    expect(numbers.map((number) => store.records.entry(number)).sort(byKey)).toEqual(all);
    for (const number of numbers) {
      const { key, value, epoch, sequence } = store.records.entry(number);
      expect(store.find(key)).toBe(number);
      expect(store.records.isTombstone(number)).toBe(value === undefined);
      expect([store.records.epoch(number), store.records.sequence(number)]).toEqual([
        epoch,
        sequence,
      ]);
    }
  }
}

const key = fc.oneof(
  fc.constantFrom("", "a", "a/", "a/b", "ab", "\u0000", "é", "\ud7ff", "\uffff", "😀", "😀/x"),
  fc.string({ unit: "binary", maxLength: 8 }),
  fc.nat(1_023).map((length) => "€".repeat(length)),
);
const value = fc.option(
  fc.oneof(
    fc.string({ unit: "binary", maxLength: 12 }),
    fc.nat(200).map((length) => "x".repeat(length)),
    fc.constantFrom(1_000, 65_000, 66_000, 200_000).map((length) => "€".repeat(length / 3)),
  ),
  { nil: undefined },
);
const step = fc.oneof(
  { weight: 3, arbitrary: fc.record({ key, value }) },
  { weight: 1, arbitrary: fc.record({ key, gone: fc.constant(true) }) },
);

describe("a packed store", () => {
  test("holds the same as a map, for any keys and values", async () => {
    await forAll(cases(300), [fc.array(step, { maxLength: 40 }), key], (steps, first) => {
      const pair = new Pair();
      for (const each of steps) {
        if ("gone" in each) {
          pair.remove(each.key);
        } else {
          pair.put(each.key, each.value);
        }
      }
      pair.check(steps.map((each) => each.key));
      expect([...pair.store.from(first)]).toEqual(pair.listed(first));
    });
  });

  test("does not find an overlong key, but can list from it", () => {
    const pair = new Pair();
    const long = "b".repeat(1_400);
    for (const each of ["a", long, `${long}b`, "€".repeat(1_365), "c"]) {
      pair.put(each, "1");
    }
    for (const first of ["b".repeat(1_401), "b".repeat(90_000), `${"€".repeat(1_365)}€`, "a€"]) {
      expect([...pair.store.from(first)]).toEqual(pair.listed(first));
    }
    expect(pair.store.find("b".repeat(90_000))).toBe(NO_RECORD);
    expect(pair.store.find("€".repeat(21_846))).toBe(NO_RECORD);
    const entry = { key: "€".repeat(21_846), value: "1", epoch: 1, sequence: 1 };
    expect(() => pair.store.put(entry, pair.store.find(entry.key))).toThrow("too long");
  });

  function numbersFrom(seed: number): (below: number) => number {
    const random = createSeededRandom(seed);
    return (below) => randomBelow(random, below);
  }

  test.each([
    ["grows and shrinks", 3],
    ["grows", 9],
    ["shrinks", 1],
  ])("matches the map through thousands of changes while it %s", async (_, puts) => {
    await forAll(cases(4), [fc.nat()], (seed) => {
      const next = numbersFrom(seed);
      const pair = new Pair();
      const keyAt = (at: number) => `key-${String(at).padStart(5, "0")}`;
      for (let at = 0; at < 3_000; at++) {
        pair.put(keyAt(at), String(at));
      }
      for (let change = 0; change < 12_000; change++) {
        const at = keyAt(next(6_000));
        if (next(puts + 2) < puts) {
          pair.put(at, next(10) === 0 ? undefined : "x".repeat(next(300)));
        } else {
          pair.remove(at);
        }
      }
      pair.check(Array.from({ length: 6_000 }, (_unused, at) => keyAt(at)));
    });
  });

  test("matches the map after a range of keys inserted in order is removed", () => {
    const keyAt = (at: number) => `key-${String(at).padStart(5, "0")}`;
    for (let from = 0; from < 2_000; from += 64) {
      const pair = new Pair();
      for (let at = 0; at < 2_000; at++) {
        pair.put(keyAt(at), "1");
      }
      for (let at = from; at < Math.min(from + 550, 2_000); at++) {
        pair.remove(keyAt(at));
      }
      for (const at of [3, 2_100, from + 10]) {
        pair.put(keyAt(at), "2");
        pair.remove(keyAt(at));
      }
      const behind = [...pair.model.keys()].sort();
      expect([...pair.store.from("")].map(({ key }) => key)).toEqual(behind);
    }
  });

  test("reclaims garbage during the writes that create it", () => {
    const store = new EntryStore();
    const next = numbersFrom(7);
    const lengths = new Map<string, number>();
    let live = 0;
    let most = 0;
    for (let change = 1; change <= 100_000; change++) {
      const at = `key-${next(2_000)}`;
      const length = next(400);
      live += length - (lengths.get(at) ?? -32);
      lengths.set(at, length);
      const entry = { key: at, value: "x".repeat(length), epoch: 1, sequence: change };
      store.put(entry, store.find(at));
      most = Math.max(most, store.garbage / live);
    }
    expect(lengths.size).toBe(2_000);
    expect(store.garbage / live).toBeLessThan(0.4);
    // While the store is small, the partly filled segment is a large share of it.
    expect(most).toBeLessThan(4);
  });

  test("creates no garbage when values keep their length", () => {
    const store = new EntryStore();
    for (let change = 1; change <= 50_000; change++) {
      const at = `key-${change % 1_000}`;
      const entry = { key: at, value: "x".repeat(100), epoch: 1, sequence: change };
      store.put(entry, store.find(at));
    }
    expect(store.size).toBe(1_000);
    expect(store.garbage).toBeLessThan(10_000);
  });

  test("reuses all the memory of removed entries", () => {
    const pair = new Pair();
    for (let round = 0; round < 20; round++) {
      for (let at = 0; at < 1_000; at++) {
        pair.put(`${round}/${at}`, "x".repeat(200));
      }
      for (let at = 0; at < 1_000; at++) {
        pair.remove(`${round}/${at}`);
      }
    }
    pair.check([]);
    expect(pair.store.garbage).toBeLessThan(100_000);
  });
});

describe("iterating over a packed store", () => {
  test("in key order returns the current next entry, despite inserts and removals", async () => {
    const writes = fc.array(fc.tuple(fc.nat(2_000), fc.boolean()), { maxLength: 4 });
    const plan = fc.array(writes, { minLength: 1, maxLength: 200 });
    await forAll(cases(30), [plan], (rounds) => {
      const pair = new Pair();
      const keyAt = (at: number) => `k${String(at).padStart(5, "0")}`;
      for (let at = 0; at < 2_000; at += 3) {
        pair.put(keyAt(at), "1");
      }
      let last: string | undefined;
      let round = 0;
      for (const entry of pair.store.from("")) {
        const behind = [...pair.model.keys()].filter((each) => last === undefined || each > last);
        expect(entry.key).toBe(behind.sort()[0] as string);
        last = entry.key;
        for (const [at, there] of rounds[round % rounds.length] ?? []) {
          if (there) {
            pair.put(keyAt(at), "2");
          } else {
            pair.remove(keyAt(at));
          }
        }
        round += 1;
        if (round === 150) {
          break;
        }
      }
    });
  });

  test("in any order returns each entry that exists throughout exactly once", () => {
    const pair = new Pair();
    for (let at = 0; at < 2_000; at++) {
      pair.put(`stays-${at}`, "x".repeat(at % 50));
    }
    const seen: string[] = [];
    let change = 0;
    for (const number of pair.store.numbers()) {
      seen.push(pair.store.records.entry(number).key);
      change += 1;
      if (change < 5_000) {
        pair.put(`stays-${(change * 7) % 2_000}`, "y".repeat(change % 90));
        pair.put(`comes-${change}`, "z");
        pair.remove(`comes-${change - 3}`);
      }
    }
    const stayed = seen.filter((each) => each.startsWith("stays-"));
    expect(stayed.length).toBe(2_000);
    expect(new Set(stayed).size).toBe(2_000);
  });
});
