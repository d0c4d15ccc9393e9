/** Elections, catch-ups and handovers on links that a value needs many timeouts to cross. */
import { describe, expect, test } from "bun:test";
import { crc32 } from "node:zlib";
import type { GroupMessage } from "#core/contracts/protocol/messages.ts";
import { MBIT } from "../../../support/faults/slow-line.ts";
import { VirtualLine } from "../../../support/faults/virtual-line.ts";
import {
  type Member,
  MemoryCluster,
  type MemoryClusterOptions,
} from "../../../support/in-process/memory-cluster.ts";
import { putAt } from "../../../support/in-process/writes.ts";
import { rewriteMessages } from "./tampering-network.ts";

const MIB = 1024 * 1024;
/** It takes 17 s at 1 Mbit/s, which is longer than any timeout. */
const LARGE_BYTES = 2 * MIB;
const LONG_MS = 300_000;

const textOf = (bytes: number) => JSON.stringify("v".repeat(bytes));

class SlowGroup extends MemoryCluster {
  readonly messages: GroupMessage[] = [];

  constructor(options: Partial<MemoryClusterOptions> = {}) {
    super({ followers: 2, writeQuorum: 1, ...options });
    rewriteMessages(this.network, (message) => {
      this.messages.push(message);
      return [message];
    });
  }

  /** Closes the links to the member. The new ones cross the returned line. */
  slowDown({ settings: { address } }: Member, mbits = 1, roundTripMs = 40): VirtualLine {
    const line = new VirtualLine(this.clock, mbits * MBIT, roundTripMs);
    this.network.lines.set(address, line);
    this.network.cut(address);
    return line;
  }

  async fill(count: number, bytes: number): Promise<void> {
    const value = textOf(bytes);
    for (let at = 0; at < count; at++) await this.outcome(this.write(`key${at}`, value));
  }

  /** Only the leader and the first follower get these values. Then the leader is gone. */
  async loseLeaderWith(count: number, bytes: number): Promise<VirtualLine> {
    await this.start();
    this.stall(...this.followers.slice(1).map((_, at) => at + 1));
    await this.clock.advance(100);
    await this.fill(count, bytes);
    this.leader.stop();
    for (const { settings } of this.followers.slice(1)) this.network.dropHeld(settings.address);
    return this.slowDown(this.follower(0));
  }

  async untilRejoined(): Promise<void> {
    await this.clock.advance(2_000);
    await this.untilHolds(() => this.synced === this.followers.length);
  }

  catchUpOf(index: number) {
    return this.leader.service.status().followers[index]?.catchUp;
  }
}

describe("an election", () => {
  test.each([
    [1, 16 * MIB],
    [8, LARGE_BYTES / 8],
  ])("by an operator fetches %d × %d bytes once", async (count, bytes) => {
    const group = new SlowGroup();
    const line = await group.loseLeaderWith(count, bytes);
    const { service } = group.follower(1);
    await group.outcome(service.promote({ force: false }), LONG_MS);
    expect(service.readLocal("key0")?.value?.length).toBe(bytes + 2);
    expect(line.outward.bytes / (count * bytes)).toBeWithin(1, 1.1);
  });

  test.each([2, 6])("among %d followers waits for the one that fetches", async (followers) => {
    const group = new SlowGroup({ followers, failoverMs: 1_000 });
    // It would be preferred if it campaigned.
    Object.assign(group.follower(0).settings, { failoverMs: undefined });
    const line = await group.loseLeaderWith(1, LARGE_BYTES);
    await group.untilHolds(() => line.outward.bytes > LARGE_BYTES / 2);
    const roles = () => group.followers.map(({ node }) => node.group.role);
    expect(roles().filter((role) => role !== "follower")).toEqual(["candidate"]);
    await group.untilHolds(() => roles().includes("leader"));
    expect(line.outward.bytes / LARGE_BYTES).toBeWithin(1, 1.2);
  });

  test("does not use a later source that loses its data meanwhile, and votes again", async () => {
    const group = new SlowGroup({ followers: 4 });
    // Each write reaches one follower: `large` the first, and `small` the second.
    const copies = { large: 0, small: -1 };
    rewriteMessages(group.network, (message) => {
      const key = message.type === "entries" ? message.entries[0]?.key : undefined;
      return (key === "large" || key === "small") && copies[key]++ !== 0 ? [] : [message];
    });
    await group.start();
    await group.outcome(group.write("large", textOf(LARGE_BYTES)));
    await group.outcome(group.write("small", "1"));
    group.leader.stop();
    const line = group.slowDown(group.follower(0));
    const promoted = group.follower(2).service.promote({ force: false });
    await group.untilHolds(() => line.outward.bytes > LARGE_BYTES / 4);
    group.follower(1).restart();
    // Only the old leader has `small` now, so no election without it is safe.
    await expect(group.outcome(promoted, LONG_MS)).rejects.toMatchObject({ code: "unsafe" });
  });

  test("sends an uncommitted value once more to a follower that holds it", async () => {
    const group = new SlowGroup({ failoverMs: 1_000 });
    // The followers never learn that the value is committed.
    let isMuted = false;
    rewriteMessages(group.network, (it) => (isMuted && it.type === "acknowledge" ? [] : [it]));
    await group.start();
    isMuted = true;
    group.write("large", textOf(LARGE_BYTES)).catch(() => {});
    await group.clock.advance(10);
    group.leader.stop();
    isMuted = false;
    const lines = group.followers.map((follower) => group.slowDown(follower));
    const opens = () => group.followers.some(({ node }) => node.group.leader?.open);
    await group.untilHolds(opens, LONG_MS);
    await group.clock.advance(30_000);
    const bytes = lines.reduce((sum, line) => sum + line.inward.bytes + line.outward.bytes, 0);
    expect(bytes / LARGE_BYTES).toBeWithin(1, 1.1);
  });

  test("gives up on a source that freezes in the middle", async () => {
    const group = new SlowGroup();
    await group.loseLeaderWith(1, LARGE_BYTES);
    const { service, node } = group.follower(1);
    const promoted = service.promote({ force: false });
    await group.clock.advance(8_000);
    group.stall(0);
    await group.untilHolds(() => !node.group.voting, 3_600);
    await expect(group.outcome(promoted, 10_000)).rejects.toMatchObject({ name: "KvError" });
  });
});

describe("a leader", () => {
  test("does not repeat what was in flight when a follower's queue filled", async () => {
    const group = new SlowGroup({ linkQueueBytes: 4 * MIB });
    await group.start();
    const line = group.slowDown(group.follower(1));
    await group.untilRejoined();
    await group.fill(8, 0.9 * MIB);
    await group.untilHolds(() => line.inward.bytes > 7.2 * MIB, LONG_MS);
    await group.untilEqual();
    expect(line.inward.bytes).toBeLessThan(7.5 * MIB);
  });

  test("is not delayed by a slow follower that the quorum does not need", async () => {
    const group = new SlowGroup();
    await group.start();
    group.slowDown(group.follower(0));
    await group.untilRejoined();
    const startMs = group.clock.nowMs();
    await group.fill(12, LARGE_BYTES);
    await group.fill(500, 10);
    expect(group.clock.nowMs() - startMs).toBeLessThan(10);
  });

  test("hands over only when a crossing write has arrived", async () => {
    const group = new SlowGroup({ failoverMs: 1_000 });
    await group.start();
    for (const follower of group.followers) group.slowDown(follower);
    await group.untilRejoined();
    group.write("large", textOf(LARGE_BYTES)).catch(() => {});
    await group.clock.advance(10);
    group.leader.node.group.roles.retire();
    await group.untilHolds(() => group.leader.node.group.role !== "leader", LONG_MS);
    expect(group.followers.some(({ service }) => service.readLocal("large"))).toBe(true);
  });

  test("gets the reads of a follower whose barrier is behind a large value", async () => {
    const group = new SlowGroup();
    await group.start();
    group.slowDown(group.follower(1));
    await group.untilRejoined();
    await group.outcome(putAt(group.leader.service, "large", textOf(LARGE_BYTES)));
    const { promise, resolve } = Promise.withResolvers();
    group.follower(1).node.group.barriers.request(resolve);
    expect(await group.outcome(promise, 1_000)).toBe("behind");
  });
});

describe("a catch-up", () => {
  async function startLate(count: number, bytes: number, change = (_: Member) => {}) {
    const group = new SlowGroup();
    group.members.forEach(change);
    await group.start();
    group.stopFollowers(1);
    await group.fill(count, bytes);
    return group;
  }

  test.each([
    [1, LARGE_BYTES],
    [200, LARGE_BYTES / 200],
  ])("of %d × %d bytes is estimated by the measured rate", async (count, bytes) => {
    const group = await startLate(count, bytes);
    group.slowDown(group.follower(1));
    group.follower(1).start();
    await group.untilHolds(() => (group.catchUpOf(1)?.progress ?? 0) > 0.2);
    const [leftMs, startMs] = [group.catchUpOf(1)?.leftMs ?? 0, group.clock.nowMs()];
    await group.untilHolds(() => group.synced === 2);
    expect(leftMs / (group.clock.nowMs() - startMs)).toBeWithin(0.85, 1.15);
  });

  test.each(["page", "image"])("by %s uses most of 100 Mbit/s over 80 ms", async (type) => {
    const group = await startLate(600, 50_000, (member) => {
      if (type === "page") return;
      member.build = { id: "1", crc32 };
      Object.assign(member.settings, { bulkEntries: 10 });
    });
    group.slowDown(group.follower(1), 100, 80);
    group.follower(1).start();
    await group.untilHolds(() => group.catchUpOf(1) !== undefined);
    const startMs = group.clock.nowMs();
    await group.untilHolds(() => group.synced === 2);
    const share = (600 * 50_000) / (100 * MBIT) / ((group.clock.nowMs() - startMs) / 1_000);
    expect(group.messages.filter((message) => message.type === type).length).toBeGreaterThan(20);
    expect(share).toBeGreaterThan(0.7);
  });

  test("queues no more than two pages on a slow link", async () => {
    const group = await startLate(100, 50_000);
    group.slowDown(group.follower(1));
    group.follower(1).start();
    await group.untilHolds(() => {
      expect(group.leader.node.group.leader?.followerView(1).queueBytes).toBeLessThan(0.7 * MIB);
      return group.synced === 2;
    }, LONG_MS);
  });
});
