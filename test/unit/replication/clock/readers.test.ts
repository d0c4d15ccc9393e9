/** What fresh reads, watches, backups and statistics see when the group clock jumps ahead. */
import { expect, test } from "bun:test";
import type { Freshness } from "../../../../src/api/service.ts";
import type { ReadScope } from "../../../../src/entries/reading.ts";
import type { Member } from "../../../support/memory-cluster.ts";
import { MINUTE_MS, restartableGroups, shownAt, YEAR_MS } from "./restartable-group.ts";

const startGroup = restartableGroups();
const DOWN_MS = 10 * MINUTE_MS;

/** Watches a member, and returns the keys that the watcher has, which are kept up to date. */
function watched({ service }: Member): Set<string> {
  const keys = new Set<string>();
  const watch = service.watch({ prefix: "", after: undefined });
  const follow = async () => {
    for (let events = await watch.next(); events.length > 0; events = await watch.next()) {
      for (const event of events) {
        if (event.type === "reset") keys.clear();
        for (const { key, value } of event.type === "changes" ? event.entries : []) {
          keys[value === undefined ? "delete" : "add"](key);
        }
      }
    }
  };
  void follow();
  return keys;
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
  expect([...keys]).toEqual(["long"]);
});

test("a backup without a leader keeps the keys that a listing omits", async () => {
  const group = await startGroup(2, 1);
  const follower = group.follower(0);
  await group.switchOff(DOWN_MS);
  follower.wallAheadMs = YEAR_MS;
  follower.start();
  const keysFor = (scope: ReadScope) =>
    [...follower.service.entries(scope)].flatMap((entry) => entry?.key ?? []).sort();
  expect(keysFor(0)).toEqual([]);
  expect(keysFor("backup")).toEqual(["long", "short"]);
});

test("the statistics on TTLs follow the jump at every node", async () => {
  const group = await startGroup(2, 1);
  await group.switchOff(DOWN_MS);
  await group.switchOn();
  await group.clock.advance(1_000);
  for (const { node } of group.members) {
    const { expiring: keys, totalTtlMs } = node.group.databaseStats(0);
    expect([keys, Math.round(totalTtlMs / MINUTE_MS)]).toEqual([1, 90]);
  }
});
