/** Outside announced gaps, a watcher holds a state that the group had. */
import { describe, expect, test } from "bun:test";
import type { WatchEvent } from "#core/contracts/requests/watch.ts";
import { followWatch } from "../../../support/checks/follow-watch.ts";
import { heldAfter } from "../../../support/checks/held-after.ts";
import { liveOf } from "../../../support/checks/live-entries.ts";
import { ACCOUNTS, BALANCE, Ledger, TOTAL, transfer } from "../../../support/data/bank.ts";
import {
  type MemoryCluster,
  startMemoryCluster,
} from "../../../support/in-process/memory-cluster.ts";

const EVERYTHING = { prefix: "", after: undefined };

async function startBank(maxDelayMs = 0) {
  const group = await startMemoryCluster({ followers: 2, writeQuorum: 1, maxDelayMs });
  const { service } = group.leader;
  const operations = ACCOUNTS.map((key) => ({ do: "add", key, by: BALANCE }) as const);
  await group.outcome(service.execute({ conditions: [], operations }));
  await group.clock.advance(1_000);
  const move = async (count: number) => {
    for (let n = 0; n < count; n++) {
      const operations = transfer(n).map((each) => ({ do: "add", ...each }) as const);
      await group.outcome(service.execute({ conditions: [], operations }));
    }
  };
  return { group, move };
}

function audit(events: readonly WatchEvent[]) {
  const ledger = new Ledger();
  for (const event of events) ledger.take(event.type, "entries" in event ? event.entries : []);
  return { totals: [...ledger.totals], gaps: ledger.gaps, caughtUp: ledger.caughtUp };
}

function stored({ leader }: MemoryCluster) {
  return new Map(liveOf(leader.service.entries()).map(({ key, value }) => [key, String(value)]));
}

describe("a watcher of bank transfers sees a constant total", () => {
  test("and every batch, when writes reach its follower out of order", async () => {
    const { group, move } = await startBank(50);
    const { events } = followWatch(group.follower(0).service.watch(EVERYTHING));
    await move(100);
    await group.clock.advance(1_000);
    expect(audit(events)).toEqual({ totals: [TOTAL], gaps: 0, caughtUp: true });
    expect(events).toHaveLength(ACCOUNTS.length + 1 + 100);
  });

  // With few transfers, catch-up leaves every sequence number an entry, but not every batch whole.
  test.each([3, 100])("when its follower catches up on %d transfers", async (count) => {
    const { group, move } = await startBank();
    const { events } = followWatch(group.follower(0).service.watch(EVERYTHING));
    group.stall(0);
    await group.clock.advance(5_000);
    await move(count);
    group.resume(0);
    await group.clock.advance(5_000);
    expect(audit(events)).toEqual({ totals: [TOTAL], gaps: 1, caughtUp: true });
    expect(heldAfter(events)).toEqual(stored(group));
  });

  test("when it reads too slowly", async () => {
    const { group, move } = await startBank();
    // One of 100 watches has room for ten entries.
    const watch = group.leader.service.watch({ ...EVERYTHING, watches: 100 });
    const first = await group.outcome(watch.next());
    await move(20);
    const events = [...first, ...(await group.outcome(watch.next()))];
    expect(audit(events)).toEqual({ totals: [TOTAL], gaps: 1, caughtUp: true });
    expect(heldAfter(events)).toEqual(stored(group));
  });

  test("when it has missed so much that it is reset", async () => {
    const { group } = await startBank();
    const watch = group.leader.service.watch(EVERYTHING);
    const first = await group.outcome(watch.next());
    const writes = Array.from({ length: 10_001 }, (_, n) => group.write(`empty/${n}`, "0"));
    await group.outcome(Promise.all(writes));
    const rest = followWatch(watch);
    await group.untilHolds(() => rest.caughtUp);
    expect(rest.events.slice(0, 2).map(({ type }) => type)).toEqual(["catching-up", "reset"]);
    expect(audit([...first, ...rest.events])).toEqual({ totals: [TOTAL], gaps: 1, caughtUp: true });
  });
});
