/** A first start can be interrupted anywhere, and a real loss is not mistaken for one. */
import { describe, expect, test } from "bun:test";
import { silentLogger } from "#base/logging/log.ts";
import { type Member, MemoryCluster } from "../../../support/in-process/memory-cluster.ts";
import { VirtualDisks } from "../../../support/in-process/virtual-disks.ts";
import { putAt } from "../../../support/in-process/writes.ts";

/** A group of three with W = 1 that has not started yet. */
function createThree({ durable = true, failoverMs = 0 } = {}) {
  const disks = new VirtualDisks();
  const logged: string[] = [];
  const log = (event: string, fields?: object) => logged.push(event + JSON.stringify(fields));
  const group = new MemoryCluster({
    followers: 2,
    writeQuorum: 1,
    ...(durable && { createStorage: disks.createStorage }),
    ...(failoverMs > 0 && { failoverMs }),
    logger: { ...silentLogger, warn: log, error: log },
  });
  const members = [group.leader, ...group.followers] as [Member, Member, Member];
  const statuses = () => members.map(({ service }) => service.status());
  return {
    group,
    members,
    losses: () => logged.filter((line) => /possible\.loss|lost (its|their) data/.test(line)),
    restart(member: Member, { wiped = false } = {}) {
      member.stop();
      if (wiped) disks.delete(member.settings.nodeId);
      member.start();
    },
    async untilWritable() {
      await group.untilHolds(() => members.every(({ service }) => service.readiness().ready));
      const leader = members.find(({ node }) => node.group.leader !== undefined) as Member;
      await group.outcome(putAt(leader.service, "key", "1"));
      expect(statuses().flatMap(({ possibleLoss }) => possibleLoss)).toEqual([]);
    },
  };
}

/** Runs a first start until the founder leads and no follower has heard of it. */
async function untilFounded({ group, members }: ReturnType<typeof createThree>): Promise<void> {
  for (const member of members.toReversed()) member.start();
  await group.untilHolds(() => group.leader.node.group.leader !== undefined);
  group.stall(0, 1);
}

describe("an interrupted first start", () => {
  test.each([
    { durable: true, failoverMs: 2_000, restarts: false },
    { durable: false, failoverMs: 2_000, restarts: false },
    { durable: true, failoverMs: 2_000, restarts: true },
    { durable: true, failoverMs: 0, restarts: true },
  ])("ends with a leader, and reports no loss (%j)", async ({ restarts, ...settings }) => {
    const three = createThree(settings);
    const { group } = three;
    await untilFounded(three);
    if (restarts) three.restart(group.leader);
    await group.clock.advance(8_000);
    group.resume(0);
    await group.clock.advance(8_000);
    // The third node may have led in the meantime, so the other two must wait for it.
    expect(group.leader.service.status().role).toBe("candidate");
    group.resume(1);
    await three.untilWritable();
    expect(three.losses()).toEqual([]);
  });

  test("takes in a node that the founder had synced before it started over", async () => {
    const three = createThree({ durable: false });
    const { group } = three;
    const [founder, early, late] = three.members;
    early.start();
    founder.start();
    await group.untilHolds(() => group.synced === 1);
    group.stall(0);
    late.start();
    three.restart(founder);
    await group.untilHolds(() => late.service.readiness().ready);
    expect(early.node.group.record.identity).not.toEqual(late.node.group.record.identity);
    group.resume(0);
    await group.untilHolds(() => group.synced === 2);
    await three.untilWritable();
  });
});

describe("a group that has lost two of three disks gets no leader", () => {
  async function expectRefusal({ group, members, losses }: ReturnType<typeof createThree>) {
    await group.clock.advance(30_000);
    expect(members.map(({ service }) => service.status().role)).not.toContain("leader");
    expect(losses().at(-1)).toContain("lost their data; restore the data directory of one node");
  }

  test("if the third has a write, although one of the others had never started", async () => {
    const three = createThree({ failoverMs: 2_000 });
    const [founder, early, late] = three.members;
    early.start();
    founder.start();
    await three.group.untilHolds(() => three.group.synced === 1);
    await three.group.outcome(three.group.write("key", "1"));
    three.restart(early, { wiped: true });
    three.restart(founder);
    late.start();
    await expectRefusal(three);
  });

  test("if the third missed every write, but saw the group form", async () => {
    const three = createThree({ failoverMs: 2_000 });
    const [founder, holder, absent] = three.members;
    await three.group.start();
    await three.group.clock.advance(10);
    absent.stop();
    await three.group.outcome(three.group.write("key", "1"));
    three.restart(holder, { wiped: true });
    three.restart(founder, { wiped: true });
    absent.start();
    await expectRefusal(three);
  });
});
