/** What fresh reads, watches, backups and statistics see when the group clock jumps ahead. */
import { expect, test } from "bun:test";
import type { Freshness } from "#core/contracts/interfaces/service.ts";
import type { ReadEntry } from "#core/entries/formats/reading.ts";
import { followWatch } from "../../../../support/checks/follow-watch.ts";
import { heldAfter } from "../../../../support/checks/held-after.ts";
import type { Member } from "../../../../support/in-process/memory-cluster.ts";
import { MINUTE_MS, restartableGroups, shownAt, YEAR_MS } from "./restartable-group.ts";

const startGroup = restartableGroups();
const DOWN_MS = 10 * MINUTE_MS;

/** Watches a member, and returns a function that lists the keys that the watcher has. */
function watched({ service }: Member): () => string[] {
  const { events } = followWatch(service.watch({ prefix: "", after: undefined }));
  return () => [...heldAfter(events).keys()];
}

test("a fresh read at a follower whose clock is ahead goes by the leader's time", async () => {
  const group = await startGroup(2, 1);
  const follower = group.follower(0);
  await group.switchOff(DOWN_MS);
  follower.wallAheadMs = YEAR_MS;
  await group.switchOn();
  const read = new Promise((resolve) => {
    follower.node.group.barriers.request((freshness: Freshness) => {
      resolve([freshness, shownAt(follower, "short"), shownAt(follower, "long")]);
    });
  });
  expect(await group.outcome(read)).toEqual(["fresh", "absent", 90]);
});

test("a watcher at a follower whose clock is ahead loses only the keys that expired", async () => {
  const group = await startGroup(2, 1);
  const follower = group.follower(0);
  await group.switchOff(DOWN_MS);
  follower.wallAheadMs = YEAR_MS;
  follower.start();
  const keys = watched(follower);
  await group.switchOn([group.leader]);
  await group.clock.advance(1_000);
  expect(keys()).toEqual(["long"]);
});

test("a backup without a leader keeps the keys that a listing omits", async () => {
  const group = await startGroup(2, 1);
  const follower = group.follower(0);
  await group.switchOff(DOWN_MS);
  follower.wallAheadMs = YEAR_MS;
  follower.start();
  const keysOf = (entries: Iterable<ReadEntry | undefined> = []) =>
    [...entries].flatMap((entry) => entry?.key ?? []).sort();
  expect(keysOf(follower.service.entries())).toEqual([]);
  expect(keysOf(follower.service.rescue()?.entries)).toEqual(["long", "short"]);
});

test("the statistics on TTLs follow the jump at every node", async () => {
  const group = await startGroup(2, 1);
  await group.switchOff(DOWN_MS);
  await group.switchOn();
  await group.clock.advance(1_000);
  for (const { node } of group.members) {
    const { expiring: keys, totalTtlMs } = node.group.reads.databaseStats(0);
    expect([keys, Math.round(totalTtlMs / MINUTE_MS)]).toEqual([1, 90]);
  }
});
