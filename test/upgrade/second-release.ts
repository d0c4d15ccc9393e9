/**
 * Upgrades from the second release, which already has TTLs, raw values, batches, idempotency keys,
 * the Redis port and automatic failover.
 */
import { beforeAll, expect, test } from "bun:test";
import { call } from "../support/call.ts";
import { KVNODE_COMMAND } from "../support/kvnode-process.ts";
import { waitUntil } from "../support/wait-until.ts";
import { changeMembers } from "./changing-members.ts";
import {
  BUILD_MS,
  buildRelease,
  clusterOf,
  failoverGroupOf,
  groupOf,
  UPGRADE_MS,
} from "./deployments.ts";
import type { Place } from "./fleet.ts";
import { RollingUpgrade } from "./rolling-upgrade.ts";
import { FULL } from "./samples.ts";

let old: readonly string[];

beforeAll(async () => {
  old = await buildRelease("d57c9d0");
}, BUILD_MS);

/** The old leader has handed over to an old node. This makes old nodes forward to a new one. */
async function promote({ url }: Place): Promise<void> {
  const leads = async () => (await call("POST", `${url}/admin/promote`)).status === 200;
  await waitUntil(leads, { what: `${url} to be promoted` });
}

test.each([
  ["a group", "on disk", "leader first", groupOf, undefined],
  ["a group", "on disk", "leader last", groupOf, undefined],
  ["a group with automatic failover", "in memory", "leader first", failoverGroupOf, promote],
  ["a group with automatic failover", "on disk", "leader last", failoverGroupOf, undefined],
  ["a partitioned cluster", "in memory", "leader first", clusterOf, undefined],
  ["a partitioned cluster", "on disk", "leader last", clusterOf, undefined],
] as const)(
  "%s of the second release %s is upgraded node by node, %s",
  (...[, kind, order, fleetOf, whileMixed]) =>
    new RollingUpgrade(fleetOf(kind), { command: old, isFirst: false }).run(order, whileMixed),
  UPGRADE_MS,
);

test(
  "while one member is not upgraded, either release opens what the other wrote before kill -9",
  async () => {
    const fleet = groupOf("on disk");
    const leader = fleet.place("leader");
    await fleet.startAll(old);
    expect((await call("PATCH", `${leader.url}/config`, { writeQuorum: 2 })).status).toBe(200);
    for (const [name, next] of [
      ["old", KVNODE_COMMAND],
      ["new", old],
      ["old-again", KVNODE_COMMAND],
    ] as const) {
      await FULL.store(leader, name);
      await fleet.killAll();
      await fleet.startAll((id) => (id === "follower2" && name === "old" ? old : next));
      for (const place of fleet.places) await FULL.check(place, name, leader);
      expect((await call("GET", `${leader.url}/config`)).body.writeQuorum).toBe(2);
    }
  },
  UPGRADE_MS,
);

test(
  "a group of the second release changes its members only after the upgrade, and keeps its quorum",
  () => changeMembers(failoverGroupOf("on disk"), old),
  UPGRADE_MS,
);
