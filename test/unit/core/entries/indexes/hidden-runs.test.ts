/** Listings beside a flush entry: what they show, and how many records they read for it. */
import { afterEach, expect, mock, spyOn, test } from "bun:test";
import { randomBelow } from "#base/random.ts";
import { View } from "#core/engine/view.ts";
import { FLUSH_KEY, Flushes } from "#core/entries/flush-entry.ts";
import { toEntry } from "#core/entries/formats/entry.ts";
import { readAll } from "#core/entries/formats/reading.ts";
import type { KeyRange } from "#core/entries/key-walk.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import { covers } from "#core/entries/keys/internal-keys.ts";
import { compareKeys } from "#core/entries/keys/key-order.ts";
import { Replica } from "#core/entries/replica.ts";
import { Records } from "#core/entries/store/records.ts";
import { listPage } from "#core/routing/list-page.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { SEED } from "../../../../support/runner/seed.ts";
import { TurnClock } from "../../../../support/stand-ins/turn-clock.ts";

const OLD_KEYS = 20_000;

afterEach(() => void mock.restore());

class Store {
  readonly replica = new Replica();
  readonly visible = new Set<string>();

  write(key: string, value: string | undefined): void {
    this.replica.apply(toEntry({ key, value }, 1, this.replica.newest + 1));
    if (value === undefined) this.visible.delete(key);
    else this.visible.add(key);
  }

  flush(prefix: string): void {
    this.write(FLUSH_KEY, Flushes.format([prefix], this.replica.flushes));
    for (const key of this.visible) if (covers(prefix, key)) this.visible.delete(key);
  }

  listed(prefix: string): string[] {
    const entries = [...this.replica.walk({ prefix, after: null })];
    return entries.flatMap(({ key, value }) => (value === undefined ? [] : key));
  }

  view(): View {
    const { replica } = this;
    const downtime = { checkExpiry() {} };
    const source = { replica, partition: undefined, clockMs: () => 0, isCommitted: () => true };
    return new View({ ...source, downtime });
  }
}

/** One visible key lies behind all hidden ones. */
function flushedStore(prefix = "old:"): Store {
  const store = new Store();
  for (let at = 0; at < OLD_KEYS; at++) store.write(`old:${at}`, "1");
  store.flush(prefix);
  store.write("sign", "1");
  return store;
}

test("listings and counts equal a model, while writes split the runs", () => {
  const random = createSeededRandom(SEED);
  const store = new Store();
  const pick = <T>(items: readonly T[]) => items[randomBelow(random, items.length)] as T;
  // The keys that start with a zero byte lie on both sides of the other databases.
  const prefixes = ["", "a", "a1", "b", "\0a", "\0z", storedKey(1, ""), storedKey(1, "a")];
  const anyKey = () => `${pick(prefixes)}${randomBelow(random, 600)}`;
  for (let round = 0; round < 60; round++) {
    if (round % 20 === 0) for (let left = 4_000; left > 0; left--) store.write(anyKey(), "1");
    if (round % 10 === 0) store.flush(pick(["", pick(prefixes)]));
    for (let left = 4; left > 0; left--) store.write(anyKey(), pick(["1", "2", undefined]));
    const prefix = pick(prefixes);
    const expected = new Set(store.visible.values().filter((key) => covers(prefix, key)));
    expect(store.listed(prefix)).toEqual([...expected].sort(compareKeys));
    const view = store.view();
    const [added, deleted] = [anyKey(), anyKey()];
    view.checked.reset([added, deleted]);
    view.put(added, { value: "1" });
    view.delete(deleted);
    if (covers(prefix, added)) expected.add(added);
    expected.delete(deleted);
    expect([...view.listing.from(prefix)]).toEqual([...expected].sort(compareKeys));
    expect(view.listing.count(prefix)).toBe(expected.size);
  }
});

test("a listing of a flushed database with few new keys reads no hidden ones", () => {
  const store = flushedStore("");
  const read = spyOn(Records.prototype, "clientVersion");
  expect(store.listed("")).toEqual(["sign"]);
  expect(read.mock.calls.length).toBeLessThan(10);
});

test("only the first listing reads the hidden keys, and it decodes few of them", () => {
  const store = flushedStore();
  const decoded = spyOn(Records.prototype, "key");
  const read = spyOn(Records.prototype, "clientVersion");
  expect(store.listed("")).toEqual(["sign"]);
  expect(decoded.mock.calls.length).toBeLessThan(OLD_KEYS / 50);
  store.write("old:2", "2");
  read.mockClear();
  const { listing } = store.view();
  expect(store.listed("")).toEqual(["old:2", "sign"]);
  expect([...listing.from("")]).toEqual(["old:2", "sign"]);
  expect(listing.count("old:")).toBe(1);
  expect(read.mock.calls.length).toBeLessThan(100);
});

test("a page ends among hidden keys once its time is over", () => {
  const { replica } = flushedStore();
  const clock = new TurnClock();
  const { clientVersion } = Records.prototype;
  let reads = 0;
  spyOn(Records.prototype, "clientVersion").mockImplementation(function (this: Records, number) {
    reads += 1;
    clock.spend(0.001);
    return clientVersion.call(this, number);
  });
  const walk = (range: KeyRange) => readAll(replica.walk(range), () => 0);
  const keys: string[] = [];
  let after: string | null = null;
  do {
    reads = 0;
    const page = listPage([walk], { prefix: "", after, limit: 10 }, clock);
    expect(reads).toBeLessThan(5_000);
    for (const { key } of page.items) keys.push(key);
    after = page.next;
  } while (after !== null);
  expect(keys).toEqual(["sign"]);
  reads = 0;
  expect(listPage([walk], { prefix: "", after: null, limit: 10 }, clock).next).toBeNull();
  expect(reads).toBeLessThan(10);
});
