/** The scans of many watchers, or of one watcher in many partitions, leave time for commands. */
import { expect, test } from "bun:test";
import { STEP_MS } from "#base/scheduling/pacer.ts";
import type { Scheduler } from "#base/scheduling/scheduler.ts";
import type { WatchOptions } from "#core/contracts/requests/watch.ts";
import { EVERY_DATABASE } from "#core/entries/keys/internal-keys.ts";
import type { Replica } from "#core/entries/replica.ts";
import { Feed } from "#core/watching/feed.ts";
import { slowReplica } from "../../../support/stand-ins/slow-replica.ts";
import { TurnClock } from "../../../support/stand-ins/turn-clock.ts";

function feedOf(replica: Replica, scheduler: Scheduler) {
  const read = <T>(entries: Iterable<T>) => [...entries];
  const source = { replica, epoch: 1, committed: 0, compactedTo: 0, historyId: "life", read };
  const feed = new Feed(source, scheduler);
  function write(count: number): void {
    for (let left = count; left > 0; left--) {
      const sequence = ++source.committed;
      replica.apply({ key: `key${sequence}`, value: "1".repeat(1_000), epoch: 1, sequence });
    }
    feed.turn();
  }
  return { feed, write };
}

/** Each page takes a quarter of a millisecond. */
function slowFeed(keys: number) {
  const clock = new TurnClock();
  const { feed, write } = feedOf(slowReplica(clock, 0.25), clock.scheduler);
  write(keys);
  /** Starts a scan that finds nothing, and returns when it ended, once it has. */
  function scan(options: Partial<WatchOptions> = {}) {
    const watch = feed.watch({ prefix: "other", after: undefined, ...options });
    const scanned = { endedAtMs: Number.NaN };
    void (async () => {
      while (!(await watch.next()).some(({ type }) => type === "caught-up"));
      scanned.endedAtMs = clock.nowMs();
    })();
    return scanned;
  }
  /** A client that calls `each` in every millisecond, until the scan has ended. */
  function serve(scanned: { endedAtMs: number }, each = () => {}): void {
    if (scanned.endedAtMs >= 0 || clock.nowMs() > 5_000) return;
    clock.scheduler.served();
    each();
    clock.after(1, () => serve(scanned, each));
  }
  return { clock, scan, serve, write };
}

/** The time of all pages of 1,600 keys. */
const WORK_MS = 25;

test("many scans take short steps, and leave another task every second one", async () => {
  const { clock, scan } = slowFeed(160);
  const scans = Array.from({ length: 64 }, () => scan());
  let steps = 0;
  const isScanning = () => scans.some(({ endedAtMs }) => Number.isNaN(endedAtMs));
  clock.scheduler.pacer.task({ hasEnded: false }, "bulk", () => ++steps > 0 && isScanning()).wake();
  const turnsMs = (await clock.runTurns()).filter((ms) => ms > 0);
  expect(Math.max(...turnsMs)).toBe(STEP_MS.alone);
  expect(steps).toBeGreaterThanOrEqual(turnsMs.length);
});

test.each(["other", EVERY_DATABASE])("a scan rests only beside clients (%#)", async (prefix) => {
  for (const hasClients of [false, true]) {
    const { clock, scan, serve } = slowFeed(1_600);
    const scanned = scan({ prefix });
    if (hasClients) serve(scanned);
    await new Promise(setImmediate);
    await clock.runTurns();
    if (hasClients) expect(scanned.endedAtMs).toBeGreaterThan(4 * WORK_MS);
    else expect(scanned.endedAtMs).toBeLessThanOrEqual(WORK_MS);
  }
});

test("the scan that paused writes wait for does not rest", async () => {
  const { clock, scan, serve } = slowFeed(1_600);
  const scanned = scan({ prefix: EVERY_DATABASE, isUrgent: true });
  serve(scanned);
  await clock.runTurns();
  expect(scanned.endedAtMs).toBeLessThan(2 * WORK_MS);
});

test("a watcher becomes live although clients write more than its steps read", async () => {
  const { clock, scan, serve, write } = slowFeed(400);
  const scanned = scan();
  serve(scanned, () => write(30));
  await clock.runTurns();
  expect(scanned.endedAtMs).toBeLessThan(500);
});
