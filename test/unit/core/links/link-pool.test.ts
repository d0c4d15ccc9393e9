/** The links that all groups of a node share, and how each group sees them. */
import { beforeEach, describe, expect, test } from "bun:test";
import { type Logger, silentLogger } from "#base/logging/log.ts";
import type { GroupMessage, HelloMessage, PeerMessage } from "#core/contracts/protocol/messages.ts";
import { Builds } from "#core/links/builds.ts";
import { FeatureLevel } from "#core/links/feature-level.ts";
import { LinkPool } from "#core/links/link-pool.ts";
import { answerToProbe, isProbe } from "#core/links/mtu-probe.ts";
import type { Link, LinkEvents } from "#core/links/network.ts";
import type { Member } from "#core/links/peer-link.ts";
import { PeerLinks } from "#core/links/peer-links.ts";
import { LinkRefusals } from "#core/links/refusals.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { helloOf } from "../../../support/data/hello.ts";
import { MemoryCluster, startMemoryCluster } from "../../../support/in-process/memory-cluster.ts";
import { MemoryNetwork } from "../../../support/in-process/memory-network.ts";

const HEARTBEAT_EVERY_MS = 500;
const HELLO = helloOf("w1", { instance: "one" });

/** The remote end. It answers link-level messages like a real node and records all others. */
class OtherNode {
  readonly address: string;
  readonly links: Link[] = [];
  readonly received: PeerMessage[] = [];
  closed = 0;
  /** How many of the received bytes it pretends were lost. */
  lostBytes = 0;

  constructor(network: MemoryNetwork, name: string, instance = name) {
    this.address = `http://${name}`;
    const hello = { ...HELLO, node: name, instance, address: this.address };
    network.listen(this.address, (link) => this.#accept(link, hello));
  }

  send(message: PeerMessage): void {
    this.links.at(-1)?.send(message);
  }

  #accept(link: Link, hello: HelloMessage): LinkEvents {
    this.links.push(link);
    return {
      message: (message) => {
        if (message.type === "hello") {
          link.send(hello);
        } else if (message.type === "ping") {
          link.send({ type: "pong", receivedBytes: link.receivedBytes - this.lostBytes });
        } else if (isProbe(message)) {
          link.send(answerToProbe(message));
        } else {
          this.received.push(message);
        }
      },
      closed: () => {
        this.closed += 1;
      },
    };
  }
}

/** One group's links, and the events that it received. */
class TestGroup {
  readonly links: PeerLinks;
  readonly events: string[] = [];
  readonly received: GroupMessage[] = [];

  constructor(pool: LinkPool, group: number, members: readonly Member[]) {
    this.links = new PeerLinks({
      group,
      members,
      slot: 0,
      pool,
      events: {
        peerUp: (index) => this.events.push(`up ${index}`),
        peerDown: (index) => this.events.push(`down ${index}`),
        peerMessage: (_, message) => this.received.push(message),
      },
    });
  }

  get connected(): boolean[] {
    return this.links.peers.map(({ connected }) => connected);
  }
}

const fenced = (group: number) => ({ type: "fenced", group, epoch: 1, promised: 2 }) as const;
const fetch = (group: number) => ({ type: "fetch", group, epoch: 1, above: 0 }) as const;

let clock: VirtualClock;
let network: MemoryNetwork;
let pool: LinkPool;
let other: OtherNode;
let complaints: unknown[];

function poolOn(network: MemoryNetwork, clock: VirtualClock): LinkPool {
  const logger: Logger = { ...silentLogger, error: (...line) => complaints.push(line) };
  const level = new FeatureLevel({ stored: 0, max: HELLO.featureLevelMax, store() {} });
  const builds = new Builds({ level, refusals: new LinkRefusals(clock), logger });
  const greeting = { hello: HELLO, builds, silenceMs: 3_000 };
  return new LinkPool({ ...greeting, network, clock, random: createSeededRandom(1), logger });
}

beforeEach(() => {
  clock = new VirtualClock();
  network = new MemoryNetwork(clock);
  complaints = [];
  pool = poolOn(network, clock);
  clock.every(HEARTBEAT_EVERY_MS, () => pool.tick());
  other = new OtherNode(network, "w2");
});

/** Starts a group that has the other node as its only peer. */
function groupOf(group: number, ...addresses: string[]): TestGroup {
  const peers = addresses.length > 0 ? addresses : [other.address];
  const members = [HELLO.address, ...peers].map((address, slot) => ({ address, slot }));
  const made = new TestGroup(pool, group, members);
  made.links.start();
  return made;
}

/** Like `groupOf`, and gives the links time to open. */
async function dialed(group: number, ...addresses: string[]): Promise<TestGroup> {
  const made = groupOf(group, ...addresses);
  await clock.advance(100);
  return made;
}

test("the backoff ends when the peer is known to be running again", async () => {
  const address = "http://w3";
  const group = groupOf(1, address);
  await clock.advance(1_000);
  new OtherNode(network, "w3");
  pool.retryNow(address);
  await clock.advance(1);
  expect(group.connected).toEqual([true]);
});

describe("groups with the same peer", () => {
  test("share one link, and each is notified when it is up", async () => {
    const groups = Array.from({ length: 1_024 }, (_, group) => groupOf(group));
    await clock.advance(100);
    expect(other.links).toHaveLength(1);
    expect(pool.size).toBe(1);
    expect(groups.every(({ events }) => events.join() === "up 0")).toBe(true);
  });

  test("receive only their own messages", async () => {
    const [one, two] = [groupOf(1), await dialed(2)];
    other.send(fenced(2));
    other.send(fenced(3));
    await clock.advance(1);
    expect(one.received).toEqual([]);
    expect(two.received).toEqual([fenced(2)]);
  });

  test("find an existing link connected, without a notification", async () => {
    await dialed(1);
    const late = groupOf(2);
    expect(late.connected).toEqual([true]);
    late.links.peers[0]?.send(fetch(2));
    await clock.advance(100);
    expect(late.events).toEqual([]);
    expect(other.received).toEqual([fetch(2)]);
  });

  test("keep the link when one of them releases it, and the other end is notified", async () => {
    const [one, two] = [groupOf(1), await dialed(2)];
    one.links.stop();
    await clock.advance(10_000);
    expect(other.received).toEqual([{ type: "leave", group: 1 }]);
    expect(other.closed).toBe(0);
    other.send(fenced(1));
    other.send(fenced(2));
    await clock.advance(1);
    expect(one.received).toEqual([]);
    expect(two.received).toEqual([fenced(2)]);
    expect(two.events).toEqual(["up 0"]);
  });

  test("close the link shortly after the last one releases it", async () => {
    groupOf(1).links.stop();
    const two = await dialed(2);
    two.links.stop();
    await clock.advance(500);
    expect(other.closed).toBe(0);
    const three = groupOf(3);
    expect(three.connected).toEqual([true]);
    three.links.stop();
    await clock.advance(5_000);
    expect({ links: other.links.length, closed: other.closed }).toEqual({ links: 1, closed: 1 });
    expect(pool.size).toBe(0);
  });

  test("are all notified when the link goes down and when it is up again", async () => {
    const [one, two] = [groupOf(1), await dialed(2)];
    network.cut(other.address);
    await clock.advance(100);
    for (const { events } of [one, two]) expect(events).toEqual(["up 0", "down 0", "up 0"]);
  });
});

describe("an unresponsive node", () => {
  test("is considered down within 3.5 s, even if all groups are idle", async () => {
    const one = groupOf(1);
    await clock.advance(10_100);
    network.stall(other.address);
    await clock.advance(3_500);
    expect(one.connected).toEqual([false]);
    expect(one.events).toEqual(["up 0", "down 0"]);
  });

  test("is up again when it resumes", async () => {
    const one = await dialed(1);
    network.stall(other.address);
    await clock.advance(20_000);
    network.resume(other.address);
    await clock.advance(5_000);
    expect(one.connected).toEqual([true]);
  });

  test("stays connected as long as it answers pings", async () => {
    const one = groupOf(1);
    await clock.advance(60_000);
    expect(one.events).toEqual(["up 0"]);
    expect(other.links).toHaveLength(1);
  });

  test("is dialed again when data was lost in transit", async () => {
    const one = await dialed(1);
    other.lostBytes = 1;
    await clock.advance(1_100);
    other.lostBytes = 0;
    await clock.advance(1_000);
    expect(one.events.slice(0, 3)).toEqual(["up 0", "down 0", "up 0"]);
    expect(one.connected).toEqual([true]);
  });
});

describe("a node that receives small messages but not large ones", () => {
  test("is not considered connected until large messages arrive", async () => {
    network.narrow(other.address, 1_000);
    const one = groupOf(1);
    await clock.advance(20_000);
    expect(other.links.length).toBeGreaterThan(1);
    expect(one).toMatchObject({ connected: [false], events: [] });
    network.resume(other.address);
    await clock.advance(6_000);
    expect(one).toMatchObject({ connected: [true], events: ["up 0"] });
  });

  test("is considered down within 5 s, even if no group sends large messages", async () => {
    const one = groupOf(1);
    await clock.advance(20_000);
    expect(one.events).toEqual(["up 0"]);
    network.narrow(other.address, 1_000);
    await clock.advance(5_000);
    expect(one.events).toEqual(["up 0", "down 0"]);
    await clock.advance(60_000);
    expect(one.events).toEqual(["up 0", "down 0"]);
  });

  test("is dialed again at increasing intervals", async () => {
    network.narrow(other.address, 1_000);
    groupOf(1);
    await clock.advance(60_000);
    expect(other.links.length).toBeLessThan(20);
  });
});

describe("a node that answers pings but not one group's messages", () => {
  test("is greeted again by that group only", async () => {
    const [one, two] = [groupOf(1), await dialed(2)];
    one.links.peers[0]?.send(fetch(1));
    const cancel = clock.every(HEARTBEAT_EVERY_MS, () => {
      one.links.checkSilence();
      two.links.checkSilence();
    });
    await clock.advance(3_000);
    expect(one.events).toEqual(["up 0"]);
    await clock.advance(2_000);
    cancel();
    expect(one.events).toEqual(["up 0", "down 0", "up 0"]);
    expect(two.events).toEqual(["up 0"]);
    expect(other.received).toEqual([fetch(1), { type: "leave", group: 1 }]);
  });

  test("is replaced by the node that its address now points to", async () => {
    const [one, two] = [groupOf(1), await dialed(2)];
    const newcomer = new OtherNode(network, "w2", "another instance");
    one.links.peers[0]?.send(fetch(1));
    clock.every(HEARTBEAT_EVERY_MS, () => one.links.checkSilence());
    await clock.advance(5_000);
    expect([one, two].map(({ connected }) => connected)).toEqual([[true], [true]]);
    two.links.peers[0]?.send(fetch(2));
    await clock.advance(100);
    expect(newcomer.received).toContainEqual(fetch(2));
  });

  test("is given time for messages that are still in flight", async () => {
    const one = await dialed(1);
    network.stall(other.address);
    one.links.peers[0]?.send(fetch(1));
    clock.every(HEARTBEAT_EVERY_MS, () => one.links.checkSilence());
    await clock.advance(2_500);
    network.resume(other.address);
    await clock.advance(2_500);
    expect(one.events).toEqual(["up 0"]);
  });
});

describe("bytes in flight", () => {
  test("are counted across all groups, and pings confirm their arrival", async () => {
    const [one, two] = [groupOf(1), await dialed(2)];
    one.links.peers[0]?.send(fetch(1));
    expect(two.links.peers[0]?.outstandingBytes).toBeGreaterThan(20);
    await clock.advance(1_000);
    expect(one.links.peers[0]?.outstandingBytes).toBe(0);
    expect(two.links.peers[0]?.outstandingBytes).toBe(0);
  });
});

describe("a rejected peer", () => {
  test("is dialed again after a long delay if only one group uses it", async () => {
    const one = await dialed(1);
    one.links.peers[0]?.reject("of no use");
    expect(one.connected).toEqual([false]);
    await clock.advance(900);
    expect({ links: other.links.length, closed: other.closed }).toEqual({ links: 1, closed: 1 });
    await clock.advance(1_100);
    expect(one.events).toEqual(["up 0", "down 0", "up 0"]);
    expect(other.links).toHaveLength(2);
  });

  test("stays up for a second group, and returns to the first after a long delay", async () => {
    const [one, two] = [groupOf(1), await dialed(2)];
    one.links.peers[0]?.reject("of no use");
    expect(one.connected).toEqual([false]);
    one.links.peers[0]?.send(fetch(1));
    other.send(fenced(1));
    await clock.advance(900);
    expect(one.events).toEqual(["up 0", "down 0"]);
    expect(one.received).toEqual([]);
    expect(other.received).toEqual([{ type: "leave", group: 1 }]);
    await clock.advance(1_100);
    expect(one.events).toEqual(["up 0", "down 0", "up 0"]);
    expect(two.events).toEqual(["up 0"]);
    expect(other.links).toHaveLength(1);
  });

  test("does not return sooner if the link is replaced in the meantime", async () => {
    const [one, two] = [groupOf(1), await dialed(2)];
    one.links.peers[0]?.reject("of no use");
    network.cut(other.address);
    await clock.advance(800);
    expect(one.events).toEqual(["up 0", "down 0"]);
    expect(two.events).toEqual(["up 0", "down 0", "up 0"]);
    await clock.advance(1_200);
    expect(one.connected).toEqual([true]);
  });

  test("is logged once for each reason, until it is accepted", async () => {
    const [one] = [groupOf(1), await dialed(2)];
    const peer = one.links.peers[0];
    for (let round = 0; round < 3; round++) {
      peer?.reject("of no use");
      await clock.advance(3_000);
    }
    expect(complaints).toHaveLength(1);
    peer?.confirmed(1);
    peer?.reject("of no use");
    expect(complaints).toHaveLength(2);
  });

  test("can be a node that the group already has at another address", async () => {
    const twin = new OtherNode(network, "alias", "w2");
    const one = await dialed(1, other.address, twin.address);
    expect(one.connected.filter(Boolean)).toHaveLength(1);
    const late = groupOf(2, other.address, twin.address);
    expect(late.connected.filter(Boolean).length).toBeLessThan(2);
    await clock.advance(100);
    expect(late.connected.filter(Boolean)).toHaveLength(1);
  });

  test("can be this node itself", async () => {
    const self = new OtherNode(network, "myself", "one");
    const one = await dialed(1, self.address);
    expect(one.connected).toEqual([false]);
    expect(one.events).toEqual(["down 0"]);
  });
});

describe("a worker that answers at another worker's address", () => {
  const meant = { slot: 1, address: "http://w2", worker: "w3", copy: 1 };

  test("is rejected, and the message names both workers", async () => {
    const one = new TestGroup(pool, 1, [{ slot: 0, address: HELLO.address }, meant]);
    one.links.start();
    await clock.advance(100);
    expect(one.connected).toEqual([false]);
    expect(JSON.stringify(complaints)).toContain("http://w2 points to w2 instead of w3");
  });
});

describe("a group's peers", () => {
  const members = [0, 7, 1_000].map((slot) => ({ slot, address: `http://w${slot}` }));

  test("may have gaps between their slots", () => {
    const { links } = new TestGroup(pool, 1, members);
    expect(links.peers.map(({ address }) => address)).toEqual(["http://w7", "http://w1000"]);
    expect([links.slotOf(0), links.slotOf(1), links.slotOf(2)]).toEqual([7, 1_000, -1]);
    expect([links.indexOf(0), links.indexOf(7), links.indexOf(1_000)]).toEqual([-1, 0, 1]);
    expect(links.at(0)).toBeUndefined();
    expect(links.at(1_000)).toBe(links.peers[1]);
  });

  test("can be appended, and are used from then on", async () => {
    const one = await dialed(1);
    const third = new OtherNode(network, "w3");
    const index = one.links.add({ slot: 9, address: third.address });
    expect({ index, slot: one.links.slotOf(index) }).toEqual({ index: 1, slot: 9 });
    await clock.advance(100);
    expect(one.events).toEqual(["up 0", "up 1"]);
    expect(one.links.add({ slot: 10, address: third.address })).toBe(2);
  });

  test("keep their indexes when one is removed, which then causes no more events", async () => {
    const third = new OtherNode(network, "w3");
    const one = await dialed(1, other.address, third.address);
    one.links.remove(0);
    one.links.peers[0]?.send(fetch(1));
    one.links.peers[1]?.send(fetch(1));
    await clock.advance(5_000);
    expect(one.connected).toEqual([false, true]);
    expect(one.links.indexOf(1)).toBe(-1);
    expect(one.links.indexOf(2)).toBe(1);
    expect(one.events.toSorted()).toEqual(["up 0", "up 1"]);
    expect(other.received).toEqual([{ type: "leave", group: 1 }]);
    expect(other.closed).toBe(1);
    expect(third.received).toEqual([fetch(1)]);
  });

  test("can be removed and added again with another index", async () => {
    const one = await dialed(1);
    one.links.remove(0);
    const index = one.links.add({ slot: 1, address: other.address });
    expect({ index, at: one.links.indexOf(1) }).toEqual({ index: 1, at: 1 });
    expect(one.connected).toEqual([false, true]);
    other.send(fenced(1));
    await clock.advance(1);
    expect(one.received).toEqual([fenced(1)]);
  });
});

describe("a node that stops", () => {
  test("closes every link at once and stops dialing", async () => {
    const one = await dialed(1, other.address, "http://nobody");
    pool.stop();
    one.links.stop();
    await clock.advance(10_000);
    expect({ links: other.links.length, closed: other.closed }).toEqual({ links: 1, closed: 1 });
    groupOf(2);
    await clock.advance(10_000);
    expect(other.links).toHaveLength(1);
  });
});

describe("a real node", () => {
  test("keeps a link that only sends pings, and closes a silent one", async () => {
    const cluster = new MemoryCluster({ followers: 1, writeQuorum: 0 });
    const follower = cluster.follower(0);
    follower.start();
    const { clock: time } = cluster;
    const dialler = poolOn(cluster.network, time);
    const members = [HELLO, follower.settings].map(({ address }, slot) => ({ address, slot }));
    const idle = new TestGroup(dialler, 5, members);
    const stopPinging = time.every(HEARTBEAT_EVERY_MS, () => dialler.tick());
    idle.links.start();
    await time.advance(60_000);
    expect(idle.events).toEqual(["up 0"]);
    stopPinging();
    await time.advance(3_600);
    expect(idle.events).toEqual(["up 0", "down 0", "up 0"]);
    follower.stop();
    dialler.stop();
  });

  test("stops following its leader once that leader has left the group", async () => {
    const cluster = await startMemoryCluster({ followers: 2, writeQuorum: 1 });
    const [first] = cluster.followers;
    expect(first?.node.group.follower.leadership).toBeDefined();
    cluster.leader.node.group.links?.stop();
    await cluster.clock.advance(10);
    expect(first?.node.group.follower.leadership).toBeUndefined();
  });
});
