/** Rolling upgrades from the previous release, under load. */
import { describe, expect, test } from "bun:test";
import { OK, Wire } from "../redis/wire.ts";
import { runCommands } from "../support/data/redis-dataset.ts";
import { call } from "../support/http/call.ts";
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

test.if(isAvailable)("expiresAtMs works or is refused beside an old node", async () => {
  const fleet = failoverGroupOf("in memory", { FAILOVER_TIMEOUT: "3s" });
  const [old, upgraded] = [fleet.place("node1"), fleet.place("node2")];
  await fleet.startAll((place) => (place === old ? commandOf(PREVIOUS) : KVNODE_COMMAND));
  await fleet.untilLevel(LEVELS[PREVIOUS]);
  for (const leader of [old, upgraded]) {
    if ((await fleet.leader()) !== leader) await promote(leader);
    await waitUntil(async () => (await fleet.leader()) === leader);
    for (const entry of [old, upgraded]) await checkUnixTimes(entry, old, leader.id + entry.id);
  }
});

/** The status, the outcome, and the answer for a missing key. */
const CLEAN_REFUSALS = [400, 409].map((status) => [status, "refused", -2]);

/** Sends each form of `expiresAtMs` to `entry`, and looks at the result through `reader`. */
async function checkUnixTimes(entry: Place, reader: Place, prefix: string): Promise<void> {
  const expiresAtMs = Date.now() + 3_600_000;
  const [string, set, hash] = [`${prefix}/string`, `${prefix}/set`, `${prefix}/hash`];
  const field = { field: "f", value: "1", expiresAtMs };
  const cases = [
    [{ put: string, value: 1, expiresAtMs }, ["PEXPIRETIME", string]],
    [{ load: set, type: "set", members: [{ member: "a" }], expiresAtMs }, ["PEXPIRETIME", set]],
    [{ load: hash, type: "hash", members: [field] }, ["HPEXPIRETIME", hash, "FIELDS", 1, "f"]],
  ] as const;
  for (const [operation, question] of cases) {
    const { status, text, body } = await call("POST", `${entry.url}/batch`, { do: [operation] });
    const [answer] = (await runCommands(reader.redisPort, [question])).flat();
    if (status === 200) expect(answer).toBeWithin(expiresAtMs - 1_000, expiresAtMs + 1_000);
    else expect([status, body.outcome, answer], text).toBeOneOf(CLEAN_REFUSALS);
  }
}

/** Resolves to a RESP3 connection as soon as the node accepts one. */
function connectTo({ redisPort }: Place): Promise<Wire> {
  return waitUntil(async () => {
    const wire = new Wire(redisPort);
    return (await wire.ask("HELLO 3")).startsWith("%") ? wire : undefined;
  });
}
