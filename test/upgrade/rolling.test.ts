/** Rolling upgrades from the previous release, under load. */
import { describe, test } from "bun:test";
import { LONG_SUITE } from "../support/tier.ts";
import { clusterOf, failoverGroupOf, groupOf, useFleets } from "./deployments.ts";
import { PREVIOUS, useReleases } from "./releases.ts";
import { promote, RollingUpgrade, UPGRADE_MS } from "./rolling-upgrade.ts";

useFleets();

describe.if(useReleases([PREVIOUS]))("a rolling upgrade, with the way back,", () => {
  test(
    "of a group on disk, leader last",
    () => new RollingUpgrade(groupOf("on disk")).run("leader last"),
    UPGRADE_MS,
  );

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

  test.if(LONG_SUITE)(
    "of a cluster in memory, controller last",
    () => new RollingUpgrade(clusterOf("in memory")).run("leader last"),
    UPGRADE_MS,
  );
});
