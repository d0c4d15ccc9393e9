/** What counts as a stall, how long it stays recent, and how often it is logged. */
import { expect, test } from "bun:test";
import { type Logger, silentLogger } from "#base/logging/log.ts";
import { StallMonitor } from "#server/serving/stall-monitor.ts";

function startMonitor() {
  let nowMs = 0;
  const lines: string[] = [];
  const log = (level: string): Logger["info"] => {
    return (_, fields) => lines.push(`${level} ${fields?.durationMs}`);
  };
  const logger = { ...silentLogger, info: log("info"), warn: log("warn") };
  const monitor = new StallMonitor({ clock: { nowMs: () => nowMs }, logger });
  const tickAfter = (...gapsMs: number[]) => {
    for (const gapMs of gapsMs) {
      nowMs += gapMs;
      monitor.tick(gapMs);
    }
  };
  const idle = (ms: number) => tickAfter(...Array<number>(ms / 20).fill(20));
  return { read: monitor.read, lines, tickAfter, idle };
}

test("gaps of 100 ms or more are counted, and the longest is shown for a minute", () => {
  const { read, tickAfter, idle } = startMonitor();
  tickAfter(20, 99, 300);
  idle(30_000);
  tickAfter(100);
  expect(read()).toEqual({ count: 2, totalMs: 400, longestMs: 300 });
  idle(30_000);
  expect(read().longestMs).toBe(100);
  idle(30_000);
  expect(read()).toEqual({ count: 2, totalMs: 400, longestMs: 0 });
});

test("a long stall has another level, so the repetitions of short ones do not hide it", () => {
  const { lines, tickAfter, idle } = startMonitor();
  tickAfter(150, 200, 1_000, 2_000);
  idle(60_000);
  tickAfter(120);
  expect(lines).toEqual(["info 150", "info 200", "warn 1000", "warn 2000", "info 120"]);
});
