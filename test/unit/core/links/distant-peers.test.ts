/** Handshakes of six round trips of 600 ms, which together outlast every limit on silence. */
import { expect, mock, test } from "bun:test";
import { CrashProber } from "#core/links/crash-prober.ts";
import { probe } from "#core/replication/membership/probe.ts";
import { Callee } from "#core/routing/calls/callee.ts";
import { linkedForward } from "#core/routing/calls/caller.ts";
import { groupDirectory } from "#core/routing/peers/directory.ts";
import {
  MemoryCluster,
  type MemoryClusterOptions,
} from "../../../support/in-process/memory-cluster.ts";
import { startPartitioned } from "../../../support/in-process/memory-partitioned.ts";

const FOLLOWER = "http://follower1";

async function startDistant(options: Partial<MemoryClusterOptions> = {}) {
  const group = new MemoryCluster({ followers: 2, writeQuorum: 1, ...options });
  for (const { settings } of group.members) group.moveAway(settings.address);
  await group.start();
  await group.outcome(group.write("key", "1"));
  return group;
}

test.each([2, 4])("%d distant followers replace their leader", async (followers) => {
  for (let seed = 1; seed <= 2; seed++) {
    const writeQuorum = followers / 2;
    const group = await startDistant({ followers, writeQuorum, failoverMs: 2_000, seed });
    group.leader.stop();
    await group.untilHolds(() => group.followers.some(({ node }) => node.group.leader?.open));
    await group.clock.advance(10_000);
    expect(group.followers.filter(({ service }) => !service.readiness().ready)).toHaveLength(0);
  }
});

test("an operator's election waits for a distant voter", async () => {
  const group = await startDistant();
  group.leader.stop();
  const { service, node } = group.follower(1);
  await group.outcome(service.promote({ force: false }));
  expect(node.group.role).toBe("leader");
});

test("a forced election gets the write that only a distant voter has", async () => {
  const group = await startDistant();
  group.stall(1);
  await group.outcome(group.write("late", "2"));
  group.leader.stop();
  group.network.dropHeld(group.follower(1).settings.address);
  const { service } = group.follower(1);
  await group.outcome(service.promote({ force: true }));
  expect(service.readLocal("late")?.value).toBe("2");
});

test("an operator's election gives up on a voter that freezes during the handshake", async () => {
  const group = await startDistant();
  group.leader.stop();
  const promoted = group.follower(1).service.promote({ force: false });
  await group.clock.advance(1_900);
  group.stall(0);
  await expect(group.outcome(promoted, 2_000)).rejects.toMatchObject({ code: "unsafe" });
});

test("the probe of a new member waits for a distant node, but not for a silent one", async () => {
  const group = await startDistant();
  const parts = { ...group, hello: group.leader.node.hello, builds: group.leader.node.builds };
  expect((await group.outcome(probe(FOLLOWER, parts))).hello.node).toBe("follower1");
  group.stall(0);
  const probed = group.outcome(probe(FOLLOWER, parts), 2_600);
  await expect(probed).rejects.toMatchObject({ code: "cannot_join" });
});

test("the check for a crash gets an answer that comes late in the handshake", async () => {
  const group = await startDistant();
  const crashed = mock();
  new CrashProber({ ...group, timeoutMs: 1_000, awaited: () => [FOLLOWER], crashed }).check();
  await group.clock.advance(2_500);
  group.stopFollowers(0);
  await group.clock.advance(1_000);
  expect(crashed).toHaveBeenCalledWith(FOLLOWER, true);
});

async function startForwarding() {
  const group = await startDistant({ failoverMs: 2_000 });
  for (const { node, service } of group.members) {
    new Callee({ node, service, clock: node.clock, logger: group.logger, maxValueBytes: 1_000 });
  }
  const { node, service } = group.follower(0);
  return { group, node, service, forward: linkedForward({ ...group, node, timeoutMs: 2_500 }) };
}

test("a call link that is still opening serves the retry of a call that timed out", async () => {
  const { group, forward } = await startForwarding();
  const read = () => group.outcome(forward.read("http://leader", "key", "local"));
  expect(await read()).toEqual({ kind: "unsent" });
  expect(await read()).toMatchObject({ kind: "answer" });
});

test("a distant leader never counts as unreachable", async () => {
  const { group, node, service } = await startForwarding();
  node.reachability.watched = { ...groupDirectory(node), forwards: () => true };
  expect(await group.clock.runUntil(() => !service.readiness().ready, 100_000)).toBe(false);
});

test("the controller keeps a primary that is connecting to a distant voter", async () => {
  const cluster = await startPartitioned({ workers: 3, partitions: 1, heartbeatTimeoutMs: 4_000 });
  await cluster.clock.advance(3_000);
  const generationOf = () => cluster.controller.state?.partitions[0]?.assignment?.generation ?? 0;
  const [primary, generation] = [cluster.primaryOf("key"), generationOf()];
  const others = cluster.workers.filter((place) => place !== primary);
  for (const { address } of others) cluster.moveAway(address);
  primary.stop();
  await cluster.untilHolds(() =>
    others.some(({ worker }) => worker.node.groups.get(0)?.leader?.open),
  );
  await cluster.clock.advance(3_000);
  expect(generationOf()).toBe(generation + 1);
});
