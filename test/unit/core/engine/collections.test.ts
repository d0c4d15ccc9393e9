/** Collections over the real engine and replica, against obvious models. */
import { expect, test } from "bun:test";
import { refusal } from "#base/errors.ts";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { Collection } from "#core/engine/types/collection.ts";
import { List } from "#core/engine/types/lists.ts";
import { MemberSet } from "#core/engine/types/sets.ts";
import type { View } from "#core/engine/view.ts";
import { toSortable } from "#core/entries/collections/sortable.ts";
import { Recent } from "#core/entries/indexes/recent.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { SEED } from "../../../support/runner/seed.ts";
import { putUnpacked, unpackedSet, ViewLeader } from "./view-leader.ts";

const names = (count: number) => Array.from({ length: count }, (_, index) => `m${index}`);

function fill(leader: ViewLeader, key: string, count: number): Promise<void> {
  return leader.run(key, (view) => {
    const set = unpackedSet(view, key);
    for (const name of names(count)) set.add(name);
  });
}

test("ranks agree with a sorted array, through open batches, aborts and compaction", async () => {
  const random = createSeededRandom(SEED);
  const below = (limit: number) => Math.floor(random.next() * limit);
  const leader = new ViewLeader();
  let model = new Map<string, string>();
  function change(view: View, deletes: number, aborts: boolean): void {
    const draft = new Map(model);
    putUnpacked(view, { key: "z", type: "zset" });
    const zset = new Collection(view, "z", "zset");
    for (let left = below(120); left > 0; left--) {
      const name = `${"\xff".repeat(126 * below(2))}${below(2_000)}`;
      if (random.next() < deletes) expect(zset.delete(name)).toBe(draft.delete(name));
      else zset.set(name, draft.set(name, toSortable(below(50) - 25)).get(name) as string);
    }
    const order = [...draft].map(([name, score]) => score + name).sort();
    expect([zset.size, zset.length]).toEqual([order.length, order.length]);
    for (let left = Math.min(20, order.length); left > 0; left--) {
      const rank = below(order.length);
      const { name, value } = zset.at(rank);
      expect([value + name, zset.rank(value + name)]).toEqual([order[rank] as string, rank]);
    }
    if (aborts) throw refusal("too_large", "It aborts.");
    model = draft;
  }
  for (let round = 0; round < 60; round++) {
    const deletes = round < 25 ? 0.2 : 0.97;
    const requests = names(4).map(() =>
      leader.start("z", (view) => change(view, deletes, below(5) === 0)),
    );
    for (const end of await leader.finish(Promise.allSettled(requests))) {
      if (end.status === "rejected" && end.reason.message !== "It aborts.") throw end.reason;
    }
    leader.replica.dropTombstones(leader.sequence);
    runAtOnce(leader.replica.compacting());
  }
  expect(leader.replica.collections.members).toBe(model.size);
});

test.each([0, 2 ** 40])(
  "inserts at one place of a list at position %d keep its order",
  async (at) => {
    const leader = new ViewLeader();
    const model = names(50);
    await leader.run("l", (view) => {
      const members = model.map((value, index) => ({ name: toSortable(at + index), value }));
      putUnpacked(view, { key: "l", type: "list" }, members);
      const list = new List(view, "l");
      for (let step = 0; step < 1_500; step++) {
        const index = step % 3 === 0 ? 20 : 20 + (step >> 1);
        list.insert(index, `new${step}`);
        model.splice(index, 0, `new${step}`);
      }
      expect(list.slice().map(({ value }) => value)).toEqual(model);
    });
  },
);

test("a scan returns every member that stays, while others come and go", async () => {
  const leader = new ViewLeader();
  await fill(leader, "s", 1_000);
  const seen = new Set<string>();
  for (let cursor = 0, page = 0; page === 0 || cursor !== 0; page++) {
    await leader.run("s", (view) => {
      const set = new MemberSet(view, "s");
      set.add(`new${page}`);
      set.delete(`new${page - 2}`);
      const found = set.scan(cursor, 30);
      expect(found.members.length).toBeLessThan(35);
      for (const { name } of found.members) seen.add(name);
      cursor = found.cursor;
    });
  }
  expect(names(1_000).filter((name) => !seen.has(name))).toEqual([]);
});

test("deleting a collection is one write, and its members go after that commits", async () => {
  const leader = new ViewLeader();
  await fill(leader, "s", 5_000);
  await fill(leader, "kept", 10);
  void leader.redis({ do: "put", key: "s", value: "1" });
  expect(leader.batches.at(-1)?.length).toBe(1);
  for (let step = 0; step < 5; step++) leader.tick();
  expect(leader.replica.collections.members).toBe(5_010);
  leader.cleanUp();
  expect(leader.replica.collections.members).toBe(10);
});

test("a new leader cleans up what the last one left, but no renamed collection", async () => {
  const old = new ViewLeader();
  await fill(old, "deleted", 100);
  await fill(old, "from", 7);
  await old.finish(old.redis({ do: "delete", key: "deleted" }));
  await old.run(["from", "to"], (view) => {
    view.put("to", view.get("from") as { value: string });
    view.delete("from");
  });
  old.engine.end(() => refusal("stopping", "It ends."));
  const leader = new ViewLeader(old.replica);
  leader.cleanUp();
  expect(leader.replica.collections.members).toBe(7);
  expect([leader.replica.keys, runAtOnce(leader.replica.digesting()).keys]).toEqual([1, 1]);
});

test("a collection that is created and deleted in one batch leaves nothing", async () => {
  const leader = new ViewLeader();
  await leader.run("s", (view) => {
    unpackedSet(view, "s").add("a");
    view.delete("s");
    expect(new MemberSet(view, "s").has("a")).toBe(false);
  });
  leader.cleanUp();
  expect(leader.replica.collections.members).toBe(0);
});

test("a full group refuses new members, but still removes them", async () => {
  const leader = new ViewLeader();
  await fill(leader, "s", 3);
  Object.assign(leader.memory, { tight: true, full: true });
  await expect(fill(leader, "s", 4)).rejects.toMatchObject({ code: "out_of_memory" });
  await leader.run("s", (view) => void new MemberSet(view, "s").delete("m0"));
  expect(leader.replica.collections.members).toBe(2);
});

test("the digest covers members, even if the metadata is the same", async () => {
  const [one, other] = [new ViewLeader(), new ViewLeader()];
  await one.run("s", (view) => void unpackedSet(view, "s").add("a"));
  await other.run("s", (view) => void unpackedSet(view, "s").add("b"));
  expect(one.replica.get("s")).toEqual(other.replica.get("s"));
  expect(runAtOnce(one.replica.digesting()).toHex()).not.toBe(
    runAtOnce(other.replica.digesting()).toHex(),
  );
});

test("eviction takes a collection whole, and no more until its memory is used again", async () => {
  const leader = new ViewLeader();
  const { replica, memory } = leader;
  const put = (key: string) =>
    leader.finish(leader.redis({ do: "put", key, value: "1".repeat(1_000) }));
  const left = () => ["soon", "later"].filter((key) => replica.get(key)?.value !== undefined);
  for (const [index, key] of ["soon", "later"].entries()) {
    await fill(leader, key, 5_000);
    await leader.finish(leader.redis({ do: "renew", key, ttlMs: 60_000 + index }));
  }
  Object.assign(memory, { tight: true, full: true, overfull: true, eviction: "expiring" });
  // The cleanup has not run, so the group stays full.
  for (const key of names(50)) await put(key);
  expect([left(), replica.collections.members]).toEqual([["later"], 10_000]);
  const { bytes } = replica;
  Object.assign(memory, { tight: false, full: false, overfull: false });
  leader.cleanUp();
  while (replica.tombstones > 0) replica.dropTombstones(leader.sequence);
  expect(replica.collections.members).toBe(5_000);
  expect(bytes - replica.bytes).toBeGreaterThan(5_000 * 64);
  Object.assign(memory, { tight: true, full: true });
  await put("more");
  expect(left()).toEqual([]);
});

test("a collection that expires frees its members", async () => {
  const leader = new ViewLeader();
  await fill(leader, "s", 5_000);
  await leader.finish(leader.redis({ do: "renew", key: "s", ttlMs: 1_000 }));
  leader.nowMs += 2_000;
  leader.cleanUp();
  expect([leader.replica.keys, leader.replica.collections.members]).toEqual([0, 0]);
});

test("the recent history keeps a write's members, which a backup needs", async () => {
  const leader = new ViewLeader();
  const recent = new Recent(0);
  leader.replica.record(recent);
  await fill(leader, "s", 1_000);
  const keys = recent.write(1)?.map(({ key }) => key);
  expect(keys).toContain("s");
  expect(keys?.length).toBeGreaterThan(1_000);
  await leader.finish(leader.redis({ do: "delete", key: "s" }));
  leader.cleanUp();
  const later = Array.from({ length: leader.sequence - 2 }, (_, index) => recent.write(3 + index));
  expect(later.flat()).toHaveLength(1_000);
});
