/** Databases as ranges of one replica. */
import { expect, test } from "bun:test";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { partitionIn } from "#core/contracts/protocol/placement.ts";
import { checkKey, checkStoredKey } from "#core/contracts/requests/keys.ts";
import { ALL_DATABASES, clientKey, storedKey } from "#core/entries/keys/databases.ts";
import { INTERNAL_PREFIX, storedPrefix } from "#core/entries/keys/internal-keys.ts";
import { Replica } from "#core/entries/replica.ts";
import { lineOf } from "#core/replication/rollback/missing-writes.ts";

/** The reserved range lies between the first two. */
const NAMES = ["\u0000a", "\u0000z", "a"];
const RECORD = `${INTERNAL_PREFIX}once/x`;

function replicaWith(keys: readonly string[]): Replica {
  const replica = new Replica();
  for (const [at, key] of keys.entries()) {
    replica.apply({ key, value: "1", epoch: 1, sequence: at + 1 });
  }
  return replica;
}

const listed = (replica: Replica, prefix: string) =>
  [...replica.walk({ prefix, after: null })].map(({ key }) => key);

test("a prefix covers only its own database, even if it spells the stored name of another", () => {
  const keysOf = (database: number) => NAMES.map((name) => storedKey(database, name));
  const replica = replicaWith([RECORD, ...ALL_DATABASES.flatMap(keysOf)]);
  for (const database of ALL_DATABASES) {
    expect(listed(replica, storedPrefix(database, ""))).toEqual(keysOf(database));
    expect(listed(replica, storedPrefix(database, storedKey(1, "")))).toEqual([]);
  }
  expect(listed(replica, "\u0000kv")).toEqual([]);
  expect([replica.keys, runAtOnce(replica.digesting()).keys, replica.internalKeys]).toEqual([
    48, 48, 1,
  ]);
});

test("a run of database 0 jumps over the other databases", () => {
  const others = Array.from({ length: 100 }, (_, at) => storedKey(2, `k${at}`));
  const run = replicaWith([...NAMES, RECORD, ...others]).run({ prefix: "", after: null }, 4, 0);
  expect([0, 1, 2, 3].map((at) => run.keyAt(at))).toEqual([...NAMES, undefined]);
});

test("each database has its own counts, and its keys expire like any other", () => {
  const key = storedKey(7, "a");
  const replica = replicaWith(["a", key, storedKey(7, "b")]);
  replica.apply({ key, value: "2", expiresAtMs: 500, epoch: 1, sequence: 4 });
  const stats = (database: number) => replica.databaseStats(database, () => 100);
  expect(stats(0)).toEqual({ keys: 1, expiring: 0, totalTtlMs: 0 });
  expect(stats(7)).toEqual({ keys: 2, expiring: 1, totalTtlMs: 400 });
  expect(replica.expiredKeys(500, 9)).toEqual([key]);
  replica.apply({ key, value: undefined, epoch: 1, sequence: 5 });
  expect(stats(7)).toEqual({ keys: 1, expiring: 0, totalTtlMs: 0 });
  replica.dropTombstones(5);
  expect(replica.removals.keys.between(0, 5).map((entry) => entry.key)).toEqual([key]);
});

test("a client can't use a stored name, and the limits apply to the name that it uses", () => {
  const longest = storedKey(15, "k".repeat(16_384));
  expect(clientKey(checkStoredKey(longest))).toHaveLength(16_384);
  expect(() => checkKey(storedKey(1, "a"))).toThrow("reserves");
  for (const invalid of [longest + longest, storedKey(1, ""), storedKey(1, RECORD), RECORD]) {
    expect(() => checkStoredKey(invalid)).toThrow();
  }
});

test("a key has the same partition in every database", () => {
  const cluster = { partitions: 4_096, hashTags: true } as const;
  for (const key of ["plain", "{tag}a"]) {
    expect(partitionIn(cluster, storedKey(9, key))).toBe(partitionIn(cluster, key));
  }
});

test("a write that is saved after a rollback names its database", () => {
  const entry = { key: storedKey(3, "a"), value: "1", epoch: 1, sequence: 1 };
  expect([...lineOf(entry, new Replica(), { clockMs: 0, originMs: 0 })].join("")).toBe(
    '{"key":"a","db":3,"value":1}\n',
  );
});
