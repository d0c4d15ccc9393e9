/** Nodes that restart at an address that their group does not know. */
import { describe, expect, test } from "bun:test";
import { membersThatDiffer } from "#core/replication/members.ts";
import { keptStorages } from "../../../support/in-process/kept-storages.ts";
import { type Member, startWithKey } from "../../../support/in-process/memory-cluster.ts";
import { recordedLog } from "../../../support/stand-ins/recorded-log.ts";

const newStorages = keptStorages();

/**
 * Starts a group with disks and one key. `missing` returns the followers' reports of a missing
 * leader.
 */
async function started() {
  const { logger, reasons } = recordedLog();
  const createStorage = newStorages().create;
  const group = await startWithKey({ followers: 2, writeQuorum: 1, createStorage, logger });
  return { group, missing: () => reasons("warn", "leader.missing") };
}

describe("a follower that no leader reaches", () => {
  test("reports where its group expects it, in the log, in its status and on reads", async () => {
    const { group, missing } = await started();
    const moved = group.follower(0);
    moved.restart({ address: "http://elsewhere" });
    await group.clock.advance(5_000);
    expect(missing()).toHaveLength(1);
    expect(missing()[0]).toContain("expects it at http://follower1");
    expect(missing()[0]).toContain("ADDRESS is http://elsewhere");
    const { service } = moved;
    expect(service.readLocal("key")?.value).toBe("1");
    expect(service.warning).toBe(missing()[0]);
    const { reason } = service.readiness() as { reason?: string };
    expect(reason).toContain("MEMBERS=http://leader,http://elsewhere,http://follower2.");
    expect(missing()[0]).toEndWith(reason ?? "nothing");
  });

  test("reports that its leader is down, and clears that when the leader returns", async () => {
    const { group, missing } = await started();
    group.leader.stop();
    await group.clock.advance(5_000);
    expect(missing()).toHaveLength(group.followers.length);
    expect(missing()[0]).not.toContain("ADDRESS");
    expect(group.follower(0).service.warning).toBe(missing()[0]);
    group.leader.start();
    await group.untilHolds(() => group.follower(0).service.warning === undefined);
  });

  test("does not log again if it has already logged the loss of its leader", async () => {
    const { group, missing } = await started();
    for (const index of [0, 1]) group.cut(index);
    group.leader.stop();
    await group.clock.advance(5_000);
    expect(missing()).toEqual([]);
    expect(group.follower(0).service.warning).toContain("may be stale");
  });
});

/** Extracts the MEMBERS list that a message suggests. */
function advised(sentence: string | undefined): readonly string[] {
  return /MEMBERS=([^ ;.]+)/.exec(sentence ?? "")?.[1]?.split(",") ?? [];
}

describe("a node's advice after members have moved", () => {
  test("brings a moved follower back", async () => {
    const { group, missing } = await started();
    const moved = group.follower(0);
    moved.restart({ address: "http://elsewhere" });
    await group.clock.advance(5_000);
    await group.outcome(group.write("key", "2"));
    const members = advised(missing()[0]);
    for (const member of [group.leader, ...group.followers]) {
      const address = member === moved ? "http://elsewhere" : member.settings.address;
      member.restart({ address, members });
    }
    await group.untilHolds(() => moved.running && moved.service.readLocal("key")?.value === "2");
    expect(moved.service.readiness()).toEqual({ ready: true });
  });

  test("brings a whole group back, without suggesting force", async () => {
    const { group } = await started();
    const all = [group.leader, ...group.followers];
    const elsewhere = (one: Member) => `${one.settings.address}-moved`;
    const followers = group.followers.map(elsewhere);
    const startAll = (members?: readonly string[]) => {
      for (const member of all) member.stop();
      for (const one of all) one.start({ address: elsewhere(one), followers, members });
    };
    startAll();
    await group.clock.advance(5_000);
    const { reason } = group.leader.service.readiness() as { reason?: string };
    const refused = await group.outcome(
      group.leader.service.promote({ force: false }).catch((error: Error) => error.message),
    );
    expect(refused).not.toContain("force");
    expect(advised(refused ?? "")).toEqual(advised(reason));
    startAll(advised(reason));
    await group.untilHolds(() => group.leader.service.readiness().ready);
    await group.outcome(group.write("key", "2"));
    await group.untilEqual();
  });
});

describe("a group whose nodes all restart at new addresses", () => {
  test("keeps the new addresses, even if MEMBERS is not set again", async () => {
    const { group } = await started();
    const members = [group.leader, ...group.followers];
    const now = members.map(({ settings }) => `${settings.address}-moved`);
    for (const reported of [{ members: now }, {}]) {
      for (const member of members) member.stop();
      for (const member of members) {
        member.start({ address: `${member.settings.address}-moved`, ...reported });
      }
      await group.untilHolds(() => group.leader.service.readiness().ready);
      await group.outcome(group.write("key", "2"));
      await group.untilEqual();
      expect(members.map(({ service }) => service.status().members)).toEqual([now, now, now]);
    }
  });

  test("keeps its members if the list names other nodes", async () => {
    const { group } = await started();
    const before = group.leader.service.status().members;
    for (const members of [["http://leader"], ["http://other", "http://leader", "http://x"]]) {
      group.leader.restart({ members });
      await group.untilHolds(() => group.leader.service.readiness().ready);
      expect(group.leader.service.status().members).toEqual(before);
    }
  });
});

test("all names of the loopback address count as the same address", () => {
  const reported = ["http://localhost:5000", "http://[::1]:5001"];
  const group = ["http://127.0.0.1:5000", "http://127.0.0.1:5001"];
  expect(membersThatDiffer(reported, group)).toBeUndefined();
});
