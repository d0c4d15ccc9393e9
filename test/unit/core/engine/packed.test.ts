/** Small collections as one entry, and their change into one entry per member. */
import { expect, test } from "bun:test";
import { parseCursor } from "#core/engine/operations/collection-page.ts";
import { Collection } from "#core/engine/types/collection.ts";
import { parseMetadata } from "#core/entries/collections/metadata.ts";
import { PACKED_MAX, PackedMembers } from "#core/entries/collections/packed-members.ts";
import { toSortable } from "#core/entries/collections/sortable.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { MemberLines } from "#server/http/kv/backup-lines.ts";
import { memoryOf } from "#server/redis-files/load-sizes.ts";
import { writeDump } from "#server/redis-files/rdb/write-dump.ts";
import { times } from "../../../redis/wire.ts";
import { SEED } from "../../../support/runner/seed.ts";
import { RedisLeader } from "./redis-leader.ts";
import { putUnpacked, ViewLeader } from "./view-leader.ts";

type Command = string | string[];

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

test("a name is not found in the bytes of other names, values or expiry times", () => {
  const random = createSeededRandom(SEED);
  const below = (limit: number) => Math.floor(random.next() * limit);
  // These bytes are also lengths, and a digit of a time.
  const word = () => times(below(4), () => "\x00\x01\x020"[below(4)]).join("");
  const packed = new PackedMembers("");
  const model = new Map<string, string>();
  for (let step = 0; step < 2_000; step++) {
    const name = word();
    expect(packed.get(name)).toBe(model.get(name));
    if (below(2) === 0) expect(packed.delete(name)).toBe(model.delete(name));
    else {
      const value = word() + word();
      packed.set(name, value, below(4) === 0 ? 1 : undefined);
      model.set(name, value);
    }
  }
  expect(packed.all().map(({ name, value }) => [name, value])).toEqual([...model]);
});

/** Runs the commands one by one, and returns the form and size of the key `k`. */
async function storedAfter(...lines: Command[]) {
  const leader = new RedisLeader();
  for (const line of lines) {
    expect(await leader.run(line)).toMatch(/^[+:*]/);
  }
  const { isPacked, size } = parseMetadata(leader.replica.get("k")?.value ?? "");
  return { isPacked, size };
}

const numbers = (size: number) => times(size, String).join(" ");
const pairs = (size: number) => times(size, (at) => `${at} 1`).join(" ");

/** `timedAt` is the rank of a field with a TTL. */
function wholeOf(type: "hash" | "set" | "zset", size: number, timedAt = -1) {
  const value = { hash: "1", set: "", zset: toSortable(1) }[type];
  const members = times(size, (at) => {
    return { name: `${at}`, value, ...(at === timedAt && { expiresAtMs: 4e12 }) };
  });
  return { kind: "members", type, members } as const;
}

function restore(...whole: Parameters<typeof wholeOf>): Command {
  return ["RESTORE", "k", "0", writeDump(wholeOf(...whole))];
}

test.each<[string, number, (size: number) => Command[]]>([
  ["SADD", 512, (size) => [`SADD k ${numbers(size)}`]],
  ["HSET", 512, (size) => [`HSET k ${pairs(size)}`]],
  ["HINCRBY", 512, (size) => [`HSET k ${pairs(size - 1)}`, "HINCRBY k last 1"]],
  ["SMOVE", 512, (size) => [`SADD k ${numbers(size - 1)}`, "SADD s a", "SMOVE s k a"]],
  ["SUNIONSTORE", 512, (size) => [`SADD s ${numbers(size)}`, "SUNIONSTORE k s"]],
  [
    "SINTERSTORE of a large set",
    512,
    (size) => [`SADD k ${numbers(600)}`, `SADD s ${numbers(size)}`, "SINTERSTORE k k s"],
  ],
  [
    "COPY of a hash that has lost its TTL",
    512,
    (size) => [
      `HSET h ${pairs(size)}`,
      "HEXPIRE h 9 FIELDS 1 0",
      "HPERSIST h FIELDS 1 0",
      "COPY h k",
    ],
  ],
  ["RESTORE of a set", 512, (size) => [restore("set", size)]],
  ["RESTORE of a hash", 512, (size) => [restore("hash", size)]],
  ["ZADD", 64, (size) => [restore("zset", size - 1), "ZADD k 1 last"]],
  ["RPUSH", 64, (size) => [`RPUSH k ${numbers(size)}`]],
  ["HEXPIRE", 64, (size) => [`HSET k ${pairs(size)}`, "HEXPIRE k 9 FIELDS 1 0"]],
  ["HGETEX", 64, (size) => [`HSET k ${pairs(size)}`, "HGETEX k EX 9 FIELDS 1 0"]],
  ["HSETEX", 64, (size) => [`HSET k ${pairs(size - 1)}`, "HSETEX k EX 9 FIELDS 1 last 1"]],
  ["HSET beside a TTL", 64, (size) => ["HSETEX k EX 9 FIELDS 1 a 1", `HSET k ${pairs(size - 1)}`]],
  [
    "COPY of a hash with a TTL",
    64,
    (size) => [`HSET h ${pairs(size)}`, "HEXPIRE h 9 FIELDS 1 0", "COPY h k"],
  ],
  ["RESTORE with a TTL on the first field", 64, (size) => [restore("hash", size, 0)]],
  ["RESTORE with a TTL on the last field", 64, (size) => [restore("hash", size, size - 1)]],
])("after %s, up to %d members are packed", async (_, sizeMax, linesOf) => {
  expect(await storedAfter(...linesOf(sizeMax))).toEqual({ isPacked: true, size: sizeMax });
  const size = sizeMax + 1;
  expect(await storedAfter(...linesOf(size))).toEqual({ isPacked: false, size });
});

test.each([
  ["set", 512, -1],
  ["set", 513, -1],
  ["hash", 300, -1],
  ["hash", 300, 299],
  ["zset", 300, -1],
] as const)("a load estimates the memory of a %s of %d (TTL at %d)", async (type, size, at) => {
  const leader = new RedisLeader();
  const before = leader.replica.bytes;
  await leader.run(restore(type, size, at));
  const place = { db: 0, key: "k", expiresAtMs: undefined, isFirst: true, isLast: true };
  const record = { ...wholeOf(type, size, at), ...place };
  expect(memoryOf(record) / (leader.replica.bytes - before)).toBeWithin(0.8, 1.25);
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
