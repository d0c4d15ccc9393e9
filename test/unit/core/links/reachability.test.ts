/** A node finds out by itself whom it can't dial, and is not ready if that is its leader. */
import { describe, expect, test } from "bun:test";
import type { Link } from "#core/links/network.ts";
import { Callee } from "#core/routing/calls/callee.ts";
import { linkedForward } from "#core/routing/calls/caller.ts";
import { IDLE_MS } from "#core/routing/calls/outgoing-calls.ts";
import { groupDirectory } from "#core/routing/peers/directory.ts";
import { MemoryCluster } from "../../../support/in-process/memory-cluster.ts";
import { startPartitioned } from "../../../support/in-process/memory-partitioned.ts";
import type { VirtualWorld } from "../../../support/in-process/virtual-world.ts";
import { recordedLog } from "../../../support/stand-ins/recorded-log.ts";

const LEADER = "http://leader";
const DROPPED = "dropped";

/** By address, where new connections lead instead. Old ones survive, until `muteOld`. */
function firewall({ network }: VirtualWorld) {
  const rules = new Map<string, string>();
  const dialed: string[] = [];
  let mutedUpTo = 0;
  const connect = network.connect.bind(network);
  network.stall(DROPPED);
  network.connect = (address, events) => {
    const number = dialed.push(address);
    return connect(rules.get(address) ?? address, {
      ...events,
      message: (message) => number > mutedUpTo && events.message(message),
    });
  };
  const muteOld = () => {
    mutedUpTo = dialed.length;
  };
  return { rules, dialed, muteOld };
}

async function start({ forwards = true, failoverMs = 2_000 } = {}) {
  const { logger, events } = recordedLog();
  const group = new MemoryCluster({ followers: 2, writeQuorum: 1, failoverMs, logger });
  await group.start();
  for (const { node, service } of group.members) {
    new Callee({ node, service, clock: node.clock, logger, maxValueBytes: 1_000 });
  }
  const { node, service } = group.follower(0);
  const forward = linkedForward({ ...group, node, timeoutMs: 2_000 });
  node.reachability.watched = { ...groupDirectory(node), forwards: () => forwards };
  const isReady = () => service.readiness().ready;
  const staysReady = async (ms: number) => !(await group.clock.runUntil(() => !isReady(), ms));
  return { group, node, service, forward, events, isReady, staysReady, ...firewall(group) };
}

describe("a follower that hears its leader", () => {
  test.each([
    ["refused", "http://nobody"],
    ["dropped silently", DROPPED],
    ["answered by another node", "http://follower2"],
  ])("is not ready while connections to it are %s, and recovers", async (_, target) => {
    const { group, service, events, rules, isReady, staysReady, muteOld } = await start();
    expect(await staysReady(10_000)).toBe(true);
    rules.set(LEADER, target);
    muteOld();
    expect(await staysReady(1_900)).toBe(true);
    await group.untilHolds(() => !isReady(), 4_500);
    expect(service.readiness()).toMatchObject({ reason: expect.stringContaining(LEADER) });
    expect(await group.clock.runUntil(isReady, 60_000)).toBe(false);
    expect(service.status().unreachable).toContainKey(LEADER);
    rules.clear();
    await group.untilHolds(isReady, 1_500);
    const logged = events().filter((event) => event.startsWith("forward."));
    expect(logged).toEqual(["forward.failed", "forward.recovered"]);
  });

  test("finds a firewall that spares its unused link", async () => {
    const { group, rules, isReady, staysReady } = await start();
    expect(await staysReady(5_000)).toBe(true);
    rules.set(LEADER, DROPPED);
    await group.untilHolds(() => !isReady(), IDLE_MS + 5_000);
  });

  test("replaces an unused link that has died, before a request needs it", async () => {
    const { group, forward, staysReady, muteOld } = await start();
    expect(await staysReady(5_000)).toBe(true);
    muteOld();
    expect(await staysReady(6_000)).toBe(true);
    const sent = forward.read(LEADER, "key", "local");
    await group.clock.advance(3_000);
    expect((await sent).kind).toBe("answer");
  });

  test("stays ready while it forwards over a link that has survived", async () => {
    const { group, forward, rules, staysReady } = await start();
    const read = () => void forward.read(LEADER, "key", "local");
    read();
    group.clock.every(500, read);
    rules.set(LEADER, DROPPED);
    expect(await staysReady(60_000)).toBe(true);
  });

  test("stays ready if it never forwards, and still names those that it can't reach", async () => {
    const { service, rules, staysReady } = await start({ forwards: false });
    rules.set(LEADER, DROPPED).set("http://follower2", "http://nobody");
    expect(await staysReady(30_000)).toBe(true);
    expect(service.status().unreachable).toContainAllKeys([LEADER, "http://follower2"]);
  });

  test("stays ready while the leader runs a long command", async () => {
    const { group, node, rules, staysReady } = await start();
    rules.set(LEADER, DROPPED);
    group.clock.every(100, () => node.clock.longWork.reported(group.leader.node.hello.instance));
    expect(await staysReady(30_000)).toBe(true);
  });

  test("stays ready while a large message delays each handshake", async () => {
    const { group } = await start();
    const { network, clock } = group;
    const follower = group.follower(0);
    const busy: (() => void)[] = [];
    follower.stop();
    const node = follower.create({}, ({ accept }) => (link: Link) => {
      const events = accept(link);
      return {
        closed: events.closed,
        message(message) {
          if (message.type === "hello" && message.purpose === "replication")
            busy.push(events.transferring!);
          events.message(message);
        },
      };
    });
    node.reachability.watched = { addresses: () => [], forwards: () => true };
    node.start();
    const connect = network.connect.bind(network);
    network.connect = (address, events) =>
      connect(address, {
        ...events,
        message: (message) =>
          address === LEADER
            ? clock.after(8_000, () => events.message(message))
            : events.message(message),
      });
    clock.every(100, () => busy.at(-1)?.());
    await group.untilHolds(() => follower.service.readiness().ready);
    expect(await clock.runUntil(() => !follower.service.readiness().ready, 60_000)).toBe(false);
  });

  test("is more patient where handshakes are slow", async () => {
    const { group, staysReady } = await start();
    const { network, clock } = group;
    const connect = network.connect.bind(network);
    let delayMs = 1_000;
    network.connect = (address, events) =>
      connect(address, {
        ...events,
        message: (one) => clock.after(delayMs, () => events.message(one)),
      });
    expect(await staysReady(10_000)).toBe(true);
    delayMs = 7_000;
    expect(await staysReady(60_000)).toBe(true);
  });

  test("does not blame the network for a leader that is silent", async () => {
    const { group, events, rules } = await start({ failoverMs: 5_000 });
    rules.set(LEADER, DROPPED);
    for (const { settings } of group.members) group.network.stall(settings.address);
    await group.clock.advance(20_000);
    expect(events()).not.toContain("forward.failed");
  });

  test("makes few dials while all is well", async () => {
    const { group, dialed } = await start();
    await group.clock.advance(60_000);
    expect(dialed.length).toBeLessThanOrEqual(4);
  });
});

test("a worker names each one that it can't dial, and is not ready if that is all", async () => {
  const cluster = await startPartitioned({ workers: 3 });
  const [first, ...others] = cluster.workers.map(({ worker }) => worker);
  const { node, service, directory } = first!;
  node.reachability.watched = { addresses: () => directory.addresses(), forwards: () => true };
  const [second, third] = others.map((one) => one.node.settings.address);
  const { rules, muteOld } = firewall(cluster);
  rules.set(second!, DROPPED);
  await cluster.clock.advance(10_000);
  expect(service.partitioned.status().unreachable).toEqual({ [second!]: "no response" });
  expect(service.readiness().ready).toBe(true);
  rules.set(third!, DROPPED);
  muteOld();
  await cluster.untilHolds(() => !service.readiness().ready, 10_000);
  rules.clear();
  await cluster.untilHolds(() => service.readiness().ready, 1_500);
});
