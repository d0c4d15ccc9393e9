/** Rolling upgrades from the last release, under load. */
import { describe, test } from "bun:test";
import { FEATURE_LEVEL_MAX } from "#core/contracts/protocol/protocol.ts";
import { KVNODE_COMMAND } from "../support/processes/kvnode-process.ts";
import { byTier, LONG_SUITE } from "../support/runner/tier.ts";
import { Contents } from "./contents.ts";
import {
  clusterOf,
  failoverGroupOf,
  groupOf,
  PATIENT_FAILOVER,
  QUICK_HEARTBEATS,
  type Storage,
  UPGRADE_MS,
  useFleets,
} from "./deployments.ts";
import type { Fleet } from "./fleet.ts";
import { commandOf, LEVELS, PREVIOUS, useReleases } from "./releases.ts";
import { type Order, RollingUpgrade } from "./rolling-upgrade.ts";

type Case = [Storage, Order];

const EVERY_CASE: Case[] = [
  ["on disk", "leader first"],
  ["on disk", "leader last"],
  ["in memory", "leader first"],
  ["in memory", "leader last"],
];

useFleets();

const isAvailable = useReleases([PREVIOUS]);

describe.if(isAvailable)("a rolling upgrade from the last release, with the way back,", () => {
  // A designated leader without a directory would come back empty.
  test.if(LONG_SUITE).each<Order>(["leader first", "leader last"])(
    "of a group on disk with a designated leader, %s",
    (order) => new RollingUpgrade(groupOf("on disk")).run(order),
    UPGRADE_MS,
  );

  test.each(byTier<Case[]>({ all: [["on disk", "leader last"]], long: EVERY_CASE }))(
    "of a group %s with automatic failover, %s",
    (storage, order) => new RollingUpgrade(failoverGroupOf(storage, PATIENT_FAILOVER)).run(order),
    UPGRADE_MS,
  );

  test.each(byTier<Case[]>({ all: [["on disk", "leader first"]], long: EVERY_CASE }))(
    "of a cluster %s, with the controller as the %s",
    (storage, order) => new RollingUpgrade(clusterOf(storage)).run(order),
    UPGRADE_MS,
  );
});

describe.if(isAvailable)("a node of the last release without data", () => {
  const cluster = () => clusterOf("in memory", QUICK_HEARTBEATS);
  const group = () => groupOf("in memory");

  const cases: [string, () => Fleet][] = [
    ["leader", group],
    ["controller", cluster],
    ["follower1", group],
    ["w1", cluster],
  ];

  test.each(byTier({ all: cases.slice(0, 1), long: cases }))(
    "starts as %s with new nodes, and holds their level",
    async (id, fleetOf) => {
      const fleet = fleetOf();
      await fleet.startAll((place) => commandOf(place.id === id ? PREVIOUS : "this build"));
      await fleet.untilLevel(LEVELS[PREVIOUS]);
      const contents = new Contents();
      await contents.add(fleet, PREVIOUS);
      await contents.check(fleet);
      // This wipes every kind of node but the controller, which has a directory.
      await fleet.restart(fleet.place(id), commandOf(PREVIOUS));
      await fleet.untilLevel(LEVELS[PREVIOUS]);
      await contents.check(fleet);
      await fleet.restart(fleet.place(id), KVNODE_COMMAND);
      await fleet.untilLevel(FEATURE_LEVEL_MAX);
      await contents.check(fleet);
    },
  );
});
