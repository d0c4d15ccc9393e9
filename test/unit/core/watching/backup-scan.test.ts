/** The watch behind a backup: members, and deletes whose tombstones are dropped during its scan. */
import { expect, test } from "bun:test";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import type { WatchEvent } from "#core/contracts/requests/watch.ts";
import { walkForBackup } from "#core/entries/backup-walk.ts";
import { memberKey, prefixOf } from "#core/entries/collections/member-entry.ts";
import { collectionId, formatMetadata } from "#core/entries/collections/metadata.ts";
import { toEntry, type Write } from "#core/entries/formats/entry.ts";
import { EVERY_DATABASE, LIBRARY_PREFIX } from "#core/entries/keys/internal-keys.ts";
import { Replica } from "#core/entries/replica.ts";
import { Feed } from "#core/watching/feed.ts";
import { BEGUN } from "#core/watching/token.ts";
import { TurnClock } from "../../../support/stand-ins/turn-clock.ts";

const ID = collectionId("set", 1, 0);
const METADATA: Write = {
  key: "set",
  type: "set",
  value: formatMetadata({ id: ID, size: 1, bytes: 1, extra: "" }),
};
const keyOf = (at: number) => memberKey(prefixOf(ID), String(at));

class Store {
  readonly replica = new Replica();
  epoch = 1;
  readonly compactedTo = 0;
  readonly historyId = "life";
  readonly read = <T>(entries: Iterable<T>) => [...entries];
  readonly feed = new Feed(this, new TurnClock().scheduler);
  /** The keys that the backup has so far. */
  readonly saved = new Set<string>();
  committed = 0;

  /** Starts with a set of this many members. */
  constructor(size: number) {
    for (let at = 0; at < size; at++) {
      this.commit({ key: keyOf(at), value: "", type: "bytes" }, METADATA);
    }
  }

  commit(...writes: Write[]): void {
    this.committed += 1;
    for (const write of writes) this.replica.apply(toEntry(write, 1, this.committed));
    this.feed.turn();
  }

  /** Deletes the first members, and drops their tombstones. */
  remove(count: number): void {
    for (let at = 0; at < count; at++) this.commit({ key: keyOf(at), value: undefined }, METADATA);
    while (this.replica.dropTombstones(this.committed).length > 0);
  }

  save({ key, value }: Write): void {
    if (value === undefined) this.saved.delete(key);
    else this.saved.add(key);
  }

  /** Calls `meanwhile` after the first page. Returns the number of resets. */
  async backUp(meanwhile: () => void): Promise<number> {
    const watch = this.feed.watch({ prefix: EVERY_DATABASE, after: undefined });
    for (let [pages, resets] = [0, 0]; ; pages++) {
      for (const event of await watch.next()) {
        if (event.type === "caught-up") return resets;
        if (event.type === "reset") resets += 1;
        for (const entry of event.type === "changes" ? event.entries : []) this.save(entry);
      }
      if (pages === 0) meanwhile();
    }
  }
}

test("a backup goes on although more members are deleted than a replica remembers", async () => {
  const store = new Store(15_000);
  expect(await store.backUp(() => store.remove(14_998))).toBe(0);
  expect(store.saved).toEqual(new Set(["set", keyOf(14_998), keyOf(14_999)]));
});

test("a backup lacks a library that is deleted and forgotten during its scan", async () => {
  const store = new Store(0);
  const [early, late] = [`${LIBRARY_PREFIX}early`, `${LIBRARY_PREFIX}late`];
  for (const key of [early, "a", "b"])
    store.commit({ key, value: "x".repeat(70_000), type: "bytes" });
  await store.backUp(() => {
    expect(store.saved).toContain(early);
    store.commit({ key: early, value: undefined }, { key: late, value: "x", type: "bytes" });
    store.remove(0);
  });
  expect(store.saved).toEqual(new Set(["a", "b", late]));
});

test("a backup has the members of a collection until its removal is committed", async () => {
  const store = new Store(5_000);
  const removal = toEntry({ key: "set", value: undefined }, 1, 5_001);
  await store.backUp(() => store.replica.apply(removal));
  expect(store.saved.size).toBe(5_001);
  store.committed += 1;
  store.feed.turn();
  store.saved.clear();
  await store.backUp(() => {});
  expect(store.saved.size).toBe(0);
});

test("a backup ends although clients write several pages between any two of its own", async () => {
  const store = new Store(0);
  const overwrite = () => {
    for (let at = 0; at < 500; at++) store.commit({ key: `k${at}`, value: "1".repeat(1_000) });
  };
  overwrite();
  const watch = store.feed.watch({ prefix: EVERY_DATABASE, after: undefined });
  for (let pages = 1; !(await watch.next()).some(({ type }) => type === "caught-up"); pages++) {
    expect(pages).toBeLessThan(20);
    overwrite();
  }
});

test("a backup without a leader ends with what changed while it was read", () => {
  const store = new Store(100);
  let seen = 0;
  for (const entry of walkForBackup(store.replica, () => 0)) {
    if (entry !== undefined) store.save(entry);
    if (++seen === 50) store.remove(99);
  }
  expect(store.saved).toEqual(new Set(["set", keyOf(99)]));
});

test("a backup without a leader goes on although the replica forgets deletes meanwhile", () => {
  const store = new Store(12_000);
  let seen = 0;
  for (const entry of walkForBackup(store.replica, () => 0)) {
    if (entry !== undefined) store.save(entry);
    if (++seen === 500) store.remove(11_999);
  }
  expect(store.saved).toEqual(new Set(["set", keyOf(11_999)]));
  expect(store.replica.removals.listeners.size).toBe(0);
});

test("a backup without a leader fails if a catch-up may have skipped deletes", () => {
  const { replica } = new Store(10);
  const walk = walkForBackup(replica, () => 0);
  walk.next();
  replica.removals.keys.raise(11);
  expect(() => [...walk]).toThrow("deleted during the backup");
});

const keysOf = (it: WatchEvent) => ("entries" in it ? it.entries.map(({ key }) => key) : it.type);

/** A backup that has read the first page of one batch, which is the first write. */
async function insideBatch(before: (store: Store) => void = () => {}) {
  const store = new Store(0);
  const keys = Array.from({ length: 5_000 }, (_, at) => `key${at}`);
  before(store);
  store.commit(...keys.map((key) => ({ key, value: "1" })));
  const watch = store.feed.watch({ prefix: EVERY_DATABASE, after: undefined });
  const events = [...(await watch.next())];
  async function finish(): Promise<string[]> {
    while (events.at(-1)?.type !== "caught-up") {
      const page = await watch.next();
      expect(page.flatMap(keysOf).length).toBeLessThan(1_000);
      events.push(...page);
    }
    return events.flatMap(keysOf);
  }
  return { store, keys, events, finish };
}

test("a large batch takes many pages with each key once beside uncommitted writes", async () => {
  const { store, keys, events, finish } = await insideBatch();
  expect(events.flatMap(keysOf).length).toBeLessThan(1_000);
  expect(new Set(events.map(({ token }) => token))).toEqual(new Set([BEGUN]));
  for (const key of ["key0", "key2500", "key4999"]) {
    store.replica.apply(toEntry({ key, value: undefined }, 1, 2));
  }
  expect((await finish()).sort()).toEqual([...keys, "caught-up"].sort());
});

test("a large batch is complete although memory is compacted between its pages", async () => {
  const others = Array.from({ length: 20_000 }, (_, at) => `other${at}`);
  const { store, keys, finish } = await insideBatch((empty) => {
    empty.commit(...others.map((key) => ({ key, value: undefined })));
    empty.replica.scan = () => {
      for (const key of others) empty.replica.forget(key);
      return Replica.prototype.scan.call(empty.replica);
    };
  });
  runAtOnce(store.replica.compacting());
  expect(await finish()).toEqual([...keys, "caught-up"]);
});

test("a backup starts again if the leader changes inside the first batch", async () => {
  const { store, keys, finish } = await insideBatch();
  store.epoch = 2;
  store.feed.turn();
  const seen = await finish();
  expect(seen.slice(seen.indexOf("reset"))).toEqual(["reset", ...keys, "caught-up"]);
});

test("a backup without a leader does not fail because a deleted collection is cleaned up", () => {
  const store = new Store(12_000);
  store.commit({ key: "set", value: undefined });
  const walk = walkForBackup(store.replica, () => 0);
  walk.next();
  for (let at = 0; at < 12_000; at++) store.commit({ key: keyOf(at), value: undefined });
  store.replica.dropTombstones(store.committed, false, Number.POSITIVE_INFINITY);
  expect([...walk].filter((entry) => entry?.value !== undefined)).toEqual([]);
});
