/**
 * After the leader fails: which nodes may become leader, and how possible data loss is reported.
 */
import { describe, expect, test } from "bun:test";
import { type LogFields, silentLogger } from "#base/logging/log.ts";
import { kvErrorOf } from "../../../../support/checks/kv-error.ts";
import {
  MemoryCluster,
  startMemoryCluster,
  startWithKey,
} from "../../../../support/in-process/memory-cluster.ts";
import { putAt } from "../../../../support/in-process/writes.ts";
import { recordedLog } from "../../../../support/stand-ins/recorded-log.ts";

const cluster = (followers: number, writeQuorum: number) =>
  startWithKey({ followers, writeQuorum });

describe("followers whose leader is gone", () => {
  test("keep serving local reads, refuse writes, and elect no leader on their own", async () => {
    const group = await cluster(5, 3);
    group.leader.stop();
    await group.clock.advance(600_000);
    for (const { service } of group.followers) {
      expect(service.status().role).toBe("follower");
      expect(service.readLocal("key")?.value).toBe("1");
      const error = await kvErrorOf(() => putAt(service, "key", "2"));
      expect(error).toMatchObject({ code: "not_leader", outcome: "refused" });
      expect(service.readiness()).toMatchObject({ ready: false, error: "recovering" });
    }
  });

  test("cannot be promoted if they are empty, even by force", async () => {
    const group = await cluster(3, 2);
    group.leader.stop();
    group.follower(0).restart();
    for (const force of [false, true]) {
      const error = await kvErrorOf(() => group.follower(0).service.promote({ force }));
      expect(error).toMatchObject({ code: "unsafe", outcome: "refused" });
    }
    await group.outcome(group.follower(1).service.promote({ force: false }));
    expect(group.follower(1).service.readLocal("key")?.value).toBe("1");
  });

  test("are promoted with N − W members with data, but not with fewer (N=6, W=3)", async () => {
    const group = await cluster(5, 3);
    group.leader.stop();
    group.stopFollowers(2, 3, 4);
    const promote = () => group.follower(0).service.promote({ force: false });
    const error = await group.outcome(kvErrorOf(promote));
    expect(error).toMatchObject({ code: "unsafe", outcome: "refused" });
    const missing = ["leader", "follower3", "follower4", "follower5"];
    expect(error.details.missing).toEqual(missing.map((node) => `http://${node}`));
    expect(group.follower(0).service.status()).toMatchObject({ role: "follower", epoch: 1 });
    // A node that never joined is like one that lost its data: it is empty.
    group.follower(2).start();
    expect((await group.outcome(kvErrorOf(promote))).code).toBe("unsafe");
    group.follower(2).stop();

    const others = await cluster(5, 3);
    others.leader.stop();
    others.stopFollowers(3, 4);
    await others.outcome(others.follower(0).service.promote({ force: false }));
    expect(others.follower(0).service.readLocal("key")?.value).toBe("1");
    expect(others.follower(0).service.status().possibleLoss).toEqual([]);
  });
});

describe("--force-unclean", () => {
  const FORCE = "--force-unclean";
  const refusalOf = async ({ service }: MemoryCluster["leader"]) => {
    return (await kvErrorOf(() => putAt(service, "key", "2"))).message;
  };

  test("is suggested only in answer to a promotion, and only if it would help", async () => {
    const logged: unknown[] = [];
    const warn = (_: string, fields?: LogFields) => void logged.push(fields?.reason);
    const logger = { ...silentLogger, warn, error: warn };
    const group = await startMemoryCluster({ followers: 5, writeQuorum: 3, logger });
    group.leader.stop();
    group.stopFollowers(2, 3, 4);
    const [first] = group.followers as [MemoryCluster["leader"]];
    const refused = kvErrorOf(() => first.service.promote({ force: false }));
    expect(await refusalOf(first)).toStartWith("This node is being elected leader");
    const { message, details } = await group.outcome(refused);
    expect(message).toContain(FORCE);
    expect(details).toMatchObject({ needed: 1, forceHelps: true });
    expect(await refusalOf(first)).not.toContain(FORCE);
    expect(first.service.readiness()).toMatchObject({ ready: false });
    expect(JSON.stringify([first.service.readiness(), logged])).not.toContain(FORCE);
    // A leader that lost its data waits for the others on its own. Its clients can do nothing about
    // it.
    group.leader.start();
    await group.clock.advance(20_000);
    expect(group.leader.service.status().role).toBe("candidate");
    expect(await refusalOf(group.leader)).toContain("start ");
    expect(JSON.stringify([await refusalOf(group.leader), logged])).not.toContain(FORCE);
  });

  test("is not suggested to clients while an election is about to succeed", async () => {
    const group = await cluster(5, 3);
    group.leader.stop();
    const [first] = group.followers as [MemoryCluster["leader"]];
    const received = new Set<string>();
    const promoted = first.service.promote({ force: false });
    while (first.service.status().role !== "leader") {
      received.add(await refusalOf(first));
      await group.clock.advance(1);
    }
    await promoted;
    expect([...received]).toEqual(["This node is being elected leader; try again in a moment."]);
  });
});

describe("possible data loss is reported", () => {
  const lossAt = (member: MemoryCluster["leader"]) => member.service.status().possibleLoss;

  test("when a new group starts without nodes that do not answer, which are named", async () => {
    const group = new MemoryCluster({ followers: 3, writeQuorum: 1 });
    for (const index of [0, 1]) group.follower(index).start();
    group.leader.start();
    await group.untilHolds(() => group.leader.service.readiness().ready);
    expect(lossAt(group.leader)).toHaveLength(1);
    expect(lossAt(group.leader)[0]).toContain("without http://follower3:");
  });

  test("when an election is forced, naming the missing nodes, also in the log", async () => {
    const { logger, reasons } = recordedLog();
    const group = await startMemoryCluster({ followers: 2, writeQuorum: 1, logger });
    group.leader.stop();
    group.follower(1).stop();
    await group.outcome(group.follower(0).service.promote({ force: true }));
    expect(lossAt(group.follower(0))).toHaveLength(1);
    expect(lossAt(group.follower(0))[0]).toContain(
      "only on http://leader, http://follower2 are lost",
    );
    expect(reasons("error", "possible.loss")).toEqual([...lossAt(group.follower(0))]);
  });

  test("when a lower quorum is forced", async () => {
    const group = await cluster(2, 2);
    group.follower(0).stop();
    await group.untilHolds(() => group.synced === 1);
    const lower = (force: boolean) => group.leader.service.configure({ writeQuorum: 1 }, { force });
    expect(await group.outcome(kvErrorOf(() => lower(false)))).toMatchObject({
      code: "not_enough_replicas",
      outcome: "refused",
    });
    expect(lossAt(group.leader)).toEqual([]);
    await group.outcome(lower(true));
    expect(lossAt(group.leader)[0]).toContain("forced down to 1");
    await group.outcome(group.write("key", "2"));
  });

  test("when more than W nodes lose their data at once and another does not answer", async () => {
    const group = await cluster(5, 2);
    group.stall(4);
    for (const index of [0, 1, 2, 3]) {
      group.follower(index).restart();
    }
    const empty = () => group.followers.filter(({ service }) => service.status().blank).length;
    expect(empty()).toBe(4);
    await group.untilHolds(() => empty() === 0);
    const losses = lossAt(group.leader);
    expect(losses.length).toBeGreaterThan(0);
    expect(losses[0]).toContain("http://follower5");
    // The leader is still running, so no data is lost.
    expect(group.follower(0).service.readLocal("key")?.value).toBe("1");
  });

  test("but not when the guarantee covers the nodes that lost their data", async () => {
    const group = await cluster(5, 3);
    group.leader.stop();
    for (const index of [0, 1]) {
      group.follower(index).restart();
    }
    await group.outcome(group.follower(2).service.promote({ force: false }));
    // Fewer than W + 1 nodes have data, so the empty nodes are admitted once every node has
    // answered.
    await group.clock.advance(60_000);
    expect(group.follower(2).service.readiness()).toMatchObject({
      reason: expect.stringMatching(/^2 of 3 .* synced; start http:\/\/leader\.$/),
    });
    expect(group.follower(0).service.status().blank).toBe(true);
    group.leader.start();
    await group.untilHolds(() => group.follower(2).service.readiness().ready);
    await group.untilHolds(() => group.leader.service.readiness().ready);
    await group.untilHolds(() => group.follower(0).service.readiness().ready);
    for (const member of [group.leader, ...group.followers]) {
      expect(lossAt(member)).toEqual([]);
      expect(member.service.readLocal("key")?.value).toBe("1");
    }
  });
});
