/** A new watcher receives a snapshot of several pages completely, and only once. */
import { expect, test } from "bun:test";
import type { WatchEvent } from "#core/contracts/requests/watch.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { firstSequence } from "#core/entries/formats/epoch.ts";
import { Replica } from "#core/entries/replica.ts";
import { Feed } from "#core/watching/feed.ts";
import { TurnClock } from "../../../support/stand-ins/turn-clock.ts";

const KEYS = ["a", "b", "c", "d"];

/** Each key takes most of a page. */
function filled(): Replica {
  const replica = new Replica();
  for (const [index, key] of KEYS.entries()) {
    replica.apply({ key, value: `"${"x".repeat(50_000)}"`, epoch: 1, sequence: index + 1 });
  }
  return replica;
}

/** Returns the keys, and the names of other events, up to `caught-up`. */
async function received(watch: { next(): Promise<readonly WatchEvent[]> }): Promise<string[]> {
  const events: WatchEvent[] = [];
  while (events.at(-1)?.type !== "caught-up") {
    events.push(...(await watch.next()));
  }
  return events.map((event) =>
    event.type === "changes" ? event.entries.map(({ key }) => key).join() : event.type,
  );
}

test("tombstones that were purged before the watch started do not restart the scan", async () => {
  const replica = filled();
  // This is the state after a catch-up from scratch.
  replica.removals.keys.raise(KEYS.length);
  const source = { replica, epoch: 1, committed: KEYS.length, compactedTo: 0, historyId: "life" };
  const feed = new Feed({ ...source, read: (entries) => [...entries] }, new TurnClock().scheduler);
  const watch = feed.watch({ prefix: "", after: undefined });
  expect(await received(watch)).toEqual([...KEYS, "caught-up"]);
  watch.close();
});

test("a value that an uncommitted write replaces is sent, whichever page it was on", async () => {
  const replica = filled();
  const source = { replica, epoch: 1, committed: KEYS.length, compactedTo: 0, historyId: "life" };
  const feed = new Feed({ ...source, read: (entries) => [...entries] }, new TurnClock().scheduler);
  const watch = feed.watch({ prefix: "", after: undefined });
  replica.apply({ key: "a", value: "1", epoch: 1, sequence: KEYS.length + 1 });
  expect(await received(watch)).toEqual([...KEYS, "caught-up"]);
  watch.close();
});

test("a write after the numbers that an empty restart skips is sent once it commits", async () => {
  const replica = new Replica();
  // A follower that has just synced does not know the commit watermark yet.
  const source = { replica, epoch: 1, committed: 0, compactedTo: 0, historyId: "life" };
  const live = { ...source, read: (entries: Iterable<Entry>) => [...entries] };
  const feed = new Feed(live, new TurnClock().scheduler);
  const watch = feed.watch({ prefix: "", after: undefined });
  expect(await received(watch)).toEqual(["caught-up"]);
  const sequence = firstSequence(Date.UTC(2030, 0)) + 1;
  replica.apply({ key: "a", value: "1", epoch: 1, sequence });
  expect(feed.started).toBe(false);
  live.committed = sequence - 1;
  feed.turn();
  expect(feed.started).toBe(false);
  live.committed = sequence;
  feed.turn();
  expect(await received(watch)).toContain("a");
  watch.close();
});
