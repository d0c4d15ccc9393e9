/** The last release reads this build's backups and Redis files, but no directory of its level. */
import { Database } from "bun:sqlite";
import { describe, expect, test } from "bun:test";
import { copyFileSync, existsSync, readdirSync, readFileSync, renameSync, statSync } from "node:fs";
import { join } from "node:path";
import { directoryOf } from "../process/members/volumes.ts";
import { HAS_ETCD, startEtcd } from "../support/processes/etcd.ts";
import { KVNODE_COMMAND } from "../support/processes/kvnode-process.ts";
import { PATIENT } from "../support/processes/nodes.ts";
import { hasReference } from "../support/processes/references.ts";
import { byTier, LONG_SUITE } from "../support/runner/tier.ts";
import { Contents } from "./contents.ts";
import {
  DEPLOYMENTS,
  type Deployment,
  EVERY_DEPLOYMENT,
  newDirectory,
  patientClusterOf,
  SIGNALS,
  singleOf,
  UPGRADE_MS,
  useFleets,
} from "./deployments.ts";
import type { Fleet, Place } from "./fleet.ts";
import { commandOf, PREVIOUS, type Release, runCli, useReleases } from "./releases.ts";
import { checkRestored, SAMPLES } from "./samples.ts";
import { Stages } from "./stages.ts";

useFleets();

const isAvailable = hasReference() && useReleases([PREVIOUS]);

/** Starts this build at its highest level, and enters every state. */
async function fill(fleet: Fleet, stages: Stages): Promise<Place> {
  await fleet.open(KVNODE_COMMAND);
  const entry = await fleet.entry();
  await SAMPLES[PREVIOUS].store(entry, "sample");
  for (const _ of ["creates", "changes"]) await stages.write(fleet, "this build");
  return entry;
}

describe.if(isAvailable)("the way back to the last release is open", () => {
  const sources: Deployment[] = ["a single node", "workers and their controller"];

  test.each(byTier({ all: sources.slice(0, 1), long: sources }))(
    "through a backup or an export of %s",
    async (deployment) => {
      await using stages = await Stages.start();
      const source = await fill(DEPLOYMENTS[deployment](), stages);

      const copy = async ([save, load]: [string, string], name: string) => {
        const target = singleOf(PATIENT);
        await target.open(commandOf(PREVIOUS));
        const entry = await target.entry();
        const file = join(newDirectory(), name);
        await runCli("this build", save, file, "--node", source.url);
        await runCli(PREVIOUS, load, file, "--node", entry.url);
        await stages.check(target);
        if (save === "backup") await checkRestored(PREVIOUS, entry, "sample");
        await target.killAll();
      };
      await copy(["backup", "restore"], "data.kvbackup");
      await copy(["export", "import"], "dump.rdb");
    },
    UPGRADE_MS,
  );

  const servers: Deployment[] = [
    "redis-server with an RDB file",
    "redis-server with append-only files",
  ];

  test.each(byTier({ all: servers.slice(0, 1), long: servers }))(
    "through the last save of %s",
    async (deployment) => {
      const fleet = DEPLOYMENTS[deployment]();
      await using stages = await Stages.start();
      const place = await fill(fleet, stages);
      await fleet.stopAll("SIGTERM");
      renameSync(join(directoryOf(place), "kvnode-data"), join(newDirectory(), "kvnode-data"));
      await fleet.startAll(commandOf(PREVIOUS));
      await stages.check(fleet);
    },
  );
});

/** These hold no data of their own, or count with their database. */
const UNCOMPARED = /\.(lock|image|db-shm|db-wal)$/;

function dataFilesAt(place: Place): Record<string, string> {
  const directory = directoryOf(place);
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" }).filter(
    (name) => !UNCOMPARED.test(name) && statSync(join(directory, name)).isFile(),
  );
  const hashOf = (name: string) => Bun.SHA256.hash(bytesOf(join(directory, name)), "hex");
  return Object.fromEntries(names.map((name) => [name, hashOf(name)]));
}

/** To read the version of a killed node's database, SQLite applies the WAL, so this does too. */
function bytesOf(file: string): Buffer {
  if (!existsSync(`${file}-wal`)) return readFileSync(file);
  const copy = join(newDirectory(), "copy");
  for (const suffix of ["", "-wal"]) copyFileSync(file + suffix, copy + suffix);
  using database = new Database(copy);
  database.run("PRAGMA wal_checkpoint(TRUNCATE)");
  return readFileSync(copy);
}

async function expectRefused(fleet: Fleet, creator: Release): Promise<void> {
  const contents = new Contents();
  await fleet.open(commandOf(creator));
  if (creator !== "this build") {
    await contents.add(fleet, PREVIOUS);
    await fleet.killAll();
    await fleet.open(KVNODE_COMMAND);
  }
  // The kill comes first, and so finds the sample still in the logs.
  await contents.add(fleet, PREVIOUS);
  for (const signal of SIGNALS.toReversed()) {
    await fleet.stopAll(signal);
    for (const place of fleet.places) {
      const before = dataFilesAt(place);
      const { code, stderr } = await fleet.startRefused(place, commandOf(PREVIOUS));
      expect([code, stderr]).toEqual([2, expect.stringContaining("newer kvnode")]);
      expect(dataFilesAt(place), `${place.id} after ${signal}`).toEqual(before);
    }
    await fleet.open(KVNODE_COMMAND);
    await contents.checkListing(fleet);
  }
  await contents.check(fleet, [await fleet.entry()]);
}

describe.if(isAvailable)("the last release refuses, and leaves untouched,", () => {
  const CREATORS: Release[] = [PREVIOUS, "this build"];
  const cases = byTier<[Deployment, Release][]>({
    all: [
      ["redis-server with append-only files", PREVIOUS],
      ["a leader and its followers", "this build"],
      ["workers and their controller", PREVIOUS],
    ],
    long: EVERY_DEPLOYMENT.flatMap((name) =>
      CREATORS.map((creator): [Deployment, Release] => [name, creator]),
    ),
  });

  test.each(cases)("the directories of %s that %s has created", (name, creator) =>
    expectRefused(DEPLOYMENTS[name](), creator),
  );

  test.if(LONG_SUITE && HAS_ETCD)("a controller's state in etcd", async () => {
    await using etcd = await startEtcd(newDirectory());
    const fleet = patientClusterOf({ CONTROLLER_STORE: etcd.url });
    const controller = fleet.place("controller");
    await fleet.open(KVNODE_COMMAND);
    await fleet.keepingCluster(async () => {
      await fleet.end(controller);
      await fleet.start(controller, commandOf(PREVIOUS)).untilPrinted("A newer kvnode wrote");
      expect((await fetch(`${controller.url}/ready`)).ok).toBe(false);
      await fleet.restart(controller, KVNODE_COMMAND, { waits: false });
    });
  });
});
