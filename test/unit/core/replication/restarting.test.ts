/**
 * Nodes that restart from disk: which data they have, which node leads, and which settings still
 * apply.
 */
import { describe, expect, test } from "bun:test";
import type { NodeSettings } from "#core/replication/options.ts";
import { kvErrorOf } from "../../../support/checks/kv-error.ts";
import { keptStorages } from "../../../support/in-process/kept-storages.ts";
import { startMemoryCluster } from "../../../support/in-process/memory-cluster.ts";
import { deleteAt } from "../../../support/in-process/writes.ts";
import { recordedLog } from "../../../support/stand-ins/recorded-log.ts";

const newStorages = keptStorages();

/** Starts a group with disks. `differ` returns its nodes' warnings about their settings. */
async function withDisks(followers: number, writeQuorum: number) {
  const storages = newStorages();
  const { logger, reasons } = recordedLog();
  const createStorage = storages.create;
  const group = await startMemoryCluster({ followers, writeQuorum, createStorage, logger });
  return { group, storages, differ: () => reasons("warn", "settings.differ") };
}

describe("a group whose nodes have disks", () => {
  test("keeps all data after all nodes stop at once, and continues in a new epoch", async () => {
    const { group } = await withDisks(5, 3);
    for (let index = 0; index < 20; index++) {
      await group.outcome(group.write(`key${index}`, String(index)));
    }
    await group.outcome(deleteAt(group.leader.service, "key0"));
    for (const member of group.members) member.stop();
    for (const member of group.members) member.start();
    await group.untilHolds(() => group.leader.service.readiness().ready);
    await group.untilEqual();
    const { service } = group.leader;
    expect(service.readLocal("key0")?.value).toBeUndefined();
    for (let index = 1; index < 20; index++) {
      expect(service.readLocal(`key${index}`)?.value).toBe(String(index));
    }
    expect(service.status().epoch).toBeGreaterThan(1);
    const { entry } = await group.outcome(group.write("key0", "again"));
    expect(entry.epoch).toBeGreaterThan(1);
    expect(entry.sequence).toBeGreaterThan(21);
    expect(service.status().possibleLoss).toEqual([]);
  });

  test("elects its previous leader once enough nodes are back (N=6, W=3)", async () => {
    const { group } = await withDisks(5, 3);
    await group.outcome(group.write("key", "1"));
    await group.untilEqual();
    for (const member of group.members) member.stop();
    group.leader.start();
    group.follower(0).start();
    await group.clock.advance(20_000);
    const error = await kvErrorOf(() => group.write("key", "2"));
    expect(error).toMatchObject({ code: "unsafe", outcome: "refused" });
    expect(error.details.missing).toContain("http://follower2");
    expect(group.leader.service.readLocal("key")?.value).toBe("1");
    group.follower(1).start();
    await group.untilHolds(() => group.leader.service.status().role === "leader");
    group.follower(2).start();
    await group.untilHolds(() => group.leader.service.readiness().ready);
    await group.outcome(group.write("key", "2"));
  });

  test("a restarted leader uses a new epoch, even if all other nodes kept running", async () => {
    const { group } = await withDisks(2, 2);
    for (let epoch = 1; epoch < 4; epoch++) {
      await group.untilHolds(() => group.leader.service.readiness().ready);
      const { entry } = await group.outcome(group.write("key", String(epoch)));
      group.leader.restart();
      await group.untilHolds(() => group.leader.service.readiness().ready);
      expect(group.leader.service.status().epoch).toBeGreaterThan(entry.epoch);
      expect(group.leader.service.readLocal("key")?.value).toBe(String(epoch));
    }
  });

  test("a node that lost its directory is empty, and gets all data from the others", async () => {
    const { group, storages } = await withDisks(2, 2);
    await group.outcome(group.write("key", "1"));
    group.follower(0).stop();
    storages.lose("follower1");
    group.follower(0).start();
    expect(group.follower(0).service.status().blank).toBe(true);
    const error = await kvErrorOf(() => group.follower(0).service.readLocal("key"));
    expect(error.code).toBe("recovering");
    await group.untilEqual();
    expect(group.follower(0).service.readLocal("key")?.value).toBe("1");
  });
});

describe("a node whose settings differ from its group's", () => {
  async function startedWith(change: Partial<NodeSettings>) {
    const { group, differ } = await withDisks(2, 1);
    await group.outcome(group.write("key", "1"));
    group.leader.restart(change);
    await group.untilHolds(() => group.leader.service.readiness().ready);
    await group.clock.advance(5_000);
    return { group, differ };
  }

  test("warns about different followers, and keeps the group's", async () => {
    const followers = ["http://follower1", "http://follower3"];
    const { group, differ } = await startedWith({ followers });
    const members = ["http://leader", "http://follower1", "http://follower2"];
    expect(group.leader.service.status().members).toEqual(members);
    expect(differ()).toHaveLength(1);
    expect(differ()[0]).toContain("include the non-members http://follower3");
    expect(differ()[0]).toContain("omit the members http://follower2");
    expect(differ()[0]).toContain(members.join(", "));
  });

  test("does not warn if they match, including a quorum that was changed at run time", async () => {
    const { group, differ } = await startedWith({});
    await group.outcome(group.leader.service.configure({ writeQuorum: 2 }));
    await group.untilEqual();
    group.leader.restart({ writeQuorum: 2 });
    await group.clock.advance(5_000);
    expect(differ()).toEqual([]);
  });

  test("without a disk, warns as soon as it has recovered the state from the others", async () => {
    const { logger, reasons } = recordedLog();
    const group = await startMemoryCluster({ followers: 2, writeQuorum: 1, logger });
    group.leader.restart({ writeQuorum: 2 });
    await group.untilHolds(() => group.leader.service.readiness().ready);
    await group.clock.advance(1_000);
    expect(group.leader.service.config().writeQuorum).toBe(1);
    expect(reasons("warn", "settings.differ")).toHaveLength(1);
  });
});
