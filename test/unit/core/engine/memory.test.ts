/** What the engine accepts, refuses and evicts while its group is full. */

import { describe, expect, test } from "bun:test";
import type { EvictionPolicy } from "#core/contracts/api/memory.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import { ALL_DATABASES, storedKey } from "#core/entries/keys/databases.ts";
import { kvErrorOf } from "../../../support/checks/kv-error.ts";
import { ManualLeader } from "./manual-leader.ts";

const VALUE = JSON.stringify("v".repeat(1_000));
const HOUR_MS = 3_600_000;

const put = (key: string, ttlMs?: number, value = VALUE) =>
  ({ do: "put", key, value, ttlMs }) as const;
const once = (idempotencyKey: string) => ({ once: { idempotencyKey, fingerprint: "f" } });

/** A leader that is full after these operations. */
function fullWith(
  operations: Operation[],
  eviction: EvictionPolicy = "none",
  databases = ALL_DATABASES,
) {
  const leader = new ManualLeader();
  void leader.finish(leader.redis(...operations));
  const scope = { databases, needsTtl: eviction !== "lru" };
  Object.assign(leader.memory, { tight: true, full: true, eviction, scope });
  return leader;
}

function keysOf({ replica }: ManualLeader): string[] {
  return [...replica.walk({ prefix: "", after: null })].map(({ key }) => key);
}

describe("a full group", () => {
  const stored = [put("a"), put("lock", HOUR_MS), put("n", undefined, "9")];

  test.each<[string, Operation[]]>([
    ["a new key", [put("b", undefined, "1")]],
    ["a larger value", [put("n")]],
    ["an append", [{ do: "append", key: "a", value: "more bytes", type: "string", bytesMax: 9e9 }]],
    ["a batch that adds more than it deletes", [{ do: "delete", key: "n" }, put("b")]],
  ])("refuses %s and changes nothing", async (_, operations) => {
    const leader = fullWith(stored);
    const { sequence } = leader;
    const error = await kvErrorOf(() => leader.redis(...operations));
    expect(error).toMatchObject({ code: "out_of_memory", status: 507, outcome: "refused" });
    expect(leader.sequence).toBe(sequence);
  });

  test.each<[string, Operation[]]>([
    ["a delete", [{ do: "delete", key: "a" }]],
    ["a new TTL", [{ do: "renew", key: "a", ttlMs: 1_000 }]],
    ["the renewal of a lock", [{ do: "renew", key: "lock", ttlMs: HOUR_MS }]],
    ["an overwrite of the same size", [put("a", HOUR_MS)]],
    ["a longer counter", [put("n", undefined, "9223372036854775807")]],
    ["a batch that deletes as much as it adds", [{ do: "delete", key: "a" }, put("b")]],
  ])("accepts %s, even far above its limit", async (_, operations) => {
    const leader = fullWith(stored);
    leader.memory.overfull = true;
    expect((await leader.finish(leader.redis(...operations))).version).not.toBeNull();
  });

  test("stores the idempotency record of a delete, but far above its limit no other", async () => {
    const leader = fullWith(stored);
    await leader.finish(leader.http(put("a"), once("first")));
    leader.memory.overfull = true;
    const error = await kvErrorOf(() => leader.http(put("a"), once("second")));
    expect(error.code).toBe("out_of_memory");
    for (const key of ["n", "absent"]) {
      await leader.finish(leader.http({ do: "delete", key }, once(key)));
    }
    const settled = leader.engine.settle({ idempotencyKey: "second", key: "a" });
    expect(await leader.finish(settled)).toEqual({ outcome: "void" });
  });

  test("answers the retry of a request that it applied before", async () => {
    const leader = new ManualLeader();
    const { version } = await leader.finish(leader.http(put("a"), once("id")));
    Object.assign(leader.memory, { tight: true, full: true, overfull: true });
    expect((await leader.http(put("a"), once("id"))).version).toEqual(version);
  });

  test("forgets idempotency records after a minute instead of ten", async () => {
    const leader = new ManualLeader();
    await leader.finish(leader.http(put("a"), once("id")));
    const { internalKeys } = leader.replica;
    leader.nowMs += 61_000;
    leader.tick();
    expect(leader.replica.internalKeys).toBe(internalKeys);
    leader.memory.tight = true;
    leader.tick();
    expect(leader.replica.internalKeys).toBe(internalKeys - 1);
  });
});

describe("eviction", () => {
  const stored = [put("p"), put("x", 3 * HOUR_MS), put("y", HOUR_MS), put("z", 2 * HOUR_MS)];

  test("deletes keys with a TTL, soonest first, and never any other", async () => {
    const leader = fullWith(stored, "expiring");
    const left: string[] = [];
    for (const key of ["a", "b", "c"]) {
      await leader.finish(leader.redis(put(key)));
      left.push(keysOf(leader).join(""));
    }
    expect(left).toEqual(["apxz", "abpx", "abcp"]);
    expect((await kvErrorOf(() => leader.redis(put("d")))).code).toBe("out_of_memory");
  });

  test("evicts nothing without writes, and twice as much far above the limit", async () => {
    const leader = fullWith(stored, "expiring");
    leader.memory.overfull = true;
    leader.tick();
    expect(keysOf(leader)).toHaveLength(4);
    await leader.finish(leader.redis(put("a")));
    expect(keysOf(leader)).toEqual(["a", "p", "x"]);
  });

  test("skips a key until its TTL is committed", async () => {
    const leader = fullWith([put("p"), put("q")], "expiring");
    void leader.redis({ do: "renew", key: "q", ttlMs: HOUR_MS });
    const written = leader.redis(put("a"));
    expect(keysOf(leader)).toEqual(["a", "p", "q"]);
    await leader.finish(written);
    expect(keysOf(leader)).toEqual(["a", "p"]);
  });

  test("skips a key that a waiting request is about to persist", async () => {
    const leader = fullWith(stored, "expiring");
    void leader.redis(put("p"));
    const persisted = leader.redis({ do: "get", key: "p" }, { do: "renew", key: "y", ttlMs: null });
    void leader.redis(put("a"));
    await leader.finish(persisted);
    expect(keysOf(leader)).toEqual(["a", "p", "x", "y"]);
  });

  test("follows the write that has read the key", async () => {
    const leader = fullWith(stored, "expiring");
    await leader.finish(leader.redis({ do: "get", key: "y" }, put("a")));
    const written = leader.batches.slice(-2).map((batch) => batch[0]?.key);
    expect(written).toEqual(["a", "y"]);
  });
});

describe.each(["lru", "expiring-lru", "expiring"] as const)("%s in one database", (policy) => {
  const cached = (name: string, value = VALUE) => put(storedKey(1, name), HOUR_MS, value);
  const sized = (bytes: number) => JSON.stringify("v".repeat(bytes));
  const many = <T>(count: number, make: (at: number) => T) =>
    Array.from({ length: count }, (_, at) => make(at));
  const cacheSize = ({ replica }: ManualLeader) => replica.databaseStats(1, () => 0).keys;

  test("makes room for other databases, until the cache is empty", async () => {
    const locks = many(5_000, (at) => put(`lock${at}`, 60_000, "1"));
    const leader = fullWith([...locks, cached("a"), cached("b")], policy, [1]);
    await leader.finish(leader.redis(put("job", undefined, sized(2_000))));
    expect([cacheSize(leader), leader.replica.keys]).toEqual([0, 5_001]);
    for (const refused of [put("another"), cached("c")]) {
      expect((await kvErrorOf(() => leader.redis(refused))).code).toBe("out_of_memory");
    }
  });

  test.each([
    ["at", { roomBytes: 0 }],
    ["just below", { tight: false, full: false, roomBytes: 100 }],
  ])("refuses more than the cache holds %s the limit, and evicts nothing", async (_, memory) => {
    const keys = many(30, (at) => cached(`k${at}`));
    const leader = fullWith([put("job", HOUR_MS, sized(90_000)), ...keys], policy, [1]);
    Object.assign(leader.memory, memory);
    const error = await kvErrorOf(() => leader.redis(cached("large", sized(40_000))));
    expect([error.code, cacheSize(leader)]).toEqual(["out_of_memory", 30]);
    await leader.finish(leader.redis(cached("large", sized(20_000))));
    expect(cacheSize(leader)).toBe(12);
  });

  test("does not count a value as room for its own replacement", async () => {
    const leader = fullWith([cached("a", sized(9_000)), cached("b")], policy, [1]);
    const error = await kvErrorOf(() => leader.redis(cached("a", sized(14_000))));
    expect(error.code).toBe("out_of_memory");
  });

  test("evicts for a large write in steps, and accepts only jobs meanwhile", async () => {
    const keys = many(6_000, (at) => cached(`k${at}`, "1"));
    const leader = fullWith(keys, policy, [1]);
    void leader.redis(put("large", undefined, sized(500_000)));
    expect(cacheSize(leader)).toBeGreaterThan(1_800);
    Object.assign(leader.memory, { overfull: true, fits: (_: number, share: number) => share > 0 });
    expect((await kvErrorOf(() => leader.redis(cached("new")))).code).toBe("out_of_memory");
    await leader.finish(leader.redis(put("job")));
    expect(cacheSize(leader)).toBeWithin(1_000, 1_400);
  });
});
