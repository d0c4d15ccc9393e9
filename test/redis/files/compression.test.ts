/** `rdbcompression`: a save is about as small as that of Redis, and every server loads it. */
import { describe, expect, test } from "bun:test";
import { copyFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { dumpServer, runCommands } from "../../support/data/redis-dataset.ts";
import { commandsFor, SHAPES, type Shape } from "../../support/data/shapes.ts";
import { start as startProcess } from "../../support/processes/beside-files.ts";
import { hasReference, REFERENCES } from "../../support/processes/references.ts";
import { has } from "../../support/runner/needs.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { byTier, LONG_SUITE } from "../../support/runner/tier.ts";
import { commandOf, PREVIOUS, useReleases } from "../../upgrade/releases.ts";
import { start } from "./in-process.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const IN_MEMORY = ["--save", ""];
const REDIS = { program: REFERENCES["Redis 7.4"].program };
const BYTES = byTier({ all: 100_000, long: 2_000_000 });
const ALL_SHAPES = Object.keys(SHAPES) as Shape[];
const fileIn = (directory: string) => join(directory, "dump.rdb");

async function savedBytes({ port }: { port: number }, directory: string): Promise<number> {
  await runCommands(port, [["SAVE"]]);
  return statSync(fileIn(directory)).size;
}

test.if(hasReference())("a save is within 1.2 times the size of Redis's", async () => {
  const [ours, theirs] = [newDirectory(), newDirectory()];
  await using node = await start(ours, IN_MEMORY);
  await using redis = await startProcess(theirs, IN_MEMORY, REDIS);
  const larger: string[] = [];
  for (const shape of ALL_SHAPES) {
    const commands = [["FLUSHALL"], ...commandsFor(shape, BYTES)];
    for (const { port } of [node, redis]) await runCommands(port, commands);
    const ratio = (await savedBytes(node, ours)) / (await savedBytes(redis, theirs));
    if (ratio > 1.2) larger.push(`${shape}: ${ratio}`);
  }
  expect(larger).toEqual([]);
});

test("the directive and CONFIG SET decide whether the next save is compressed", async () => {
  const directory = newDirectory();
  await using node = await start(directory, [...IN_MEMORY, "--rdbcompression", "no"]);
  await node.ask(`SET page ${"text".repeat(10_000)}`);
  for (const value of ["no", "yes", "no"]) {
    expect(await node.ask("CONFIG GET rdbcompression")).toEqual(["rdbcompression", value]);
    expect((await savedBytes(node, directory)) < 1_000).toBe(value === "yes");
    await node.ask(`CONFIG SET rdbcompression ${value === "yes" ? "no" : "yes"}`);
  }
  await expect(node.ask("CONFIG SET rdbcompression maybe")).rejects.toThrow("'yes' or 'no'");
});

describe.if(LONG_SUITE && useReleases([PREVIOUS]))("a compressed save", () => {
  const servers = [
    {
      name: "the system's Redis",
      optionsOf: () => ({ program: "redis-server" }),
      isPresent: has("redis-server"),
    },
    ...(["Redis 7.4", "Redis 8", "Valkey"] as const).map((name) => ({
      name,
      optionsOf: () => ({ program: REFERENCES[name].program }),
      isPresent: hasReference(name),
    })),
    {
      name: `release ${PREVIOUS}`,
      optionsOf: () => ({ command: commandOf(PREVIOUS) }),
      isPresent: true,
    },
  ];

  test.each(servers.filter((it) => it.isPresent))("is loaded by $name", async ({ optionsOf }) => {
    const [ours, theirs] = [newDirectory(), newDirectory()];
    await using node = await start(ours, IN_MEMORY);
    await runCommands(node.port, [
      ...ALL_SHAPES.flatMap((it) => commandsFor(it, 20_000)),
      ["SAVE"],
    ]);
    copyFileSync(fileIn(ours), fileIn(theirs));
    await using other = await startProcess(theirs, ["--sanitize-dump-payload", "yes"], optionsOf());
    const dumpOf = ({ port }: { port: number }) => dumpServer(port, { all: true });
    expect(await dumpOf(other)).toEqual(await dumpOf(node));
  });
});
