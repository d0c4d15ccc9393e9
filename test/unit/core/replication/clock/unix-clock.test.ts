/** A single node whose keys expire by the wall clock, as under `kvnode redis-server`. */
import { describe, expect, test } from "bun:test";
import { clockOriginOf, savedOriginOf } from "#core/engine/wall-clock.ts";
import { METADATA_KEY, metadataOf } from "#core/entries/group/group-metadata.ts";
import type { GroupLeader } from "#core/replication/leader/group-leader.ts";
import { keptStorages } from "../../../../support/in-process/kept-storages.ts";
import { Member } from "../../../../support/in-process/memory-cluster.ts";
import { HOUR_MS, MINUTE_MS, RestartableGroup, shownAt, YEAR_MS } from "./restartable-group.ts";

const newStorages = keptStorages();
/** Longer than the interval of a node's periodic work. */
const TICK_MS = 600;

class Single extends RestartableGroup {
  /** With `isOlder`, the directory starts out with the group clock, as under `kvnode serve`. */
  static async start({ isOlder = false } = {}): Promise<Single> {
    const node = new Single(newStorages(), 0, 0);
    if (!isOlder) node.useUnixClock();
    await node.start();
    await node.put("long", 100 * MINUTE_MS);
    return node;
  }

  useUnixClock(): void {
    Object.assign(this.leader.settings, { unixClock: true });
  }

  get leading(): GroupLeader {
    return this.leader.node.group.leader as GroupLeader;
  }

  get storedMs(): number {
    return metadataOf(this.leading.replica.get(METADATA_KEY)).clockMs;
  }

  /** What PEXPIRETIME shows, and what a save has. */
  expiryTimes(key: string): [number, number] {
    const { proposer, replica } = this.leading;
    const expiresAtMs = replica.get(key)?.expiresAtMs ?? Number.NaN;
    return [clockOriginOf(proposer) + expiresAtMs, savedOriginOf(proposer) + expiresAtMs];
  }

  async step(aheadMs: number): Promise<void> {
    this.leader.wallAheadMs = aheadMs;
    await this.clock.advance(TICK_MS);
  }

  async restart(aheadMs: number, downMs = 0): Promise<void> {
    await this.switchOff(downMs);
    this.leader.wallAheadMs = aheadMs;
    await this.switchOn();
  }
}

describe.each(["step", "restart"] as const)("a wall clock that moves in a %s", (move) => {
  test("changes the TTL of a key, and never its expiry time", async () => {
    const node = await Single.start();
    const times = node.expiryTimes("long");
    const to1970 = -Math.floor(node.clock.timeOfDayMs() / MINUTE_MS);
    for (const minutes of [30, -30 * 24 * 60, to1970, 0]) {
      await node[move](minutes * MINUTE_MS);
      expect(node.shown("long")).toEqual([100 - minutes]);
      expect(node.expiryTimes("long")).toEqual(times);
    }
  });

  test("deletes the keys that it passes, for good", async () => {
    const node = await Single.start();
    await node[move](73 * YEAR_MS);
    expect(node.shown("long")).toEqual(["absent"]);
    await node.clock.advance(TICK_MS);
    await node[move](0);
    expect(node.shown("long")).toEqual(["absent"]);
    await node.put("later", MINUTE_MS);
    await node.restart(0, 2 * MINUTE_MS);
    expect(node.shown("later")).toEqual(["absent"]);
  });

  test.each([YEAR_MS, -YEAR_MS])("by %d ms leaves a record its ten minutes", async (aheadMs) => {
    const node = await Single.start();
    await node.put("long", 0);
    const settle = () => {
      const request = { idempotencyKey: "request", key: "a", ageMs: HOUR_MS };
      return node.outcome(node.leader.service.settle(request));
    };
    await node.put("a", 1, { once: { idempotencyKey: "request", fingerprint: "put" } });
    await node[move](aheadMs);
    await node.restart(aheadMs);
    await node.clock.advance(9 * MINUTE_MS);
    expect(await settle()).toMatchObject({ outcome: "applied" });
    await node.clock.advance(2 * MINUTE_MS);
    expect(await settle()).toEqual({ outcome: "unknown" });
  });
});

describe("a step", () => {
  test("is stored and logged once, as soon as a read meets it", async () => {
    const node = await Single.start();
    const beforeMs = node.storedMs;
    node.leader.wallAheadMs = -HOUR_MS;
    expect(node.shown("long")).toEqual([160]);
    await node.clock.advance(5);
    expect(node.storedMs - beforeMs).toBeWithin(-HOUR_MS, -HOUR_MS + 100);
    await node.clock.advance(5 * TICK_MS);
    expect(node.events.filter((event) => event === "clock.stepped")).toHaveLength(1);
  });

  test("is stored in the batch of a write that meets it", async () => {
    const node = await Single.start();
    node.leader.wallAheadMs = -HOUR_MS;
    const { version } = await node.put("a", MINUTE_MS);
    const entry = node.leading.replica.get(METADATA_KEY);
    expect(version).toMatchObject({ sequence: entry?.sequence });
  });

  test("applies while the disk is full, and is stored once it has room", async () => {
    const node = await Single.start();
    node.storages.fail("leader");
    await node.clock.advance(3 * TICK_MS);
    const beforeMs = node.storedMs;
    await node.step(-HOUR_MS);
    expect(node.shown("long")).toEqual([160]);
    expect(node.storedMs).toBe(beforeMs);
    node.storages.mend("leader");
    await node.clock.advance(2 * TICK_MS);
    expect(node.storedMs - beforeMs).toBeWithin(-HOUR_MS, -HOUR_MS + MINUTE_MS);
  });

  test("is the only reason for an idle node without TTLs to write", async () => {
    const node = await Single.start();
    await node.put("long", 0);
    await node.clock.advance(TICK_MS);
    await node.restart(0, HOUR_MS);
    const { sequence } = node.leading;
    await node.clock.advance(MINUTE_MS);
    expect(node.leading.sequence).toBe(sequence);
    await node.step(-HOUR_MS);
    await node.clock.advance(MINUTE_MS);
    expect(node.leading.sequence).toBe(sequence + 1);
  });
});

describe("a directory that began with the group clock", () => {
  async function upgraded() {
    const node = await Single.start({ isOlder: true });
    await node.clock.advance(2_000);
    // The stored reading is a lower bound on the group clock, by a millisecond.
    const times = node.expiryTimes("long").map((ms) => ms + 1) as [number, number];
    node.useUnixClock();
    return { node, times };
  }

  test("keeps its expiry times, and follows the wall clock", async () => {
    const { node, times } = await upgraded();
    await node.restart(0, 10 * MINUTE_MS);
    expect(node.shown("long")).toEqual([90]);
    await node.step(-5 * MINUTE_MS);
    expect(node.shown("long")).toEqual([95]);
    expect(node.expiryTimes("long")).toEqual(times);
  });

  test.each(["step", "restart"] as const)(
    "runs on, and saves the same times, after a %s to before its origin",
    async (move) => {
      const { node, times } = await upgraded();
      await node.restart(0);
      await node[move](-YEAR_MS);
      await node.put("new", 20 * MINUTE_MS);
      await node.clock.advance(MINUTE_MS);
      await node.restart(-YEAR_MS);
      expect([node.shown("long"), node.shown("new")]).toEqual([[99], [19]]);
      const [shownMs, savedMs] = node.expiryTimes("long");
      expect(shownMs - times[0]).toBeWithin(-YEAR_MS - 1_000, -YEAR_MS + 1_000);
      expect(savedMs).toBe(times[1]);
      await node[move](0);
      expect([node.shown("long"), node.shown("new")]).toEqual([[99], [19]]);
      expect(node.expiryTimes("long")).toEqual(times);
    },
  );

  test("without TTLs drops an origin that a clock which was ahead has left", async () => {
    const node = await Single.start({ isOlder: true });
    await node.step(YEAR_MS);
    await node.put("long", 0);
    await node.clock.advance(2_000);
    node.useUnixClock();
    await node.restart(0);
    await node.put("new", 20 * MINUTE_MS);
    const [shownMs] = node.expiryTimes("new");
    expect(node.expiryTimes("new")).toEqual([shownMs, shownMs]);
    await node.restart(0, 5 * MINUTE_MS);
    expect(node.shown("new")).toEqual([15]);
    expect(node.expiryTimes("new")).toEqual([shownMs, shownMs]);
  });
});

describe("from its first peer on", () => {
  async function withPeer(node: Single): Promise<Member> {
    const place = { nodeId: "peer", address: "http://peer", role: "follower" } as const;
    const peer = new Member(node, { ...node.leader.settings, ...place, unixClock: false });
    peer.start();
    await node.outcome(node.leader.service.members.add(place.address, { readOnly: false }));
    await node.untilHolds(() => node.leader.service.members.list().changing === null);
    return peer;
  }

  test.each([0, -HOUR_MS, HOUR_MS])("a node goes on from a step of %d ms", async (aheadMs) => {
    const node = await Single.start();
    const times = node.expiryTimes("long");
    await node.step(aheadMs);
    const peer = await withPeer(node);
    expect(node.expiryTimes("long")).toEqual(times);
    const left = 100 - aheadMs / MINUTE_MS;
    for (const laterMs of [YEAR_MS, -YEAR_MS]) {
      await node.step(laterMs);
      expect([shownAt(node.leader, "long"), shownAt(peer, "long")]).toEqual([left, left]);
    }
    await node.outcome(peer.service.promote({ force: false }));
    await node.clock.advance(MINUTE_MS);
    expect([shownAt(node.leader, "long"), shownAt(peer, "long")]).toEqual([left - 1, left - 1]);
  });

  test("a node follows a step that no tick has met yet", async () => {
    const node = await Single.start();
    const times = node.expiryTimes("long");
    const { leader } = node;
    const probe = leader.node.probe.bind(leader.node);
    leader.node.probe = async (address) => {
      const probed = await probe(address);
      leader.wallAheadMs = -HOUR_MS;
      // This tick comes after the peer is added, and before the peer connects.
      node.clock.after(0, () => leader.node.group.tick());
      return probed;
    };
    const peer = await withPeer(node);
    expect(node.expiryTimes("long")).toEqual(times);
    expect([shownAt(leader, "long"), shownAt(peer, "long")]).toEqual([160, 160]);
  });

  test("a clock that was ahead extends no TTL once the node starts alone again", async () => {
    const node = await Single.start();
    const peer = await withPeer(node);
    for (const aheadMs of [YEAR_MS, 0]) {
      node.leader.wallAheadMs = aheadMs;
      await node.clock.advance(3_000);
    }
    await node.outcome(node.leader.service.members.remove("peer"));
    peer.stop();
    await node.put("new", 20 * MINUTE_MS);
    await node.restart(0);
    expect([node.shown("long"), node.shown("new")]).toEqual([[100], [20]]);
    const [, savedMs] = node.expiryTimes("new");
    expect(savedMs - node.clock.timeOfDayMs()).toBeWithin(19 * MINUTE_MS, 21 * MINUTE_MS);
  });

  test("a restart with a wrong clock expires nothing", async () => {
    const node = await Single.start();
    const peer = await withPeer(node);
    await node.clock.advance(2_000);
    node.leader.wallAheadMs = YEAR_MS;
    node.leader.restart();
    await node.clock.advance(5_000);
    expect([shownAt(node.leader, "long"), shownAt(peer, "long")]).toEqual([100, 100]);
  });
});
