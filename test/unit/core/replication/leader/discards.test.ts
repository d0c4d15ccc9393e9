/** A node without peers that evicts without tombstones, on real files and in virtual time. */
import { expect, test } from "bun:test";
import type { WatchEvent } from "#core/contracts/requests/watch.ts";
import type { Interpreter } from "#core/engine/interpreter.ts";
import { toProcessBytes } from "#core/replication/resources/memory-units.ts";
import { SavedMoment } from "#server/redis-files/saved-moment.ts";
import { heldAfter } from "../../../../support/checks/held-after.ts";
import { kvErrorOf } from "../../../../support/checks/kv-error.ts";
import { keptStorages } from "../../../../support/in-process/kept-storages.ts";
import { FlushingGroup } from "../../engine/flushing-group.ts";

const newStorages = keptStorages();
/** About 1,500 keys fit, and those with a TTL are evicted in the order of their TTLs. */
const CACHE = { maxMemoryBytes: toProcessBytes(150_000), eviction: "expiring" } as const;

async function startFull() {
  const storages = newStorages();
  const options = { followers: 0, writeQuorum: 0, createStorage: storages.createWithFiles };
  const node = new FlushingGroup(options, { ...CACHE, defaultQuorum: true });
  const evicted: string[] = [];
  const eventSink: Interpreter["eventSink"] = {
    defaultFlags: "Ee",
    send: (events) => void evicted.push(...events.map(({ key }) => key)),
    opened() {},
    closed() {},
  };
  Object.assign(node.leader.interpreter ?? {}, { eventSink });
  await node.start();
  let written = 0;
  const write = (count = 10) => {
    const set = () => node.operationsOf(["SET", `page:${written++}`, "1", "EX", "9999"]);
    return node.outcome(node.send(Array.from({ length: count }, set).flat()));
  };
  while (evicted.length === 0) await write();
  /** Makes this key the next victim. */
  const doom = (key: string) => node.ask(`EXPIRE ${key} 99`);
  return { node, storages, evicted, write, doom };
}

test("an eviction leaves no tombstone, takes a sequence number, and is reported", async () => {
  const { node, evicted, write } = await startFull();
  const proposer = node.leader.proposer as NonNullable<typeof node.leader.proposer>;
  const invalidated: string[] = [];
  proposer.observer = {
    wrote: (writes, writer) => void (writer ?? invalidated.push(...writes.map(({ key }) => key))),
    read() {},
    flushing() {},
  };
  const [keys, { sequence }] = [node.keysAt(), proposer];
  evicted.length = 0;
  node.replica.takeChangedKeys();
  await write();
  const gone = new Set(keys).difference(new Set(node.keysAt()));
  expect(gone.size).toBeGreaterThan(0);
  expect([new Set(evicted), new Set(invalidated)]).toEqual([gone, gone]);
  expect(node.replica.takeChangedKeys()).toBe(10 + gone.size);
  expect(node.replica.tombstones).toBe(0);
  expect([proposer.sequence, proposer.commitWatermark]).toEqual([sequence + 2, sequence + 2]);
});

test("a key is present until the commit that removes it, and stays away after a kill", async () => {
  const { node, doom } = await startFull();
  await node.ask("SET victim 1");
  await doom("victim");
  const written = node.send(node.operationsOf(["SET", "large", "v".repeat(2_000)]));
  expect(node.leader.service.readLocal("victim")).toMatchObject({ value: "1" });
  await node.outcome(written);
  const [keys, sequence] = [node.keysAt(), node.leader.proposer?.sequence ?? 0];
  expect(keys).not.toContain("victim");
  node.leader.restart();
  await node.untilLed();
  expect(node.keysAt()).toEqual(keys);
  expect(node.replica.horizon).toBe(sequence);
  expect(node.leader.proposer?.sequence).toBeGreaterThanOrEqual(sequence);
});

test("a read of a key whose removal the disk has rejected waits for the disk", async () => {
  const { node, storages, write, doom } = await startFull();
  await node.ask("SET victim 1");
  await doom("victim");
  storages.fail("leader");
  expect(await kvErrorOf(write)).toMatchObject({ code: "storage_failed" });
  const read = () => node.outcome(node.leader.service.readLinearizable("victim"));
  expect(await kvErrorOf(read)).toMatchObject({ code: "quorum_timeout" });
  storages.mend("leader");
  await node.untilLed();
  expect((await read())?.value).toBeUndefined();
  node.leader.restart();
  await node.untilLed();
  expect(node.keysAt()).not.toContain("victim");
});

test("a condition fails on a key that was created and evicted since", async () => {
  const { node, write, doom } = await startFull();
  const unchangedSince = node.leader.proposer?.sequence;
  await node.ask("SET victim 1");
  await doom("victim");
  await write();
  expect(node.replica.getStored("victim")).toBeUndefined();
  const conditions = [{ key: "victim", exists: false, unchangedSince }];
  const execute = () => node.outcome(node.leader.service.execute({ conditions, operations: [] }));
  expect(await kvErrorOf(execute)).toMatchObject({ code: "condition_failed" });
});

test("a watcher is told of each eviction, and one that was away starts again", async () => {
  const { node, write } = await startFull();
  const watch = node.leader.service.watch({ prefix: "", after: undefined });
  const events: WatchEvent[] = [];
  while (events.at(-1)?.type !== "caught-up") events.push(...(await node.outcome(watch.next())));
  await write();
  const keys = node.keysAt();
  while (new Set(heldAfter(events).keys()).symmetricDifference(new Set(keys)).size > 0) {
    events.push(...(await node.outcome(watch.next())));
  }
  expect(events.map(({ type }) => type)).not.toContain("reset");
  watch.close();
  await write();
  const resumed = node.leader.service.watch({ prefix: "", after: events.at(-1)?.token });
  expect((await node.outcome(resumed.next())).map(({ type }) => type)).toContain("reset");
});

test("a save that begins in the turn of an eviction keeps the keys of its moment", async () => {
  const { node, evicted, write } = await startFull();
  await write();
  evicted.length = 0;
  const written = write();
  const { keys } = node.replica;
  using moment = new SavedMoment(node.replica, 0);
  await written;
  expect(evicted).not.toBeEmpty();
  expect([...moment.records()].filter((it) => it && "key" in it)).toHaveLength(keys);
});

test("the members of an evicted collection are deleted", async () => {
  const { node, write, doom } = await startFull();
  await node.ask(["SADD", "tag", "old", "long".repeat(500)]);
  await node.clock.advance(1_000);
  expect(node.replica.collections.members).toBe(2);
  await doom("tag");
  while (node.keysAt().includes("tag")) await write();
  expect(node.replica.getStored("tag")).toBeUndefined();
  await node.untilHolds(() => node.replica.collections.members === 0);
});

test("a member that is added later gets the same keys, and the later evictions", async () => {
  const { node, write } = await startFull();
  await write();
  const added = await node.add("added");
  expect(node.keysAt(added)).toEqual(node.keysAt());
  await write();
  await node.clock.advance(1_000);
  expect(node.keysAt(added)).toEqual(node.keysAt());
});
