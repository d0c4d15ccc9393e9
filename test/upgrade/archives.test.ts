/** This build restores and continues the archives of every release that has them. */
import { describe, expect, test } from "bun:test";
import { Archived, startSingle } from "../process/archive/archived.ts";
import { type Dump, dumpServer, runCommands } from "../support/data/redis-dataset.ts";
import { KVNODE_COMMAND } from "../support/processes/kvnode-process.ts";
import { Contents } from "./contents.ts";
import { newDirectory, singleOf, useFleets } from "./deployments.ts";
import { commandOf, PREVIOUS, type Release, since, useReleases } from "./releases.ts";
import { withErrors } from "./stages.ts";

const VERSIONS = since("1.0.0-rc.3");

useFleets();

/** A node may show an expiry time a little differently after a restart. */
function like({ keys, ...others }: Dump) {
  const entries = Object.entries(keys).map(([name, key]) => [name, withErrors(key)]);
  return { ...others, keys: Object.fromEntries(entries) };
}

describe.if(useReleases(VERSIONS)).each(VERSIONS)("an archive of %s", (version) => {
  test("is continued through an upgrade, and restores each of its times", async () => {
    const fleet = singleOf();
    const contents = await Contents.writtenBy(version, fleet);
    const source = await fleet.entry();
    const archive = new Archived(newDirectory());
    const states = new Map<number, Dump>();
    const record = async (release: Release) => {
      await using writer = archive.follow(source.url, [], { command: commandOf(release) });
      await writer.caughtUp();
      await contents.add(fleet, version);
      await runCommands(source.redisPort, [["DEL", `sample0-key${states.size}`]]);
      const dump = await dumpServer(source.redisPort);
      states.set(await writer.caughtUp(), dump);
      expect(await writer.stop("SIGTERM")).toMatchObject({ code: 0 });
    };

    await record(version);
    if (version === PREVIOUS) await record("this build");
    await fleet.restart(source, KVNODE_COMMAND);
    await record("this build");

    await using target = await startSingle();
    for (const [ms, dump] of states) expect(await archive.restore(ms, target)).toEqual(like(dump));
    const previous = new Archived(archive.place, { command: commandOf(PREVIOUS) });
    const latest = await archive.restore("latest", target);
    expect(await previous.restore("latest", target)).toEqual(like(latest));
  });
});
