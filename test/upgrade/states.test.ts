/** This build opens the states that earlier releases have left, and shows exactly Redis's data. */
import { describe, expect, test } from "bun:test";
import type { Version } from "../../bench/guard/releases.ts";
import { OK, Wire } from "../redis/wire.ts";
import { HAS_ETCD, startEtcd } from "../support/processes/etcd.ts";
import { hasReference } from "../support/processes/references.ts";
import { byTier, LONG_SUITE } from "../support/runner/tier.ts";
import { Contents } from "./contents.ts";
import {
  DEPLOYMENTS,
  type Deployment,
  EVERY_DEPLOYMENT,
  failoverGroupOf,
  newDirectory,
  PATIENT_FAILOVER,
  patientClusterOf,
  SIGNALS,
  UPGRADE_MS,
  useFleets,
} from "./deployments.ts";
import type { Fleet, Place } from "./fleet.ts";
import { commandOf, LEVELS, PREVIOUS, type Release, since, useReleases } from "./releases.ts";
import { promote } from "./rolling-upgrade.ts";
import { Stages } from "./stages.ts";

/** Earlier releases lack commands that the states use, or reply to them unlike Redis. */
const VERSIONS = since("0.9");

useFleets();

const isAvailable = hasReference() && useReleases(VERSIONS);

/**
 * The releases run in turn, and the signal ends each. The first one has two stages, so that it also
 * changes and deletes. This build comes last, and also reads its own stage after a restart.
 */
async function follow(versions: readonly Version[], signal: NodeJS.Signals, fleet: Fleet) {
  const route: Release[] = [...versions, "this build"];
  const [oldest] = versions as [Version];
  await using stages = await Stages.start();
  const contents = await Contents.writtenBy(oldest, fleet);
  await stages.write(fleet, oldest);
  for (const [index, release] of route.entries()) {
    // The samples take longer than the states.
    if (LONG_SUITE) await contents.add(fleet, oldest);
    const change = async () => {
      await stages.write(fleet, release);
      await stop(fleet, release, signal);
      await fleet.open(commandOf(route[index + 1] ?? release));
    };
    await (fleet.isPartitioned ? fleet.keepingCluster(change) : change());
    await stages.check(fleet);
    await (LONG_SUITE ? contents.check(fleet) : contents.checkListing(fleet));
    await fleet.untilEqual();
  }
  // The replicas are equal, so one of them stands for all.
  await contents.check(fleet, [await fleet.entry()]);
}

async function stop(fleet: Fleet, release: Release, signal: NodeJS.Signals): Promise<void> {
  // If 0.9 saves at its stop while it deletes keys in the background, the save can look newer than
  // the data directory to any release.
  if (signal !== "SIGKILL" && release === "0.9" && fleet.isSingleRedisServer) {
    using wire = new Wire((await fleet.entry()).redisPort);
    expect(await wire.ask("SAVE")).toBe(OK);
  }
  await fleet.stopAll(signal);
}

describe.if(isAvailable)("every state survives", () => {
  const cases = byTier<[Deployment, Version, NodeJS.Signals][]>({
    all: [
      ["redis-server with an RDB file", PREVIOUS, "SIGTERM"],
      ["members under redis-server", PREVIOUS, "SIGTERM"],
      ["workers and their controller", PREVIOUS, "SIGKILL"],
    ],
    long: EVERY_DEPLOYMENT.flatMap((name) =>
      VERSIONS.flatMap((version) =>
        SIGNALS.map((signal): [Deployment, Version, NodeJS.Signals] => [name, version, signal]),
      ),
    ),
  });

  test.each(cases)(
    "in the directories of %s, from %s after %s",
    (name, version, signal) => follow([version], signal, DEPLOYMENTS[name]()),
    UPGRADE_MS,
  );

  test.each(
    byTier<Deployment[]>({ all: ["redis-server with append-only files"], long: EVERY_DEPLOYMENT }),
  )(
    "in the directories of %s, through several releases",
    (name) => follow(VERSIONS, "SIGKILL", DEPLOYMENTS[name]()),
    UPGRADE_MS,
  );

  test.if(LONG_SUITE && HAS_ETCD)(
    "in a cluster whose state is in etcd",
    async () => {
      await using etcd = await startEtcd(newDirectory());
      await follow(VERSIONS, "SIGKILL", patientClusterOf({ CONTROLLER_STORE: etcd.url }));
    },
    UPGRADE_MS,
  );

  test(
    "in a group whose leader runs each release in turn",
    async () => {
      const fleet = failoverGroupOf("on disk", PATIENT_FAILOVER);
      await using stages = await Stages.start();
      await fleet.open(commandOf(PREVIOUS));
      const first = await fleet.leader();
      const [second, third] = fleet.without(first).places as [Place, Place];
      // The leader runs the reads, so each release must lead to show what it has received.
      const checkUnder = async (leader: Place) => {
        await promote(leader);
        expect(await fleet.leader()).toBe(leader);
        await stages.check(fleet);
        await fleet.untilEqual();
      };

      await fleet.restart(second, commandOf("this build"));
      await stages.write(fleet, PREVIOUS);
      await checkUnder(second);
      await stages.write(fleet, "this build");
      await checkUnder(first);
      await fleet.untilLevel(LEVELS[PREVIOUS]);
      for (const place of [third, first]) await fleet.restart(place, commandOf("this build"));
      await fleet.untilUpgraded();
      await stages.write(fleet, "this build");
      await checkUnder(first);
    },
    UPGRADE_MS,
  );
});
