/** Gaps in a cluster watch, and workers that are cut off. */
import { describe, expect, test } from "bun:test";
import type { ReplicaEvent } from "#core/contracts/requests/watch.ts";
import { followWatch } from "../../../support/checks/follow-watch.ts";
import { heldAfter } from "../../../support/checks/held-after.ts";
import {
  startPartitioned,
  type WorkerPlace,
} from "../../../support/in-process/memory-partitioned.ts";
import { putAt } from "../../../support/in-process/writes.ts";

const OPTIONS = { prefix: "", after: undefined, requireLeader: true };

const watchAt = ({ service }: WorkerPlace) => followWatch(service.watch(OPTIONS));

describe("a cluster watch", () => {
  test("announces a gap, and stays open, when a worker fails", async () => {
    const cluster = await startPartitioned({ workers: 4 });
    const [first, lost] = cluster.workers as [WorkerPlace, WorkerPlace];
    const key = cluster.keyOf(lost);
    const watcher = watchAt(first);
    await cluster.untilHolds(() => watcher.caughtUp);
    lost.stop();
    await cluster.clock.advance(40_000);
    await cluster.outcome(putAt(first.service, key, "1"));
    await cluster.untilHolds(() => heldAfter(watcher.events).has(key));
    expect(watcher).toMatchObject({ ended: false, caughtUp: true });
    expect(watcher.events.map(({ type }) => type).join()).toMatch(
      /^caught-up(,catching-up,caught-up)+,changes$/,
    );
  });

  test("uses another replica when the worker's own is cut off", async () => {
    const cluster = await startPartitioned({ workers: 3, partitions: 1 });
    const primary = cluster.primaryOf("key");
    const place = cluster.otherThan(primary);
    const watcher = watchAt(place);
    cluster.network.stall(place.address);
    await cluster.outcome(putAt(primary.service, "key", "1"));
    await cluster.untilHolds(
      () => heldAfter(watcher.events).has("key") && watcher.caughtUp,
      10_000,
    );
    const relay = place.service.partitioned.watchReplicas({
      prefix: "",
      requireLeader: true,
      after: new Map([[0, "all" as const]]),
    });
    expect(await relay.next()).toEqual([{ partition: 0, type: "gone" }]);
  });

  test("ends, and is refused, at a worker that reaches no other", async () => {
    const cluster = await startPartitioned({ workers: 3 });
    const [first, ...others] = cluster.workers as [WorkerPlace, ...WorkerPlace[]];
    const watcher = watchAt(first);
    await cluster.untilHolds(() => watcher.caughtUp);
    first.cutFromController = true;
    for (const other of others) other.stop();
    await cluster.untilHolds(() => watcher.ended, 25_000);
    expect(watcher.events.map(({ type }) => type)).toEqual(["caught-up", "catching-up"]);
    expect(() => watchAt(first)).toThrow("cut off");
  });

  test("relays a gap as a repeated begins", async () => {
    const cluster = await startPartitioned({ workers: 3, partitions: 1 });
    const { service } = cluster.primaryOf("key");
    const relay = service.partitioned.watchReplicas({ prefix: "", after: new Map([[0, 0]]) });
    const events: ReplicaEvent[] = [...(await cluster.outcome(relay.next()))];
    const writes = Array.from({ length: 1_100 }, () => putAt(service, "key", "1"));
    await cluster.outcome(Promise.all(writes));
    events.push(...(await cluster.outcome(relay.next())));
    expect(events.map(({ type }) => type).join()).toMatch(
      /^begins,caught-up,begins,changes,caught-up(,changes)*$/,
    );
  });
});
