/** When the feature level of a group rises, how it spreads, and whom it rejects. */

import { describe, expect, test } from "bun:test";
import { type Logger, silentLogger } from "#base/logging/log.ts";
import { levelChange } from "#core/contracts/interfaces/storage.ts";
import { FEATURE_LEVEL_MAX, FEATURE_LEVEL_MIN } from "#core/contracts/protocol/protocol.ts";
import { MembershipCheck } from "#core/replication/node/membership-check.ts";
import { type KeptStorages, keptStorages } from "../../../support/in-process/kept-storages.ts";
import {
  Member,
  MemoryCluster,
  startMemoryCluster,
} from "../../../support/in-process/memory-cluster.ts";
import {
  MemoryPartitioned,
  startPartitioned,
} from "../../../support/in-process/memory-partitioned.ts";

const newStorages = keptStorages();

const [NOW, NEXT] = [FEATURE_LEVEL_MIN, FEATURE_LEVEL_MAX];
/** The highest level of each release. */
const RELEASES = { old: NOW, new: NEXT };

/** A group of three on disk, whose nodes can support the levels of different releases. */
class Mixed extends MemoryCluster {
  /** The addresses at which messages with the level are lost. */
  readonly deaf = new Set<string>();
  /** Replaces the level in those messages. */
  sentLevel: number | undefined;
  readonly lines: string[];
  readonly disks: KeptStorages;

  constructor() {
    const lines: string[] = [];
    const log: Logger["info"] = (event, fields) => lines.push(`${event} ${fields?.reason ?? ""}`);
    const disks = newStorages();
    const logger = { ...silentLogger, info: log, warn: log, error: log };
    super({ followers: 2, writeQuorum: 1, createStorage: disks.create, logger });
    this.lines = lines;
    this.disks = disks;
    const connect = this.network.connect.bind(this.network);
    this.network.connect = (to, events) => {
      const link = connect(to, events);
      const send = link.send.bind(link);
      link.send = (message) => {
        if (message.type !== "level") return send(message);
        const featureLevel = this.sentLevel ?? message.featureLevel;
        return this.deaf.has(to) ? 0 : send({ ...message, featureLevel });
      };
      return link;
    };
  }

  get marked(): boolean[] {
    return this.members.map(({ service }) => service.status().upgraded === true);
  }

  restart(member: Member, release: keyof typeof RELEASES): void {
    if (member.running) member.stop();
    member.start({ featureLevelMax: RELEASES[release] });
  }

  /** Stops a member, and gives it the directory of a group that never reached level 8. */
  lowerToLevel7(member: Member): void {
    member.stop();
    const storage = this.disks.create(member.settings.nodeId);
    Array.from(storage.load());
    storage.commit([levelChange(7)]);
    storage.close();
  }

  get rejections(): string[] {
    return this.lines.filter((line) => line.startsWith("peer.outdated"));
  }

  get levels(): number[] {
    return this.members.map(({ node }) => node.featureLevel);
  }

  untilMarked(): Promise<void> {
    return this.untilHolds(() => !this.marked.includes(false));
  }
}

test("a new group gets the level without using a sequence number, and logs it once", async () => {
  const group = new Mixed();
  await group.start();
  await group.untilMarked();
  await group.outcome(group.write("key", "1"));
  expect(group.leader.service.status().watermark).toBe(1);
  for (const member of [group.leader, ...group.followers]) member.stop();
  for (const member of [group.leader, ...group.followers]) member.start();
  expect(group.marked).toEqual([true, true, true]);
  await group.clock.advance(5_000);
  expect(group.lines.filter((line) => line.startsWith("upgrade.complete"))).toHaveLength(3);
});

describe("a release before 1.0.0-rc.3", () => {
  const ADVICE = /runs a release before 1\.0\.0-rc\.3, .* stop all nodes, .* take a backup first/;
  const makeOld = ({ node }: Member) => Object.assign(node.hello, { featureLevelMax: 7 });

  test("is rejected as a follower, which is logged once and shown in the status", async () => {
    const group = new Mixed();
    for (const member of group.members) group.restart(member, "old");
    await group.clock.advance(5_000);
    group.restart(group.follower(1), "old");
    makeOld(group.follower(1));
    await group.clock.advance(20_000);
    expect([group.synced, group.rejections]).toEqual([1, [expect.stringMatching(ADVICE)]]);
    const { refusals } = group.leader.service.status();
    expect(refusals).toEqual({
      [group.follower(1).settings.address]: expect.stringMatching(ADVICE),
    });
  });

  test("is rejected as a leader, and the follower says why it is not ready", async () => {
    const group = new Mixed();
    for (const member of group.members) member.start();
    makeOld(group.leader);
    await group.clock.advance(20_000);
    expect(group.follower(0).service.readiness()).toMatchObject({
      reason: expect.stringMatching(ADVICE),
    });
    expect([group.leader.node.group.role, group.rejections.length]).toEqual(["candidate", 2]);
    group.restart(group.leader, "new");
    await group.clock.advance(500);
    expect(group.follower(0).node.refusals.recent).toEqual({});
  });

  test("keeps empty nodes from creating a second group beside it", async () => {
    const group = new Mixed();
    for (const member of group.members) member.start();
    makeOld(group.follower(1));
    await group.clock.advance(20_000);
    expect(group.leader.node.group.role).toBe("candidate");
    expect(group.leader.service.readiness()).toMatchObject({
      reason: expect.stringMatching(ADVICE),
    });
  });
});

describe("a group at level 7", () => {
  const ADVICE = /is still at feature level 7 or lower, .* stop all nodes/;

  async function stoppedGroup() {
    const group = new Mixed();
    for (const member of group.members) group.restart(member, "old");
    await group.clock.advance(5_000);
    await group.outcome(group.write("key", "1"));
    for (const member of group.members) group.lowerToLevel7(member);
    return group;
  }

  test("is not raised by an upgraded node, and works once all are upgraded", async () => {
    const group = await stoppedGroup();
    for (const member of group.members)
      group.restart(member, member === group.leader ? "new" : "old");
    await group.clock.advance(20_000);
    expect(group.leader.node.group.role).toBe("candidate");
    expect(group.members.map(({ node }) => node.builds.level.known)).toEqual([0, 0, 0]);
    expect(group.rejections).toEqual([
      expect.stringMatching(ADVICE),
      expect.stringMatching(ADVICE),
    ]);
    for (const member of group.members) group.restart(member, "new");
    await group.untilMarked();
    expect(group.leader.node.group.replica.get("key")).toBeDefined();
  });

  test("is rejected by a follower whose leader says that it stays there", async () => {
    const group = new Mixed();
    group.sentLevel = 7;
    for (const member of group.members) member.start();
    await group.clock.advance(20_000);
    expect(group.followers.map(({ node }) => node.group.empty)).toEqual([true, true]);
    expect(group.lines.filter((line) => line.startsWith("follower.lost")).length).toBeLessThan(10);
    expect(group.rejections).toEqual([
      expect.stringMatching(ADVICE),
      expect.stringMatching(ADVICE),
    ]);
    expect(group.follower(0).service.readiness()).toMatchObject({
      reason: expect.stringMatching(ADVICE),
    });
    expect(group.lines).toContainEqual(
      expect.stringMatching(/^follower.lost refused: .* still at/),
    );
  });

  test("is followed as soon as it rises, as a new group does with its last member", async () => {
    const group = new Mixed();
    group.sentLevel = 7;
    for (const member of [group.leader, group.follower(0)]) member.start();
    await group.untilHolds(() => group.rejections.length > 0);
    group.sentLevel = undefined;
    group.follower(1).start();
    await group.clock.advance(1_000);
    expect([group.synced, group.levels]).toEqual([2, [NEXT, NEXT, NEXT]]);
  });

  test("is not raised through an empty member", async () => {
    const group = await stoppedGroup();
    group.disks.lose(group.follower(0).settings.nodeId);
    group.restart(group.follower(0), "old");
    group.restart(group.leader, "new");
    await group.clock.advance(20_000);
    expect(group.follower(0).node.builds.level.known).toBe(0);
    expect(group.rejections).toEqual([expect.stringMatching(ADVICE)]);
  });

  test("does not include a member that only missed the rise to 8", async () => {
    const group = new Mixed();
    for (const member of group.members) group.restart(member, "old");
    await group.clock.advance(5_000);
    group.lowerToLevel7(group.follower(0));
    group.restart(group.follower(0), "old");
    group.restart(group.leader, "new");
    await group.clock.advance(5_000);
    expect([group.synced, group.rejections]).toEqual([2, []]);
    expect(group.follower(0).node.builds.level.known).toBe(NOW);
  });
});

test("a group of one gets it at once", async () => {
  const group = await startMemoryCluster({ followers: 0, writeQuorum: 0 });
  expect(group.leader.proposer?.featureLevel).toBe(NEXT);
});

test("the engine gets a level that its node has learned only after the followers", async () => {
  const group = new Mixed();
  const { leader } = group;
  leader.start();
  group.follower(0).start();
  await group.clock.advance(10_000);
  leader.node.builds.level.raise(NEXT);
  expect(leader.proposer?.featureLevel).toBe(NOW);
  await group.untilHolds(() => group.follower(0).node.featureLevel === NEXT);
  expect(leader.proposer?.featureLevel).toBe(NEXT);
});

test("a learner holds it back", async () => {
  const group = new Mixed();
  for (const member of group.members)
    group.restart(member, member === group.follower(1) ? "old" : "new");
  await group.clock.advance(5_000);
  const learner = new Member(group, {
    ...group.follower(0).settings,
    nodeId: "learner",
    address: "http://learner",
  });
  group.restart(learner, "old");
  await group.outcome(
    group.leader.service.members!.add(learner.settings.address, { readOnly: true }),
  );
  group.restart(group.follower(1), "new");
  await group.clock.advance(5_000);
  expect(group.leader.node.featureLevel).toBe(NOW);
  group.restart(learner, "new");
  await group.untilMarked();
});

test("a member that has never started holds it back", async () => {
  const group = new Mixed();
  group.leader.start();
  group.follower(0).start();
  await group.clock.advance(10_000);
  await group.outcome(group.write("key", "1"));
  expect(group.leader.node.featureLevel).toBe(NOW);
  group.follower(1).start();
  await group.untilMarked();
});

test("all members must be upgraded at the same time", async () => {
  const group = new Mixed();
  const [one, other] = [group.follower(0), group.follower(1)];
  for (const member of group.members) group.restart(member, member === other ? "old" : "new");
  await group.clock.advance(5_000);
  // It may be stopped for a downgrade.
  one.stop();
  group.restart(other, "new");
  await group.clock.advance(5_000);
  group.restart(one, "old");
  await group.clock.advance(5_000);
  expect([group.synced, group.levels]).toEqual([2, [NOW, NOW, NOW]]);
  group.restart(one, "new");
  await group.untilMarked();
});

test("a leader that missed it learns it from a follower while another member is down", async () => {
  const group = new Mixed();
  const missed = group.follower(0);
  group.deaf.add(missed.settings.address);
  await group.start();
  expect(group.marked).toEqual([true, false, true]);
  group.leader.stop();
  await group.outcome(missed.node.group.promote({ force: false }));
  await group.untilHolds(() => missed.node.featureLevel === NEXT);
});

test("afterward an old follower is rejected, and gets it back when it is upgraded", async () => {
  const group = new Mixed();
  await group.start();
  const follower = group.follower(0);
  follower.stop();
  group.disks.lose(follower.settings.nodeId);
  group.restart(follower, "old");
  await group.clock.advance(20_000);
  expect(follower.node.group.empty).toBe(true);
  expect(group.rejections).toEqual([
    expect.stringMatching(/follower1 runs an earlier .* upgrade follower1/),
  ]);
  group.restart(follower, "new");
  await group.untilMarked();
});

test("afterward an old leader or candidate gets no vote, and is told why", async () => {
  const group = new Mixed();
  await group.start();
  group.leader.stop();
  group.disks.lose("leader");
  group.restart(group.leader, "old");
  await group.clock.advance(20_000);
  expect(group.leader.node.group.role).toBe("candidate");
  expect(group.lines).toContainEqual(
    expect.stringMatching(/refused: leader runs an earlier release/),
  );
  expect(group.lines).toContainEqual(expect.stringMatching(/^peer.outdated/));
});

test("workers get it from their controller, and keep it without one", async () => {
  const cluster = await startPartitioned({ workers: 3, createStorage: newStorages().create });
  await cluster.untilHolds(() =>
    cluster.workers.every(({ worker }) => worker.node.featureLevel === NEXT),
  );
  await cluster.clock.advance(10);
  for (const place of cluster.workers) {
    place.stop();
    place.cutFromController = true;
    place.start();
    expect(place.worker.node.featureLevel).toBe(NEXT);
  }
});

test("a worker refuses the map of a controller at level 7", async () => {
  const cluster = await startPartitioned({ workers: 3 });
  const { controller } = cluster;
  const heartbeat = controller.heartbeat.bind(controller);
  controller.heartbeat = async (sent) => ({ ...(await heartbeat(sent)), featureLevel: 7 });
  await cluster.clock.advance(5_000);
  expect(cluster.workers[0]?.worker.heartbeats.contact).toEqual({
    state: "refused",
    reason: expect.stringMatching(
      /^The cluster is still at feature level 7 or lower, .* stop all nodes/,
    ),
  });
});

describe("a rolling upgrade from the previous release", () => {
  function restart(member: Member, featureLevelMax: number): void {
    if (member.running) member.stop();
    member.start({ featureLevelMax });
  }

  async function startedGroup() {
    const group = new Mixed();
    for (const member of group.members) restart(member, NOW);
    await group.clock.advance(5_000);
    const members = [group.leader, ...group.followers] as [Member, Member, Member];
    const levels = () => members.map(({ node }) => node.featureLevel);
    const upgradeAll = async () => {
      for (const member of members) restart(member, NEXT);
      await group.clock.advance(5_000);
    };
    return { group, members, levels, upgradeAll };
  }

  test.each(["012", "120", "201"])(
    "is reached with the last member, in the order %s",
    async (order) => {
      const { group, members, levels } = await startedGroup();
      for (const at of order) {
        expect(levels()).toEqual([NOW, NOW, NOW]);
        restart(members[Number(at)]!, NEXT);
        await group.clock.advance(5_000);
        await group.outcome(group.write(at, "1"));
      }
      expect(levels()).toEqual([NEXT, NEXT, NEXT]);
      for (const member of members) restart(member, NEXT);
      expect(levels()).toEqual([NEXT, NEXT, NEXT]);
    },
  );

  test("lets a member be downgraded before, and the status says so", async () => {
    const { group, members, levels } = await startedGroup();
    for (const member of members.slice(0, 2)) restart(member, NEXT);
    await group.clock.advance(5_000);
    const status = { upgraded: false, featureLevel: NOW, featureLevelMax: NEXT };
    expect(group.leader.service.status()).toMatchObject(status);
    restart(members[1], NOW);
    await group.clock.advance(5_000);
    expect([group.synced, levels()]).toEqual([2, [NOW, NOW, NOW]]);
  });

  test("afterward keeps that release from the data and from the group", async () => {
    const { group, members, upgradeAll } = await startedGroup();
    await upgradeAll();
    const [, follower] = members;
    expect(() => restart(follower, NOW)).toThrow(`has feature level ${NEXT}`);
    group.disks.lose(follower.settings.nodeId);
    restart(follower, NOW);
    await group.clock.advance(10_000);
    expect([follower.node.group.empty, follower.node.featureLevel]).toEqual([true, NOW]);
    expect(group.lines).toContainEqual(
      expect.stringContaining("follower1 runs an earlier release"),
    );
  });

  test("reaches a candidate that missed it before it leads", async () => {
    const { group, members, levels, upgradeAll } = await startedGroup();
    const [leader, missed] = members;
    group.deaf.add(missed.settings.address);
    await upgradeAll();
    expect(levels()).toEqual([NEXT, NOW, NEXT]);
    leader.stop();
    const levelsAsLeader: number[] = [];
    missed.node.events.on("groupChanged", () => levelsAsLeader.push(missed.node.featureLevel));
    await group.outcome(missed.node.group.promote({ force: false }));
    expect(levelsAsLeader[0]).toBe(NEXT);
  });

  test("is reached when the last member that lacks it is removed", async () => {
    const { group, members } = await startedGroup();
    for (const member of members.slice(0, 2)) restart(member, NEXT);
    await group.clock.advance(5_000);
    await group.outcome(group.leader.service.members!.remove("follower2"));
    await group.untilHolds(() => members[1].node.featureLevel === NEXT);
  });

  test("waits until a removed member that has missed its removal has heard of it", async () => {
    const { group, members } = await startedGroup();
    for (const member of members.slice(0, 2)) restart(member, NEXT);
    await group.clock.advance(5_000);
    members[2].stop();
    await group.outcome(group.leader.service.members!.remove("follower2"));
    await group.clock.advance(2_000);
    restart(members[2], NOW);
    const { node } = members[2];
    new MembershipCheck({ ...group, node, clock: node.clock, logger: silentLogger }).start();
    await group.clock.advance(15_000);
    expect([node.group.roster.removed, members[1].node.featureLevel]).toEqual([true, NEXT]);
  });

  test.each(["controller", "w3"])("waits in a partitioned cluster for %s", async (last) => {
    const cluster = new MemoryPartitioned({ workers: 3, createStorage: newStorages().create });
    cluster.startController({ featureLevelMax: NOW });
    for (const place of cluster.workers) place.start({ featureLevelMax: NOW });
    await cluster.clock.advance(10_000);
    const levels = () => cluster.workers.map(({ worker }) => worker.node.featureLevel);
    const upgrade = async (id: string) => {
      const place = cluster.workers.find((each) => each.id === id);
      (place ?? cluster.controller).stop();
      if (place === undefined) cluster.startController({ featureLevelMax: NEXT });
      else place.start({ featureLevelMax: NEXT });
      await cluster.clock.advance(10_000);
    };
    for (const id of ["w1", "controller", "w2", "w3"]) if (id !== last) await upgrade(id);
    expect(levels()).toEqual([NOW, NOW, NOW]);
    await upgrade(last);
    expect(levels()).toEqual([NEXT, NEXT, NEXT]);
    await upgrade("controller");
    expect(cluster.controller.featureLevel).toBe(NEXT);
  });
});
