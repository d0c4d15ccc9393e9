/** This release starts on the data of nodes that were killed during an earlier upgrade. */
import { describe, test } from "bun:test";
import { cpSync, rmSync } from "node:fs";
import type { Version } from "../../bench/guard/releases.ts";
import { Contents } from "./contents.ts";
import { fleetFor, newDirectory, useFleets } from "./deployments.ts";
import type { Place } from "./fleet.ts";
import { commandOf, LEVELS, useReleases, VERSIONS } from "./releases.ts";
import { reopen } from "./reopen.ts";

const KINDS = ["group", "cluster"] as const;

useFleets();

const isAvailable = useReleases(VERSIONS);

describe.if(isAvailable)("directories of different releases open whole", () => {
  const pairs: [Version, Version][] = [
    ["0.1", "0.2"],
    ["0.1", "0.6"],
    ["0.2", "0.3"],
    ["0.3", "0.4"],
    ["0.4", "0.5"],
    ["0.5", "0.6"],
    ["0.6", "0.7"],
    ["0.7", "0.8"],
    ["0.8", "0.9"],
    ["0.9", "1.0.0-rc.1"],
    ["1.0.0-rc.1", "1.0.0-rc.2"],
    ["1.0.0-rc.2", "1.0.0-rc.3"],
  ];
  const cases = KINDS.flatMap((kind) => pairs.map((pair) => [kind, ...pair] as const));

  test.each(cases)("in a %s halfway from %s to %s", async (kind, from, to) => {
    const fleet = fleetFor(kind, from);
    const contents = await Contents.writtenBy(from, fleet);
    for (const place of fleet.places.slice(0, 2)) await fleet.restart(place, commandOf(to));
    await contents.add(fleet, from);
    await reopen(fleet, contents);
  });

  test.each(cases)("in a %s whose node missed the switch from %s to %s", async (kind, from, to) => {
    const fleet = fleetFor(kind, from);
    const contents = await Contents.writtenBy(from, fleet);
    const late = fleet.without(await fleet.entry()).replicas[0] as Place;
    const [directory, copy] = [String(late.env.DATA_DIR), newDirectory()];
    await fleet.killAll();
    cpSync(directory, copy, { recursive: true });
    await fleet.startAll(commandOf(to));
    await fleet.untilLevel(LEVELS[to]);
    // This leaves the directory that a crash just before the switch would have left.
    await fleet.end(late, "SIGKILL");
    rmSync(directory, { recursive: true });
    cpSync(copy, directory, { recursive: true });
    await contents.add(fleet.without(late), to);
    await reopen(fleet, contents);
  });
});
