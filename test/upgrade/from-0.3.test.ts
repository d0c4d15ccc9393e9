/** Upgrades from release 0.3, which adds collections, databases, scripts and membership changes. */
import { describe, expect, test } from "bun:test";
import { times, Wire } from "../redis/wire.ts";
import { call } from "../support/call.ts";
import { KVNODE_COMMAND } from "../support/kvnode-process.ts";
import { waitUntil } from "../support/wait-until.ts";
import { clusterOf, failoverGroupOf, groupOf, releaseOf } from "./deployments.ts";
import { promote, RollingUpgrade, UPGRADE_MS } from "./rolling-upgrade.ts";
import { SAMPLES } from "./samples.ts";

const old = releaseOf("0.3");

describe.if(old.isAvailable)("from 0.3", () => {
  test.each([
    ["a group", "on disk", "leader last", groupOf, undefined],
    ["a group with automatic failover", "in memory", "leader first", failoverGroupOf, promote],
    ["a partitioned cluster", "on disk", "leader first", clusterOf, undefined],
  ] as const)(
    "%s %s is upgraded node by node, %s",
    (...[, kind, order, fleetOf, whileMixed]) =>
      new RollingUpgrade(fleetOf(kind), old).run(order, whileMixed),
    UPGRADE_MS,
  );

  test.each([
    ["a group", failoverGroupOf],
    ["a partitioned cluster", clusterOf],
  ])("what %s has written before kill -9 is opened whole", async (_, fleetOf) => {
    const fleet = fleetOf("on disk");
    const [first] = fleet.writable;
    await fleet.startAll(old.command);
    await fleet.untilUpgraded();
    await SAMPLES["0.3"].store(first!, "stored");
    await fleet.killAll();
    await fleet.startAll(KVNODE_COMMAND);
    for (const place of fleet.writable) await SAMPLES["0.3"].check(place, "stored", place);
  });

  test("a worker pages the members at an old primary, but does not ask it to search", async () => {
    const fleet = clusterOf("in memory");
    const { id, url, redisPort } = fleet.writable[0]!;
    await fleet.startAll((each) => (each === id ? KVNODE_COMMAND : old.command));
    using wire = new Wire(redisPort!);
    const adds = times(64, (at) => `SADD s${at} a`);
    const isStored = async () => (await wire.oneByOne(adds)).every((reply) => reply[0] === ":");
    await waitUntil(isStored, { what: "the sets" });
    const outcomes = new Set();
    for (const at of adds.keys()) {
      const { body } = await call("GET", `${url}/kv/s${at}?contains=a`);
      outcomes.add(body.error ?? body.members[0].member);
      expect((await call("GET", `${url}/kv/s${at}`)).body.members).toEqual([{ member: "a" }]);
    }
    // It searches its own replicas.
    expect(outcomes).toEqual(new Set(["a", "upgrade_first"]));
  });
});
