/** The rules of src/core/replication/follower/BULK.md, on whole nodes. */
import { describe, expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import type { ImageMessage } from "#core/contracts/protocol/messages.ts";
import type { NodeSettings } from "#core/replication/options.ts";
import { followWatch } from "../../../support/checks/follow-watch.ts";
import { heldAfter } from "../../../support/checks/held-after.ts";
import { AppointedWorkers, copies } from "../../../support/in-process/assigned-workers.ts";
import { keptStorages } from "../../../support/in-process/kept-storages.ts";
import { deleteAt, putAt } from "../../../support/in-process/writes.ts";
import { BUILD, BulkGroup, KEYS, SMALL, VALUE } from "./bulk-group.ts";
import { rewriteMessages } from "./tampering-network.ts";

const newStorages = keptStorages();
const CATCH_UP = { snapshots: 0, images: 0 };
const BY_PAGES = { snapshots: 1, images: 0 };
const BY_IMAGE = { snapshots: 1, images: 1 };
const LIMITED = { maxMemoryBytes: 256 * 2 ** 20 };

/** `late` is stopped. It has missed new keys, and the delete of `old0`. */
async function lagging(settings: Partial<NodeSettings> = {}, [has, lacks] = [3, KEYS]) {
  const group = new BulkGroup(newStorages(), settings);
  await group.startAndLeave(has);
  await group.outcome(deleteAt(group.leader.service, "old0"));
  await group.fill("new", lacks);
  return group;
}

async function rejoin(group: BulkGroup, settings: Partial<NodeSettings> = {}) {
  group.late.start(settings);
  await group.converge();
  return group.transfers;
}

async function failOver(group: BulkGroup): Promise<void> {
  await group.outcome(group.current.service.promote({ force: false }));
  await group.converge();
}

describe("who gets a snapshot", () => {
  test.each([
    ["most of the data", 3, KEYS, BY_IMAGE],
    ["a third of the data", KEYS, KEYS / 2, CATCH_UP],
    ["most of very little data", 1, 6, CATCH_UP],
  ])("a follower that lacks %s", async (_, has, lacks, expected) => {
    const group = await lagging({}, [has, lacks]);
    expect(await rejoin(group)).toEqual(expected);
    await group.expectStored();
  });

  test.each([
    ["a third", KEYS / 2, BY_IMAGE],
    ["a tenth", KEYS / 10, CATCH_UP],
  ])("a follower that a new leader waits for, and that lacks %s", async (_, lacks, expected) => {
    const group = await lagging({}, [KEYS, lacks]);
    group.leader.stop();
    group.late.start();
    await failOver(group);
    expect(group.transfers).toEqual(expected);
  });

  test("an empty follower gets an image", async () => {
    const group = await lagging();
    group.storages.lose("follower2");
    expect((await rejoin(group)).images).toBe(1);
    await group.expectStored();
  });

  test("a stale follower gets an image, and logs that it was stale", async () => {
    const group = await lagging({ tombstoneMaxAgeMs: 1_000 });
    await group.untilHolds(() => group.leader.service.status().tombstones === 0);
    expect((await rejoin(group)).images).toBe(1);
    expect(group.logged("follower.stale")).toBe(1);
    await group.expectStored();
  });

  test("a synced follower that the quorum needs gets no offer", async () => {
    const group = await lagging();
    group.current.stop();
    expect(await rejoin(group)).toEqual(CATCH_UP);
    expect(group.sent("offerSnapshot")).toBe(0);
  });

  test("a follower without room for two states declines", async () => {
    const group = await lagging();
    expect(await rejoin(group, { catchUpFits: false })).toEqual(CATCH_UP);
    expect(group.sent("offerSnapshot")).toBe(1);
  });

  test("an empty follower without room takes pages into a file", async () => {
    const group = await lagging();
    group.storages.lose("follower2");
    group.late.start({ catchUpFits: false });
    await group.untilHolds(() => group.filesOf(group.late).length > 0);
    await group.converge();
    expect(group.sent("requestImage")).toBe(0);
    await group.expectStored();
  });

  test("a follower with writes that the group has lost declines, and saves them", async () => {
    const group = await lagging({}, [3, 2]);
    const { leader, current, late } = group;
    await group.clock.advance(2_000);
    for (const member of [leader, current]) member.stop();
    late.start();
    await group.outcome(late.service.promote({ force: true }));
    leader.start();
    await group.converge();
    await group.fill("later", KEYS, late);
    // With the small limit, its lost writes would be too many to compare.
    current.start({ catchUpBytes: 4_096 });
    await group.converge();
    expect([group.sent("offerSnapshot"), group.transfers]).toEqual([1, CATCH_UP]);
    const names = readdirSync(join(group.storages.root, "follower1"));
    expect(names).toContainEqual(expect.stringContaining("lost"));
  });

  test("two followers are filled at once", async () => {
    const group = new BulkGroup(newStorages(), { writeQuorum: 0 });
    await group.startAndLeave();
    group.current.stop();
    await group.fill("new");
    await group.stallInImage();
    group.current.start();
    await group.untilHolds(() => group.transfers.images === 2);
    group.resume(1);
    await group.converge();
    expect(group.transfers).toEqual({ snapshots: 2, images: 2 });
  });
});

describe("the image", () => {
  test("is not sent to another build", async () => {
    const group = await lagging();
    group.late.build = { ...BUILD, id: "2" };
    expect(await rejoin(group)).toEqual(BY_PAGES);
    expect(group.filesOf(group.late)).toHaveLength(1);
    await group.expectStored();
  });

  test("is not sent by a leader with a manual entry", async () => {
    const group = await lagging();
    const { current, late } = group;
    await group.outcome(current.service.replicateManually({ key: "manual", value: "1" }));
    await group.outcome(current.service.promote({ force: false }));
    late.start();
    await group.untilHolds(() => late.service.readiness().ready);
    expect(group.transfers).toEqual(BY_PAGES);
    expect(late.service.readLocal("new0")?.value).toBe(VALUE);
    expect(late.service.readLocal("manual")).toBeUndefined();
  });

  test("leaves the follower's manual entries in place", async () => {
    const group = await lagging();
    const { late } = group;
    await group.stallInImage();
    for (const key of ["manual", "new0"]) {
      await group.outcome(late.service.replicateManually({ key, value: "1" }));
    }
    group.resume(1);
    await group.untilHolds(() => late.service.readiness().ready);
    const values = () => ["manual", "new0"].map((key) => late.service.readLocal(key)?.value);
    expect([group.transfers, values()]).toEqual([BY_IMAGE, ["1", VALUE]]);
    late.restart();
    expect(values()).toEqual(["1", VALUE]);
  });

  test("is kept on disk by a leader without spare memory", async () => {
    const group = await lagging(LIMITED);
    const { memory } = group.leader.node;
    memory.add(memory.roomDataBytes - 1_000);
    await group.stallInImage();
    expect(group.filesOf(group.leader)).toHaveLength(1);
    group.resume(1);
    await group.converge();
    expect([group.transfers, group.filesOf(group.leader)]).toEqual([BY_IMAGE, []]);
  });

  test("is dropped when writes need its memory", async () => {
    const group = await lagging(LIMITED);
    const { memory } = group.leader.node;
    group.instead = (message) => {
      if (message.type === "image") memory.add(memory.roomDataBytes);
      return [message];
    };
    expect(await rejoin(group)).toEqual({ snapshots: 2, images: 1 });
    expect(group.sent("image")).toBe(1);
  });

  test("is followed by the writes that were acknowledged meanwhile", async () => {
    const group = await lagging();
    await group.stallInImage();
    await group.outcome(deleteAt(group.leader.service, "new1"));
    await group.outcome(group.write("new2", "2"));
    await group.fill("later", 30);
    group.resume(1);
    await group.converge();
    expect(group.transfers).toEqual(BY_IMAGE);
    await group.expectStored();
  });

  test("shows its progress in the leader's status", async () => {
    const group = await lagging();
    await group.stallInImage();
    await group.clock.advance(100);
    const catchUp = () => group.leader.service.status().followers[1]?.catchUp;
    const before = catchUp()?.progress ?? 1;
    group.resume(1);
    await group.untilHolds(() => catchUp()?.progress !== before);
    expect(catchUp()?.progress).toBeWithin(before, 0.99);
    expect(catchUp()?.leftMs).toBeGreaterThan(0);
    await group.converge();
    await group.untilHolds(() => catchUp() === undefined);
  });

  /** Moves a partition under a rate limit, and returns the pieces of its image. */
  async function move(value: string, bytesPerMs: number) {
    const workers = new AppointedWorkers({ replicas: 1, writeQuorum: 1 });
    workers.settings = { ...SMALL, rebalanceBytesPerSecond: 1_000 * bytesPerMs };
    workers.build = BUILD;
    const pieces: { atMs: number; bytes: number }[] = [];
    rewriteMessages(workers.network, (it) => {
      if (it.type === "image") pieces.push({ atMs: workers.clock.nowMs(), bytes: it.bytes.length });
      return [it];
    });
    workers.start("a", "b");
    workers.upgrade();
    const assignment = { generation: 1, primary: "a", members: copies("a") };
    workers.assign(assignment);
    await workers.untilOpen("a");
    for (let at = 0; at < KEYS; at++) {
      await workers.outcome(putAt(workers.leader("a").engine, `key${at}`, value));
    }
    workers.assign({ ...assignment, learners: copies("b") });
    await workers.untilHolds(() => workers.valueAt("b", "key0") === value);
    return pieces;
  }

  test("of a moving partition keeps to REBALANCE_RATE", async () => {
    const [value, bytesPerMs] = [JSON.stringify("v".repeat(500)), 20];
    const pieces = await move(value, bytesPerMs);
    const last = pieces.pop();
    const bytes = pieces.reduce((sum, piece) => sum + piece.bytes, 0);
    expect(bytes).toBeGreaterThan(KEYS * value.length);
    expect(Number(last?.atMs) - Number(pieces[0]?.atMs)).toBeGreaterThan(bytes / bytesPerMs - 1);
  });

  test("of short values is not sent if REBALANCE_RATE makes it slower than pages", async () => {
    expect(await move("1", 10)).toEqual([]);
    expect(await move("1", 32 * 1_024)).not.toEqual([]);
  });
});

describe("an interrupted transfer", () => {
  const flipped = (piece: ImageMessage) => [
    { ...piece, bytes: piece.bytes.map((byte, at) => (at === 0 ? byte ^ 1 : byte)) },
  ];

  test.each<[string, number, (piece: ImageMessage) => ImageMessage[]]>([
    ["a flipped bit in the first piece", 0, flipped],
    ["a flipped bit in the second piece", 1, flipped],
    ["a flipped bit in the last piece", -1, flipped],
    ["a wrong sequence number", 0, (piece) => [{ ...piece, upTo: piece.upTo + 64 }]],
    ["a lost piece", 1, () => []],
    ["a repeated piece", 1, (piece) => [piece, piece]],
  ])("goes on with pages after %s", async (_, index, damage) => {
    const group = await lagging();
    group.instead = (it) =>
      it.type === "image" && it.index === (it.count + index) % it.count ? damage(it) : [it];
    expect(await rejoin(group)).toEqual({ snapshots: 2, images: 1 });
    await group.expectStored();
  });

  test("goes on with pages after a cut link", async () => {
    const group = await lagging();
    await group.stallInImage();
    group.cut(1);
    group.resume(1);
    await group.converge();
    expect(group.transfers.images).toBe(1);
    await group.expectStored();
  });

  test("leaves the old state after a restart", async () => {
    const group = await lagging();
    await group.stallInImage();
    expect(group.late.service.readLocal("old0")?.value).toBe(VALUE);
    group.resume(1);
    await group.expectStored();
    expect(group.transfers.images).toBe(2);
  });

  test("starts again with a new leader", async () => {
    const group = await lagging();
    await group.stallInImage();
    group.leader.stop();
    group.resume(1);
    await failOver(group);
    expect(group.transfers).toEqual({ snapshots: 2, images: 2 });
    await group.expectStored();
  });

  test("leaves the old state to a rescue and a forced election", async () => {
    const group = await lagging();
    const { leader, current, late } = group;
    await group.stallInImage();
    for (const member of [leader, current]) member.stop();
    group.resume(1);
    const keys = () => [...(late.service.rescue()?.entries ?? [])].flatMap((it) => it?.key ?? []);
    expect(late.service.rescue()?.isPartial).toBe(false);
    expect(keys()).toEqual(["old0", "old1", "old2"]);
    await group.outcome(late.service.promote({ force: true }));
    current.start();
    await group.converge();
    expect(keys()).toEqual(["old0", "old1", "old2"]);
  });

  test("leaves no file at a follower that is elected with its old state", async () => {
    const group = await lagging();
    const { leader, current, late } = group;
    late.start();
    await group.untilHolds(() => group.filesOf(late).length > 0);
    for (const member of [leader, current]) member.stop();
    await group.outcome(late.service.promote({ force: true }));
    expect(late.node.group.replica.keys).toBe(3);
    expect(group.filesOf(late)).toEqual([]);
  });

  test("completes a backup at the leader and a watch at the follower", async () => {
    const group = await lagging();
    await group.stallInImage();
    const watch = followWatch(group.late.service.watch({ prefix: "", after: undefined }));
    const backup = followWatch((await group.outcome(group.leader.service.streamBackup())).watch);
    await group.untilHolds(() => backup.caughtUp);
    group.resume(1);
    await group.untilHolds(() => watch.caughtUp && heldAfter(watch.events).has("new0"));
    expect(heldAfter(backup.events).size).toBe(KEYS + 2);
    expect(heldAfter(watch.events)).toEqual(heldAfter(backup.events));
    expect(group.transfers).toEqual(BY_IMAGE);
  });
});

describe("the block file", () => {
  async function untilReleased(group: BulkGroup): Promise<void> {
    expect(group.filesOf(group.late)).toHaveLength(1);
    await group.untilHolds(() => group.filesOf(group.late).length === 0);
  }

  test("is replaced by that of a second transfer", async () => {
    const group = await lagging();
    await rejoin(group);
    group.late.stop();
    const [first] = group.filesOf(group.late);
    await group.outcome(deleteAt(group.leader.service, "new0"));
    await group.fill("later", 2 * KEYS);
    // It gets no ticks, so it writes no rows.
    const node = group.late.create();
    await group.converge();
    expect(group.transfers).toEqual({ snapshots: 2, images: 2 });
    expect(first).toBeString();
    expect(group.filesOf(group.late)).not.toContain(first);
    node.start();
    await untilReleased(group);
    await group.expectStored();
  });

  test("is turned into rows by a follower that has become the leader", async () => {
    const group = await lagging();
    await rejoin(group);
    await group.outcome(group.late.service.promote({ force: false }));
    await untilReleased(group);
    await group.converge();
    await group.expectStored();
  });
});

describe("a disk without room for a file and its rows", () => {
  /** Enough for one of the two. */
  const TIGHT_BYTES = 2 * KEYS * VALUE.length;
  const hasFile = (group: BulkGroup) => group.filesOf(group.late).length > 0;

  async function expectNoFile(group: BulkGroup): Promise<void> {
    const isReady = () => group.late.service.readiness().ready;
    await group.untilHolds(() => hasFile(group) || isReady());
    expect(hasFile(group)).toBe(false);
    await group.converge();
    await group.expectStored();
  }

  test.each([
    ["returning", true],
    ["empty", true],
    ["stale", true],
    ["stale", false],
  ])(
    "makes a follower that is %s take the slow path (spare memory: %p)",
    async (kind, catchUpFits) => {
      const group = await lagging(kind === "stale" ? { tombstoneMaxAgeMs: 1_000 } : {});
      if (kind === "empty") group.storages.lose("follower2");
      await group.untilHolds(() => kind !== "stale" || !group.leader.service.status().tombstones);
      group.storages.spareBytes.set("follower2", TIGHT_BYTES);
      group.late.start({ catchUpFits });
      await expectNoFile(group);
      expect(group.transfers).toEqual(CATCH_UP);
    },
  );

  test("is noticed if no offer has announced the size", async () => {
    const group = await lagging({ bulkEntries: 10 * KEYS });
    group.storages.lose("follower2");
    group.storages.spareBytes.set("follower2", TIGHT_BYTES);
    group.late.start();
    await expectNoFile(group);
  });

  test("ends a transfer that has begun, and the follower catches up in place", async () => {
    const group = await lagging();
    await group.stallInImage();
    group.storages.spareBytes.set("follower2", TIGHT_BYTES);
    await group.untilHolds(() => !group.late.service.status().rebuilding);
    group.resume(1);
    await expectNoFile(group);
    expect(group.transfers).toEqual(BY_IMAGE);
  });

  test("makes the follower decline the next offer, although the room has returned", async () => {
    const group = await lagging();
    const { spareBytes } = group.storages;
    // Each snapshot uses up the room, and returns it when it is abandoned.
    group.instead = (message) => {
      if (group.late.service.status().rebuilding) spareBytes.set("follower2", 0);
      else spareBytes.delete("follower2");
      return [message];
    };
    expect((await rejoin(group)).snapshots).toBe(1);
    await group.expectStored();
  });

  test("gets back the room of a file after a failed commit", async () => {
    const group = await lagging({ tombstoneMaxAgeMs: 1_000 });
    await group.untilHolds(() => group.leader.service.status().tombstones === 0);
    group.instead = (message) => {
      if (hasFile(group)) group.storages.fail("follower2");
      return [message];
    };
    group.late.start({ catchUpFits: false });
    await group.untilHolds(() => group.logged("storage.failed") > 0);
    await group.untilHolds(() => !hasFile(group));
    group.storages.mend("follower2");
    await expectNoFile(group);
  });

  test("makes a leader remove the image of a follower that is stuck", async () => {
    const group = await lagging(LIMITED);
    const { memory } = group.leader.node;
    memory.add(memory.roomDataBytes - 1_000);
    await group.stallInImage();
    group.storages.spareBytes.set(group.leader.settings.nodeId, 0);
    // This is one tick of the node, which is too short for the link to time out.
    await group.clock.advance(500);
    expect(group.filesOf(group.leader)).toEqual([]);
    group.resume(1);
    await group.converge();
  });
});
