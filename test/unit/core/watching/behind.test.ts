/** A watcher that resumes after being connected to a node that was ahead of this one. */
import { expect, test } from "bun:test";
import { Replica } from "#core/entries/replica.ts";
import { Feed } from "#core/watching/feed.ts";
import { TurnClock } from "../../../support/stand-ins/turn-clock.ts";

test("a watcher that is ahead of this node waits, then gets only new changes", async () => {
  const replica = new Replica();
  const source = { replica, epoch: 1, committed: 0, compactedTo: 0, historyId: "life" };
  const take = (sequence: number) => {
    replica.apply({ key: `k${sequence}`, value: "1", epoch: 1, sequence });
    source.committed = sequence;
    feed.turn();
  };
  const feed = new Feed(
    Object.assign(source, { read: <T>(entries: Iterable<T>) => [...entries] }),
    new TurnClock().scheduler,
  );
  take(1);
  const watch = feed.watch({ prefix: "", after: "life.2" });
  expect(await watch.next()).toEqual([{ type: "catching-up" }]);
  const next = watch.next();
  take(2);
  expect(await next).toEqual([{ type: "caught-up", token: "life.2.1000000" }]);
  take(3);
  expect(await watch.next()).toMatchObject([{ type: "changes", entries: [{ key: "k3" }] }]);
  watch.close();
});
