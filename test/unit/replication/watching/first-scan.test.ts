/** A watcher that begins with nothing gets a state of several pages whole, and once. */
import { expect, test } from "bun:test";
import type { WatchEvent } from "../../../../src/api/watch.ts";
import { Replica } from "../../../../src/entries/replica.ts";
import { Feed } from "../../../../src/replication/watching/feed.ts";

const KEYS = ["a", "b", "c", "d"];

/** Each key takes most of a page. */
function filled(): Replica {
  const replica = new Replica();
  for (const [index, key] of KEYS.entries()) {
    replica.apply({ key, value: `"${"x".repeat(50_000)}"`, epoch: 1, sequence: index + 1 });
  }
  return replica;
}

/** Up to `caught-up`: keys, and the names of other events. */
async function told(watch: { next(): Promise<readonly WatchEvent[]> }): Promise<string[]> {
  const events: WatchEvent[] = [];
  while (events.at(-1)?.type !== "caught-up") {
    events.push(...(await watch.next()));
  }
  return events.map((event) =>
    event.type === "changes" ? event.entries.map(({ key }) => key).join() : event.type,
  );
}

test("removals that were forgotten before it began don't make it begin anew", async () => {
  const replica = filled();
  // As after catch-up from nothing.
  replica.mayLack(KEYS.length);
  const source = { replica, epoch: 1, committed: KEYS.length, compactedTo: 0, historyId: "life" };
  const feed = new Feed({ ...source, read: (entries) => [...entries] });
  const watch = feed.watch({ prefix: "", after: undefined });
  expect(await told(watch)).toEqual([...KEYS, "caught-up"]);
  watch.close();
});

test("what an uncommitted write replaces is told, on whichever page it stood", async () => {
  const replica = filled();
  const source = { replica, epoch: 1, committed: KEYS.length, compactedTo: 0, historyId: "life" };
  const feed = new Feed({ ...source, read: (entries) => [...entries] });
  const watch = feed.watch({ prefix: "", after: undefined });
  replica.apply({ key: "a", value: "1", epoch: 1, sequence: KEYS.length + 1 });
  expect(await told(watch)).toEqual([...KEYS, "caught-up"]);
  watch.close();
});
