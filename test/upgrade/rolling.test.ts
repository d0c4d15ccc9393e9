/** Rolling upgrades from the previous release, under load. */
import { describe, expect, test } from "bun:test";
import { OK, Wire } from "../redis/wire.ts";
import { KVNODE_COMMAND } from "../support/processes/kvnode-process.ts";
import { LONG_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { Contents } from "./contents.ts";
import { clusterOf, failoverGroupOf, groupOf, QUICK_HEARTBEATS, useFleets } from "./deployments.ts";
import type { Place } from "./fleet.ts";
import { commandOf, LEVELS, PREVIOUS, useReleases } from "./releases.ts";
import { promote, RollingUpgrade, UPGRADE_MS } from "./rolling-upgrade.ts";

useFleets();

const isAvailable = useReleases([PREVIOUS]);

describe.if(isAvailable)("a rolling upgrade, with the way back,", () => {
  test(
    "of a group on disk, leader last",
    () => new RollingUpgrade(groupOf("on disk")).run("leader last"),
    UPGRADE_MS,
  );

  // The leader hands over to an old node. The promotion makes old nodes forward to a new one.
  test(
    "of a group with automatic failover in memory, leader first",
    () => new RollingUpgrade(failoverGroupOf("in memory")).run("leader first", promote),
    UPGRADE_MS,
  );

  test(
    "of a cluster on disk, controller first",
    () => new RollingUpgrade(clusterOf("on disk")).run("leader first"),
    UPGRADE_MS,
  );

  test(
    "of a cluster in memory, controller last",
    () => new RollingUpgrade(clusterOf("in memory")).run("leader last"),
    UPGRADE_MS,
  );
});

describe.if(isAvailable)("a node of the previous release without data", () => {
  const cluster = () => clusterOf("in memory", QUICK_HEARTBEATS);
  const group = () => groupOf("in memory");
  const cases = [
    ["follower1", group],
    ["w1", cluster],
    ["leader", group],
    ["controller", cluster],
  ] as const;

  test.if(LONG_SUITE).each(cases)("starts as %s with new nodes", async (id, fleetOf) => {
    const fleet = fleetOf();
    await fleet.startAll((place) => (place.id === id ? commandOf(PREVIOUS) : KVNODE_COMMAND));
    await fleet.untilLevel(LEVELS[PREVIOUS]);
    const contents = new Contents();
    await contents.add(fleet, PREVIOUS);
    await contents.check(fleet);
  });

  test.each(cases.slice(0, LONG_SUITE ? 2 : 1))(
    "joins new nodes as %s, and serves the requests that waited for the level",
    async (id, fleetOf) => {
      const fleet = fleetOf();
      const [old, command] = [fleet.place(id), commandOf(PREVIOUS)];
      await fleet.startAll((place) => (place === old ? command : KVNODE_COMMAND));
      const contents = new Contents();
      await contents.add(fleet, PREVIOUS);
      const leader = fleet.processOf(await fleet.leader());
      await fleet.end(old);
      // The node can't learn the level until the leader or controller continues.
      leader.kill("SIGSTOP");
      fleet.start(old, command);
      const lines = ["GEOADD g 1 1 a", "CLIENT TRACKING ON BCAST", "SUBSCRIBE news"];
      const wires = await Promise.all(lines.map(() => connectTo(old)));
      const replies = wires.map((wire, index) => wire.ask(String(lines[index])));
      expect(await Promise.race([...replies, Bun.sleep(200)])).toBeUndefined();
      leader.kill("SIGCONT");
      expect(await Promise.all(replies)).toEqual([":1\r\n", OK, expect.stringContaining("news")]);
      for (const wire of wires) wire.socket.destroy();
      await fleet.untilLevel(LEVELS[PREVIOUS]);
      await contents.add(fleet, PREVIOUS);
      await contents.check(fleet);
    },
  );
});

/** Resolves to a RESP3 connection as soon as the node accepts one. */
function connectTo({ redisPort }: Place): Promise<Wire> {
  return waitUntil(async () => {
    const wire = new Wire(redisPort);
    return (await wire.ask("HELLO 3")).startsWith("%") ? wire : undefined;
  });
}
