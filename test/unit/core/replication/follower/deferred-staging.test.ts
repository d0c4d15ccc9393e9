/** A large snapshot reaches the disk in key order, and is adopted only when all of it is there. */
import { expect, test } from "bun:test";
import type { ReplicaChange } from "#core/contracts/interfaces/storage.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { Replica } from "#core/entries/replica.ts";
import { AMPLE_BUDGET, type CatchUpBudget } from "#core/replication/follower/catch-up-budget.ts";
import { Follower } from "#core/replication/follower/follower.ts";
import { COST_MS } from "#core/replication/follower/staging-costs.ts";

const ENTRIES: readonly Entry[] = Array.from({ length: 100 }, (_, at) => ({
  key: `k${(at * 37) % 100}`,
  value: at % 9 === 0 ? undefined : "1",
  epoch: 1,
  sequence: at + 1,
}));
const keysOf = (changes: readonly ReplicaChange[]) =>
  changes.flatMap(({ incoming = [] }) => incoming.map(({ key }) => key));

/** An empty follower that has received all ten pages. Only the first was staged on arrival. */
function pagedFollower(stagesOnDisk = true): Follower {
  const budget: CatchUpBudget = {
    ...AMPLE_BUDGET,
    medium: () => (stagesOnDisk ? "rows" : "none"),
    stagedOnArrivalBytes: 500,
    turnWorkMs: 500 * COST_MS.rowByte,
  };
  const follower = new Follower(() => new Replica(), undefined, budget);
  follower.ledBy(1);
  for (let from = 0; from < 100; from += 10) {
    expect(follower.takeChange()?.incoming?.length).toBe(from === 10 ? 10 : undefined);
    const [entries, upTo] = [ENTRIES.slice(from, from + 10), from + 10];
    follower.takePage(1, {
      entries,
      from,
      upTo,
      needs: 100,
      reset: from === 0,
      last: upTo === 100,
    });
  }
  return follower;
}

/** Runs turns until the follower has nothing left to stage. */
function finishStaging(follower: Follower): ReplicaChange[] {
  const changes: ReplicaChange[] = [];
  while (follower.busy) {
    expect(follower.synced).toBe(false);
    changes.push(follower.takeChange() ?? {});
  }
  return changes;
}

test("stages live keys in order over several turns, and adopts in the last one", () => {
  const follower = pagedFollower();
  const changes = finishStaging(follower);
  expect(changes.length).toBeGreaterThan(10);
  const [live, deleted] = [true, false].map((isLive) =>
    ENTRIES.filter(({ value }) => isLive === (value !== undefined)).map(({ key }) => key),
  );
  expect(keysOf(changes)).toEqual([...live!.sort(), ...deleted!]);
  expect(changes.findIndex(({ adopt }) => adopt)).toBe(changes.length - 1);
  expect(follower.takeAcknowledgement()).toMatchObject({ synced: true, watermark: 100 });
});

test("also stages a new entry whose key it has passed", () => {
  const follower = pagedFollower();
  while (follower.takeChange() === undefined) expect(follower.busy).toBe(true);
  follower.takeEntries(1, [{ key: "a", value: "1", epoch: 1, sequence: 101 }]);
  expect(keysOf(finishStaging(follower))).toContain("a");
});

test.each([true, false])("keeps an entry that arrives during indexing (disk: %p)", (hasDisk) => {
  const follower = pagedFollower(hasDisk);
  expect(follower.takeChange()).toBeUndefined();
  const entry = { key: "a", value: "1", epoch: 1, sequence: 101 };
  follower.takeEntries(1, [entry]);
  expect(keysOf(finishStaging(follower))).toContain("a");
  expect(follower.takeAcknowledgement()).toMatchObject({ synced: true, watermark: 101 });
  expect(follower.replica.above(0, 101, Number.POSITIVE_INFINITY)).toEqual([...ENTRIES, entry]);
});

test("waits while it has no leader, because it may have voted", () => {
  const follower = pagedFollower();
  follower.unfollow();
  expect([follower.busy, follower.takeChange()]).toEqual([false, undefined]);
  follower.ledBy(1);
  finishStaging(follower);
  expect(follower.synced).toBe(true);
});

test("does not adopt between the pages of a further catch-up", () => {
  const follower = pagedFollower();
  const entries = [{ key: "a", value: "1", epoch: 1, sequence: 101 }];
  follower.takePage(1, { entries, from: 100, upTo: 101, needs: 102, reset: false, last: false });
  finishStaging(follower);
  expect(follower.synced).toBe(false);
  follower.takePage(1, { entries: [], from: 101, upTo: 102, needs: 102, reset: false, last: true });
  finishStaging(follower);
  expect(follower.synced).toBe(true);
});
