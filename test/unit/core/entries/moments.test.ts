/** Compares each kind of moment with a copy of the replica's entries, while the replica changes. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { memberKey, prefixOf } from "#core/entries/collections/member-entry.ts";
import { collectionId, formatMetadata } from "#core/entries/collections/metadata.ts";
import { FLUSH_KEY, Flushes } from "#core/entries/flush-entry.ts";
import type { DecodedWrite, Entry } from "#core/entries/formats/entry.ts";
import { compareVersions } from "#core/entries/formats/version.ts";
import { isInternal } from "#core/entries/keys/internal-keys.ts";
import { KeysAtStart } from "#core/entries/moments/keys-at-start.ts";
import { ListedMoment } from "#core/entries/moments/listed-moment.ts";
import { Replica } from "#core/entries/replica.ts";
import type { RedisRecord } from "#server/redis-files/records.ts";
import { SavedMoment } from "#server/redis-files/saved-moment.ts";
import { storedRecords } from "#server/redis-files/stored-records.ts";
import { forAll } from "../../../support/runner/for-all.ts";
import { cases } from "../../../support/runner/tier.ts";

const KEYS = ["a", "a/1", "a/2", "ab", "b", "b/1", "c", "d"];
const IDS = [1, 2, 3].map((sequence) => collectionId("hash", sequence, 0));
const FIELDS = ["x", "y", "z"];
const CLOCK_MS = 1_000;
const ALL = { prefix: "", after: null };

const anyKey = fc.constantFrom(...KEYS);
const anyMemberKey = fc
  .tuple(fc.constantFrom(...IDS), fc.constantFrom(...FIELDS))
  .map(([id, name]) => memberKey(prefixOf(id), name));
const anyStoredKey = fc.oneof(anyKey, anyMemberKey, fc.constant(FLUSH_KEY));
const anyValue = fc.nat(999).map(String);

/** Each hash has a key of its own, which may also hold a string. */
const anyHash = fc.nat(IDS.length - 1).map((at): DecodedWrite => {
  const value = formatMetadata({ id: IDS[at]!, size: 1, bytes: 1, extra: "" });
  return { key: KEYS[2 * at]!, value, type: "hash" };
});
const anyWrite = fc.oneof<fc.Arbitrary<DecodedWrite>[]>(
  fc.record({ key: anyKey, value: anyValue, expiresAtMs: fc.constantFrom(undefined, 500, 5_000) }),
  fc.record({ key: anyKey, value: anyValue }),
  anyHash,
  fc.record({ key: anyMemberKey, value: anyValue, type: fc.constant("bytes" as const) }),
  fc.record({ key: anyStoredKey, value: fc.constant(undefined) }),
  fc.record({ key: fc.oneof(anyKey, anyMemberKey), value: fc.constant(undefined) }),
);
const anyFlush = fc
  .constantFrom("", "a", "b/")
  .map((prefix): DecodedWrite => ({ key: FLUSH_KEY, value: Flushes.format([prefix], undefined) }));

/** A write has its place in the sequence, and arrives up to `delay` events later. */
const anyEvent = fc.record({
  change: fc.oneof(
    { weight: 14, arbitrary: anyWrite },
    { weight: 1, arbitrary: anyFlush },
    { weight: 2, arbitrary: fc.record({ forget: anyStoredKey }) },
    { weight: 1, arbitrary: fc.constantFrom("drop tombstones" as const, "compact" as const) },
  ),
  delay: fc.oneof(fc.constant(0), fc.nat(40)),
  /** Whether the reader takes a step after this event. */
  reads: fc.boolean(),
});
type Event = typeof anyEvent extends fc.Arbitrary<infer T> ? T : never;

const anyHistory: [fc.Arbitrary<Event[]>, fc.Arbitrary<number>] = [
  fc.array(anyEvent, { minLength: 20, maxLength: 120, size: "max" }),
  fc.integer({ min: 20, max: 80 }),
];

/** A replica whose history has reached the moment, and the model of that moment. */
class World {
  readonly replica = new Replica();
  /** The model: a copy of the entries, without tombstones and what a flush hides. */
  readonly copy = new Map<string, Entry>();
  readonly #rest: (Event & { sequence: number })[];

  constructor(events: readonly Event[], percent: number) {
    this.#rest = events
      .map((event, at) => ({ ...event, sequence: at + 1 }))
      .sort((a, b) => a.sequence + a.delay - b.sequence - b.delay);
    for (let left = (events.length * percent) / 100; left > 0; left--) this.#change();
    const flush = this.replica.getStored(FLUSH_KEY);
    const flushed: { prefix: string }[] = JSON.parse(flush?.value ?? "[]");
    for (const entry of this.replica.all()) {
      const isHidden =
        !isInternal(entry.key) &&
        flushed.some(({ prefix }) => entry.key.startsWith(prefix)) &&
        compareVersions(entry, flush!) <= 0;
      if (entry.value !== undefined && !isHidden) this.copy.set(entry.key, entry);
    }
  }

  get keys(): string[] {
    return KEYS.filter((key) => this.copy.has(key));
  }

  /** Changes the replica until the reader's next step. Returns false if the history has ended. */
  advance(): boolean {
    while (this.#rest.length > 0) if (this.#change()) return true;
    return false;
  }

  /** Reads the items, and changes the replica before each. */
  read<T>(items: Iterable<T>): T[] {
    const read: T[] = [];
    this.advance();
    for (const item of items) {
      read.push(item);
      this.advance();
    }
    return read;
  }

  #change(): boolean {
    const { change, sequence, reads } = this.#rest.shift()!;
    if (change === "compact") runAtOnce(this.replica.compacting());
    else if (change === "drop tombstones") this.replica.dropTombstones(sequence);
    else if ("forget" in change) this.replica.forget(change.forget);
    else this.replica.apply({ ...change, epoch: 1, sequence });
    return reads;
  }
}

const withValues = (entries: readonly (Entry | undefined)[]) =>
  entries.filter((entry) => entry?.value !== undefined);

test("a listed moment finds and lists the entries of its time", () =>
  forAll(cases(300), anyHistory, (events, percent) => {
    const world = new World(events, percent);
    using moment = new ListedMoment(world.replica);
    const expected = world.keys.map((key) => world.copy.get(key));
    do {
      expect(withValues(world.read(moment.walk(ALL)))).toEqual(expected);
      const rest = [...moment.walk({ prefix: "a", after: "a", values: false })];
      expect(withValues(rest).map((entry) => entry?.key)).toEqual(
        world.keys.filter((key) => key > "a" && key < "b"),
      );
      expect(withValues(KEYS.map((key) => moment.get(key)))).toEqual(expected);
      for (const [key, entry] of world.copy) expect(moment.get(key)).toEqual(entry);
    } while (world.advance());
  }));

test("corrected pages have each key that was live at the start once", () =>
  forAll(cases(300), [...anyHistory, fc.constantFrom("", "a")], (events, percent, prefix) => {
    const world = new World(events, percent);
    const isLive = ({ value, expiresAtMs = Infinity }: Entry) =>
      value !== undefined && expiresAtMs > CLOCK_MS;
    // A later flush hides keys from the pages without changing them, so these pages ignore it.
    const flushes = world.replica.flushes;
    using atStart = new KeysAtStart(world.replica, CLOCK_MS, [prefix]);
    const listed: string[] = [];
    let after: string | null = null;
    do {
      world.advance();
      const page: Entry[] = world.replica.walkStored({ prefix, after }).take(2).toArray();
      after = page[1]?.key ?? null;
      world.advance();
      const items = page.filter((it) => isLive(it) && !flushes?.hides(it));
      listed.push(...atStart.corrected(items, after));
    } while (after !== null);
    listed.push(...world.read(atStart.deleted(2)).flat());
    const expected = world.keys.filter(
      (it) => it.startsWith(prefix) && isLive(world.copy.get(it)!),
    );
    expect(listed.sort()).toEqual(expected);
  }));

/** Each key's value or members, whatever parts they came in. */
function contentsOf(records: Iterable<RedisRecord | undefined>): string[] {
  return [...records]
    .flatMap((record) => {
      if (record?.kind === "string") return `${record.key}=${record.value},${record.expiresAtMs}`;
      if (record?.kind !== "members") return [];
      const members = record.members.map(({ name, value }) => `${record.key}.${name}=${value}`);
      return record.isFirst ? [record.key, ...members] : members;
    })
    .sort();
}

test("a saved moment yields each key and member of its time once", () =>
  forAll(cases(300), anyHistory, (events, percent) => {
    const world = new World(events, percent);
    const frozen = new Replica();
    for (const entry of world.copy.values()) frozen.replace(entry);
    const expected = world.keys.flatMap((key) => [...storedRecords(frozen, frozen.get(key)!, 0)]);
    using moment = new SavedMoment(world.replica, 0);
    expect(contentsOf(world.read(moment.records()))).toEqual(contentsOf(expected));
  }));

const set = (key: string, sequence: number, value = "1") => ({ key, value, epoch: 1, sequence });

test.each([
  ["listed", (replica: Replica) => new ListedMoment(replica)],
  ["saved", (replica: Replica) => new SavedMoment(replica, 0)],
  ["KEYS", (replica: Replica) => new KeysAtStart(replica, 0, [""])],
])("a %s moment copies a key once, no new key, and nothing after its end", (_, open) => {
  const replica = new Replica();
  replica.apply(set("old", 1));
  replica.apply(set("other", 2));
  const moment = open(replica);
  for (const sequence of [3, 4]) replica.apply(set("new", sequence));
  expect(moment.keptBytes).toBe(0);
  replica.apply(set("old", 5));
  const { keptBytes } = moment;
  expect(keptBytes).toBeGreaterThan(0);
  replica.apply(set("old", 6, "long".repeat(100)));
  moment[Symbol.dispose]();
  replica.apply(set("other", 7));
  expect(moment.keptBytes).toBe(keptBytes);
  expect(replica.isBeingRead).toBe(false);
});

test("KEYS copies no values, and drops each copy once it has listed the key", () => {
  const replica = new Replica();
  replica.apply(set("large", 1, "x".repeat(10_000)));
  using atStart = new KeysAtStart(replica, 0, [""]);
  replica.apply(set("large", 2));
  expect(atStart.keptBytes).toBeWithin(1, 100);
  expect(atStart.corrected([set("large", 2)], "large")).toEqual(["large"]);
  replica.apply(set("large", 3));
  expect(atStart.keptBytes).toBe(0);
});

test("a listed moment shows a manual entry at once, also over an earlier one", () => {
  const replica = new Replica();
  const manual = (sequence: number) => ({ ...set("manual", sequence), epoch: 0 });
  replica.apply(manual(1));
  using moment = new ListedMoment(replica);
  moment.putManually(manual(2));
  replica.apply(manual(2));
  expect([...moment.walk(ALL)]).toMatchObject([manual(2)]);
});

test("a saved moment has a whole hash that is deleted and cleaned up between its parts", () => {
  const replica = new Replica();
  const id = IDS[0]!;
  const members = Array.from({ length: 5_000 }, (_, at) => memberKey(prefixOf(id), String(at)));
  const metadata = formatMetadata({ id, size: members.length, bytes: 25_000, extra: "" });
  replica.apply({ ...set("hash", 1, metadata), type: "hash" });
  for (const key of members) replica.apply({ ...set(key, 1), type: "bytes" });
  using moment = new SavedMoment(replica, 0);
  const records = moment.records();
  const first = records.next().value;
  expect(first).toMatchObject({ isFirst: true, isLast: false });
  for (const key of ["hash", ...members]) replica.apply({ ...set(key, 2), value: undefined });
  expect(contentsOf([first, ...records])).toHaveLength(1 + members.length);
});
