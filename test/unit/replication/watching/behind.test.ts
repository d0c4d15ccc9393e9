/** A watcher that comes from a node that was further than this one. */
import { expect, test } from "bun:test";
import { Replica } from "../../../../src/entries/replica.ts";
import { Feed } from "../../../../src/replication/watching/feed.ts";

test("it is told nothing until this node knows as much, and then only what is new", async () => {
  const replica = new Replica();
  const source = { replica, epoch: 1, committed: 0, compactedTo: 0, historyId: "life" };
  const take = (sequence: number) => {
    replica.apply({ key: `k${sequence}`, value: "1", epoch: 1, sequence });
    source.committed = sequence;
    feed.turn();
  };
  const feed = new Feed(Object.assign(source, { read: <T>(entries: Iterable<T>) => [...entries] }));
  take(1);
  const watch = feed.watch({ prefix: "", after: "life.2" });
  expect(await watch.next()).toEqual([{ type: "catching-up" }]);
  const next = watch.next();
  take(2);
  expect(await next).toEqual([{ type: "caught-up", token: "life.2" }]);
  take(3);
  expect(await watch.next()).toMatchObject([{ type: "changes", entries: [{ key: "k3" }] }]);
  watch.close();
});
