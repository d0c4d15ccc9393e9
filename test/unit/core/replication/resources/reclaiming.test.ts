/** Writes to a group whose memory is full of deleted data, in virtual time. */
import { afterEach, describe, expect, mock, spyOn, test } from "bun:test";
import type { Operation } from "#core/contracts/requests/operations.ts";
import { transactionOf } from "#core/contracts/requests/transaction.ts";
import { Cleanup } from "#core/engine/collections/cleanup.ts";
import { REMEMBERED_MS_MIN } from "#core/engine/once/retention.ts";
import { PacedWrites } from "#core/engine/paced-writes.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import type { NodeSettings } from "#core/replication/options.ts";
import { overdraftDataBytes } from "#core/replication/resources/memory-allowances.ts";
import { toProcessBytes } from "#core/replication/resources/memory-units.ts";
import { FLUSH_OPTIONS } from "#server/redis/commands/keys/flush-call.ts";
import { callBy } from "#server/redis/commands/toolkit/plans.ts";
import { createInterpreter } from "#server/redis/interpreter/interpreter.ts";
import { SavedMoment } from "#server/redis-files/saved-moment.ts";
import { times } from "../../../../redis/wire.ts";
import { kvErrorOf } from "../../../../support/checks/kv-error.ts";
import { keptStorages } from "../../../../support/in-process/kept-storages.ts";
import {
  MemoryCluster,
  type MemoryClusterOptions,
} from "../../../../support/in-process/memory-cluster.ts";
import {
  MemoryPartitioned,
  type MemoryPartitionedOptions,
  type WorkerPlace,
} from "../../../../support/in-process/memory-partitioned.ts";
import { operationsOf, PENDING, redisServer, stateOf } from "../../engine/redis-leader.ts";

const server = redisServer();
const SESSION = { server, protocol: 2, database: 0, token: undefined } as const;

/** Sizes are in these units. Writes wait once about 90 of them are above the limit. */
const UNIT = "v".repeat(50_000);
const ROOM = 130;
const MAX_MEMORY = toProcessBytes(ROOM * UNIT.length);
const SESSIONS = times(10, (index) => storedKey(1, `session${index}`));
const MEMBERS = times(110, (index) => `m${index}`);

afterEach(() => mock.restore());

const newStorages = keptStorages();
const SINGLE = { followers: 0, writeQuorum: 0 };

async function startGroup(settings: Partial<NodeSettings> = {}, options: GroupOptions = {}) {
  const group = new MemoryCluster({ followers: 2, writeQuorum: 1, ...options });
  for (const member of group.members) {
    member.interpreter = { run: createInterpreter({ server }).run };
    Object.assign(member.settings, { maxMemoryBytes: MAX_MEMORY, ...settings });
  }
  await group.start();
  const leader = () => group.members.find((it) => it.running && it.node.group.leader);
  const start = async (operations: readonly Operation[]) =>
    leader()?.service.execute({ conditions: [], operations, unversioned: true });
  const send = (...words: string[]) => start(operationsOf(words, server));
  const ask = (...words: string[]) => group.outcome(send(...words));
  const pause = (ms: number) => group.clock.runUntil(() => false, ms);
  const memory = () => (leader() ?? group.leader).node.memory;
  async function fill(units: number, prefix = "page") {
    for (let at = 0; at < units; at++) await ask("SET", `${prefix}${at}`, UNIT, "EX", "9999");
  }
  async function fillHash() {
    for (const member of MEMBERS) await ask("HSET", "old", member, UNIT);
  }
  for (const key of SESSIONS) {
    await group.outcome(start([{ do: "put", key, value: UNIT, type: "string", ttlMs: 1e6 }]));
  }
  async function askAtOnce(...commands: string[][]) {
    await group.outcome(start(commands.flatMap((words) => operationsOf(words, server))));
  }
  async function flushWithSweep() {
    const args = ["FLUSHDB", FLUSH_OPTIONS.mayHide, "0", "0"];
    await group.outcome(start([callBy(SESSION, { keys: [], args, writes: true })]));
  }
  return { group, start, send, ask, askAtOnce, flushWithSweep, pause, memory, fill, fillHash };
}

type GroupOptions = Partial<MemoryClusterOptions>;
type Group = Awaited<ReturnType<typeof startGroup>>;

/** Stops the sweep and the cleanup, until the result is restored. */
function holdReclaiming() {
  return spyOn(PacedWrites.prototype, "wake").mockImplementation(() => {});
}

function holdCleanup() {
  const methods = ["tick", "committed"] as const;
  return methods.map((name) => spyOn(Cleanup.prototype, name).mockImplementation(() => {}));
}

async function deleteLongKeys({ ask }: Group, beforeDeletes = () => {}) {
  const keys = times(MEMBERS.length * 5, (index) => `${index}`.padEnd(UNIT.length / 5, "k"));
  for (const key of keys) await ask("SET", key, "1");
  beforeDeletes();
  await ask("DEL", ...keys);
}

/** Each nearly fills the memory, and then deletes all that it has stored. */
const DELETIONS: Record<string, (group: Group) => Promise<unknown>> = {
  "a deleted hash": ({ fillHash, ask }) => fillHash().then(() => ask("DEL", "old")),
  "a replaced hash": ({ fillHash, ask }) => fillHash().then(() => ask("SET", "old", "1")),
  async "a hash that another has been renamed over"({ fillHash, ask }) {
    await fillHash();
    await ask("HSET", "new", "m", UNIT);
    await ask("RENAME", "new", "old");
  },
  "flushed keys": ({ fill, flushWithSweep }) => fill(MEMBERS.length, "old").then(flushWithSweep),
  tombstones: deleteLongKeys,
};

describe.each(["none", "lru"] as const)("with EVICTION=%s", (eviction) => {
  test.each(Object.keys(DELETIONS))("the memory of %s is room for writes", async (name) => {
    const group = await startGroup({ eviction });
    await DELETIONS[name]?.(group);
    await group.fill(MEMBERS.length);
    expect(group.memory().status).toMatchObject({ evictedKeys: 0, refusedWrites: 0 });
    const overdraftBytes = overdraftDataBytes(MAX_MEMORY);
    const peakBytesMax = toProcessBytes(
      group.memory().limitDataBytes + overdraftBytes / 2 + UNIT.length,
    );
    expect(group.memory().peakBytes).toBeLessThan(peakBytesMax);
  });
});

test.each(Object.keys(DELETIONS))("over slow links, the memory of %s is room too", async (name) => {
  const group = await startGroup({ eviction: "lru" }, { minDelayMs: 100, maxDelayMs: 300 });
  await DELETIONS[name]?.(group);
  const writes = MEMBERS.map((key) => group.send("SET", key, UNIT));
  await group.group.outcome(Promise.all(writes));
  expect(group.memory().status).toMatchObject({ evictedKeys: 0, refusedWrites: 0 });
});

/** Enough keys that no string exceeds the limit for values. */
const SCRATCH = times(10, (index) => `scratch${index}`);
const ADDS = {
  hash: (key: string, member: string) => ["HSET", key, member, UNIT],
  list: (key: string) => ["RPUSH", key, UNIT],
  string: (key: string) => ["APPEND", key, UNIT],
};

describe.each(["hash", "list", "string"] as const)("a %s that one request", (type) => {
  test.each([
    ["creates", 0],
    ["grows", SCRATCH.length],
  ])("%s and deletes is room for writes", async (_, earlier) => {
    const { ask, askAtOnce, fill, memory } = await startGroup({ eviction: "lru" });
    const adds = MEMBERS.map((member, at) => ADDS[type](SCRATCH[at % SCRATCH.length]!, member));
    for (const add of adds.splice(0, earlier)) await ask(...add);
    holdReclaiming();
    await askAtOnce(...adds, ["DEL", ...SCRATCH]);
    await fill(30);
    expect(memory().status).toMatchObject({ full: true, evictedKeys: 0 });
  });
});

test("a limit that is lowered during a flush evicts nothing for the flushed members", async () => {
  const started = await startGroup({ eviction: "lru" });
  const { group, flushWithSweep, pause, fillHash, memory } = started;
  await fillHash();
  const held = [holdReclaiming(), ...holdCleanup()];
  await flushWithSweep();
  await pause(1_000);
  memory().setLimit(toProcessBytes(2 * SESSIONS.length * UNIT.length));
  group.leader.node.group.memorySettingsChanged();
  for (const hold of held) {
    hold.mockRestore();
    await pause(2_000);
  }
  expect(memory().status).toMatchObject({ full: false, evictedKeys: 0 });
});

test("a renamed collection, or one that is cleaned up, leaves no room", async () => {
  const { ask, fill, fillHash, pause } = await startGroup();
  await fillHash();
  await ask("DEL", "old");
  await pause(2_000);
  await fillHash();
  await ask("RENAME", "old", "new");
  expect(await kvErrorOf(() => fill(12))).toMatchObject({ code: "out_of_memory" });
});

test("a cache returns to its limit after the eviction of a large collection", async () => {
  const { fill, fillHash, ask, pause, memory } = await startGroup({ eviction: "expiring" });
  await fillHash();
  await ask("EXPIRE", "old", "100");
  await fill(MEMBERS.length);
  expect(memory().evictedKeys).toBe(1);
  await fill(ROOM, "later");
  await pause(2_000);
  expect(Math.abs(memory().roomDataBytes)).toBeLessThan(2 * UNIT.length);
});

test("tombstones count while a member lacks them", async () => {
  const group = await startGroup({ tombstoneMaxBytes: MAX_MEMORY });
  await deleteLongKeys(group, () => group.group.stopFollowers(1));
  expect(await kvErrorOf(() => group.fill(12))).toMatchObject({ code: "out_of_memory" });
});

test("a new leader finds the memory of collections deleted before its start", async () => {
  const { group, ask, pause, fill, fillHash, memory } = await startGroup();
  await fillHash();
  holdReclaiming();
  await ask("DEL", "old");
  // An empty node gets only the tombstone, and never sees the collection's key.
  group.follower(0).restart();
  await pause(2_000);
  group.leader.stop();
  await group.outcome(group.follower(0).service.promote({ force: false }));
  await pause(2_000);
  await fill(50);
  expect(memory().reclaimableDataBytes).toBeWithin(100 * UNIT.length, 120 * UNIT.length);
});

describe.each(["none", "lru"] as const)("in a cluster with EVICTION=%s", (eviction) => {
  async function startWithDeletedHash(options: MemoryPartitionedOptions) {
    const cluster = new MemoryPartitioned(options);
    for (const { settings } of cluster.workers) {
      Object.assign(settings, { maxMemoryBytes: MAX_MEMORY, eviction });
    }
    await cluster.start();
    const { service } = cluster.place("w1");
    const run = (operation: Operation) =>
      cluster.outcome(service.execute(transactionOf(operation)));
    for (const name of MEMBERS) {
      const members = [{ name, value: UNIT }];
      await run({ do: "load", key: "old", type: "hash", members, replaces: false, ttlMs: null });
    }
    holdReclaiming();
    await run({ do: "delete", key: "old" });
    async function put(keys: readonly string[]) {
      for (const key of keys) {
        await run({ do: "put", key, value: UNIT, type: "string" });
        await cluster.clock.runUntil(() => false, 20);
      }
    }
    const statuses = () => cluster.workers.map(({ worker }) => worker.node.memory.status);
    return { cluster, put, statuses };
  }

  test("a collection deleted in one partition is room for all", async () => {
    const { put, statuses } = await startWithDeletedHash({ workers: 3, partitions: 6 });
    await put(times(60, String));
    for (const status of statuses()) expect(status).toMatchObject({ full: true, evictedKeys: 0 });
  });

  test("it is also room for a primary that has no replica of that partition", async () => {
    const options = { workers: 3, partitions: 6, replicas: 2, writeQuorum: 2 };
    const { cluster, put, statuses } = await startWithDeletedHash(options);
    const other = cluster.workers.find(({ worker }) => worker.node.memory.dataBytes < UNIT.length);
    const tag = cluster.keyOf(other as WorkerPlace);
    await put(times(60, (at) => `{${tag}}${at}`));
    expect(statuses().filter(({ full }) => full)).toHaveLength(1);
    for (const status of statuses()) expect(status.evictedKeys).toBe(0);
  });
});

test("idempotency records outlast a minute in which deleted data fills the memory", async () => {
  const { group, ask, pause, fill, fillHash } = await startGroup();
  const once = { idempotencyKey: "payment", fingerprint: "1" };
  const request = { ...transactionOf({ do: "put", key: "paid", value: "1" }), once };
  const pay = () => group.outcome(group.leader.service.execute(request));
  await pay();
  await fillHash();
  await pause(REMEMBERED_MS_MIN);
  // Records are deleted by the expiry, which must go on.
  holdCleanup();
  await ask("DEL", "old");
  await fill(30);
  await pause(2_000);
  expect(group.leader.node.memory.full).toBeTrue();
  expect(await pay()).toMatchObject({ replayed: true });
});

describe("a write that has to wait for reclaiming", () => {
  const LARGE = UNIT.repeat(20);

  async function startWaiting(options: GroupOptions = {}) {
    const group = await startGroup({}, options);
    await group.fillHash();
    const held = holdReclaiming();
    await group.ask("DEL", "old");
    await group.fill(90);
    const waiting = group.send("SET", "page0", LARGE);
    waiting.catch(() => {});
    await group.pause(100);
    expect(await stateOf(waiting)).toBe(PENDING);
    return { ...group, held, waiting };
  }

  test("lets reads and deletes of its key pass, but no later write that adds data", async () => {
    const { group, ask, send, pause, held, waiting } = await startWaiting();
    expect((await ask("STRLEN", "page0"))?.results[0]?.value).toContain(`${UNIT.length}`);
    await ask("DEL", "page0");
    const later = send("SET", "small", "1");
    await pause(100);
    expect(await stateOf(later)).toBe(PENDING);
    held.mockRestore();
    await group.outcome(Promise.all([waiting, later]));
    expect((await ask("STRLEN", "page0"))?.results[0]?.value).toContain(`${LARGE.length}`);
  });

  test("is refused at its deadline, with an error that clients retry", async () => {
    const { group, waiting } = await startWaiting();
    const error = await kvErrorOf(() => group.outcome(waiting));
    expect(error).toMatchObject({ code: "overloaded", outcome: "refused" });
  });

  test("has no deadline on a single node", async () => {
    const { group, pause, held, waiting } = await startWaiting(SINGLE);
    await pause(10_000);
    expect(await stateOf(waiting)).toBe(PENDING);
    held.mockRestore();
    await group.outcome(waiting);
  });

  test("gets the error of the cause when reclaiming can't advance", async () => {
    const { group, ask, waiting } = await startWaiting();
    group.stopFollowers(0, 1);
    for (const write of [() => group.outcome(waiting, 100), () => ask("SET", "later", LARGE)]) {
      expect(await kvErrorOf(write)).toMatchObject({ code: "not_enough_replicas" });
    }
  });

  test("gets the disk's error when that fails, and has room once the disk works", async () => {
    const storages = newStorages();
    const options = { ...SINGLE, createStorage: storages.create };
    const { group, ask, pause, held, waiting } = await startWaiting(options);
    storages.fail("leader");
    held.mockRestore();
    const error = await kvErrorOf(() => group.outcome(waiting));
    expect(error).toMatchObject({ outcome: "refused", message: expect.stringContaining("disk") });
    storages.mend("leader");
    await pause(2_000);
    await ask("SET", "page0", LARGE);
  });

  test("gets the error of a full disk, although a single node has no deadline", async () => {
    const storages = newStorages();
    const options = { ...SINGLE, createStorage: storages.create };
    const { group, send, waiting } = await startWaiting(options);
    storages.fail("leader");
    send("DEL", "page1").catch(() => {});
    const error = await kvErrorOf(() => group.outcome(waiting));
    expect(error).toMatchObject({ code: "storage_failed", outcome: "refused" });
  });

  test("waits for a save that holds up reclaiming, and the save keeps its members", async () => {
    const { group, ask, send, pause, fill, fillHash } = await startGroup({}, SINGLE);
    await fillHash();
    using save = new SavedMoment(group.leader.node.group.replica, 0);
    save.holdReclaimingAbove(UNIT.length);
    await ask("DEL", "old");
    await fill(90);
    const waiting = send("MSET", "large", LARGE, "larger", LARGE);
    await pause(10_000);
    expect(await stateOf(waiting)).toBe(PENDING);
    const saved = [...save.records()].flatMap((it) => (it?.kind === "members" ? it.members : []));
    expect(saved).toHaveLength(MEMBERS.length);
    await group.outcome(waiting);
  });

  test("is refused when its leader stops", async () => {
    const { group, waiting } = await startWaiting();
    group.leader.stop();
    expect(await kvErrorOf(() => group.outcome(waiting))).toMatchObject({ outcome: "refused" });
  });
});
