/** This build restores the backups and imports the exports of every release. */
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import type { Version } from "../../bench/guard/releases.ts";
import { dumpServer } from "../support/data/redis-dataset.ts";
import { call } from "../support/http/call.ts";
import { KVNODE_COMMAND } from "../support/processes/kvnode-process.ts";
import { byTier } from "../support/runner/tier.ts";
import { Contents } from "./contents.ts";
import { newDirectory, singleOf, useFleets } from "./deployments.ts";
import type { Place } from "./fleet.ts";
import { PREVIOUS, runCli, since, useReleases } from "./releases.ts";
import { checkRestored, expectConsumable } from "./samples.ts";
import { withErrors } from "./stages.ts";

/** Each push has one release for each backup format. Release 0.1 has neither command. */
const VERSIONS = byTier<Version[]>({
  all: ["0.2", "0.4", "0.6", "1.0.0-rc.2", PREVIOUS],
  long: since("0.2"),
});

/** A table has no collections, so these values have a prefix of their own. */
const CELLS = ['a "quoted", text\n', "=1+1", "007", "tab\tand é", "", 1.5, { list: [1, null] }];

useFleets();

async function startEmpty(): Promise<Place> {
  const fleet = singleOf();
  await fleet.open(KVNODE_COMMAND);
  return await fleet.entry();
}

/** Each push imports one of the other formats besides JSON Lines. */
function formatsOf(version: Version): string[] {
  const others = ["csv", "json", "tsv", ...(since("0.8").includes(version) ? ["rdb"] : [])];
  const chosen = others[VERSIONS.indexOf(version) % others.length] as string;
  return ["jsonl", ...byTier({ all: [chosen], long: others })];
}

async function keysAt({ redisPort }: Place, prefix: string, version: Version) {
  // The exports of earlier releases sort the members.
  const { keys } = await dumpServer(redisPort, { all: !since("0.9").includes(version) });
  return Object.entries(keys).filter(([name]) => name.startsWith(`0:${prefix}`));
}

describe.if(useReleases(VERSIONS)).each(VERSIONS)("the data of release %s", (version) => {
  test("comes back whole from its backup and from its exports", async () => {
    const old = singleOf();
    await Contents.writtenBy(version, old);
    const { url } = await old.entry();
    for (const [index, value] of CELLS.entries()) {
      expect((await call("PUT", `${url}/kv/cell${index}`, { value })).status).toBe(200);
    }
    const startedAtMs = performance.now();
    const backup = join(newDirectory(), "old.kvbackup");
    await runCli(version, "backup", backup, "--node", url);
    const restored = await startEmpty();
    await runCli("this build", "restore", backup, "--node", restored.url);

    // The restored node stands for the old one, which lacks commands that a dump needs.
    for (const format of formatsOf(version)) {
      const file = join(newDirectory(), `old.${format}`);
      const prefix = format.endsWith("sv") ? "cell" : "";
      await runCli(version, "export", file, "--prefix", prefix, "--node", url);
      const imported = await startEmpty();
      await runCli("this build", "import", file, "--node", imported.url);
      // A TTL in a file may resume with the time that was left, rounded.
      const errorMs = 5_000 + performance.now() - startedAtMs;
      const expected = await keysAt(restored, prefix, version);
      expect(expected.length).toBeGreaterThanOrEqual(CELLS.length);
      expect(Object.fromEntries(await keysAt(imported, prefix, version)), format).toEqual(
        Object.fromEntries(expected.map(([name, key]) => [name, withErrors(key, errorMs)])),
      );
    }

    const { body } = await call("GET", `${restored.url}/kv?prefix=cell`);
    expect(body.items).toMatchObject(CELLS.map((value) => ({ value })));
    await checkRestored(version, restored, "sample0");
    if (version !== "0.2") await expectConsumable(restored, "sample0");
  });
});
