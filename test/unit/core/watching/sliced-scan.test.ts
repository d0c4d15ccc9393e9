/** A scan pauses when its time is up, and the replica may change before it continues. */
import { expect, test } from "bun:test";
import { SLICE_MS } from "#base/scheduling/time-slice.ts";
import type { WatchEvent } from "#core/contracts/requests/watch.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { Feed } from "#core/watching/feed.ts";
import { slowReplica } from "../../../support/stand-ins/slow-replica.ts";
import { TurnClock } from "../../../support/stand-ins/turn-clock.ts";

const KEYS = ["a", "b", "c", "d", "e"];

/** A feed in which each key fills a page, and each page takes a whole slice. */
function slowFeed() {
  const clock = new TurnClock();
  const source = {
    replica: slowReplica(clock, SLICE_MS),
    epoch: 1,
    committed: 0,
    compactedTo: 0,
    historyId: "life",
    read: (entries: Iterable<Entry>) => [...entries],
  };
  const feed = new Feed(source, clock.scheduler);
  function write(key: string): void {
    source.committed += 1;
    const value = `"${"x".repeat(70_000)}"`;
    source.replica.apply({ key, value, epoch: 1, sequence: source.committed });
    feed.turn();
  }
  for (const key of KEYS) write(key);
  return { clock, source, feed, write };
}

function shown(events: readonly WatchEvent[]): string[] {
  return events.map((event) =>
    event.type === "changes"
      ? event.entries.map(({ key, sequence }) => `${key}${sequence}`).join()
      : event.type,
  );
}

test("a scan that finds no key for its prefix takes one slice in each turn", async () => {
  const { clock, feed } = slowFeed();
  const events = feed.watch({ prefix: "none", after: undefined }).next();
  const turnsMs = await clock.runTurns();
  expect(turnsMs.filter((ms) => ms > 0)).toEqual(KEYS.slice(1).map(() => SLICE_MS));
  expect(shown(await events)).toEqual(["caught-up"]);
});

test("a resumed watch gets a key once if it changes again during the scan", async () => {
  const { clock, feed, write } = slowFeed();
  const watch = feed.watch({ prefix: "", after: feed.token(1) });
  expect(shown(watch.take())).toEqual(["catching-up"]);
  write("b");
  const events = watch.next();
  await clock.runTurns();
  expect(shown(await events)).toEqual(["c3,d4,e5,b6", "caught-up"]);
});

test("a resumed watch misses nothing if the leader changes during the scan", async () => {
  const { clock, feed, source } = slowFeed();
  const watch = feed.watch({ prefix: "", after: feed.token(1) });
  expect(shown(watch.take())).toEqual(["catching-up"]);
  source.epoch = 2;
  feed.turn();
  const events = watch.next();
  await clock.runTurns();
  expect(shown(await events)).toEqual(["b2,c3,d4,e5", "caught-up"]);
});
