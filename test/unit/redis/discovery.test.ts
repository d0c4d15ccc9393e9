import { expect, test } from "bun:test";
import { silentLogger as logger } from "../../../src/base/log.ts";
import { parseRedisAddress } from "../../../src/config/address.ts";
import type { Client, NodeCommand } from "../../../src/redis/client.ts";
import { commandOf } from "../../../src/redis/commands/table.ts";
import { errorReply } from "../../../src/redis/errors.ts";
import { Discovery, type Term } from "../../../src/redis/sentinel/discovery.ts";
import { endpointOf } from "../../../src/redis/sentinel/endpoint.ts";
import { groupDirectory } from "../../../src/routing/peers/directory.ts";
import { Mesh } from "../../../src/routing/peers/mesh.ts";
import { type Member, MemoryCluster } from "../../support/memory-cluster.ts";

/** The nodes a, b and c on real topic links. The test tells them who leads. */
async function three({ areWorkers = false, withoutPort = "", isLocal = false } = {}) {
  const world = new MemoryCluster({ followers: 2, writeQuorum: 1 });
  await world.start();
  const { clock, network } = world;
  await world.untilHolds(() => world.followers.every(({ node }) => node.featureLevel >= 2));
  const group = { epoch: 1, leader: "a" };
  const join = ({ node }: Member, host: string) => {
    const directory = { ...groupDirectory(node), isInContact: () => false };
    const peers = new Mesh({ node, directory, network, clock, logger });
    const events: string[] = [];
    const term = (): Term | undefined =>
      group.leader === "" ? undefined : { epoch: group.epoch, leads: group.leader === host };
    const discovery = new Discovery({
      own: host === withoutPort ? undefined : { host, port: "1", isLocal },
      term: areWorkers ? undefined : term,
      sentinelName: "m",
      peers,
      clock,
      channels: {
        local: {
          channel: new Map([["+switch-master", new Set<never>()]]),
          shard: new Map(),
          pattern: new Map(),
        },
        announce: (channel, message) => void events.push(`${channel} ${message}`),
      },
    });
    clock.every(1_000, () => {
      peers.probe();
      discovery.check();
    });
    const run = async (ip: string, ...args: string[]) => {
      const client = { ip, protocol: 2, server: { peers, discovery } } as unknown as Client;
      const reply = (commandOf(args) as NodeCommand).run(args, client);
      return String(await world.outcome(Promise.resolve(reply).catch(errorReply)));
    };
    return {
      peers,
      directory,
      events,
      run,
      names: async () => (await world.outcome(discovery.master())).host,
    };
  };
  const [a, b, c] = [
    join(world.leader, "a"),
    join(world.follower(0), "b"),
    join(world.follower(1), "c"),
  ] as const;
  const pass = (ms = 1_500) => clock.runUntil(() => false, ms);
  const elect = (leader: string) => {
    Object.assign(group, { epoch: group.epoch + 1, leader });
    return pass();
  };
  await pass();
  return { a, b, c, pass, elect, restartA: () => join(world.leader, "a") };
}

test("each of two failovers is announced once, and a reelection is not", async () => {
  const { c, elect } = await three();
  for (const leader of ["", "a", "", "b", "c"]) await elect(leader);
  expect(c.events).toEqual(["+switch-master m a 1 b 1", "+switch-master m b 1 c 1"]);
});

test("a node that has named itself sends its clients on when the same leader returns", async () => {
  const { b, elect } = await three();
  await elect("");
  expect(await b.names()).toBe("b");
  await elect("a");
  expect(await b.names()).toBe("a");
  expect(b.events).toEqual(["+switch-master m b 1 a 1", "+sdown master m b 1"]);
});

test("a follower names itself if the leader has no Redis port", async () => {
  expect(await (await three({ withoutPort: "a" })).b.names()).toBe("b");
});

test("a worker names itself, and takes over the clients of one that has failed", async () => {
  const { a, b, pass } = await three({ areWorkers: true });
  a.peers.close();
  await pass(10_000);
  expect(b.events).toEqual(["+switch-master m a 1 b 1"]);
  expect(await b.names()).toBe("b");
});

test("a node is cut off only while it reaches no other", async () => {
  const { a, b, c, pass, restartA } = await three();
  const seen = [];
  for (const change of [() => a.peers.close(), () => b.peers.close(), restartA]) {
    change();
    await pass(6_000);
    seen.push(c.peers.isolation);
  }
  expect(seen).toEqual([undefined, "cut-off", undefined]);
});

test("a client on another machine is not sent to a default loopback address", async () => {
  const { b } = await three({ isLocal: true });
  expect(await b.run("192.0.2.1", "SENTINEL", "masters")).toMatch(/^-ERR .*set REDIS_ADDRESS/);
  expect(await b.run("::ffff:127.0.0.1", "SENTINEL", "masters")).toStartWith("*1\r\n");
});

test("a removed member sends clients on to the next sentinel", async () => {
  const { b } = await three();
  b.directory.isRemoved = () => true;
  expect(await b.run("::1", "SENTINEL", "master", "m")).toStartWith("-IDONTKNOW");
  expect(await b.run("::1", "SENTINEL", "masters")).toBe("*0\r\n");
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
