/** A replica that leaves out unread indexes gives the same results as one that keeps them. */
import { expect, test } from "bun:test";
import { randomBelow } from "#base/random.ts";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import type { Step, TaskRunner } from "#base/work/tasks.ts";
import { ImagePieceWriter, PieceReader } from "#core/entries/formats/image.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import { INTERNAL_PREFIX, LIBRARY_PREFIX } from "#core/entries/keys/internal-keys.ts";
import { Replica } from "#core/entries/replica.ts";
import { UNREAD_MAX } from "#core/entries/store/index-demand.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { FULL_SUITE } from "../../../support/runner/tier.ts";

const ALL = Number.POSITIVE_INFINITY;
const PREFIXES = ["", "", "a long prefix of many keys:", storedKey(3, ""), `${INTERNAL_PREFIX}x`];

/** Runs one step of a build at each call of `step`. */
class ManualPacer implements TaskRunner {
  readonly #woken = new Set<(step: Step) => boolean>();
  charge(): void {}
  skipPauses(): void {}
  shortenPauses(): void {}

  task(_owner: unknown, _lane: unknown, work: (step: Step) => boolean) {
    return { wake: () => void this.#woken.add(work) };
  }

  step(): boolean {
    for (const work of this.#woken) if (!work({ over: true })) this.#woken.delete(work);
    return this.#woken.size > 0;
  }
}

class Twins {
  sparing = new Replica();
  readonly plain = new Replica();
  readonly pacer = new ManualPacer();
  readonly #random = createSeededRandom(1);

  /** Runs turns of 40 writes, some of which share a sequence number. */
  write(count: number, deleteShare = 0.1): void {
    const below = (limit: number) => randomBelow(this.#random, limit);
    for (let turn = 0; turn < count / 40; turn++) {
      let sequence = this.plain.newest + 1;
      for (let at = 0; at < 40; at++) {
        const key = `${PREFIXES[below(PREFIXES.length)]}${below(UNREAD_MAX)}`;
        const value = this.#random.next() < deleteShare ? undefined : "1".repeat(1 + below(20));
        if (below(8) === 0 || this.plain.sequenceOf(key) === sequence) sequence += 1;
        for (const it of [this.sparing, this.plain]) it.apply({ key, value, epoch: 1, sequence });
      }
      for (const it of [this.sparing, this.plain]) it.dropTombstones(sequence - 20);
      // The last few writes may be uncommitted.
      const committed = sequence - below(3) * below(6);
      this.sparing.indexes.spare(ALL, committed);
    }
  }

  restart(): void {
    const from = new PieceReader();
    const to = new ImagePieceWriter(ALL, (piece) => from.pieces.push(piece));
    this.sparing.save(to);
    to.endPiece();
    this.sparing = new Replica();
    runAtOnce(this.sparing.restore(from));
  }

  get has() {
    const { indexes } = this.sparing;
    return { keyOrder: indexes.hasKeyOrder, versions: indexes.hasVersionsAbove(0) };
  }

  expectSame(): void {
    expect(contentsOf(this.sparing)).toEqual(contentsOf(this.plain));
  }
}

function versionsOf(replica: Replica, after: number) {
  const entries = replica.above(after, ALL, ALL);
  return {
    sequences: entries.map(({ sequence }) => sequence).join(),
    keys: entries
      .map(({ key }) => key)
      .sort()
      .join(),
    count: replica.countAbove(after, ALL),
  };
}

function contentsOf(replica: Replica) {
  const keysIn = (database: number) => {
    const walk = replica.walk({ prefix: storedKey(database, ""), after: null });
    return Array.from(walk, ({ key }) => key).join();
  };
  const { bytes, hasManualEntries } = replica;
  return { bytes, hasManualEntries, keys: [0, 3].map(keysIn), versions: versionsOf(replica, 0) };
}

function unreadTwins(): Twins {
  const twins = new Twins();
  twins.write(3 * UNREAD_MAX);
  expect(twins.has).toEqual({ keyOrder: false, versions: false });
  return twins;
}

test.if(FULL_SUITE)("both builds end right beside writes, compaction and a restart", () => {
  const twins = unreadTwins();
  const built: string[] = [];
  const request = () => {
    for (const index of ["versions", "keyOrder"] as const) {
      twins.sparing.indexes.whenBuilt(index, twins.pacer, () => built.push(index));
    }
  };
  const { indexes } = twins.sparing;
  for (const _ of indexes.inKeyOrder([]).take(20)) twins.write(40);
  request();
  // Free so many record numbers that compaction renumbers records during the builds.
  for (const { key } of [...twins.plain.all()].filter((_, at) => at % 2 === 0)) {
    for (const replica of [twins.sparing, twins.plain]) replica.forget(key);
  }
  const compacting = twins.sparing.compacting();
  let steps = 0;
  for (; twins.pacer.step(); steps++) {
    twins.write(80, 0.5);
    for (let left = 3; left > 0; left--) compacting.next();
    if (steps % 8 !== 0) continue;
    const { sparing } = twins;
    twins.restart();
    if (steps === 16 || steps === 24) twins.expectSame();
    twins.sparing = sparing;
  }
  expect(steps).toBeGreaterThan(24);
  expect(built).toEqual(["versions", "keyOrder"]);
  expect(twins.has).toEqual({ keyOrder: true, versions: true });
  twins.expectSame();
});

test("uncommitted entries stay readable while the committed ones are left out", () => {
  const twins = unreadTwins();
  const { sparing, plain } = twins;
  twins.write(40);
  const committed = plain.newest;
  for (const [at, key] of ["a", "b", "a", "c"].entries()) {
    const entry = { key, value: "1", epoch: 1, sequence: committed + 1 + at };
    for (const replica of [sparing, plain]) replica.apply(entry);
    sparing.indexes.spare(ALL, entry.sequence - 2);
  }
  const hasAbove = (ahead: number) => sparing.indexes.hasVersionsAbove(committed + ahead);
  expect([1, 2].map(hasAbove)).toEqual([false, true]);
  expect(versionsOf(sparing, committed + 2)).toEqual(versionsOf(plain, committed + 2));
  twins.expectSame();
});

test("reads of the latest entries and of internal keys build nothing", () => {
  const twins = unreadTwins();
  const committed = twins.plain.newest;
  for (const [at, key] of ["new", `${LIBRARY_PREFIX}one`, "new", "1"].entries()) {
    const entry = { key, value: "1", epoch: 1, sequence: committed + 1 + at };
    for (const replica of [twins.sparing, twins.plain]) replica.apply(entry);
  }
  expect(versionsOf(twins.sparing, committed)).toEqual(versionsOf(twins.plain, committed));
  expect(twins.sparing.ranks(LIBRARY_PREFIX).keyAt(0)).toBe(`${LIBRARY_PREFIX}one`);
  // An election after a restart reads a little further back.
  twins.restart();
  const stored = committed - 100;
  expect(versionsOf(twins.sparing, stored)).toEqual(versionsOf(twins.plain, stored));
  expect(twins.has).toEqual({ keyOrder: false, versions: false });
  twins.write(400);
  twins.expectSame();
});

test.if(FULL_SUITE)(
  "an index that was built is kept until it goes unread between two reviews",
  () => {
    const twins = unreadTwins();
    const { indexes } = twins.sparing;
    for (const index of ["versions", "keyOrder"] as const) indexes.whenBuilt(index, twins.pacer);
    while (twins.pacer.step());
    indexes.review();
    twins.write(3 * UNREAD_MAX);
    expect(twins.has).toEqual({ keyOrder: true, versions: true });
    indexes.review();
    twins.write(400);
    expect(twins.has).toEqual({ keyOrder: false, versions: false });
  },
);

test.if(FULL_SUITE)("a replica that gains a peer builds what it may no longer leave out", () => {
  const twins = unreadTwins();
  twins.sparing.indexes.spare(100, undefined);
  twins.sparing.indexes.complete(twins.pacer, true);
  while (twins.pacer.step());
  expect(twins.has).toEqual({ keyOrder: true, versions: true });
});
