/** The first start of this build on an old directory, when it is killed or its disk is full. */
import { describe, expect, test } from "bun:test";
import { cpSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Version } from "../../bench/guard/releases.ts";
import { directoryOf } from "../process/members/volumes.ts";
import { times } from "../redis/wire.ts";
import { hasPrivateVolumes, PrivateVolume } from "../support/faults/private-volume.ts";
import { type Finished, KVNODE_COMMAND } from "../support/processes/kvnode-process.ts";
import { has, hasLinux, succeeds } from "../support/runner/needs.ts";
import { byTier, LONG_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { Contents } from "./contents.ts";
import {
  fleetFor,
  newDirectory,
  singleOf,
  UPGRADE_MS,
  underRedisServer,
  useFleets,
} from "./deployments.ts";
import type { Fleet, Place } from "./fleet.ts";
import { commandOf, LEVELS, PREVIOUS, since, useReleases, VERSIONS } from "./releases.ts";

type Case = readonly [name: string, version: Version, id: string, fleetOf: () => Fleet];

const single = (version: Version): Case => ["a single node", version, "single", singleOf];
const server = (version: Version): Case => {
  return ["redis-server", version, "single", () => underRedisServer(singleOf(), "yes")];
};
const inCluster = (version: Version, id: string): Case => {
  return [`the node ${id}`, version, id, () => fleetFor("cluster", version)];
};

const SINGLES = [...VERSIONS.map(single), ...since("0.8").map(server)];
const OTHERS: Case[] = [
  ["a leader", "0.1", "leader", () => fleetFor("group", "0.1")],
  ["a member", "1.0.0-rc.2", "node1", () => fleetFor("group", "1.0.0-rc.2")],
  ["a member", PREVIOUS, "node1", () => fleetFor("group", PREVIOUS)],
  inCluster("0.2", "w1"),
  inCluster("0.2", "controller"),
];

/** Between two of these system calls, a process changes no name and completes no transaction. */
const STEPS = "/^(f(data)?sync|ftruncate|rename(at2?)?|unlink(at)?)$";

/** The free space with which a start is tried. */
const ROOMS_KIB = byTier({ all: [0, 64, 512], long: [0, 4, 16, 32, 64, 128, 256, 512, 2_048] });

useFleets();

const isAvailable = useReleases(VERSIONS);
const canTrace =
  LONG_SUITE && hasLinux("strace") && has("strace", succeeds("strace", "--trace=none", "true"));

/** Copies the directories, and returns a function that puts their files back. */
function saveDirectories(directories: readonly string[]): () => void {
  const pairs = directories.map((directory) => [directory, newDirectory()] as const);
  for (const [directory, copy] of pairs) cpSync(directory, copy, { recursive: true });
  return () => {
    for (const [directory, copy] of pairs) {
      for (const name of readdirSync(directory)) rmSync(join(directory, name), { recursive: true });
      cpSync(copy, directory, { recursive: true });
    }
  };
}

/** Resolves to the end of the node, or to undefined as soon as it answers at this path. */
async function endBefore(path: string, fleet: Fleet, place: Place): Promise<Finished | undefined> {
  let end: Finished | undefined;
  void fleet.processOf(place).finished.then((finished) => (end = finished));
  await waitUntil(async () => end !== undefined || (await fetch(`${place.url}${path}`)).ok);
  return end;
}

describe.if(isAvailable && canTrace)("a kill at each step of the first start loses nothing", () => {
  test.each([...SINGLES, ...OTHERS])(
    "at %s of %s",
    async (_, version, id, fleetOf) => {
      const fleet = fleetOf();
      const place = fleet.place(id);
      const contents = await Contents.writtenBy(version, fleet);
      await fleet.killAll();
      const putBack = saveDirectories(fleet.places.map(directoryOf));
      const trace = join(newDirectory(), "trace");
      // With --daemonize, the node is the process that the fleet has started, and can kill.
      const strace = ["strace", "--daemonize", `--output=${trace}`, `--trace=${STEPS}`];
      const startTraced = (...flags: string[]) => {
        putBack();
        for (const each of fleet.without(place).places) fleet.start(each, KVNODE_COMMAND);
        fleet.start(place, [...strace, ...flags, ...KVNODE_COMMAND]);
        return endBefore("/ready", fleet, place);
      };

      expect(await startTraced()).toBeUndefined();
      const calls = readFileSync(trace, "utf8").match(/^\w+(?=\()/gm) ?? [];
      const kills = Object.entries(Object.groupBy(calls, String)).flatMap(([name, same = []]) =>
        times(same.length, (at) => `--inject=${name}:signal=KILL:when=${at + 1}`),
      );
      let killed = 0;
      for (const kill of kills) {
        await fleet.killAll();
        // Some steps depend on the timing, and may not come again.
        if ((await startTraced(kill)) !== undefined) killed++;
        await fleet.killAll();
        await fleet.open(KVNODE_COMMAND);
        await contents.checkListing(fleet);
      }
      expect(killed).toBeGreaterThan(kills.length / 2);
      await contents.check(fleet);
    },
    UPGRADE_MS,
  );
});

describe.if(isAvailable && hasPrivateVolumes())("a full disk at the first start", () => {
  test.each(byTier({ all: [single("0.2"), server("1.0.0-rc.2")], long: SINGLES }))(
    "of %s of %s loses nothing, and the next start completes the migration",
    async (_, version, id, fleetOf) => {
      using volume = await PrivateVolume.mount({ bytes: 256 * 1024 ** 2 });
      const roomy = fleetOf();
      const original = roomy.place(id);
      const place = { ...original, env: { ...original.env, DATA_DIR: volume.path } };
      const fleet = roomy.without(original).with(place);
      await fleet.startAll(volume.enter(commandOf(version)));
      await fleet.untilLevel(LEVELS[version]);
      const contents = new Contents();
      await contents.add(fleet, version);
      await fleet.killAll();
      const putBack = saveDirectories([volume.outsidePath]);
      const command = volume.enter(KVNODE_COMMAND);
      let refusals = 0;
      for (const roomKib of ROOMS_KIB) {
        await fleet.killAll();
        putBack();
        volume.fill(roomKib * 1024);
        fleet.start(place, command);
        const end = await endBefore("/status", fleet, place);
        if (end !== undefined) {
          refusals++;
          expect(end.code, end.stderr).toBeOneOf([2, 75]);
          expect(end.stderr).toMatch(/\bfree\b/i);
        }
        await fleet.killAll();
        volume.empty();
        await fleet.startAll(command);
        await fleet.untilUpgraded();
        await contents.checkListing(fleet);
      }
      await contents.check(fleet);
      expect(refusals).toBeGreaterThan(0);
    },
  );
});
