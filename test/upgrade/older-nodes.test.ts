/** This build meets running nodes that are too old for a rolling upgrade. */
import { describe, expect, test } from "bun:test";
import type { Version } from "../../bench/guard/releases.ts";
import { times } from "../redis/wire.ts";
import { call } from "../support/http/call.ts";
import { untilBody, untilStatus } from "../support/http/until-answer.ts";
import { KVNODE_COMMAND, runKvnode } from "../support/processes/kvnode-process.ts";
import { byTier, LONG_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { Contents, FILLER } from "./contents.ts";
import {
  fleetFor,
  type Kind,
  newDirectory,
  PARTITIONS,
  UPGRADE_MS,
  useFleets,
} from "./deployments.ts";
import type { Fleet, Place } from "./fleet.ts";
import { commandOf, LEVELS, PREVIOUS, useReleases, VERSIONS } from "./releases.ts";
import { promote } from "./rolling-upgrade.ts";

type Case = [Kind, Version];

const ADVICE = /stop all nodes, upgrade them all/;
const AT_LEVEL_7 = /is still at feature level 7 or lower.*stop all nodes, upgrade them all/;
/** The newest release that holds a group at level 7. */
const LEVEL_7 = "1.0.0-rc.2";
const OLDER = VERSIONS.slice(0, -1);
const KINDS = ["group", "cluster"] as const;
const EVERY_CASE = KINDS.flatMap((kind) => OLDER.map((version): Case => [kind, version]));

useFleets();

/** Upgrades one node, which says what to do, in its log and in `kvnode status`. */
async function upgradeInVain(fleet: Fleet, place: Place, advice = ADVICE): Promise<void> {
  await fleet.end(place);
  const node = fleet.start(place, KVNODE_COMMAND);
  await node.until(() => advice.test(node.stdout()), { what: `the advice of ${place.id}` });
  const isShown = async () => {
    const { stdout, stderr } = await runKvnode(["status", "--node", place.url]);
    const shown = (stdout + stderr).replaceAll(/\s+/g, " ");
    // The status names only the first refused peer, which may also be the oldest member.
    expect(shown).toMatch(ADVICE);
    expect(shown).not.toContain("an older kvnode");
    return true;
  };
  await waitUntil(isShown, { what: "kvnode status to show the advice" });
}

/** Resolves to the keys that any node, old or new, has acknowledged. */
async function writeEverywhere({ replicas }: Fleet): Promise<string[]> {
  const write = async ({ url }: Place, key: string) => {
    const { status } = await call("PUT", `${url}/kv/${key}`, { value: key });
    return status === 200 ? [key] : [];
  };
  const writes = replicas.flatMap((place) =>
    times(PARTITIONS, (at) => write(place, `${FILLER}${place.id}-${at}`)),
  );
  return (await Promise.all(writes)).flat();
}

/** Clients go on writing until the operator follows the advice. Resolves to their successes. */
async function followAdvice(fleet: Fleet, contents: Contents): Promise<number> {
  const acknowledged = await writeEverywhere(fleet);
  await fleet.stopAll("SIGTERM");
  await fleet.open(KVNODE_COMMAND);
  await contents.check(fleet);
  const { url } = await fleet.entry();
  for (const key of acknowledged) await untilBody(`${url}/kv/${key}`, (it) => it.value === key);
  await fleet.untilEqual();
  return acknowledged.length;
}

async function firstFollowerOf(fleet: Fleet): Promise<Place> {
  return fleet.without(await fleet.leader()).places[0] as Place;
}

/** In a cluster, `leader` stands for the controller, and `follower` for a worker. */
type First = "leader" | "follower";

/** Upgrades one node of the last release in vain, while an older member holds the level at 7. */
async function upgradeAtLevel7(kind: Kind, first: First) {
  const fleet = fleetFor(kind, LEVEL_7);
  const contents = await Contents.writtenBy(LEVEL_7, fleet);
  await fleet.killAll();
  const oldest = fleet.replicas.at(-1) as Place;
  const others = fleet.without(oldest);
  await others.startAll(commandOf(PREVIOUS));
  fleet.start(oldest, commandOf(LEVEL_7));
  await contents.add(fleet, LEVEL_7);
  const upgraded = first === "leader" ? await others.leader() : await firstFollowerOf(others);
  await upgradeInVain(fleet, upgraded, first === "leader" ? ADVICE : AT_LEVEL_7);
  // A higher level would lock out the oldest member.
  const rest = fleet.without(upgraded);
  if (kind === "group") await contents.add(rest, LEVEL_7);
  await rest.untilLevel(LEVELS[LEVEL_7]);
  return { fleet, contents, oldest, upgraded };
}

const isAvailable = useReleases(VERSIONS);

describe.if(isAvailable)("a rolling upgrade is refused with advice that loses nothing", () => {
  const chosen: Case[] = [
    ["group", LEVEL_7],
    ["group", "0.1"],
    ["cluster", LEVEL_7],
  ];

  test.each(byTier({ all: chosen, long: EVERY_CASE }))("in a %s of %s", async (kind, version) => {
    const fleet = fleetFor(kind, version);
    const contents = await Contents.writtenBy(version, fleet);
    await upgradeInVain(fleet, await firstFollowerOf(fleet));
    expect(await followAdvice(fleet, contents)).toBeGreaterThan(0);
  });

  const atLevel7: [Kind, First][] = [
    ["group", "follower"],
    ["cluster", "follower"],
    ["group", "leader"],
    ["cluster", "leader"],
  ];

  test.each(byTier({ all: atLevel7.slice(0, 2), long: atLevel7 }))(
    "in a %s of the last release that is still at level 7, at its %s",
    async (kind, first) => {
      const { fleet, contents } = await upgradeAtLevel7(kind, first);
      expect(await followAdvice(fleet, contents)).toBeGreaterThan(0);
    },
  );

  test.each(byTier<Kind[]>({ all: ["group"], long: [...KINDS] }))(
    "in a %s at level 7, whose upgraded node goes back until the level has risen",
    async (kind) => {
      const { fleet, contents, oldest, upgraded } = await upgradeAtLevel7(kind, "follower");
      await fleet.restart(upgraded, commandOf(PREVIOUS), { waits: false });
      await fleet.restart(oldest, commandOf(PREVIOUS));
      await fleet.untilLevel(LEVELS[PREVIOUS]);
      for (const place of fleet.places) await fleet.restart(place, KVNODE_COMMAND);
      await fleet.untilUpgraded();
      await contents.check(fleet);
    },
    UPGRADE_MS,
  );

  // Release 0.1 has no failover.
  test.if(LONG_SUITE).each(OLDER.slice(1))(
    "in a group of %s whose upgraded majority goes on without the old leader",
    async (version) => {
      const fleet = fleetFor("group", version);
      const contents = await Contents.writtenBy(version, fleet);
      const old = await fleet.leader();
      const others = fleet.without(old);
      const [first, second] = others.places as [Place, Place];
      await upgradeInVain(fleet, first);
      await contents.add(fleet.without(first), version);
      await others.restart(second, KVNODE_COMMAND, { waits: false });
      await contents.check(others);
      await contents.add(others, PREVIOUS);
      await followAdvice(fleet, contents);
    },
  );

  test.if(LONG_SUITE).each(OLDER)(
    "in a cluster of %s whose controller goes first",
    async (version) => {
      const fleet = fleetFor("cluster", version);
      const contents = await Contents.writtenBy(version, fleet);
      await upgradeInVain(fleet, fleet.place("controller"));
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
