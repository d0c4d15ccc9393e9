import { describe, expect, test } from "bun:test";
import { RETURN_CHECKS, SILENT_CHECKS_MAX } from "#server/redis/pubsub/publishers.ts";
import { QUIET_MS } from "#server/redis/pubsub/reporter.ts";
import { times } from "../../../redis/wire.ts";
import { pubsubGroup } from "./pubsub-nodes.ts";

describe("PUBLISH", () => {
  test("counts the channels and patterns of other nodes, as far as tokens allow", async () => {
    const { a, b, pass } = await pubsubGroup();
    const all = [a.subscribe("news"), b.subscribe("news"), b.subscribe("news")];
    all.push(b.subscribe("n?ws", "pattern"), b.subscribe("*", "pattern", "app/"));
    all.push(b.subscribe("news", "shard"));
    await pass(50);
    expect([a.publish("news"), a.publish("app/x"), a.publish("other")]).toEqual([4, 1, 0]);
    expect(a.channels.publish("news", "m", "shard")).toBe(1);
    await pass(50);
    expect(all.map(({ messages }) => messages)).toEqual(times(6, () => 1));
    for (const one of all) one.close();
    await pass(50);
    expect([a.publish("news"), a.publish("app/x")]).toEqual([0, 0]);
  });

  test("counts only its own node for cluster clients", async () => {
    const { a, b, pass } = await pubsubGroup({ redisDiscovery: "cluster" });
    b.subscribe("news");
    await pass(2_000);
    expect([a.publish("news"), b.publish("news")]).toEqual([0, 1]);
  });

  test("counts earlier subscriptions at a new node, and none of a dead one", async () => {
    const { world, start, b, pass } = await pubsubGroup();
    const names = times(1_200, (at) => `room${at}`);
    b.subscribe(names);
    await pass(2_000);
    const late = start(world.follower(1));
    await pass(2_000);
    expect(names.filter((name) => late.channels.countSubscribers(name) !== 1)).toEqual([]);
    b.kill();
    await pass(50);
    expect(late.publish("room1")).toBe(0);
  });

  test("counts correctly after reports were lost", async () => {
    const { a, b, pass } = await pubsubGroup();
    const old = b.subscribe("old");
    await pass(50);
    b.forgetLinks();
    old.close();
    b.subscribe("new");
    await pass(20_000);
    expect([a.publish("old"), a.publish("new")]).toEqual([0, 1]);
  });

  test("does not return 0 for a subscription that it has no room to remember", async () => {
    const { world, start, b, pass } = await pubsubGroup();
    const small = start(world.follower(1), { pendingBytes: 64 * 1024 });
    const many = b.subscribe(times(2_000, (at) => `room${at}`));
    await pass(50);
    expect([small.publish("room1999"), small.publish("other")]).toEqual([1, 1]);
    b.subscribe("stays");
    many.close();
    await pass(65_000);
    expect([small.publish("stays"), small.publish("other")]).toEqual([1, 0]);
  });
});

/** Node `b` has subscribers, and has had one message from `a`. */
async function listening() {
  const group = await pubsubGroup();
  const { a, b, pass } = group;
  const subscribers = [b.subscribe("news"), b.subscribe("n*", "pattern")];
  await pass(1_500);
  a.publish("news");
  await pass(10);
  return { ...group, closed: () => subscribers.map(({ isClosed }) => isClosed), subscribers };
}

describe("a subscriber is disconnected", () => {
  test("if a link loses messages, unless it subscribed later or only to events", async () => {
    const { a, b, pass, closed } = await listening();
    const spared = [b.subscribe("+switch-master"), b.subscribe("__keyspace@0__:*", "pattern")];
    a.forgetLinks();
    a.publish("news");
    await pass(500);
    const early = b.subscribe("news");
    await pass(SILENT_CHECKS_MAX * 1_000);
    expect([...closed(), early.isClosed]).toEqual([true, true, true]);
    spared.push(b.subscribe("news"));
    await pass(30_000);
    expect(spared.map(({ isClosed }) => isClosed)).toEqual([false, false, false]);
  });

  test("if it subscribed while another node's messages were not arriving", async () => {
    const { a, b, pass } = await pubsubGroup();
    a.seen.isBlocked = true;
    const subscriber = b.subscribe("news");
    await pass(10);
    a.publish("news");
    await pass(30_000);
    a.seen.isBlocked = false;
    await pass(15_000);
    expect(subscriber).toMatchObject({ messages: 0, isClosed: true });
  });

  test("if a node's messages reach only a third node, even if the sender then dies", async () => {
    const { world, start, a, b, pass } = await pubsubGroup();
    const third = start(world.follower(1)).subscribe("news");
    a.seen.blockedAddress = b.address;
    await pass(30_000);
    const subscriber = b.subscribe("news");
    await pass(30_000);
    expect(subscriber.isClosed).toBe(false);
    a.publish("news");
    await pass(2_000);
    a.kill();
    const later = b.subscribe("news");
    await pass(SILENT_CHECKS_MAX * 1_000);
    expect(subscriber).toMatchObject({ messages: 0, isClosed: true });
    expect(third).toMatchObject({ messages: 1, isClosed: false });
    expect(later.isClosed).toBe(false);
  });

  test("if too many messages have waited for its frozen node", async () => {
    const { world, a, pass, closed } = await listening();
    world.stall(0);
    await pass(3_000);
    for (let count = 0; count < 24; count++) a.publish("other", "x".repeat(512 * 1024));
    world.resume(0);
    await pass(1_500);
    expect(closed()).toEqual([true, true]);
  });

  test("if a node dies while it publishes", async () => {
    const { a, pass, closed } = await listening();
    await pass(1_000);
    a.publish("news");
    a.kill();
    await pass(RETURN_CHECKS * 1_000 + 50);
    expect(closed()).toEqual([true, true]);
  });

  test("if a node dies while it publishes, although none of its statuses has arrived", async () => {
    const { a, b, pass } = await pubsubGroup();
    a.peers.tellEach = () => {};
    const subscriber = b.subscribe("news");
    a.publish("news");
    await pass(500);
    expect(subscriber).toMatchObject({ messages: 1, isClosed: false });
    a.kill();
    await pass(RETURN_CHECKS * 1_000 + 50);
    expect(subscriber.isClosed).toBe(true);
  });
});

describe("a subscriber stays connected", () => {
  type Group = Awaited<ReturnType<typeof listening>>;
  const events: Record<string, (group: Group) => unknown> = {
    "a node dies that is not publishing": async ({ a, pass }) => {
      await pass(2 * QUIET_MS);
      a.kill();
    },
    "a node stops while it publishes": ({ a }) => {
      a.channels.others.reporter.close();
      a.kill();
    },
    "a link is reset after its messages were confirmed": async ({ a, pass }) => {
      await pass(400);
      a.resetLinks();
    },
    "its node pauses": async ({ world, a, pass }) => {
      world.stall(0);
      a.publish("news");
      await pass(5_000);
      world.resume(0);
    },
  };
  test.each(Object.entries(events))("if %s", async (_, happen) => {
    const group = await listening();
    await happen(group);
    await group.pass(60_000);
    expect(group.closed()).toEqual([false, false]);
  });

  test("if its node has missed messages only before it started", async () => {
    const { world, start, a, pass } = await listening();
    await pass(2_000);
    const subscriber = start(world.follower(1)).subscribe("news");
    await pass(5_000);
    a.publish("news");
    await pass(5_000);
    expect(subscriber).toMatchObject({ messages: 1, isClosed: false });
  });
});

test("reports end when no node has subscribers or publishes", async () => {
  const { a, b, pass, subscribers } = await listening();
  for (const one of subscribers) one.close();
  await pass(25_000);
  const frames = a.seen.frames + b.seen.frames;
  await pass(60_000);
  expect(a.seen.frames + b.seen.frames).toBe(frames);
});
