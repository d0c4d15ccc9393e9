/** Beside the last release, old volumes and forced promotions lose no data, and add no fault. */
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { chartGroup, elect, MANY_ELECTIONS } from "../process/members/chart-like.ts";
import { command, follow, readyOf, savedFilesIn, statusOf } from "../process/members/operator.ts";
import {
  contentsOf,
  dataAfterWrite,
  like,
  put,
  replaceDirectory,
  restart,
  untilReplicated,
  untilShows,
  writeDataset,
} from "../process/members/volumes.ts";
import type { Dump } from "../support/data/redis-dataset.ts";
import { hasPrivateVolumes, PrivateVolume } from "../support/faults/private-volume.ts";
import { KVNODE_COMMAND, runKvnode } from "../support/processes/kvnode-process.ts";
import { LONG_SUITE } from "../support/runner/tier.ts";
import { groupOf, newDirectory, useFleets } from "./deployments.ts";
import type { Fleet, Place } from "./fleet.ts";
import { commandOf, PREVIOUS, useReleases } from "./releases.ts";

/** The removal of its last old member raises a group's level, so that member must be upgraded. */
const TOO_LATE = /runs an earlier release.*upgrade/;

useFleets();

/** Starts three nodes, of which the last or the other two run the earlier release. */
async function startMixed(older: "last" | "others") {
  const { fleet, third: last } = chartGroup();
  const commandAt = (place: Place) =>
    (place === last) === (older === "last") ? commandOf(PREVIOUS) : KVNODE_COMMAND;
  await fleet.startAll(commandAt);
  return { fleet, last, others: fleet.without(last), commandAt };
}

async function afterAbsence(older: "last" | "others", elections: number) {
  const { fleet, last, others, commandAt } = await startMixed(older);
  const data = await writeDataset(fleet);
  await command(await fleet.leader(), "member", "remove", last);
  await untilShows(last, { removed: true });
  await fleet.end(last);
  await put(await others.leader(), "later");
  await elect(others, elections);
  fleet.start(last, commandAt(last));
  if (older === "last") {
    await others.untilLogged(TOO_LATE);
    await restart(fleet, last);
  }
  await fleet.untilReady();
  return { fleet, data };
}

async function expectReturned(fleet: Fleet, data: Dump): Promise<void> {
  expect(await dataAfterWrite(fleet)).toEqual(like(data, "later", "afterward"));
  const notes = await statusOf(await fleet.leader(), "a separate, empty node");
  expect(await Promise.all(savedFilesIn(notes).map(contentsOf))).toEqual([like(data)]);
}

/** The last node goes on alone by force. The others then elect a leader without hearing of it. */
async function withTwoLeaders(older: "last" | "others", elections = 0) {
  const { fleet, last: survivor, others, commandAt } = await startMixed(older);
  await put(survivor, "shared");
  await untilReplicated(fleet);
  for (const node of others.places) await fleet.end(node, "SIGKILL");
  await follow(await statusOf(survivor, "--force-unclean"));
  for (const node of others.places) await command(survivor, "member", "remove", node);
  await put(survivor, "forced");
  // The level rises only some time after a removal. Until then, the others would not be refused.
  if (older === "others") await untilShows(survivor, { upgraded: true });
  fleet.processOf(survivor).kill("SIGSTOP");
  await others.startAll(commandAt);
  const aside = await writeDataset(others);
  await elect(others, elections);
  fleet.processOf(survivor).kill("SIGCONT");
  return { fleet, survivor, others, aside };
}

async function expectMerged(fleet: Fleet, survivor: Place, aside: Dump): Promise<void> {
  await fleet.untilReady();
  await follow(await statusOf(survivor, "then run: kvnode import"));
  expect(await dataAfterWrite(fleet)).toEqual(like(aside, "forced", "afterward"));
}

const isAvailable = useReleases([PREVIOUS]);

describe.if(isAvailable).each([
  ["at one node", "last"],
  ["at the others", "others"],
] as const)("with the last release %s,", (_, older) => {
  test.if(LONG_SUITE)("a removed node returns after a few elections", async () => {
    const { fleet, data } = await afterAbsence(older, 2);
    expect(await dataAfterWrite(fleet)).toEqual(like(data, "later", "afterward"));
  });

  test("a removed node saves its data, and returns after many elections", async () => {
    const { fleet, data } = await afterAbsence(older, MANY_ELECTIONS);
    await expectReturned(fleet, data);
  });

  // Three elections take the old majority past the forced epoch. Otherwise either may be higher.
  test.if(LONG_SUITE).each([0, 3])(
    "a forced leader keeps the writes of an old majority that has had %d elections",
    async (elections) => {
      const { fleet, survivor, others, aside } = await withTwoLeaders(older, elections);
      if (older === "others") {
        await fleet.untilLogged(TOO_LATE);
        await others.stopAll("SIGTERM");
        for (const node of others.places) fleet.start(node, KVNODE_COMMAND);
      }
      for (const node of others.places) await untilShows(node, { removed: true });
      for (const node of others.places) {
        await follow(await readyOf(node, "you must choose a side"), "member add");
      }
      await expectMerged(fleet, survivor, aside);
    },
  );
});

async function backUpStale({ url }: Place) {
  const file = join(newDirectory(), "stale.kvbackup");
  return { file, ...(await runKvnode(["backup", "--stale", "--node", url, file])) };
}

async function expectOwnBackup(node: Place, data: Dump): Promise<void> {
  const { file, code, stderr } = await backUpStale(node);
  expect(code, stderr).toBe(0);
  expect(await contentsOf(file)).toEqual(like(data));
  expect(stderr).toContain("may lack recent writes");
}

describe.if(isAvailable)("a stale backup at a node of the last release", () => {
  test("has the leader's data if that node is a healthy follower", async () => {
    const { fleet } = chartGroup();
    await fleet.startAll(commandOf(PREVIOUS));
    await put(await fleet.leader(), "shared");
    const [follower] = fleet.without(await fleet.leader()).places as [Place];
    await untilShows(follower, { ready: true });
    expect(await backUpStale(follower)).toMatchObject({ code: 0, stderr: "Saved 1 entry.\n" });
  });

  test.if(hasPrivateVolumes())("has the lost writes that the node can't save", async () => {
    using volume = await PrivateVolume.mount({ bytes: 256 * 1024 ** 2, inodes: 64 });
    const roomy = groupOf("on disk");
    const [forced, spare] = [roomy.place("follower1"), roomy.place("follower2")];
    const holder = { ...spare, env: { ...spare.env, DATA_DIR: volume.path } };
    const older = volume.enter(commandOf(PREVIOUS));
    const fleet = roomy.without(spare).with(holder);
    await fleet.startAll((place) => (place === holder ? older : KVNODE_COMMAND));
    await put(await fleet.leader(), "shared");
    await untilReplicated(fleet);
    await fleet.end(forced, "SIGKILL");
    const data = await writeDataset(fleet.without(forced));
    await fleet.end(fleet.place("leader"), "SIGKILL");
    fleet.processOf(holder).kill("SIGSTOP");
    volume.fillInodes();
    await restart(fleet, forced);
    await command(forced, "promote", "--force-unclean");
    // Without a quorum, the new leader would have no backup to send in place of the holder's.
    await command(forced, "quorum", "0", "--force");
    await put(forced, "forced");
    fleet.processOf(holder).kill("SIGCONT");
    await fleet.without(fleet.place("leader")).untilLogged(/lost_writes\.unsaved/);
    await expectOwnBackup(holder, data);
  });

  test("has the node's own data if its leader's address leads to another group", async () => {
    const fleet = groupOf("on disk");
    const [holder, leader] = [fleet.place("follower1"), fleet.place("leader")];
    await fleet.startAll((place) => (place === holder ? commandOf(PREVIOUS) : KVNODE_COMMAND));
    const data = await writeDataset(fleet);
    for (const place of fleet.without(holder).places) await fleet.end(place, "SIGKILL");
    replaceDirectory(leader);
    fleet.start(leader, KVNODE_COMMAND, { FOLLOWERS: "", WRITE_QUORUM: "0" });
    await put(leader, "other");
    await untilShows(holder, { ready: false, leader: leader.url });
    await expectOwnBackup(holder, data);
  });

  test("has the node's own data if that node was removed", async () => {
    const { fleet, last } = await startMixed("last");
    const data = await writeDataset(fleet);
    await command(await fleet.leader(), "member", "remove", last);
    await untilShows(last, { removed: true });
    await expectOwnBackup(last, data);
  });
});
