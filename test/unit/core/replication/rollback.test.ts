/** Data directories that are restored from copies, and the writes that this can lose. */

import { describe, expect, test } from "bun:test";
import { silentLogger } from "#base/logging/log.ts";
import { transactionOf } from "#core/contracts/requests/transaction.ts";
import { LIBRARY_PREFIX } from "#core/entries/keys/internal-keys.ts";
import type { Link } from "#core/links/network.ts";
import { readBatch } from "#server/http/request/batch-body.ts";
import type { InspectedDisk } from "../../../simulation/world/inspected-disk.ts";
import { kvErrorOf } from "../../../support/checks/kv-error.ts";
import { type Member, startMemoryCluster } from "../../../support/in-process/memory-cluster.ts";
import { VirtualDisks } from "../../../support/in-process/virtual-disks.ts";
import { deleteAt, putAt } from "../../../support/in-process/writes.ts";

/** Long enough for the followers to learn what each member has confirmed. */
const SPREAD_MS = 1_000;

/** A group of three with W = 1 by default, whose disks can be copied. It has the key `old`. */
async function startThree(
  options: { failoverMs?: number; durable?: boolean; writeQuorum?: number } = {},
) {
  const { durable = true, ...settings } = options;
  const disks = new VirtualDisks();
  const errors: string[] = [];
  const group = await startMemoryCluster({
    followers: 2,
    writeQuorum: 1,
    ...settings,
    ...(durable && { createStorage: disks.createStorage }),
    createFile: disks.createFile,
    logger: { ...silentLogger, error: (event) => errors.push(event) },
  });
  const [a, b, c] = [group.leader, group.follower(0), group.follower(1)];
  const put = (at: Member, key: string, value = "1") =>
    group.outcome(putAt(at.service, key, value));
  const settle = () => group.clock.advance(SPREAD_MS);
  /** Copies the disk now. The returned function stops the node and restores the copy. */
  function copy(member: Member) {
    const copied = disks.of(member.settings.nodeId).copy();
    return () => {
      if (member.running) member.stop();
      disks.set(member.settings.nodeId, copied);
    };
  }
  await put(a, "old");
  await settle();
  return {
    group,
    a,
    b,
    c,
    errors,
    put,
    settle,
    disk: ({ settings: { nodeId } }: Member) => disks.of(nodeId),
    copy,
    /** Stops the node with a disk that lacks the group's last write, `new`. */
    async rollBack(member: Member) {
      const restore = copy(member);
      await put(a, "new");
      await settle();
      restore();
    },
    async untilEqual() {
      const running = [a, b, c].filter((member) => member.running);
      const areReady = () => running.every(({ service }) => service.readiness().ready);
      await group.untilHolds(() => areReady() && new Set(group.digests()).size === 1);
    },
    promote: (member: Member, force = false) => group.outcome(member.service.promote({ force })),
  };
}

const valueAt = ({ service }: Member, key: string) => service.readLocal(key)?.value;
const warningsOf = (...members: Member[]) =>
  members.flatMap(({ service }) => service.status().possibleLoss);
const linesOf = ({ files }: InspectedDisk) => [...files.values()].join("").trimEnd().split("\n");

describe("a rolled-back node", () => {
  test("is rebuilt as a new incarnation, each time the same copy is restored", async () => {
    const { group, a, b, copy, errors, put, settle, untilEqual } = await startThree();
    const incarnations = new Set([b.node.group.record.incarnation]);
    const restores = [copy(b), copy(b)];
    await group.outcome(deleteAt(a.service, "old"));
    for (const restore of restores) {
      await put(a, "new");
      await settle();
      restore();
      b.start();
      expect(b.service.readiness().ready).toBe(false);
      await untilEqual();
      expect(valueAt(b, "old")).toBeUndefined();
      incarnations.add(b.node.group.record.incarnation);
    }
    expect(incarnations.size).toBe(3);
    expect(errors).toEqual(["replica.rolled_back", "replica.rolled_back"]);
  });

  test("is detected by a restarted follower, and then neither serves nor counts", async () => {
    const { group, a, b, c, disk, promote, rollBack, untilEqual } = await startThree();
    await rollBack(b);
    for (const member of [a, c]) member.stop();
    for (const member of [b, c]) member.start();
    expect(await kvErrorOf(() => promote(c))).toMatchObject({ code: "unsafe" });
    b.restart();
    expect(await kvErrorOf(async () => valueAt(b, "old"))).toMatchObject({ code: "recovering" });
    expect(b.service.readiness()).toMatchObject({ reason: expect.stringContaining("older than") });
    await group.clock.advance(10_000);
    expect(disk(b).read("old")?.value).toBe("1");
    a.start();
    await untilEqual();
    expect([valueAt(b, "new"), ...warningsOf(a, b, c)]).toEqual(["1"]);
  });

  test("is detected if it has forgotten only a vote", async () => {
    const { a, b, c, copy, promote, group } = await startThree();
    const restore = copy(b);
    a.stop();
    const promoted = promote(c);
    await group.untilHolds(() => c.node.group.leader !== undefined);
    restore();
    await promoted;
    b.start();
    await group.untilHolds(() => b.node.group.rolledBack);
  });

  test("that was the leader recovers the group from its followers", async () => {
    const { a, b, c, copy, put, untilEqual } = await startThree();
    const restore = copy(a);
    await put(a, "new");
    await put(a, "newer");
    restore();
    a.start();
    await untilEqual();
    expect([valueAt(a, "new"), valueAt(a, "newer"), ...warningsOf(a, b, c)]).toEqual(["1", "1"]);
  });

  test("that has elected itself alone steps down before its followers lose anything", async () => {
    const { group, a, b, c, rollBack, settle, untilEqual } = await startThree({ writeQuorum: 2 });
    await rollBack(a);
    for (const member of [b, c]) member.stop();
    a.start();
    await group.untilHolds(() => a.node.group.leader !== undefined);
    await settle();
    for (const member of [b, c]) member.start();
    await untilEqual();
    expect([valueAt(a, "new"), ...warningsOf(a, b, c)]).toEqual(["1"]);
  });

  test("can be forced to lead with its data if nothing else is left", async () => {
    const { group, a, b, c, promote, rollBack } = await startThree();
    await rollBack(b);
    b.start();
    await group.untilHolds(() => b.node.group.rolledBack);
    for (const member of [a, c]) member.stop();
    expect(await kvErrorOf(() => promote(b))).toMatchObject({ code: "unsafe" });
    await promote(b, true);
    expect([valueAt(b, "old"), warningsOf(b).length]).toEqual(["1", 1]);
  });

  test("does not stay behind an epoch that its new leader never saw", async () => {
    const { group, a, b, c, copy, promote, put, settle, untilEqual } = await startThree();
    c.stop();
    const restore = copy(b);
    for (const member of [b, a, b, a]) {
      await promote(member);
      await untilEqual();
    }
    await put(a, "new");
    await settle();
    const { positions } = a.node.group.record;
    a.stop();
    restore();
    for (const member of [b, c]) member.start();
    await promote(c);
    await untilEqual();
    // The old leader returns only for as long as it takes to send one message.
    const link = { send() {}, close() {} } as unknown as Link;
    const preVote = { type: "preVote", group: 0, copy: 0, generation: 0, positions } as const;
    b.node.group.message(link, a.settings.address, preVote);
    expect(b.node.group.rolledBack).toBe(true);
    await group.untilHolds(() => c.node.group.leader === undefined);
    a.start();
    await untilEqual();
  });

  test("is not confused with one that crashed before it stored its watermark", async () => {
    const { a, b, c, disk, errors, put, untilEqual } = await startThree();
    c.stop();
    for (let count = 0; count < 7; count++) await put(a, "new", String(count));
    expect(disk(b).recordOf(0)?.watermark).toBeLessThan(a.service.status().watermark);
    b.restart();
    await untilEqual();
    expect(errors).toEqual([]);
  });
});

test.each([{}, { failoverMs: 1_000 }])(
  "a group that is restored from copies of different ages continues from the newest (%j)",
  async (options) => {
    const { a, b, c, copy, put, settle, untilEqual } = await startThree(options);
    const restores = [];
    for (const member of [a, b, c]) {
      await put(a, member.settings.nodeId);
      await settle();
      restores.push(copy(member));
    }
    for (const restore of restores) restore();
    for (const member of [a, b, c]) member.start();
    await untilEqual();
    expect(a.service.status().keys).toBe(4);
    expect(warningsOf(a, b, c)).toContainEqual(expect.stringContaining("too few votes"));
  },
);

describe("writes that the group has lost", () => {
  /** `a` commits the writes with `b`, which is then rolled back and elects `c` without them. */
  async function lose(write: (three: Awaited<ReturnType<typeof startThree>>) => Promise<unknown>) {
    const three = await startThree();
    const { a, b, c, copy, promote, put } = three;
    c.stop();
    const restore = copy(b);
    await write(three);
    a.stop();
    restore();
    for (const member of [b, c]) member.start();
    await promote(c);
    await three.untilEqual();
    // The new leader reuses the sequence numbers of the lost writes.
    for (let count = 0; count < 10; count++) await put(c, "since", String(count));
    return three;
  }

  test("are saved with deletes, TTLs and bytes, even two elections later", async () => {
    const { a, b, disk, promote, untilEqual } = await lose(async ({ group, a, put }) => {
      await put(a, "json", '{\n"a":1}');
      await group.outcome(deleteAt(a.service, "old"));
      const bytes = { key: "bytes", value: "\xff", type: "bytes", ttlMs: 3_600_000 } as const;
      await group.outcome(a.service.execute(transactionOf({ do: "put", ...bytes })));
    });
    await promote(b);
    a.start();
    await untilEqual();
    expect(linesOf(disk(a)).map((line) => JSON.parse(line))).toEqual([
      { key: "json", value: { a: 1 } },
      { key: "old", deleted: true },
      { key: "bytes", base64: "/w==", ttl: expect.stringMatching(/^until:.*Z$/) },
    ]);
    const [name] = disk(a).files.keys();
    expect(warningsOf(a)).toEqual([expect.stringContaining(`kvnode import ${name}`)]);
    expect([valueAt(a, "json"), valueAt(a, "old")]).toEqual([undefined, "1"]);
  });

  test("of function libraries are saved, even if no key is lost", async () => {
    const { a, disk, untilEqual } = await lose(async ({ group, a }) => {
      const proposer = a.node.groups.get(0)?.leader?.proposer;
      for (const [name, value] of [
        ["text", "return 'a'\n"],
        ["raw", "\xff"],
      ]) {
        const write = { key: LIBRARY_PREFIX + name, value, type: "bytes" } as const;
        const { promise, resolve, reject } = Promise.withResolvers();
        proposer?.propose([write], { committed: resolve, indeterminate: reject });
        await group.outcome(promise);
      }
    });
    a.start();
    await untilEqual();
    expect(linesOf(disk(a)).map((line) => JSON.parse(line))).toEqual([
      { functionLibrary: "text", source: "return 'a'\n" },
      { functionLibrary: "raw", base64: "/w==" },
    ]);
    expect(warningsOf(a)).toEqual([expect.stringContaining("writes to 2 function libraries")]);
  });

  test("of members are saved as whole collections", async () => {
    const members = Array.from({ length: 3 }, (_, at) => ({
      name: `${at}`,
      value: "x".repeat(99_000),
    }));
    const { a, disk, untilEqual } = await lose(async ({ group, a }) => {
      for (const member of members) {
        const load = {
          do: "load",
          key: "h",
          type: "hash",
          members: [member],
          replaces: false,
        } as const;
        await group.outcome(
          a.service.execute(transactionOf({ ...load, history: undefined, ttlMs: null })),
        );
      }
    });
    a.start();
    await untilEqual();
    const [line = "", ...others] = linesOf(disk(a));
    const fields = members.map(({ name, value }) => ({ field: name, value }));
    expect(JSON.parse(line)).toEqual({
      key: "h",
      type: "hash",
      members: expect.arrayContaining(fields),
    });
    expect(others).toEqual([]);
  });

  test("of a stream are saved with its groups and history", async () => {
    const members = [
      { id: "5-0", fields: ["a", "b"] },
      { group: "g", consumer: "c", seenAtMs: 9 },
      { group: "g", lastId: "5-0", entriesRead: 2 },
      { group: "g", id: "5-0", consumer: "c", deliveredAtMs: 7, deliveries: 3 },
    ];
    const stream = { type: "stream", lastId: "6-0", entriesAdded: 3, maxDeletedId: "6-0", members };
    const batch = readBatch(JSON.stringify({ do: [{ load: "s", ...stream }] }), 100);
    const { a, disk, untilEqual } = await lose(async ({ group, a }) => {
      await group.outcome(a.service.execute(batch));
      // The next write stores the commit watermark, which proves the loss.
      await group.outcome(a.service.execute(batch));
    });
    a.start();
    await untilEqual();
    expect(linesOf(disk(a)).map((line) => JSON.parse(line))).toEqual([{ key: "s", ...stream }]);
  });

  test("are saved in several turns before their holder is elected again", async () => {
    const large = JSON.stringify("x".repeat(100_000));
    const { a, c, disk, promote, untilEqual } = await lose(async ({ a, put }) => {
      for (let key = 0; key < 10; key++) await put(a, `lost${key}`, large);
    });
    c.stop();
    a.start();
    await promote(a);
    await untilEqual();
    expect([linesOf(disk(a)).length, valueAt(a, "lost0"), valueAt(a, "since")]).toEqual([
      10,
      undefined,
      "9",
    ]);
  });

  test("are undone on their holder, including a delete whose tombstone is gone", async () => {
    const { group, a, b, c, copy, promote, settle, untilEqual } = await startThree();
    const restores = [copy(b), copy(c)];
    await group.outcome(deleteAt(a.service, "old"));
    await group.untilHolds(() => a.node.group.replica.tombstones === 0);
    await settle();
    a.stop();
    for (const restore of restores) restore();
    for (const member of [b, c]) member.start();
    await promote(b);
    a.start();
    await untilEqual();
    expect(valueAt(a, "old")).toBe("1");
  });

  test("are kept until the file can be written", async () => {
    const { group, a, disk, errors, untilEqual } = await lose(async ({ a, put, settle }) => {
      await put(a, "lost");
      await settle();
    });
    disk(a).refusesFiles = true;
    a.start();
    await group.clock.advance(10_000);
    expect([disk(a).read("lost")?.value, a.service.readiness().ready]).toEqual(["1", false]);
    expect(errors).toEqual(["lost_writes.unsaved"]);
    disk(a).refusesFiles = false;
    await untilEqual();
    expect(linesOf(disk(a))).toEqual(['{"key":"lost","value":1}']);
  });

  test.each([false, true])(
    "are reported after a forced election in memory (no room for a file: %p)",
    async (refusesFiles) => {
      const { group, a, b, c, disk, promote, put, settle, untilEqual } = await startThree({
        durable: false,
      });
      group.stall(1);
      await put(a, "lost");
      await group.clock.advance(5_000);
      a.stop();
      group.stall(0);
      group.resume(1);
      await promote(c, true);
      await settle();
      disk(b).refusesFiles = refusesFiles;
      group.resume(0);
      await untilEqual();
      const said = refusesFiles ? "could not be saved" : "kvnode import";
      expect(warningsOf(b)).toEqual([expect.stringContaining(said)]);
    },
  );

  test("do not include one that was never committed", async () => {
    const { group, a, b, c, disk, promote, untilEqual } = await startThree();
    for (const index of [0, 1]) group.stall(index);
    await kvErrorOf(() => group.outcome(putAt(a.service, "uncommitted", "1")));
    for (const member of [a, b, c]) member.stop();
    for (const index of [0, 1]) group.resume(index);
    for (const member of [b, c]) member.start();
    await promote(b);
    a.start();
    await untilEqual();
    expect([valueAt(a, "uncommitted"), disk(a).files.size]).toEqual([undefined, 0]);
    expect(warningsOf(a, b, c)).toEqual([]);
  });
});
