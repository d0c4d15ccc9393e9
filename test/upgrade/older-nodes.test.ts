/** This build meets running nodes that are too old for a rolling upgrade. */
import { describe, expect, test } from "bun:test";
import type { Version } from "../../bench/guard/releases.ts";
import { call } from "../support/http/call.ts";
import { untilStatus } from "../support/http/until-answer.ts";
import { KVNODE_COMMAND, runKvnode } from "../support/processes/kvnode-process.ts";
import { byTier, LONG_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { Contents } from "./contents.ts";
import { fleetFor, type Kind, newDirectory, useFleets } from "./deployments.ts";
import type { Fleet, Place } from "./fleet.ts";
import { commandOf, LEVELS, PREVIOUS, useReleases, VERSIONS } from "./releases.ts";
import { promote } from "./rolling-upgrade.ts";

type Case = [Kind, Version];

const ADVICE = /stop all nodes, upgrade them all/;
const OLDER = VERSIONS.slice(0, -1);
const KINDS = ["group", "cluster"] as const;
const EVERY_CASE = KINDS.flatMap((kind) => OLDER.map((version): Case => [kind, version]));

useFleets();

/** The node says what to do, in its log and in `kvnode status`. */
async function expectAdviceAt(fleet: Fleet, place: Place): Promise<void> {
  const node = fleet.processOf(place);
  await node.until(() => ADVICE.test(node.stdout()), { what: `the advice of ${place.id}` });
  const isShown = async () => {
    const { stdout, stderr } = await runKvnode(["status", "--node", place.url]);
    expect((stdout + stderr).replaceAll(/\s+/g, " ")).toMatch(ADVICE);
    return true;
  };
  await waitUntil(isShown, { what: "kvnode status to show the advice" });
}

async function followAdvice(fleet: Fleet, contents: Contents): Promise<void> {
  await fleet.stopAll("SIGTERM");
  await fleet.open(KVNODE_COMMAND);
  await contents.check(fleet);
  await fleet.untilEqual();
}

/** Upgrades one follower or worker, while the others go on acknowledging writes. */
async function upgradeOne(fleet: Fleet, contents: Contents, version: Version): Promise<void> {
  const place = fleet.without(await fleet.leader()).places[0] as Place;
  await fleet.end(place);
  fleet.start(place, KVNODE_COMMAND);
  await expectAdviceAt(fleet, place);
  await contents.add(fleet.without(place), version);
}

const isAvailable = useReleases(VERSIONS);

describe.if(isAvailable)("a rolling upgrade is refused with advice that loses nothing", () => {
  const chosen: Case[] = [
    ["group", "1.0.0-rc.1"],
    ["group", "0.1"],
    ["cluster", "0.9"],
  ];

  test.each(byTier({ all: chosen, long: EVERY_CASE }))("in a %s of %s", async (kind, version) => {
    const fleet = fleetFor(kind, version);
    const contents = await Contents.writtenBy(version, fleet);
    await upgradeOne(fleet, contents, version);
    await followAdvice(fleet, contents);
  });

  test.each(byTier<Kind[]>({ all: ["group"], long: [...KINDS] }))(
    "in a %s of the last release that is still at level 6",
    async (kind) => {
      const fleet = fleetFor(kind, "0.8");
      const contents = await Contents.writtenBy("0.8", fleet);
      await fleet.killAll();
      // A member that is down holds the level.
      const absent = fleet.replicas.at(-1) as Place;
      const others = fleet.without(absent);
      await others.startAll(commandOf(PREVIOUS));
      await others.untilLevel(LEVELS["0.8"]);
      await contents.add(others, "0.8");
      const place = others.without(await others.leader()).places[0] as Place;
      await fleet.end(place);
      fleet.start(place, KVNODE_COMMAND);
      await expectAdviceAt(fleet, place);
      fleet.start(absent, KVNODE_COMMAND);
      await untilStatus(200, "GET", `${absent.url}/health`);
      await followAdvice(fleet, contents);
    },
  );

  // Release 0.1 has no failover.
  test.each(byTier<Version[]>({ all: ["0.9"], long: OLDER.slice(1) }))(
    "in a group of %s whose upgraded majority goes on without the old leader",
    async (version) => {
      const fleet = fleetFor("group", version);
      const contents = await Contents.writtenBy(version, fleet);
      const old = await fleet.leader();
      await upgradeOne(fleet, contents, version);
      const others = fleet.without(old);
      const second = others.places[1] as Place;
      await others.restart(second, KVNODE_COMMAND, { waits: false });
      await contents.check(others);
      await contents.add(others, PREVIOUS);
      expect((await call("PUT", `${old.url}/kv/stray`, { value: 1 })).status).not.toBe(200);
      await followAdvice(fleet, contents);
    },
  );

  // Workers of 0.9 and later send the same heartbeats as those of the last release.
  test.if(LONG_SUITE).each(OLDER.filter((version) => LEVELS[version] < LEVELS[PREVIOUS]))(
    "in a cluster of %s whose controller goes first",
    async (version) => {
      const fleet = fleetFor("cluster", version);
      const contents = await Contents.writtenBy(version, fleet);
      const controller = fleet.place("controller");
      await fleet.end(controller);
      fleet.start(controller, KVNODE_COMMAND);
      await expectAdviceAt(fleet, controller);
      await followAdvice(fleet, contents);
    },
  );
});

describe.if(isAvailable)("an old node that returns to the upgraded ones", () => {
  const cases = byTier<Case[]>({ all: [["group", "0.7"]], long: EVERY_CASE });

  test.each(cases)("of a %s of %s is refused, with its data or empty", async (kind, version) => {
    const fleet = fleetFor(kind, version);
    const contents = await Contents.writtenBy(version, fleet);
    const late = await fleet.entry();
    const others = fleet.without(late);
    await fleet.killAll();
    for (const place of others.places) others.start(place, KVNODE_COMMAND);
    if (late.env.ROLE === "leader") await promote(others.places[0] as Place);
    await others.untilLevel(LEVELS[PREVIOUS]);
    for (const env of [{}, { DATA_DIR: newDirectory() }]) {
      const { url } = await others.leader();
      const epochOf = async () => (await call("GET", `${url}/status`)).body.epoch;
      const epoch = await epochOf();
      fleet.start(late, commandOf(version), env);
      await untilStatus(200, "GET", `${late.url}/health`);
      await others.untilLogged(ADVICE);
      const { status } = await call("PUT", `${late.url}/kv/stray`, { value: 1 });
      // A worker of 0.1 or 0.2 forwards over HTTP, by its stored map. The primary stores the write.
      if (kind === "cluster" && LEVELS[version] === 0 && status === 200) {
        const { body } = await call("DELETE", `${(await others.entry()).url}/kv/stray`);
        expect(body.existed).toBe(true);
      } else expect(status).not.toBe(200);
      expect(await epochOf()).toBe(epoch);
      await contents.check(others);
      await contents.add(others, PREVIOUS);
      await fleet.end(late, "SIGKILL");
    }
    await fleet.restart(late, KVNODE_COMMAND, { waits: false });
    await contents.check(fleet);
  });
});
