/** Small collections as one entry, and their change into one entry per member. */
import { expect, test } from "bun:test";
import { parseCursor } from "#core/engine/operations/collection-page.ts";
import { Collection } from "#core/engine/types/collection.ts";
import { PACKED_MAX } from "#core/entries/collections/packed-members.ts";
import { toSortable } from "#core/entries/collections/sortable.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { MemberLines } from "#server/http/kv/backup-lines.ts";
import { times } from "../../../redis/wire.ts";
import { SEED } from "../../../support/runner/seed.ts";
import { putUnpacked, ViewLeader } from "./view-leader.ts";

const TOO_LONG = "x".repeat(PACKED_MAX.bytes);

function setAll(leader: ViewLeader, names: readonly string[], value = "v"): Promise<void> {
  return leader.run("k", (view) => {
    const hash = new Collection(view, "k", "hash");
    for (const name of names) hash.set(name, value);
  });
}

test.each(["hash", "zset"] as const)("a packed %s agrees with a map", async (type) => {
  const random = createSeededRandom(SEED);
  const below = (limit: number) => Math.floor(random.next() * limit);
  const leader = new ViewLeader();
  const model = new Map<string, string>();
  for (let step = 0; step < 300; step++) {
    await leader.run("k", (view) => {
      const collection = new Collection(view, "k", type);
      const name = ["", "a", "ab", "b", "\xff".repeat(128)][below(5)]!;
      const value = type === "zset" ? toSortable(below(3) - 1) : "\x80".repeat(below(300));
      if (below(3) === 0) expect(collection.delete(name)).toBe(model.delete(name));
      else expect(collection.set(name, value)).toBe(model.size < model.set(name, value).size);
      expect(collection.get(name)).toBe(model.get(name));
      const found = collection.slice().map((member) => member.value + member.name);
      const sorted = [...model].map((pair) => pair[1] + pair[0]).sort();
      expect(type === "zset" ? found : found.toSorted()).toEqual(sorted);
      if (type === "zset")
        expect(found.map((it) => collection.rank(it))).toEqual([...found.keys()]);
    });
    const { members, keys } = leader.replica.collections;
    expect([members, keys]).toEqual([0, Math.min(1, model.size)]);
  }
});

test.each([
  ["many members", times(PACKED_MAX.members, String), "v"],
  ["a long value", ["b"], TOO_LONG],
  ["a long name", ["n".repeat(129)], "v"],
])("with %s, each member gets an entry, and cleanup finds them", async (_, names, value) => {
  const leader = new ViewLeader();
  await setAll(leader, ["a"]);
  await setAll(leader, names, value);
  leader.cleanUp();
  expect(leader.replica.collections.members).toBe(1 + names.length);
  await leader.run("k", (view) => {
    const hash = new Collection(view, "k", "hash");
    hash.replace([{ name: "a", value: hash.get("a")! }]);
  });
  leader.cleanUp();
  expect([leader.replica.collections.members, leader.replica.collections.keys]).toEqual([0, 1]);
});

test("a collection that is unpacked and deleted in one batch leaves nothing", async () => {
  const leader = new ViewLeader();
  await setAll(leader, ["a"]);
  leader.cleanUp();
  await leader.run("k", (view) => {
    new Collection(view, "k", "hash").set("b", TOO_LONG);
    view.delete("k");
  });
  leader.cleanUp();
  expect(leader.replica.collections.members).toBe(0);
});

test("a small collection that release 0.3 has stored stays unpacked", async () => {
  const leader = new ViewLeader();
  await leader.run("k", (view) =>
    putUnpacked(view, { key: "k", type: "hash" }, [{ name: "a", value: "v" }]),
  );
  await setAll(leader, ["b"]);
  expect(leader.replica.collections.members).toBe(2);
});

test("an HTTP cursor survives the change of form", async () => {
  const leader = new ViewLeader();
  const names = times(20, String);
  async function page(cursor: string) {
    const read = await leader.http({ do: "members", key: "k", limit: 10, ...parseCursor(cursor)! });
    return JSON.parse(read.results[0]!.value!) as { members: { field: string }[]; next: string };
  }
  await setAll(leader, names);
  const first = await page("0.");
  await setAll(leader, ["0"], TOO_LONG);
  const members = [...first.members, ...(await page(first.next)).members];
  expect(members.map(({ field }) => field).sort()).toEqual(names.sort());
});

test("in a backup, a later version does not inherit the members of an earlier one", async () => {
  const leader = new ViewLeader();
  const ids = () =>
    new MemberLines(() => 0).ofKey(leader.replica.get("k")!, 0).map((line) => JSON.parse(line).in);
  await setAll(leader, ["a", "b"]);
  const before = ids();
  await leader.run("k", (view) => new Collection(view, "k", "hash").delete("a"));
  expect([before.length, ids().length, before.includes(ids()[0])]).toEqual([2, 1, false]);
});
