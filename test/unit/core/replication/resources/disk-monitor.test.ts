/** When a disk counts as slow, and when it no longer does. */
import { describe, expect, test } from "bun:test";
import { DiskMonitor, slowDiskAdvice } from "#core/replication/resources/disk-monitor.ts";
import { recordedLog } from "../../../../support/stand-ins/recorded-log.ts";

const WINDOW_MS = 2_000;

function monitored() {
  const { logger, events } = recordedLog();
  const monitor = new DiskMonitor({ windowMs: WINDOW_MS, advice: "", logger });
  let nowMs = 0;
  /** Commits without a pause for this long. */
  const commit = (commitMs: number, forMs = commitMs) => {
    for (const endMs = nowMs + forMs; nowMs < endMs; nowMs += commitMs) {
      monitor.committed(nowMs, nowMs + commitMs);
    }
  };
  const idle = (forMs: number) => {
    nowMs += forMs;
    monitor.tick(nowMs);
  };
  return { monitor, events, commit, idle };
}

describe("a disk", () => {
  test.each([
    ["many entries", 45_000, "v"],
    ["large values", 20, "v".repeat(900_000)],
  ])("is not slow because of commits with %s", (_, count, value) => {
    const { monitor } = monitored();
    const entries = Array(count).fill({ key: "key", value, epoch: 1, sequence: 1 });
    for (let nowMs = 0; nowMs < 5 * WINDOW_MS; nowMs += 400) {
      monitor.committed(nowMs, nowMs + 400, [{ group: 0, entries }]);
    }
    expect(monitor.status.slow).toBe(false);
  });

  test("is slow after three slow windows, and fast again after three fast ones", () => {
    const { monitor, events, commit } = monitored();
    commit(1_000, 2 * WINDOW_MS);
    expect(monitor.status).toEqual({ commitMs: 1_000, slow: false });
    commit(1_000, WINDOW_MS);
    expect(monitor.status.slow).toBe(true);
    commit(2, 2 * WINDOW_MS);
    expect(monitor.status).toEqual({ commitMs: 2, slow: true });
    commit(2, WINDOW_MS);
    expect(monitor.status.slow).toBe(false);
    expect(events()).toEqual(["storage.slow", "storage.fast"]);
  });

  test("is not slow because of one very long commit, or of regular checkpoints", () => {
    const { events, commit, idle } = monitored();
    commit(60_000);
    idle(60_000);
    for (let checkpoint = 0; checkpoint < 20; checkpoint++) {
      commit(2, 500);
      commit(1_000);
    }
    expect(events()).toEqual([]);
  });

  test("is slow if its rare commits all are, and stays so while it is idle", () => {
    const { monitor, commit, idle } = monitored();
    for (let count = 0; count < 3; count++) {
      commit(500);
      idle(60_000);
    }
    expect(monitor.status).toEqual({ commitMs: 500, slow: true });
  });

  test("does not flap near the threshold", () => {
    const { events, commit } = monitored();
    for (let round = 0; round < 5; round++) {
      commit(110, 4 * WINDOW_MS);
      commit(90, 4 * WINDOW_MS);
    }
    expect(events()).toEqual(["storage.slow"]);
  });
});

test("without FAILOVER_TIMEOUT, the warning says that the operator has to act", () => {
  expect(slowDiskAdvice({ role: "leader" })).toContain("kvnode promote");
  expect(slowDiskAdvice({ role: "leader", failoverMs: 2_000 })).toContain("hands over");
});
