/** This release meets running nodes that are too old for a rolling upgrade. */
import { describe, expect, test } from "bun:test";
import type { Version } from "../../bench/guard/releases.ts";
import { call } from "../support/http/call.ts";
import { untilStatus } from "../support/http/until-answer.ts";
import { Credentials } from "../support/processes/credentials.ts";
import { HAS_ETCD, startEtcd } from "../support/processes/etcd.ts";
import { type Finished, KVNODE_COMMAND, runKvnode } from "../support/processes/kvnode-process.ts";
import { byTier, LONG_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { Contents } from "./contents.ts";
import {
  clusterOf,
  failoverGroupOf,
  fleetFor,
  groupOf,
  newDirectory,
  QUICK_HEARTBEATS,
  type Storage,
  useFleets,
} from "./deployments.ts";
import type { Fleet, Place } from "./fleet.ts";
import { commandOf, LEVELS, OLDER, OLDEST_PEER, TOO_OLD, useReleases } from "./releases.ts";
import { promote } from "./rolling-upgrade.ts";

const STORAGES = byTier<Storage[]>({ all: ["on disk"], long: ["on disk", "in memory"] });

useFleets();

/** The message names one of the old nodes, and both ways to upgrade. */
function expectRefusal({ code, stderr }: Finished, old: readonly Place[]): void {
  expect(code, stderr).toBe(2);
  expect(stderr).toMatch(new RegExp(old.map(({ id }) => `\\b${id}\\b`).join("|")));
  expect(stderr).toContain(OLDEST_PEER);
  expect(stderr).toMatch(/stop all/i);
}

/** Tries this release on each node in turn, and goes back to the old one. */
async function tryOn(places: readonly Place[], fleet: Fleet, version: Version): Promise<void> {
  for (const place of places) {
    await fleet.entry();
    expectRefusal(await fleet.startRefused(place, KVNODE_COMMAND), fleet.without(place).places);
    await fleet.restart(place, commandOf(version), { waits: false });
  }
}

/** Starts the old release on a node that the others have left behind, and checks its rejection. */
async function expectRejected(place: Place, others: Fleet, version: Version, env = {}) {
  const { url } = await others.leader();
  const epochOf = async () => (await call("GET", `${url}/status`)).body.epoch;
  const epoch = await epochOf();
  others.start(place, commandOf(version), env);
  await untilStatus(200, "GET", `${place.url}/health`);
  await others.untilLogged(new RegExp(`\\b${place.id} runs an older kvnode`));
  const isNamed = async () => {
    const { stdout, stderr } = await runKvnode(["status", "--node", url]);
    expect(stdout + stderr).toMatch(new RegExp(`\\b${place.id} runs an older kvnode`));
    return true;
  };
  await waitUntil(isNamed, { what: `kvnode status to name ${place.id}` });
  // A worker of 0.1 or 0.2 forwards over HTTP, by its stored map. The primary stores the write.
  const forwards = place.env.ROLE === "worker" && LEVELS[version] === 0;
  const { status } = await call("PUT", `${place.url}/kv/stray`, { value: 1 });
  if (forwards && status === 200) {
    const { body } = await call("DELETE", `${(await others.entry()).url}/kv/stray`);
    expect(body.existed).toBe(true);
  } else expect(status).not.toBe(200);
  expect(await epochOf()).toBe(epoch);
}

const isAvailable = useReleases([...OLDER, OLDEST_PEER]);

describe.if(isAvailable).each(OLDER)("among nodes of release %s", (version) => {
  test.each(STORAGES)("a follower and a leader %s exit, and nothing is lost", async (storage) => {
    const fleet = fleetFor("group", version, storage);
    const contents = await Contents.writtenBy(version, fleet);
    const leader = await fleet.leader();
    await tryOn([fleet.without(leader).places[0] as Place, leader], fleet, version);
    await fleet.untilLevel(LEVELS[version]);
    await contents.check(fleet);
  });

  test.if(LONG_SUITE && version !== "0.1").each(STORAGES)(
    "a follower %s that has no list of members exits",
    async (storage) => {
      const fleet = groupOf(storage);
      const contents = await Contents.writtenBy(version, fleet);
      await tryOn([fleet.place("follower1")], fleet, version);
      await contents.check(fleet);
    },
  );

  test.each(STORAGES)("a worker %s and a controller exit, and nothing is lost", async (storage) => {
    const fleet = fleetFor("cluster", version, storage);
    const contents = await Contents.writtenBy(version, fleet);
    await tryOn([fleet.place("w1"), fleet.place("controller")], fleet, version);
    await fleet.untilLevel(LEVELS[version]);
    await contents.check(fleet);
  });

  // Releases 0.1 and 0.2 can't use etcd.
  test.if(LONG_SUITE && HAS_ETCD && LEVELS[version] > 0)("a controller on etcd exits", async () => {
    await using etcd = await startEtcd(newDirectory());
    const fleet = clusterOf("on disk", QUICK_HEARTBEATS, { CONTROLLER_STORE: etcd.url });
    const contents = await Contents.writtenBy(version, fleet);
    await tryOn([fleet.place("controller")], fleet, version);
    await fleet.untilLevel(LEVELS[version]);
    await contents.check(fleet);
  });
});

describe.if(isAvailable).each(OLDER)("a node of release %s that returns", (version) => {
  const roles = byTier({ all: ["leader"], long: ["leader", "follower", "worker"] });

  test.each(roles)("as a former %s is rejected, with its data or empty", async (role) => {
    const fleet = fleetFor(role === "worker" ? "cluster" : "group", version);
    const contents = await Contents.writtenBy(version, fleet);
    const leader = await fleet.leader();
    const late = role === "leader" ? leader : (fleet.without(leader).places[0] as Place);
    const others = fleet.without(late);
    await fleet.killAll();
    for (const place of others.places) others.start(place, KVNODE_COMMAND);
    if (late.env.ROLE === "leader") await promote(others.places[0] as Place);
    await others.untilLevel(LEVELS[OLDEST_PEER]);
    for (const env of [{}, { DATA_DIR: newDirectory() }]) {
      await expectRejected(late, others, version, env);
      await contents.check(others);
      await contents.add(others, OLDEST_PEER);
      await fleet.end(late, "SIGKILL");
    }
    await fleet.restart(late, KVNODE_COMMAND, { waits: false });
    await contents.check(fleet);
  });
});

describe.if(isAvailable && LONG_SUITE)(
  `where ${OLDEST_PEER} waits for a member of ${TOO_OLD}`,
  () => {
    test.each(["group", "cluster"] as const)("a %s is upgraded once it is down", async (kind) => {
      const fleet = fleetFor(kind, TOO_OLD);
      const contents = await Contents.writtenBy(TOO_OLD, fleet);
      const old = fleet.replicas.at(-1) as Place;
      const others = fleet.without(old);
      for (const place of others.places) await fleet.restart(place, commandOf(OLDEST_PEER));
      for (const place of others.places.slice(0, 2)) {
        await fleet.entry();
        expectRefusal(await fleet.startRefused(place, KVNODE_COMMAND), [old]);
        await fleet.restart(place, commandOf(OLDEST_PEER), { waits: false });
      }
      await fleet.untilLevel(LEVELS[TOO_OLD]);

      await fleet.end(old);
      const leader = await others.leader();
      for (const place of [...others.without(leader).places, leader]) {
        await others.restart(place, KVNODE_COMMAND);
        await contents.check(others);
        await contents.add(others, TOO_OLD);
      }
      await others.untilLevel(LEVELS[OLDEST_PEER]);
      await contents.add(others, OLDEST_PEER);
      await expectRejected(old, others, TOO_OLD);
      await contents.check(others);
    });
  },
);

test.if(isAvailable)("the refusal works with TLS, tokens and a peer secret", async () => {
  const credentials = new Credentials(newDirectory());
  const fleet = failoverGroupOf("on disk", credentials.env);
  const [place, command] = [fleet.place("node3"), commandOf(TOO_OLD)];
  const env = {
    KVNODE_URL: place.url.replace("http", "https"),
    KVNODE_CA: credentials.tls.TLS_CA,
    KVNODE_TOKEN: credentials.tokens.admin,
  };
  const untilPrints = (text: string, ...args: string[]) =>
    waitUntil(async () => (await runKvnode(args, { env, command })).stdout.includes(text));
  for (const each of fleet.places) fleet.start(each, command);
  await untilPrints("version", "put", "key", "secret", "--json");
  await untilPrints("All 3 nodes are equal", "check");
  expectRefusal(await fleet.startRefused(place, KVNODE_COMMAND), fleet.without(place).places);
  fleet.start(place, command);
  await untilPrints("All 3 nodes are equal", "check");
  await untilPrints("secret", "get", "key");
});
