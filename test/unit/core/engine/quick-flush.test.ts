/** The early reply of a group's flush, and the store that a single node drops at once. */
import { afterEach, describe, expect, mock, spyOn, test } from "bun:test";
import { type Storage, StorageError } from "#core/contracts/interfaces/storage.ts";
import { FlushSweep } from "#core/engine/flush/sweep.ts";
import { SURVIVORS_MAX } from "#core/entries/flush-survivors.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import type { NodeSettings } from "#core/replication/options.ts";
import { SavedMoment } from "#server/redis-files/saved-moment.ts";
import { keptStorages } from "../../../support/in-process/kept-storages.ts";
import { FlushingGroup } from "./flushing-group.ts";

const newStorages = keptStorages();
afterEach(() => mock.restore());

function holdSweep() {
  return spyOn(FlushSweep.prototype, "tick").mockImplementation(() => {});
}

describe("a group", () => {
  async function start() {
    const options = { followers: 2, writeQuorum: 1, createStorage: newStorages().create };
    // A catch-up takes many pages.
    const group = new FlushingGroup(options, { catchUpBytes: 1_000, catchUpFits: true });
    await group.start();
    await group.fill(300);
    await group.untilEqual();
    return group;
  }

  test("replies early, except to a user with a prefix", async () => {
    const group = await start();
    holdSweep();
    expect(await group.flush()).toBe("hidden");
    expect(await group.flush({ prefix: "old:" })).toBe("sweeping");
  });

  test("replies early, and keeps the flush entry for a member that it has never met", async () => {
    const group = await start();
    group.stopFollowers(1);
    group.leader.restart();
    await group.untilLed();
    expect(await group.flush()).toBe("hidden");
    await group.clock.advance(1_000);
    expect(await group.poll()).toBe("");
    expect(group.replica.flushes).toBeDefined();
  });

  test("counts only the new keys at each node, also after an election and a restart", async () => {
    const group = await start();
    holdSweep();
    await group.flush();
    for (const line of ["SET old:1 2 EX 99", "MSET a 1 b 1", "DEL b old:2"]) await group.ask(line);
    await group.untilEqual();
    const expectCounts = () => {
      for (const { service } of group.all.filter(({ running }) => running)) {
        expect(service.databaseStats(0)).toMatchObject({ keys: 2, expiring: 1 });
      }
    };
    expectCounts();
    group.leader.stop();
    await group.outcome(group.follower(0).service.promote({ force: false }));
    expectCounts();
    group.leader.start();
    group.follower(1).restart();
    expectCounts();
  });

  test("keeps its entry for an absent member, which never shows an old key again", async () => {
    const group = await start();
    const held = holdSweep();
    await group.flush();
    await group.untilEqual();
    const away = group.follower(1);
    away.stop();
    held.mockRestore();
    await group.clock.advance(5_000);
    expect(group.replica.keys).toBe(0);
    expect(group.replica.hasHiddenKeys).toBeFalse();
    expect(group.replica.flushes).toBeDefined();
    // These entries replace tombstones of the sweep, so they arrive only with the last pages.
    await group.fill(200);
    for (let at = 0; at < 200; at++) await group.ask(`DEL old:${at}`);
    away.start();
    let mostKeys = 0;
    await group.untilHolds(() => {
      mostKeys = Math.max(mostKeys, away.service.databaseStats(0).keys);
      return away.node.group.replica.flushes === undefined;
    });
    expect(mostKeys).toBe(0);
  });

  test("ends the flush of a prefix, and another's, while a member is away", async () => {
    const group = await start();
    group.stopFollowers(1);
    expect(await group.flush()).toBe("hidden");
    await group.ask("MSET app/a 1 kept 1");
    await group.flush({ prefix: "app/" });
    await group.clock.advance(2_000);
    expect(await group.poll()).toBe("");
    expect(group.replica.flushes?.prefixes).toEqual([""]);
    expect(group.leader.service.countsHiddenKeys(0)).toBeFalse();
    expect(group.keysAt()).toEqual(["kept"]);
    await group.remove(group.follower(1).settings.nodeId);
    await group.untilFlushEnds();
  });

  test("replies and takes writes while a follower is frozen", async () => {
    const group = await start();
    group.stall(1);
    expect(await group.flush()).toBe("hidden");
    await group.ask("SET old:1 2");
    await group.clock.advance(1_000);
    group.resume(1);
    await group.untilFlushEnds();
    expect(group.keysAt(group.follower(1))).toEqual(["old:1"]);
  });

  test("flushes while a follower catches up, which then has only the new keys", async () => {
    const group = await start();
    const follower = group.follower(1);
    follower.stop();
    await group.fill(1_000);
    follower.start();
    await group.untilHolds(() => follower.node.group.replica.keys > 400);
    group.stall(1);
    expect(follower.node.group.replica.keys).toBeLessThan(1_000);
    expect(await group.flush()).toBe("hidden");
    await group.ask("SET old:999 2");
    group.resume(1);
    await group.untilFlushEnds();
    await group.untilEqual();
    expect(group.keysAt(follower)).toEqual(["old:999"]);
  });

  test.each([0, 1, 2, 5, 10])(
    "keeps a flush whose leader is killed %d ms after the reply, and flushes again at once",
    async (delayMs) => {
      const options = { followers: 2, writeQuorum: 1, failoverMs: 1_000, maxDelayMs: 3 };
      const group = new FlushingGroup({ ...options, createStorage: newStorages().create });
      await group.start();
      await group.fill(1_000);
      await group.flush();
      await group.clock.advance(delayMs);
      group.leader.stop();
      await group.untilLed();
      expect(group.keysAt()).toEqual([]);
      await group.ask("SET between 1");
      await group.flush();
      await group.ask("SET old:1 2");
      group.leader.start();
      await group.untilFlushEnds();
      for (const member of group.all) expect(group.keysAt(member)).toEqual(["old:1"]);
    },
  );

  test("gives a member that is added during a sweep only the new keys", async () => {
    const group = await start();
    const held = holdSweep();
    await group.flush();
    await group.ask("SET new 1");
    const added = await group.add("added");
    expect(added.service.databaseStats(0).keys).toBe(1);
    expect(group.keysAt(added)).toEqual(["new"]);
    held.mockRestore();
    await group.untilFlushEnds();
    expect(added.node.group.replica.keys).toBe(1);
  });

  test("completes a flush after its leader's disk has failed during the sweep", async () => {
    const storages = newStorages();
    const options = { followers: 2, writeQuorum: 1, createStorage: storages.create };
    const group = new FlushingGroup(options);
    await group.start();
    await group.fill(300);
    await group.flush();
    storages.fail("leader");
    await group.clock.advance(3_000);
    storages.mend("leader");
    await group.untilLed();
    await group.ask("SET new 1");
    await group.untilFlushEnds();
    for (const member of group.all) expect(member.node.group.replica.keys).toBe(1);
  });
});

describe("a single node", () => {
  async function start(settings: Partial<NodeSettings> = {}) {
    const storages = newStorages();
    const disk = { commitsLeft: Number.POSITIVE_INFINITY };
    const createStorage = (nodeId: string): Storage => {
      const storage = storages.createWithFiles(nodeId);
      const commit = storage.commit.bind(storage);
      storage.commit = (changes) => {
        if (disk.commitsLeft-- <= 0) throw new StorageError("the disk is full; make room on it.");
        commit(changes);
      };
      return storage;
    };
    const node = new FlushingGroup({ followers: 0, writeQuorum: 0, createStorage }, settings);
    await node.start();
    await node.fill(300);
    await node.ask(["SADD", "tag", "old", "long".repeat(5_000)]);
    return { node, storages, disk };
  }

  /** Returns the commands that read it all again. */
  async function storeEachForm(node: FlushingGroup, database: number): Promise<string[]> {
    const members = Array.from({ length: 600 }, (_, at) => `${at}`);
    node.database = database;
    await node.ask("SET string 1 EX 9999");
    await node.ask("SETRANGE chunks 200000 end");
    await node.ask("HSET packed field 1");
    await node.ask(["RPUSH", "list", ...members]);
    await node.ask(["ZADD", "zset", ...members.flatMap((it) => [it, it])]);
    await node.ask("XADD stream 1-1 field 1");
    await node.ask("XGROUP CREATE stream group 0");
    return [
      ...["PEXPIRETIME string", "GETRANGE chunks 199999 -1", "HGETALL packed"],
      ...["LRANGE list 0 -1", "ZRANGE zset 0 -1", "XINFO GROUPS stream"],
    ];
  }

  async function repliesTo(node: FlushingGroup, lines: readonly string[]) {
    const replies = [];
    for (const line of lines) replies.push(await node.ask(line));
    return replies;
  }

  test("drops the flushed keys without tombstones, and keeps all others", async () => {
    const { node } = await start();
    const reads = await storeEachForm(node, 1);
    const replies = await repliesTo(node, reads);
    holdSweep();
    node.database = 0;
    node.replica.takeChangedKeys();
    const { members } = node.replica.collections;
    expect(await node.flush()).toBe("hidden");
    expect(node.replica.keys).toBe(6);
    expect(node.replica.collections.members).toBe(members - 2);
    expect(node.replica.tombstones).toBe(0);
    expect(node.replica.takeChangedKeys()).toBe(301);
    node.database = 1;
    expect(await repliesTo(node, reads)).toEqual(replies);
    node.leader.restart();
    await node.untilLed();
    expect(node.replica.keys).toBe(6);
    expect(await repliesTo(node, reads)).toEqual(replies);
    await node.ask("DEL list zset chunks stream");
    await node.untilHolds(() => node.replica.collections.members === 0);
  });

  test("cleans up a collection that is deleted after the drop", async () => {
    const { node } = await start();
    await node.flush();
    await node.clock.advance(1_000);
    await node.ask(["SADD", "tag", "new", "long".repeat(5_000)]);
    await node.ask("DEL tag");
    await node.untilHolds(() => node.replica.collections.members === 0);
  });

  test("remembers which of the other keys are in use", async () => {
    const { node } = await start({ eviction: "lru", maxMemoryBytes: 2 ** 30 });
    node.database = 1;
    await node.ask("MSET cold 1 hot 1");
    await node.ask("GET hot");
    node.database = 0;
    await node.flush();
    node.replica.usage?.resendAll();
    expect(node.replica.keys).toBe(2);
    expect(node.replica.usage?.take()).toMatchObject([{ key: storedKey(1, "hot") }]);
  });

  test("drops only after a save, which keeps its keys, and then keeps the later ones", async () => {
    const { node } = await start();
    holdSweep();
    {
      using moment = new SavedMoment(node.replica, 0);
      await node.flush();
      await storeEachForm(node, 0);
      expect(node.replica.keys).toBe(307);
      expect([...moment.records()].filter((it) => it && "key" in it)).toHaveLength(301);
    }
    await node.ask("SET old:1 2");
    expect(node.replica.keys).toBe(7);
    expect(await node.ask("LLEN list")).toBe(":600\r\n");
  });

  test("continues a listing in the new store", async () => {
    const { node } = await start();
    const listing = node.leader.service.entries()[Symbol.iterator]();
    listing.next();
    await node.flush();
    expect(node.replica.keys).toBe(0);
    await node.untilFlushEnds();
    await node.ask("SET young 1");
    const rest = Iterator.from(listing).toArray();
    expect(rest.flatMap((entry) => entry?.key ?? [])).toEqual(["young"]);
  });

  test("tells a watcher of each key, and resets one that was away", async () => {
    const { node } = await start();
    const watch = node.leader.service.watch({ prefix: "", after: undefined });
    const keys = new Set<string>();
    let token: string | undefined;
    async function readUntil(size: number): Promise<void> {
      while (keys.size !== size) {
        for (const event of await node.outcome(watch.next())) {
          token = event.token ?? token;
          for (const { key, value } of event.type === "changes" ? event.entries : []) {
            keys[value === undefined ? "delete" : "add"](key);
          }
        }
      }
    }
    await readUntil(301);
    await node.flush();
    await readUntil(0);
    await node.fill(100);
    await readUntil(100);
    watch.close();
    await node.flush();
    const resumed = node.leader.service.watch({ prefix: "", after: token });
    const events = await node.outcome(resumed.next());
    expect(events.map(({ type }) => type)).toContain("reset");
  });

  test("sweeps if too much would have to be copied, or the disk lacks room for it", async () => {
    const { node, storages } = await start();
    const held = holdSweep();
    storages.spareBytes.set("leader", 0);
    await node.flush();
    expect(node.replica.keys).toBe(301);
    storages.spareBytes.clear();
    node.database = 1;
    const members = Array.from({ length: SURVIVORS_MAX.entries }, (_, at) => `m${at}`);
    await node.ask(["SADD", "many", ...members]);
    node.database = 0;
    await node.flush();
    expect(node.replica.hasHiddenKeys).toBeTrue();
    held.mockRestore();
    await node.untilFlushEnds();
    expect(node.keysAt()).toEqual([]);
  });

  test.each([1, 2, 3])("loses nothing if its disk fails after %d commits", async (commits) => {
    for (const restarts of [false, true]) {
      const { node, disk } = await start();
      node.database = 1;
      await node.ask("SET kept 1");
      node.database = 0;
      await node.clock.advance(1_000);
      disk.commitsLeft = commits;
      await node.flush();
      await node.clock.advance(2_000);
      if (restarts) node.leader.stop();
      disk.commitsLeft = Number.POSITIVE_INFINITY;
      if (restarts) node.leader.start();
      await node.untilLed();
      expect(node.leader.service.databaseStats(0).keys).toBe(0);
      await node.ask("SET new 1");
      await node.untilFlushEnds();
      node.leader.restart();
      await node.untilLed();
      expect(node.keysAt()).toEqual(["new"]);
      expect(node.replica.keys).toBe(2);
    }
  });

  test("gives a member that is added after a drop the same entries", async () => {
    const { node } = await start({ defaultQuorum: true });
    await node.flush();
    await node.ask("SET new 1");
    const added = await node.add("added");
    await node.untilFlushEnds();
    expect(node.keysAt(added)).toEqual(["new"]);
    expect(added.node.group.replica.collections.members).toBe(0);
  });
});
