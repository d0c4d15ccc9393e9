/** What each reader sees while a flush entry hides keys, in a group in virtual time. */
import { afterEach, describe, expect, mock, spyOn, test } from "bun:test";
import { UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import type { Condition } from "#core/contracts/requests/transaction.ts";
import type { Watch, WatchEvent } from "#core/contracts/requests/watch.ts";
import { Expiry } from "#core/engine/expiry.ts";
import { FlushSweep } from "#core/engine/flush/sweep.ts";
import type { EventSink } from "#core/engine/key-events.ts";
import type { ReadEntry } from "#core/entries/formats/reading.ts";
import { formatVersion } from "#core/entries/formats/version.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import { ListedMoment } from "#core/entries/moments/listed-moment.ts";
import { planRepair } from "#core/entries/repair/repair.ts";
import { toProcessBytes } from "#core/replication/resources/memory-units.ts";
import {
  FLUSH_OPTIONS,
  isSweeping,
  mayReplyEarly,
} from "#server/redis/commands/keys/flush-call.ts";
import { callBy } from "#server/redis/commands/toolkit/plans.ts";
import { createInterpreter } from "#server/redis/interpreter/interpreter.ts";
import { SavedMoment } from "#server/redis-files/saved-moment.ts";
import { kvErrorOf } from "../../../support/checks/kv-error.ts";
import { MemoryCluster } from "../../../support/in-process/memory-cluster.ts";
import { operationsOf, redisServer } from "./redis-leader.ts";

const server = redisServer();
const SESSION = { server, protocol: 2, database: 0, token: undefined } as const;
const OTHER_DATABASE = storedKey(1, "a");

afterEach(() => mock.restore());

/** A group with old keys of several forms. No sweep runs until the test calls `sweep`. */
async function startGroup(maxMemoryBytes?: number) {
  const held = spyOn(FlushSweep.prototype, "tick").mockImplementation(() => {});
  const group = new MemoryCluster({ followers: 2, writeQuorum: 1 });
  const events: string[] = [];
  const send: EventSink["send"] = (list) =>
    events.push(...list.map((it) => `${it.type} ${it.key}`));
  const eventSink = { defaultFlags: "KAn", send, opened() {}, closed() {} };
  for (const member of group.members) {
    member.interpreter = { run: createInterpreter({ server }).run, eventSink };
    Object.assign(member.settings, { maxMemoryBytes });
  }
  await group.start();
  const { service } = group.leader;
  const execute = (operations: readonly Operation[], conditions: Condition[] = []) =>
    group.outcome(service.execute({ conditions, operations, unversioned: true }));
  const ask = async (line: string | string[]) =>
    (await execute(operationsOf(line, server))).results[0]?.value;
  /** Resolves to whether the flush has written a flush entry. */
  async function flush({ name = "FLUSHDB", prefix = "", keysMax = 0 } = {}) {
    const token = { name: "app", role: "write", prefix } as const;
    const args = [name, FLUSH_OPTIONS.mayHide, `${keysMax}`, `${keysMax}`];
    const call = callBy({ ...SESSION, token }, { keys: [], args, writes: true });
    const { results } = await execute([call]);
    return isSweeping(results) || mayReplyEarly(results);
  }
  const running = () => group.members.filter((member) => member.running);
  async function sweep() {
    held.mockRestore();
    await group.untilHolds(() => running().every(({ node }) => !node.group.replica.flushes));
  }
  const keysAt = ({ service } = group.leader) =>
    [...service.entries()].flatMap((entry) => entry?.key ?? []);
  await ask("MSET a 1 b 1");
  await ask(["SADD", "tag", "old", "long".repeat(1_000)]);
  await execute([{ do: "put", key: OTHER_DATABASE, value: "1" }]);
  return { group, service, events, execute, ask, flush, sweep, keysAt };
}

/** The keys that a backup of these entries restores, in database 0. */
function restored(entries: Iterable<ReadEntry | undefined>): string[] {
  const last = new Map([...entries].map((entry) => [entry?.key ?? "", entry?.value]));
  return [...last].flatMap(([key, value]) => (value !== undefined && /^\w/.test(key) ? key : []));
}

function entriesIn(events: readonly WatchEvent[]): ReadEntry[] {
  return events.flatMap((event) => (event.type === "changes" ? event.entries : []));
}

async function untilCaughtUp(watch: Watch): Promise<ReadEntry[]> {
  const events = await watch.next();
  const rest = events.at(-1)?.type === "caught-up" ? [] : await untilCaughtUp(watch);
  return [...entriesIn(events), ...rest];
}

test("a flush that fits one request is one batch, without events", async () => {
  const { group, flush, events } = await startGroup();
  events.length = 0;
  expect(await flush({ name: "FLUSHALL", keysMax: 4 })).toBeFalse();
  const { replica } = group.leader.node.group;
  const batches = new Set(["a", "b", "tag", OTHER_DATABASE].map((key) => replica.sequenceOf(key)));
  expect({ keys: replica.keys, batches: batches.size, events }).toEqual({
    keys: 0,
    batches: 1,
    events: [],
  });
});

test("a flush hides the old keys from every read, and the sweep keeps the new ones", async () => {
  const { group, service, ask, flush, sweep, keysAt } = await startGroup();
  expect(await flush()).toBeTrue();
  await ask("SADD tag new");
  await group.untilEqual();
  for (const member of group.members) {
    const { items } = await member.service.list({ prefix: "", after: null, limit: 9 });
    expect(items.map(({ key }) => key)).toEqual(["tag"]);
    expect(keysAt(member)).toEqual(["tag"]);
    expect(member.service.peekLocal("a") ?? member.service.readLocal("a")).toBeUndefined();
    expect(member.service.readLocal(OTHER_DATABASE)?.value).toBe("1");
  }
  expect(await group.outcome(service.readLinearizable("a"))).toBeUndefined();
  const script = "return {redis.call('DBSIZE'), redis.call('RANDOMKEY'), #redis.call('KEYS', '*')}";
  expect(await ask(["EVAL", script, "0"])).toBe("*3\r\n:1\r\n$3\r\ntag\r\n:1\r\n");
  await sweep();
  expect(await ask("SMEMBERS tag")).toBe("*1\r\n$3\r\nnew\r\n");
  const { replica } = group.leader.node.group;
  await group.untilHolds(() => replica.collections.members === 0);
  expect(replica.keys).toBe(2);
});

test("a second flush keeps the first one's point in time outside its own prefix", async () => {
  const { ask, flush, sweep, keysAt } = await startGroup();
  await flush();
  await ask("MSET app/early 1 kept 1");
  await flush({ prefix: "app/" });
  await ask("SET app/late 1");
  expect(keysAt()).toEqual(["app/late", "kept"]);
  await sweep();
  expect(keysAt()).toEqual(["app/late", "kept"]);
});

test("the leader counts only the new keys, until a flush covers a part of them", async () => {
  const { service, ask, flush, sweep } = await startGroup();
  await flush();
  for (const line of ["SET a 2 EX 99", "MSET c 1 d 1", "SET c 2", "DEL b d"]) await ask(line);
  expect(service.databaseStats(0)).toMatchObject({ keys: 2, expiring: 1 });
  expect(service.countsHiddenKeys(0)).toBeFalse();
  await flush({ prefix: "c" });
  expect(service.countsHiddenKeys(0)).toBeTrue();
  await sweep();
  expect(service.databaseStats(0)).toMatchObject({ keys: 1, expiring: 1 });
});

test("requests that wait behind a flush entry stay out of its batch", async () => {
  const { ask, flush, keysAt } = await startGroup();
  const keyless = (key: string) => ask(["EVAL", `redis.call('SET', '${key}', 1)`, "0"]);
  // The first flush entry makes the others wait in one queue.
  await Promise.all([flush(), keyless("before"), flush(), keyless("after")]);
  expect(keysAt()).toEqual(["after"]);
});

test.each([
  ["packed", "1"],
  ["large", "long".repeat(2_000)],
])("the expiry of a flushed %s hash's field keeps a write behind the flush", async (_, value) => {
  const { group, service, ask } = await startGroup();
  await ask(["HSET", "hash", "old", value]);
  await ask("HPEXPIRE hash 200 FIELDS 1 old");
  const send = (operations: readonly Operation[]) =>
    service.execute({ conditions: [], operations, unversioned: true });
  const args = ["FLUSHDB", FLUSH_OPTIONS.mayHide, "0", "0"];
  // While the flush entry is uncommitted, the field's removal queues behind HSET, and joins its
  // batch.
  group.stall(0, 1);
  const answers = Promise.all([
    send([callBy(SESSION, { keys: [], args, writes: true })]),
    send(operationsOf("HSET hash new 1", server)),
  ]);
  await group.clock.advance(500);
  group.resume(0, 1);
  await group.outcome(answers);
  expect(await ask("HKEYS hash")).toBe("*1\r\n$3\r\nnew\r\n");
});

test("a save and a local backup during a sweep have none of the old keys", async () => {
  const { group, ask, flush } = await startGroup();
  await group.untilEqual();
  const begun = group.follower(0).service.rescue()?.entries as Generator<ReadEntry | undefined>;
  const firstEntries = Array.from({ length: 4 }, () => begun.next().value);
  await flush();
  await ask("SET b 2");
  using moment = new SavedMoment(group.leader.node.group.replica, 0);
  await ask("SET a 3");
  const saved = [...moment.records()].filter((record) => record !== undefined);
  expect(saved).toMatchObject([
    { db: 0, key: "b" },
    { db: 1, key: "a" },
  ]);
  await group.untilEqual();
  expect(restored([...firstEntries, ...begun]).sort()).toEqual(["a", "b"]);
});

test("a later backup has nothing of the old keys, and does not wait for the sweep", async () => {
  const { group, service, ask, flush } = await startGroup();
  await flush();
  await ask("SET b 2");
  await group.untilEqual();
  const { watch } = await group.outcome(service.streamBackup());
  const local = [...(group.follower(0).service.rescue()?.entries ?? [])];
  for (const entries of [await group.outcome(untilCaughtUp(watch)), local]) {
    expect(entries.flatMap((entry) => entry?.key ?? []).sort()).toEqual([OTHER_DATABASE, "b"]);
  }
});

test("an earlier backup ends with a delete of each old key, without the sweep", async () => {
  const { group, service, ask, flush } = await startGroup();
  await ask(["SET", "page", "x".repeat(30_000)]);
  await ask("SET unread 1");
  const { watch } = await group.outcome(service.streamBackup());
  const first = entriesIn(await group.outcome(watch.next()));
  expect(restored(first)).toContain("a");
  await flush();
  await ask("SET b 2");
  expect(restored([...first, ...(await group.outcome(untilCaughtUp(watch)))])).toEqual(["b"]);
});

test("unread downloads and watches delay no reclaiming, and keep only what they need", async () => {
  const { group, service, flush, sweep } = await startGroup();
  const { replica } = group.leader.node.group;
  await group.outcome(service.streamBackup());
  service.watch({ prefix: "", after: undefined });
  using earlier = new SavedMoment(replica, 0);
  await flush();
  using later = new SavedMoment(replica, 0);
  await sweep();
  await group.untilHolds(() => replica.collections.members === 0);
  expect(earlier.keptBytes).toBeGreaterThan(4_000);
  expect(later.keptBytes).toBeLessThan(1_000);
  expect([...earlier.records()].filter((record) => record !== undefined)).toHaveLength(4);
});

test("on any member, watches, usage and the status have none of the old keys", async () => {
  const { group, ask, flush } = await startGroup();
  await group.untilEqual();
  const ofKey = { prefix: "a", exact: true, after: undefined };
  const earlier = group.members.map(({ service }) => service.watch(ofKey));
  for (const watch of earlier) await group.outcome(untilCaughtUp(watch));
  await flush();
  await ask("SET b 2");
  await group.clock.advance(1_000);
  for (const watch of earlier) {
    const entries = await group.outcome(untilCaughtUp(watch));
    expect(entries.find(({ key }) => key === "a")).toMatchObject({ value: undefined });
  }
  for (const { service } of group.members) {
    expect(await group.outcome(untilCaughtUp(service.watch(ofKey)))).toEqual([]);
    const all = service.watch({ prefix: "", after: undefined });
    expect(await group.outcome(untilCaughtUp(all))).toMatchObject([{ key: "b" }]);
    const usage = service.usage({ prefix: "", delimiters: [], limit: 9, signal: UNSTOPPABLE });
    expect((await group.outcome(usage)).keys).toBe(1);
    expect(service.status().keys).toBe(2);
  }
});

test("a follower's view during catch-up has the flushes of its own moment", async () => {
  const { group, flush } = await startGroup();
  await group.untilEqual();
  const { replica } = group.follower(0).node.group;
  const before = new ListedMoment(replica);
  await flush();
  await group.untilEqual();
  const after = new ListedMoment(replica);
  const listed = (view: ListedMoment) => restored(view.walk({ prefix: "", after: null }));
  expect(before.get("a")?.value).toBe("1");
  expect(listed(before)).toEqual(["a", "b", "tag"]);
  expect(after.get("a")).toBeUndefined();
  expect(listed(after)).toEqual([]);
});

test("the repair after a forced election gives no hidden collection a new version", async () => {
  const { group, flush } = await startGroup();
  const { replica } = group.leader.node.group;
  replica.forget(replica.collections.keyAt(0));
  expect(planRepair(replica, 0).keys).toEqual(["tag"]);
  await flush();
  expect(planRepair(replica, 0).keys).toEqual([]);
});

test("a hidden key has changed for WATCH, and causes no keyspace event", async () => {
  const { group, service, events, execute, ask, flush, sweep } = await startGroup();
  await ask("SET brief 1 PX 500");
  await ask("HSETEX fields PX 500 FIELDS 1 brief 1");
  const watched = { key: "a", version: formatVersion(service.readLocal("a") as ReadEntry) };
  events.length = 0;
  await flush();
  const error = await kvErrorOf(() => execute(operationsOf("SET c 1", server), [watched]));
  expect(error.code).toBe("condition_failed");
  await ask("DEL a");
  await ask("SET b 2");
  await group.clock.advance(2_000);
  expect(group.leader.node.group.replica.hasExpiringFields).toBeFalse();
  await sweep();
  expect(events).toEqual(["n new b", "$ set b"]);
});

test("`unchangedSince` fails for a flushed or expired key that is still stored", async () => {
  const { group, ask, execute, flush } = await startGroup();
  const { replica } = group.leader.node.group;
  const holds = (key: string, unchangedSince: number) =>
    execute([{ do: "get", key }], [{ key, unchangedSince }]).then(Boolean, () => false);
  spyOn(Expiry.prototype, "tick").mockImplementation(() => {});
  await ask("SET lease 1 PX 1000");
  const since = replica.newest;
  expect([await holds("lease", since), await holds("a", since)]).toEqual([true, true]);
  await group.clock.advance(1_001);
  const afterExpiry = await holds("lease", since);
  expect(replica.expiringKeys).toBe(1);
  expect(await flush()).toBeTrue();
  expect([afterExpiry, await holds("a", since)]).toEqual([false, false]);
  expect(await holds("never", since)).toBeTrue();
});

describe("WATCH of an absent key", () => {
  async function afterFlush() {
    const started = await startGroup();
    const { ask, execute, flush } = started;
    // Their tombstones overflow the history of deletes.
    for (let part = 0; part < 12; part++) {
      await ask(["MSET", ...times(1_000).flatMap((at) => [`old:${part}:${at}`, "1"])]);
    }
    await flush();
    /** Resolves to a function that tells whether EXEC would succeed. */
    async function watch(key: string) {
      const { span } = await execute([{ do: "watch", key }]);
      const condition = { key, exists: false, unchangedSince: span?.from };
      return () => execute([{ do: "get", key }], [condition]).then(Boolean, () => false);
    }
    return { ...started, watch };
  }
  const times = (length: number) => Array.from({ length }, (_, at) => at);

  test("ignores the deletes of a flush or an expiry that came before it", async () => {
    const { group, ask, sweep, watch } = await afterFlush();
    await ask("SET expired 1 PX 1");
    await group.clock.advance(2);
    expect(group.leader.node.group.replica.expiringKeys).toBe(1);
    const watches = [await watch("expired"), await watch("a"), await watch("never")];
    await sweep();
    await group.clock.advance(5_000);
    for (const succeeds of watches) expect(await succeeds()).toBeTrue();
  });

  test("notices a write that is gone again, even if another WATCH has followed", async () => {
    const { group, ask, flush, sweep, watch } = await afterFlush();
    const early = [await watch("a"), await watch("b"), await watch("tag")];
    for (const line of ["SET a 2", "DEL a", "SET b 2 PX 1", "SET tag 2"]) await ask(line);
    await flush();
    const late = [await watch("a"), await watch("b"), await watch("tag")];
    await sweep();
    await group.clock.advance(5_000);
    for (const succeeds of early) expect(await succeeds()).toBeFalse();
    for (const succeeds of late) expect(await succeeds()).toBeTrue();
  });

  test("is forgotten after many others, and then errs toward an abort", async () => {
    const { execute, sweep, watch } = await afterFlush();
    const oldest = await watch("a");
    await execute(times(1_100).map((at) => ({ do: "watch", key: `${at}`.padEnd(1_000) })));
    const newest = await watch("b");
    await sweep();
    expect([await oldest(), await newest()]).toEqual([false, true]);
  });
});

test("an expired key counts once, whichever write removes it", async () => {
  const { group, service, events, ask } = await startGroup();
  const writes = ["SET 0 new", "DEL 1", "INCR 2", "SADD 3 new", "RENAME a 4", "MSET 5 1 5 2"];
  for (const at of writes.keys()) await ask(`SET ${at} old PX 20`);
  const held = spyOn(Expiry.prototype, "tick").mockImplementation(() => {});
  await group.clock.advance(21);
  for (const line of [...writes, "SET b live"]) await ask(line);
  expect(service.status().memory?.expiredKeys).toBe(writes.length);
  held.mockRestore();
  await group.clock.advance(2_000);
  expect(service.status().memory?.expiredKeys).toBe(writes.length);
  expect(events.filter((event) => event.startsWith("x expired"))).toHaveLength(writes.length);
});

test("the next leader hides the same keys, and completes the sweep", async () => {
  const { group, ask, flush, sweep, keysAt } = await startGroup();
  await Promise.all([ask("SET early 1"), flush(), ask("SET late 1")]);
  group.leader.stop();
  const next = group.follower(0);
  await group.outcome(next.service.promote({ force: false }));
  expect(next.service.databaseStats(0).keys).toBe(1);
  expect(keysAt(next)).toEqual(["late"]);
  group.leader.start();
  await sweep();
  expect(keysAt(group.follower(1))).toEqual(["late"]);
});

test("a group that is far above its limit accepts a flush entry", async () => {
  const { group, ask, flush, sweep } = await startGroup(toProcessBytes(100_000));
  await ask(["SET", "large", "x".repeat(1_000_000)]);
  await group.clock.advance(1_000);
  expect((await kvErrorOf(() => ask("SET c 1"))).code).toBe("out_of_memory");
  expect(await flush({ name: "FLUSHALL" })).toBeTrue();
  await sweep();
  expect(group.leader.node.group.replica.keys).toBe(0);
});
