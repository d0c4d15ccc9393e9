/** Discovery on real nodes and topic links, with a virtual clock. */
import { describe, expect, test } from "bun:test";
import { silentLogger as logger } from "#base/logging/log.ts";
import type { Membership } from "#core/entries/group/membership.ts";
import { QUORUM_KEY, quorumToValue, stableQuorum } from "#core/entries/group/quorum-entry.ts";
import type { Node } from "#core/replication/node/node.ts";
import { groupDirectory, type PeerDirectory } from "#core/routing/peers/directory.ts";
import { Mesh } from "#core/routing/peers/mesh.ts";
import { parseRedisAddress } from "#server/config/address.ts";
import { commandOf } from "#server/redis/commands/table/table.ts";
import { type Endpoint, endpointOf } from "#server/redis/discovery/endpoint.ts";
import { errorReply } from "#server/redis/resp/errors.ts";
import type { Client, NodeCommand } from "#server/redis/session/client.ts";
import { createDiscovery } from "#server/serving/discovery.ts";
import { KeptStorages } from "../../../support/in-process/kept-storages.ts";
import {
  MemoryCluster,
  type MemoryClusterOptions,
} from "../../../support/in-process/memory-cluster.ts";
import { MemoryPartitioned } from "../../../support/in-process/memory-partitioned.ts";
import type { VirtualWorld } from "../../../support/in-process/virtual-world.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const IPS = Array.from({ length: 60 }, (_, index) => `192.0.2.${index}`);
const NOBODY = "-";
const portAt = (host = "", isLocal = false) => (host ? { host, port: "1", isLocal } : undefined);

/** Gives a node discovery, with a subscriber at each of `IPS`. */
function attach(world: VirtualWorld, node: Node, directory: PeerDirectory, own?: Endpoint) {
  const { clock, network } = world;
  const peers = new Mesh({ node, directory, network, clock, logger });
  const events = IPS.map((): string[] => []);
  const subscribed = new Map([["+switch-master", new Set<never>()]]);
  const discovery = createDiscovery(node, {
    peers,
    own,
    redisDiscovery: "cluster" as const,
    sentinelName: "m",
    channels: {
      local: { channel: subscribed, shard: new Map(), pattern: new Map() },
      announce(channel, messageFor) {
        for (const [at, message] of IPS.map(messageFor).entries()) {
          if (message) events[at]?.push(`${channel} ${message}`);
        }
      },
    },
  });
  clock.every(1_000, () => {
    peers.probe();
    discovery.check();
  });
  const run = async (ip: string, line: string) => {
    const args = `SENTINEL ${line}`.split(" ");
    const client = { ip, protocol: 2, server: { peers, discovery } } as unknown as Client;
    const reply = (commandOf(args) as NodeCommand).run(args, client);
    return String(await world.outcome(Promise.resolve(reply).catch(errorReply)));
  };
  const names = async () => (await world.outcome(discovery.master("::1")))?.host ?? NOBODY;
  /** The owner's host, and then the other nodes' hosts, with those that are down in capitals. */
  const shard = async () => {
    const { owner, others } = await world.outcome(discovery.shard("::1"));
    const hosts = others.map(({ endpoint: { host }, isUp }) => (isUp ? host : host.toUpperCase()));
    return `${owner?.host ?? NOBODY} ${hosts.join("")}`;
  };
  /** The node's role, and the host that it redirects a command to. */
  const role = () => {
    const owner = discovery.redirects ? discovery.otherOwner() : undefined;
    return `${discovery.masterLink() ? "replica" : "master"} ${owner?.host ?? NOBODY}`;
  };
  return { peers, discovery, events, run, names, shard, role };
}

/** Returns a set of addresses. Nothing that they dial arrives outside the set, or the reverse. */
function splittable({ network }: VirtualWorld): Set<string> {
  const side = new Set<string>();
  const listen = network.listen.bind(network);
  network.listen = (address, accept) =>
    listen(address, (link) => {
      const events = accept(link);
      let dialer = "";
      return {
        closed: (reason) => events.closed(reason),
        message(message) {
          if (message.type === "hello") dialer = message.address;
          if (side.has(dialer) === side.has(address)) events.message(message);
        },
      };
    });
  return side;
}

/** A group whose nodes have these hosts. The first one leads. An empty host has no Redis port. */
async function group(hosts: string[], options: Partial<MemoryClusterOptions> = {}, local = false) {
  const followers = hosts.length - 1;
  const world = new MemoryCluster({ followers, writeQuorum: followers / 2, ...options });
  const side = splittable(world);
  await world.start();
  const members = [world.leader, ...world.followers];
  const nodes = members.map(({ node }, at) =>
    attach(world, node, groupDirectory(node), portAt(hosts[at], local)),
  );
  /** Whom each running node with a Redis port names after this time. */
  const namesAfter = async (ms: number) => {
    await world.clock.advance(ms);
    const names = [];
    for (const [at, node] of nodes.entries()) {
      if (hosts[at] && members[at]?.running) names.push(await node.names());
    }
    return names.join("");
  };
  const cutOff = (...places: number[]) => {
    for (const at of places) side.add(members[at]?.settings.address ?? "");
  };
  const crash = (at: number) => {
    nodes[at]?.peers.close();
    members[at]?.stop();
  };
  await world.clock.advance(1_500);
  const [a, b, c] = nodes as [(typeof nodes)[0], (typeof nodes)[0], (typeof nodes)[0]];
  return { world, side, a, b, c, namesAfter, cutOff, crash };
}

describe("for cluster clients,", () => {
  test("a node refuses commands only while its clients may have a better one", async () => {
    const { world, side, a, b, c, cutOff } = await group([..."abc"]);
    const refusing = () => [a, b, c].map(({ discovery }) => discovery.clusterDown !== undefined);
    cutOff(2);
    await world.clock.advance(30_000);
    expect(refusing()).toEqual([false, false, true]);
    side.clear();
    await world.clock.advance(30_000);
    expect(refusing()).toEqual([false, false, false]);
  });

  test("the survivor of a pair keeps its readers", async () => {
    const { world, b, crash } = await group([..."ab"], { writeQuorum: 1 });
    crash(0);
    await world.clock.advance(30_000);
    expect(b.discovery.clusterDown).toBeUndefined();
  });

  test("all nodes describe the same shard, and show a member that is down", async () => {
    const { world, a, b, c, crash } = await group([..."cba"]);
    for (const node of [a, b, c]) expect(await node.shard()).toBe("c ab");
    crash(1);
    await world.clock.advance(600);
    for (const node of [a, c]) expect(await node.shard()).toBe("c aB");
  });

  test.each(["crashed", "frozen"])("followers stand in for a %s leader", async (how) => {
    const { world, b, c, crash, cutOff } = await group([..."abc"]);
    if (how === "crashed") crash(0);
    else cutOff(0);
    await world.untilHolds(() => b.discovery.epoch + c.discovery.epoch === 0);
    await world.clock.advance(100);
    // Each lists all nodes, so that its clients can ask any of them next.
    expect([await b.shard(), await c.shard()]).toEqual(["b ac", "c ab"]);
    // Their commands wait for the election, and no client counts their keys twice.
    expect([b.role(), c.role()]).toEqual(["replica -", "replica -"]);
  });

  test.each([
    ["follower", 1],
    ["leader", 0],
  ])("a cut-off %s never claims the slots once it has noticed", async (_, at) => {
    const { world, a, b, cutOff } = await group([..."abc"]);
    const node = [a, b][at] as typeof a;
    const { group: own } = ([world.leader, ...world.followers][at] ?? world.leader).node;
    cutOff(at);
    await world.untilHolds(() => !own.follower.leadership && !own.leader?.reachesQuorum);
    for (let step = 0; step < 100; step++) {
      expect(await node.shard()).toStartWith(NOBODY);
      await world.clock.advance(100);
    }
  });

  test("nodes that share a Redis address appear once", async () => {
    const { a, c } = await group([..."xxxyy"]);
    for (const node of [a, c]) expect(await node.shard()).toBe("x y");
  });

  test.each([
    ["their own addresses", [..."abc"], ["master -", "replica a", "replica a"]],
    ["the leader's address", [..."xxy"], ["master -", "master -", "replica x"]],
    ["a leader without a Redis port", ["", "b", "c"], ["master -", "master -", "master -"]],
  ])("followers with %s redirect only to another address", async (_, hosts, roles) => {
    const { a, b, c } = await group(hosts);
    expect([a.role(), b.role(), c.role()]).toEqual(roles);
  });

  test.each([
    ["leader", 0, /^replica [bc]$/],
    ["follower1", 1, /^replica a$/],
  ])("%s redirects all commands once its disk has failed", async (nodeId, at, role) => {
    const storages = new KeptStorages(newDirectory());
    const options = { createStorage: storages.create, failoverMs: 2_000 };
    const { world, a, b } = await group([..."abc"], options);
    const failed = [a, b][at] as typeof a;
    storages.fail(nodeId);
    await world.outcome(world.write("key", "1").catch(() => {}));
    await world.clock.advance(20_000);
    expect(failed.role()).toMatch(role);
    expect(failed.discovery.clusterDown).toBeDefined();
    storages.closeAll();
  });

  test("a removed member is not listed, and names no owner", async () => {
    const { world, a, b, c } = await group([..."abc"]);
    await world.outcome(world.leader.service.members.remove("follower2"));
    await world.clock.advance(2_000);
    expect([await a.shard(), await b.shard()]).toEqual(["a b", "a b"]);
    expect(await c.shard()).toStartWith(NOBODY);
  });
});

describe("in a group", () => {
  test("a failover is announced once, also by a node that has named itself meanwhile", async () => {
    const { world, c, namesAfter, crash } = await group([..."abc"]);
    crash(0);
    expect(await namesAfter(100)).toBe("bc");
    await world.outcome(world.follower(0).service.promote({ force: false }));
    expect(await namesAfter(100)).toBe("bb");
    expect(c.events[0]).toEqual(["+switch-master m a 1 b 1", "+sdown master m a 1"]);
  });

  test("a node that has named itself sends its clients on when its leader returns", async () => {
    const { side, b, c, namesAfter, cutOff } = await group([..."abc"]);
    cutOff(1);
    expect(await namesAfter(4_000)).toBe("aba");
    side.clear();
    expect(await namesAfter(20_000)).toBe("aaa");
    expect(b.events[0]?.slice(-2)).toEqual(["+switch-master m b 1 a 1", "+sdown master m b 1"]);
    expect(c.events[0]).toEqual([]);
  });

  test("followers of a leader without a Redis port name and replace each other", async () => {
    const { b, namesAfter, crash } = await group(["", "b", "c"]);
    expect(await namesAfter(0)).toBe("bc");
    crash(2);
    expect(await namesAfter(5_000)).toBe("b");
    expect(b.events[0]).toEqual(["+switch-master m c 1 b 1", "+sdown master m c 1"]);
  });

  test("a node is cut off only while it reaches no other", async () => {
    const { side, c, namesAfter, cutOff } = await group([..."abc"]);
    const seen = [];
    for (const change of [() => cutOff(0), () => cutOff(1), () => side.clear()]) {
      change();
      await namesAfter(20_000);
      seen.push(c.peers.isolation);
    }
    expect(seen).toEqual([undefined, "cut-off", undefined]);
  });

  test("a client on another machine is not sent to a default loopback address", async () => {
    const { b } = await group([..."abc"], {}, true);
    expect(await b.run("192.0.2.1", "masters")).toMatch(/^-ERR .*set REDIS_ADDRESS/);
    expect(await b.run("::ffff:127.0.0.1", "masters")).toStartWith("*1\r\n");
  });

  test("a removed member sends clients on to the next sentinel", async () => {
    const { world, c, namesAfter } = await group([..."abc"]);
    await world.outcome(world.leader.service.members?.remove("follower2") ?? Promise.reject());
    expect(await namesAfter(1_000)).toBe("aa-");
    expect(await c.run("::1", "master m")).toStartWith("-IDONTKNOW This node is not a member");
    expect(await c.run("::1", "masters")).toBe("*0\r\n");
  });
});

describe("a node that cannot serve sends nobody to itself", () => {
  test.each([
    ["a follower", "abc", [1], /^a-a$/],
    ["the leader", "abc", [0], /^-(bb|cc)$/],
    ["two followers of four", "abcde", [3, 4], /^aaa--$/],
    ["the leader and a follower of four", "abcde", [0, 1], /^--([c-e])\1\1$/],
    // The others are a majority without a leader, so there is no better node than they are.
    ["the leader, with manual failover", "abc", [0], /^-bc$/],
    ["the leader and a follower, with manual failover", "abcde", [0, 1], /^--cde$/],
  ])("cut off: %s", async (title, hosts, places, expected) => {
    const failover = title.includes("manual") ? {} : { failoverMs: 2_000 };
    const { side, namesAfter, cutOff } = await group([...hosts], failover);
    cutOff(...places);
    expect(await namesAfter(3_500)).not.toContain(NOBODY);
    expect(await namesAfter(4_500)).toMatch(expected);
    expect(await namesAfter(60_000)).toMatch(expected);
    side.clear();
    expect(await namesAfter(20_000)).toMatch(/^(\w)\1+$/);
  });

  test("a cut-off node reports itself as down, and still lists the other sentinels", async () => {
    const { a, b, namesAfter, cutOff } = await group([..."abc"]);
    await namesAfter(0);
    cutOff(1);
    await namesAfter(10_000);
    expect(b.events[0]).toEqual(["+sdown master m b 1"]);
    expect(await b.run("::1", "sentinels m")).toStartWith("*2\r\n");
    await a.run("::1", "sentinels m");
    await namesAfter(3_000);
    expect(await a.run("::1", "sentinels m")).toStartWith("*1\r\n");
  });

  test("a follower that can dial the others, but not be dialed, names nobody", async () => {
    const { world, namesAfter } = await group([..."abc"]);
    world.stall(0);
    expect(await namesAfter(10_000)).toBe("a-a");
  });

  test("followers go on naming a leader that lacks its quorum, if no node is better", async () => {
    const { namesAfter, crash } = await group([..."abc"], { writeQuorum: 2 });
    crash(2);
    expect(await namesAfter(60_000)).toBe("aa");
  });

  test.each([
    // The nodes that one side can't reach are too few for a write if they are at most W.
    ["ab", 1, [1], "ab"],
    ["ab", 0, [1], "a-"],
    ["abc", 2, [0], "abc"],
    ["abc", 2, [2], "aac"],
    ["abcd", 2, [2, 3], "aacd"],
    ["abcd", 1, [2, 3], "aa--"],
    ["abcde", 3, [0, 1], "aacde"],
    ["abcde", 3, [0], "-bcde"],
  ])("unless no node is better: %s, W=%d, %p cut off", async (hosts, writeQuorum, side, names) => {
    const { namesAfter, cutOff } = await group([...hosts], { writeQuorum });
    cutOff(...side);
    expect(await namesAfter(60_000)).toBe(names);
  });

  test.each([
    ["being lowered", { writes: 2, elections: 1, target: 1 }, undefined, "a-a"],
    ["joint", stableQuorum(2), 1, "a-a"],
    ["joint", stableQuorum(1), 2, "a-a"],
    ["joint", stableQuorum(2), 2, "aba"],
  ])("either side of a quorum that is %s counts: %j, %p", async (_, quorum, outgoing, names) => {
    const { world, namesAfter, cutOff } = await group([..."abc"]);
    cutOff(1);
    const { replica, roster } = world.follower(0).node.group;
    const electorate = outgoing && { slots: [0, 1, 2], writeQuorum: outgoing };
    const membership = { ...(roster.unmoved as Membership), outgoing: electorate || undefined };
    const value = quorumToValue({ ...quorum, membership });
    const entry = { key: QUORUM_KEY, value, epoch: 2 ** 30, sequence: replica.newest + 1 };
    world.follower(0).node.group.follower.core.putManually(entry);
    expect(await namesAfter(10_000)).toBe(names);
  });

  test.each([
    ["ab", 0, undefined],
    ["ab", 1, undefined],
    ["abc", 1, "cut-off"],
  ] as const)("pub/sub at a lone leader of %s, W=%d: %p", async (hosts, writeQuorum, isolation) => {
    const { a, b, namesAfter, cutOff } = await group([...hosts], { writeQuorum });
    cutOff(0);
    await namesAfter(20_000);
    expect(a.discovery.isolation).toBe(isolation);
    expect(b.discovery.isolation).toBe(hosts === "ab" ? "cut-off" : undefined);
  });

  test.each([
    ["leader", "-bc"],
    ["follower1", "a-a"],
  ])("the disk of %s fails", async (nodeId, expected) => {
    const storages = new KeptStorages(newDirectory());
    const { world, namesAfter } = await group([..."abc"], { createStorage: storages.create });
    storages.fail(nodeId);
    await world.outcome(world.write("key", "1").catch(() => {}));
    expect([await namesAfter(1_000), await namesAfter(60_000)]).toEqual([expected, expected]);
    storages.mend(nodeId);
    expect(await namesAfter(5_000)).toBe("aaa");
    storages.closeAll();
  });
});

describe("workers", () => {
  async function cluster() {
    const world = new MemoryPartitioned({ workers: 4 });
    const side = splittable(world);
    await world.start();
    const nodes = world.workers.map(({ worker, id }) =>
      attach(world, worker.node, worker.directory, portAt(id)),
    );
    /** Whom these workers name for each of `IPS`. They must agree. */
    const answersAfter = async (ms: number, asked = nodes) => {
      await world.clock.advance(ms);
      const all = asked.map(({ discovery }) => Promise.all(IPS.map((ip) => discovery.master(ip))));
      const [first = [], ...others] = await world.outcome(Promise.all(all));
      for (const other of others) expect(other).toEqual(first);
      return first.map((endpoint) => endpoint?.host ?? NOBODY);
    };
    const before = await answersAfter(5_000);
    for (const { events } of nodes) for (const heard of events) heard.length = 0;
    const [w1, ...rest] = nodes as [(typeof nodes)[0], ...typeof nodes];
    return { world, side, w1, rest, before, answersAfter };
  }
  const switchesOf = ({ events }: ReturnType<typeof attach>) =>
    events.map((heard) => heard.filter((event) => event.startsWith("+switch-master")).join());

  test("give a client the same answer, and spread the clients", async () => {
    const { w1, before, answersAfter } = await cluster();
    expect(new Set(before)).toEqual(new Set(["w1", "w2", "w3", "w4"]));
    expect(await answersAfter(60_000)).toEqual(before);
    expect(w1.events.flat()).toEqual([]);
  });

  test.each(["stops", "is cut off"])("move only the clients of one that %s", async (what) => {
    const { side, w1, rest, before, answersAfter } = await cluster();
    if (what === "stops") w1.discovery.stop();
    else side.add("http://w1");
    const after = await answersAfter(what === "stops" ? 10 : 10_000, rest);
    expect(after).toEqual(before.map((host, at) => (host === "w1" ? after[at] : host) as string));
    expect(after).not.toContain("w1");
    const moves = before.map((from, at) =>
      from === "w1" ? `+switch-master m w1 1 ${after[at]} 1` : "",
    );
    for (const worker of rest) expect(switchesOf(worker)).toEqual(moves);
    expect(switchesOf(w1)).toEqual(what === "stops" ? moves : IPS.map(() => ""));
    expect(await answersAfter(0, [w1])).toEqual(what === "stops" ? after : IPS.map(() => NOBODY));
  });

  test.each([
    [2, 2, "w1"],
    [3, 3, "w1"],
    [3, 2, NOBODY],
  ])("one of %d at a quorum of %d is cut off, and names %s", async (workers, writeQuorum, name) => {
    const world = new MemoryPartitioned({ workers, replicas: workers, writeQuorum });
    const side = splittable(world);
    await world.start();
    const [w1] = world.workers.map(({ worker, id }) =>
      attach(world, worker.node, worker.directory, portAt(id)),
    );
    side.add("http://w1");
    await world.clock.advance(20_000);
    expect(await w1?.names()).toBe(name);
  });
});

test.each([
  ["http://db1:5000", undefined, { host: "db1", port: "6379", isLocal: false }],
  ["http://127.0.0.1:5000", undefined, { host: "127.0.0.1", port: "6379", isLocal: true }],
  ["http://db1:5000", "redis://[::1]:80", { host: "::1", port: "80", isLocal: false }],
])("ADDRESS %s and REDIS_ADDRESS %p give an endpoint", (address, given, expected) => {
  const redisAddress = given && parseRedisAddress(given);
  expect(endpointOf({ address, redisAddress, redisPort: 6379 })).toEqual(expected);
});

test.each(["db1", "6379", "0.0.0.0:6379", "db1:6379/0"])("REDIS_ADDRESS=%s is refused", (text) => {
  expect(() => parseRedisAddress(text)).toThrow("such as db1:6379");
});
