/** Small collections as one entry, and their change into one entry per member. */
import { describe, expect, spyOn, test } from "bun:test";
import { InvariantError } from "#base/invariant.ts";
import { parseCursor } from "#core/engine/operations/collection-page.ts";
import { packedMetadataOf } from "#core/engine/operations/load.ts";
import { Collection } from "#core/engine/types/collection.ts";
import {
  formatMetadata,
  type Metadata,
  parseMetadata,
} from "#core/entries/collections/metadata.ts";
import { PACKED_MAX, PackedMembers } from "#core/entries/collections/packed-members.ts";
import { toSortable } from "#core/entries/collections/sortable.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { MemberLines } from "#server/http/kv/backup-lines.ts";
import { isPacked, memoryOf } from "#server/redis-files/load-sizes.ts";
import { writeDump } from "#server/redis-files/rdb/write-dump.ts";
import type { MembersRecord } from "#server/redis-files/records.ts";
import { storedRecords } from "#server/redis-files/stored-records.ts";
import { times } from "../../../redis/wire.ts";
import { pick } from "../../../simulation/draw.ts";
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

test("setting many fields at once equals setting each, in any order and with repeats", async () => {
  const random = createSeededRandom(SEED);
  const below = (limit: number) => Math.floor(random.next() * limit);
  const leader = new ViewLeader();
  for (let step = 0; step < 300; step++) {
    let field = below(40);
    const pairs = times(1 + below(30), () => {
      field = below(4) === 0 ? below(40) : field + 1;
      return [`f${field}`, "v".repeat(below(200) === 0 ? 1_500 : below(9))];
    });
    const outcomes: unknown[] = [];
    for (const key of ["each", "all"]) {
      await leader.run(key, (view) => {
        if (step % 6 === 0) view.delete(key);
        const hash = new Collection(view, key, "hash");
        const added =
          key === "all"
            ? hash.setPairs(pairs.flat(), 0)
            : pairs.filter(([name, value]) => hash.set(name!, value!)).length;
        const { id, ...stored } = parseMetadata(view.get(key)!.value);
        outcomes.push([added, stored, new Map(hash.slice().map((it) => [it.name, it.value]))]);
      });
    }
    expect(outcomes[1]).toEqual(outcomes[0]);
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
    expect(await leader.run(line)).toMatch(/^[+:*$]/);
  }
  const { isPacked, size } = parseMetadata(leader.replica.get("k")?.value ?? "");
  return { isPacked, size };
}

const numbers = (size: number) => times(size, String).join(" ");
const pairs = (size: number) => times(size, (at) => `${at} 1`).join(" ");

/** `timedAt` is the rank of a field with a TTL. */
function wholeOf(type: "hash" | "set" | "zset", size: number, timedAt: number | "all" = -1) {
  const value = { hash: "1", set: "", zset: toSortable(1) }[type];
  const members = times(size, (at) => {
    return { name: `${at}`, value, ...([at, "all"].includes(timedAt) && { expiresAtMs: 4e12 }) };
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
  ["ZADD", 128, (size) => [restore("zset", size - 1), "ZADD k 1 last"]],
  ["ZINCRBY", 128, (size) => [restore("zset", size - 1), "ZINCRBY k 1 last"]],
  ["ZUNIONSTORE", 128, (size) => [`SADD s ${numbers(size)}`, "ZUNIONSTORE k 1 s"]],
  ["ZRANGESTORE", 128, (size) => [restore("zset", 300), `ZRANGESTORE k k 1 ${size}`]],
  ["RESTORE of a sorted set", 128, (size) => [restore("zset", size)]],
  ["RPUSH", 64, (size) => [`RPUSH k ${numbers(size)}`]],
])("after %s, up to %d members are packed", async (_, sizeMax, linesOf) => {
  expect(await storedAfter(...linesOf(sizeMax))).toEqual({ isPacked: true, size: sizeMax });
  const size = sizeMax + 1;
  expect(await storedAfter(...linesOf(size))).toEqual({ isPacked: false, size });
});

/** `size` distinct words of this length. */
const words = (size: number, length = 64) => times(size, (at) => `${at}`.padEnd(length, "x"));
/** The names and values of `size` fields, which take 64 bytes each. */
const fields = (size: number) => words(size, 32).flatMap((name) => [name, name]);
const hset = (key: string, size: number) => ["HSET", key, ...fields(size)];

test.each<[string, number, (size: number) => Command[]]>([
  ["SADD", 96, (size) => [["SADD", "k", ...words(size)]]],
  ["SADD of 65 bytes", 31, (size) => [["SADD", "k", ...words(size, 65)]]],
  ["SUNIONSTORE", 96, (size) => [["SADD", "s", ...words(size)], "SUNIONSTORE k s"]],
  ["ZADD", 85, (size) => [["ZADD", "k", ...words(size).flatMap((name) => ["1", name])]]],
  ["RPUSH", 36, (size) => [["RPUSH", "k", ...words(size, 48)]]],
  ["HSET", 96, (size) => [hset("k", size)]],
  ["HSET of 65 bytes", 31, (size) => [hset("k", size - 1), `HSET k a ${"v".repeat(65)}`]],
  [
    "HSET beside 65 bytes",
    95,
    (size) => [["HSET", "k", "a", ...words(1, 65)], hset("k", size - 1)],
  ],
  ["COPY", 96, (size) => [hset("h", size), "COPY h k"]],
])("after %s, the bytes of up to %d members are packed", async (_, sizeMax, linesOf) => {
  expect(await storedAfter(...linesOf(sizeMax))).toEqual({ isPacked: true, size: sizeMax });
  const size = sizeMax + 1;
  expect(await storedAfter(...linesOf(size))).toEqual({ isPacked: false, size });
});

describe("a hash with field TTLs is packed", () => {
  const [members, ofBytes] = [512, 96];
  const hexpire = (key: string, names: readonly string[]) =>
    `HEXPIRE ${key} 9 FIELDS ${names.length} ${names.join(" ")}`;
  const hsetex = (words: readonly string[]) =>
    `HSETEX k EX 9 FIELDS ${words.length / 2} ${words.join(" ")}`;
  const dumpOf = (words: readonly string[], timed: (at: number) => boolean) => {
    const members = times(words.length / 2, (at) => {
      const [name, value] = [words[2 * at]!, words[2 * at + 1]!];
      return { name, value, ...(timed(at) && { expiresAtMs: 4e12 }) };
    });
    return ["RESTORE", "k", "0", writeDump({ kind: "members", type: "hash", members })];
  };

  test.each<[string, (words: string[], names: string[]) => Command[]]>([
    ["HEXPIRE of one field", (all, [first]) => [["HSET", "k", ...all], hexpire("k", [first!])]],
    ["HEXPIRE of all fields", (all, names) => [["HSET", "k", ...all], hexpire("k", names)]],
    ["HGETEX", (all, [first]) => [["HSET", "k", ...all], `HGETEX k EX 9 FIELDS 1 ${first}`]],
    ["HSETEX of all fields", (all) => [hsetex(all)]],
    ["HSETEX of a new field", (all) => [["HSET", "k", ...all.slice(2)], hsetex(all.slice(0, 2))]],
    ["HSET beside a TTL", (all) => [hsetex(all.slice(0, 2)), ["HSET", "k", ...all.slice(2)]]],
    ["COPY", (all, names) => [["HSET", "h", ...all], hexpire("h", names), "COPY h k"]],
    ["RENAME", (all, names) => [["HSET", "h", ...all], hexpire("h", names), "RENAME h k"]],
    ["RESTORE with a TTL on all fields", (all) => [dumpOf(all, () => true)]],
    ["RESTORE with one on the last", (all) => [dumpOf(all, (at) => at === all.length / 2 - 1)]],
  ])(`up to ${members} fields, or ${ofBytes} of 64 bytes, after %s`, async (_, linesOf) => {
    const short = (size: number) => pairs(size).split(" ");
    for (const [sizeMax, wordsOf] of [
      [members, short],
      [ofBytes, fields],
    ] as const) {
      for (const size of [sizeMax, sizeMax + 1]) {
        const all = wordsOf(size);
        const names = all.filter((_, at) => at % 2 === 0);
        const isPacked = size === sizeMax;
        expect(await storedAfter(...linesOf(all, names))).toEqual({ isPacked, size });
      }
    }
  });
});

test("a TTL on a long value is no write of it, so the hash stays packed above 2 KiB", async () => {
  const lines = [["HSET", "k", "a", ...words(1, 65)], hset("k", 90), "HEXPIRE k 9 FIELDS 1 a"];
  expect(await storedAfter(...lines, "HPERSIST k FIELDS 1 a")).toEqual({
    isPacked: true,
    size: 91,
  });
});

const PLACE = { db: 0, key: "k", expiresAtMs: undefined, isFirst: true, isLast: true };

test("a load and its estimate choose the same form as RESTORE", async () => {
  const random = createSeededRandom(SEED);
  const forms = new Set<boolean>();
  for (let round = 0; round < 300; round++) {
    const type = pick(random, ["hash", "set", "zset"] as const);
    const size = pick(random, [32, 33, 64, 65, 128, 129, 512]);
    const timedAt = type === "hash" ? pick(random, [-1, -1, 0, size - 1]) : -1;
    const whole = wholeOf(type, size, timedAt);
    const [length, oddLength] = [pick(random, [8, 40, 47, 48, 64]), pick(random, [0, 0, 65, 129])];
    const oddAt = pick(random, [0, size - 1]);
    const members = whole.members.map((member, at) => {
      const name = `m${at}`.padEnd((at === oddAt && oddLength) || length, "x");
      return { ...member, name, value: type === "zset" ? toSortable(at) : member.value };
    });
    const record = { ...whole, ...PLACE, members };
    const stored = await storedAfter(["RESTORE", "k", "0", writeDump(record)]);
    expect(stored, `round ${round}`).toEqual({ isPacked: isPacked(record), size });
    if (timedAt < 0) {
      const load = {
        do: "load",
        key: "k",
        type,
        members,
        replaces: true,
        ttlMs: undefined,
      } as const;
      expect(packedMetadataOf(load) !== undefined).toBe(isPacked(record));
    }
    forms.add(isPacked(record));
  }
  expect(forms.size).toBe(2);
});

test("a save lists an unpacked hash in the order of reads, if a load would pack it", async () => {
  const leader = new RedisLeader();
  await leader.run(hset("k", 96), ["HSET", "k", "long", TOO_LONG], "HDEL k long");
  const [record] = storedRecords(leader.replica, leader.replica.get("k")!, 0);
  expect((record as MembersRecord).members.map(({ name }) => name)).toEqual(words(96, 32).sort());
});

test("each page of a scan shows a packed hash as it is now", async () => {
  const leader = new ViewLeader();
  const names = times(300, String);
  const seen: string[] = [];
  for (let cursor = 0, page = 0; page === 0 || cursor !== 0; page++) {
    const value = `${Math.floor(page / 3)}`;
    await setAll(leader, names, value);
    await leader.run("k", (view) => {
      const found = new Collection(view, "k", "hash").scan(cursor, 10);
      expect(new Set(found.members.map((it) => it.value))).toEqual(new Set([value]));
      seen.push(...found.members.map(({ name }) => name));
      cursor = found.cursor;
    });
  }
  expect(seen.sort()).toEqual(names.sort());
});

test("a scan of a packed set parses all members only for its first page", async () => {
  const leader = new RedisLeader();
  await leader.run(["SADD", "k", ...words(500, 12)]);
  using all = spyOn(PackedMembers.prototype, "all");
  let pages = 0;
  for (let cursor = "0"; pages === 0 || cursor !== "0"; pages++) {
    cursor = (await leader.run(`SSCAN k ${cursor}`)).split("\r\n")[2]!;
  }
  expect(pages).toBeGreaterThan(40);
  expect(all).toHaveBeenCalledTimes(1);
});

test.each([
  ["set", 512, -1],
  ["set", 513, -1],
  ["hash", 300, -1],
  ["hash", 300, 299],
  ["hash", 1, "all"],
  ["hash", 512, "all"],
  ["hash", 513, "all"],
  ["zset", 128, -1],
  ["zset", 300, -1],
] as const)("a load estimates the memory of a %s of %d (TTL at %p)", async (type, size, at) => {
  const leader = new RedisLeader();
  await leader.run("SET other 1 EX 9");
  const before = leader.replica.bytes;
  await leader.run(restore(type, size, at));
  const record = { ...wholeOf(type, size, at), ...PLACE };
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

/** Stores the metadata of `k` with a change, as a bug or a lost write would leave it. */
function miscount(leader: ViewLeader, change: (old: Metadata) => Partial<Metadata>): Promise<void> {
  return leader.run("k", (view) => {
    const { value, type } = view.get("k")!;
    const old = parseMetadata(value);
    view.put("k", { value: formatMetadata({ ...old, ...change(old) }), type });
  });
}

test.each<[string, "hash" | "list", number, (old: Metadata) => Partial<Metadata>]>([
  ["size", "hash", 2, () => ({ size: 1 })],
  ["bytes", "hash", 2, () => ({ bytes: 9 })],
  ["tail", "list", 65, ({ ends }) => ({ ends: { ...ends!, tailSize: 0 } })],
])("a wrong count of the packed %s breaks an invariant", async (_, type, size, change) => {
  const leader = new ViewLeader();
  const names = times(size, (at) => `${at}`.padStart(2, "0"));
  await leader.run("k", (view) => {
    new Collection(view, "k", type).replace(names.map((name) => ({ name, value: "v" })));
  });
  await miscount(leader, change);
  const write = async () => {
    await leader.run("k", (view) => {
      const collection = new Collection(view, "k", type);
      if (type === "hash") collection.delete("00");
      else collection.touch();
    });
  };
  await expect(write()).rejects.toThrow(InvariantError);
});

test("a large hash whose bytes were counted too low stays well formed as it shrinks", async () => {
  const leader = new ViewLeader();
  await setAll(leader, ["a"], TOO_LONG);
  await miscount(leader, () => ({ bytes: 1 }));
  await setAll(leader, ["a"]);
  const { size, bytes, extra } = parseMetadata(leader.replica.get("k")?.value ?? "");
  expect({ size, bytes, extra }).toEqual({ size: 1, bytes: 0, extra: "" });
});
