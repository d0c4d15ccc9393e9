/**
 * Upgrades from release 0.2, which adds TTLs, raw values, batches, idempotency keys, the Redis port
 * and automatic failover.
 */
import { describe, expect, test } from "bun:test";
import { call } from "../support/call.ts";
import { KVNODE_COMMAND } from "../support/kvnode-process.ts";
import { changeMembers } from "./changing-members.ts";
import { clusterOf, failoverGroupOf, groupOf, releaseOf } from "./deployments.ts";
import { promote, RollingUpgrade, UPGRADE_MS } from "./rolling-upgrade.ts";
import { SAMPLES } from "./samples.ts";

const old = releaseOf("0.2");

describe.if(old.isAvailable)("from 0.2", () => {
  test.each([
    ["a group", "on disk", "leader first", groupOf, undefined],
    ["a group", "on disk", "leader last", groupOf, undefined],
    ["a group with automatic failover", "in memory", "leader first", failoverGroupOf, promote],
    ["a group with automatic failover", "on disk", "leader last", failoverGroupOf, undefined],
    ["a partitioned cluster", "in memory", "leader first", clusterOf, undefined],
    ["a partitioned cluster", "on disk", "leader last", clusterOf, undefined],
  ] as const)(
    "%s %s is upgraded node by node, %s",
    (...[, kind, order, fleetOf, whileMixed]) =>
      new RollingUpgrade(fleetOf(kind), old).run(order, whileMixed),
    UPGRADE_MS,
  );

  test("with an old member, each release opens what the other wrote before kill -9", async () => {
    const fleet = groupOf("on disk");
    const leader = fleet.place("leader");
    await fleet.startAll(old.command);
    expect((await call("PATCH", `${leader.url}/config`, { writeQuorum: 2 })).status).toBe(200);
    for (const [name, next] of [
      ["old", KVNODE_COMMAND],
      ["new", old.command],
      ["old-again", KVNODE_COMMAND],
    ] as const) {
      await SAMPLES["0.2"].store(leader, name);
      await fleet.killAll();
      await fleet.startAll((id) => (id === "follower2" && name === "old" ? old.command : next));
      for (const place of fleet.places) await SAMPLES["0.2"].check(place, name, leader);
      expect((await call("GET", `${leader.url}/config`)).body.writeQuorum).toBe(2);
    }
  });

  test("a group changes its members only after the upgrade, and keeps its quorum", () =>
    changeMembers(failoverGroupOf("on disk"), old.command));
});
