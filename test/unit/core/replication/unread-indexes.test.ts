/** The first reader after many unread writes is right, and never builds an index in one turn. */
import { afterEach, expect, mock, spyOn, test } from "bun:test";
import { UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import type { Watch } from "#core/contracts/requests/watch.ts";
import { VersionOrder } from "#core/entries/indexes/version-order.ts";
import { EntryStore } from "#core/entries/store/entry-store.ts";
import { UNREAD_MAX } from "#core/entries/store/index-demand.ts";
import { statusData } from "#server/http/compat/set-get.ts";
import { FULL_SUITE } from "../../../support/runner/tier.ts";
import { FlushingGroup } from "../engine/flushing-group.ts";

const KEYS = 100 * Math.ceil(UNREAD_MAX / 100 + 20);
const NAMES = Array.from({ length: KEYS }, (_, at) => `old:${at}`).sort();
const FIRST = { prefix: "", after: null, limit: KEYS };
const COUNT_KEYS = "redis.call('INCR', KEYS[1]) return #redis.call('KEYS', 'old:*')";

/** The indexes that a read has had to build without a pause. */
const blocking: string[] = [];

afterEach(() => {
  mock.restore();
  expect(blocking.splice(0)).toEqual([]);
});

function recordBlockingReads(): void {
  const { orderKeys } = EntryStore.prototype;
  spyOn(EntryStore.prototype, "orderKeys").mockImplementation(function (this: EntryStore) {
    if (this.unordered.size > 0) blocking.push("keyOrder");
    orderKeys.call(this);
  });
  for (const name of ["above", "countAbove"] as const) {
    const read: (sequence: number) => unknown = VersionOrder.prototype[name];
    spyOn(VersionOrder.prototype, name).mockImplementation(function (
      this: VersionOrder,
      ...args: [number]
    ) {
      if (this.floor > args[0]) blocking.push("versions");
      return read.apply(this, args) as never;
    });
  }
}

async function unread(followers = 0): Promise<FlushingGroup> {
  const group = new FlushingGroup({ followers, writeQuorum: followers });
  await group.start();
  await group.fill(KEYS);
  await group.untilEqual();
  for (const { node } of group.all) {
    const { indexes } = node.group.replica;
    expect([indexes.hasKeyOrder, indexes.hasVersionsAbove(0)]).toEqual([false, followers > 0]);
  }
  recordBlockingReads();
  return group;
}

async function keysUntilCaughtUp(watch: Watch): Promise<string[]> {
  const keys: string[] = [];
  for (;;) {
    for (const event of await watch.next()) {
      if (event.type === "caught-up") return keys.sort();
      if (event.type === "changes") keys.push(...event.entries.map(({ key }) => key));
    }
  }
}

test("a script that lists runs once, after a later write of its key", async () => {
  const node = await unread();
  const script = node.send(node.operationsOf(["EVAL", COUNT_KEYS, "1", "runs"]));
  const write = node.send(node.operationsOf(["SET", "runs", "10"]));
  expect(await node.outcome(script)).toBe(`:${KEYS}\r\n`);
  await write;
  expect(node.replica.get("runs")?.value).toBe("11");
});

test("a single node flushes a database without ordering any keys", async () => {
  const node = await unread();
  node.database = 1;
  await node.ask("SET lasting 1");
  await node.ask("SET expiring 1 EX 1000");
  node.database = 0;
  const { indexes } = node.replica;
  const built = spyOn(indexes, "whenBuilt");
  expect(await node.flush()).toBe("hidden");
  await node.untilFlushEnds();
  expect(node.replica.keys).toBe(2);
  expect(built).not.toHaveBeenCalled();
});

test("a node's status has keys at once, and does not keep their order in use", async () => {
  const node = new FlushingGroup({ followers: 0, writeQuorum: 0 });
  await node.start();
  const { members } = statusData(node.leading.service);
  const shown = () => Object.keys(JSON.parse(`{${members({ withData: true })}}`).data);
  for (let from = 0; from < KEYS; from += 1_000) {
    await node.ask(["MSET", ...NAMES.slice(from, from + 1_000).flatMap((key) => [key, "1"])]);
    if (from < UNREAD_MAX / 2) expect(shown()).toEqual(NAMES.slice(0, 1_000));
  }
  expect(shown()).toHaveLength(1_000);
  await node.clock.advance(1_000);
  expect(node.replica.indexes.hasKeyOrder).toBe(false);
});

const READERS: Record<string, (node: FlushingGroup) => Promise<void>> = {
  async "a listing"(node) {
    const { items } = await node.outcome(Promise.resolve(node.leading.service.list(FIRST)));
    expect(items.map(({ key }) => key)).toEqual(NAMES);
  },
  async "a dump"(node) {
    expect(node.keysAt()).toEqual(NAMES);
  },
  async "a count of sizes"(node) {
    const options = { prefix: "", delimiters: [], limit: 1, signal: UNSTOPPABLE };
    expect((await node.outcome(node.leading.service.usage(options))).keys).toBe(KEYS);
  },
  async "a prefix delete"(node) {
    const deleting = node.leading.service.deletePrefix({ prefix: "old:180", signal: UNSTOPPABLE });
    expect(await node.outcome(deleting)).toBe(111);
  },
  async "the sweep after a flush of a prefix"(node) {
    await node.ask("SET kept 1");
    await node.flush({ prefix: "old:" });
    await node.untilFlushEnds();
    expect(node.replica.keys).toBe(1);
  },
  async "a script that lists in a protected call"(node) {
    const script = "local _, keys = pcall(redis.call, 'KEYS', '*') return #keys";
    expect(await node.ask(["EVAL", script, "0"])).toBe(`:${KEYS}\r\n`);
  },
  async "a backup"(node) {
    const { watch } = await node.outcome(node.leading.service.streamBackup());
    expect(await node.outcome(keysUntilCaughtUp(watch))).toEqual(NAMES);
  },
  async "a watch"(node) {
    const watch = node.leading.service.watch({ prefix: "", after: undefined });
    expect(await node.outcome(keysUntilCaughtUp(watch))).toEqual(NAMES);
  },
  async "a new member"(node) {
    const added = await node.add("added");
    await node.untilEqual();
    expect(node.keysAt(added)).toEqual(NAMES);
  },
};

test.if(FULL_SUITE).each(Object.keys(READERS))(
  "%s waits for the index that it needs",
  async (name) => {
    await READERS[name]?.(await unread());
  },
);

test.if(FULL_SUITE)("a follower orders its keys for a listing", async () => {
  const group = await unread(1);
  const { items } = await group.outcome(Promise.resolve(group.follower(0).service.list(FIRST)));
  expect(items.map(({ key }) => key)).toEqual(NAMES);
});
