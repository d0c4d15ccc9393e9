/** A lasting fault is logged once, and then as a count. */
import { expect, test } from "bun:test";
import { countingLogger, type LogFields, type Logger } from "#base/logging/log.ts";
import { EVENTS_KEPT } from "#base/logging/recent-events.ts";
import { COUNT_EVERY_MS, DISTINCT_MAX } from "#base/logging/repetitions.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";

function start() {
  const clock = new VirtualClock();
  const lines: string[] = [];
  const write = (event: string, { repeats }: LogFields = {}) => {
    lines.push(repeats === undefined ? event : `${event} ×${repeats}`);
  };
  const output: Logger = { debug: write, info: write, warn: write, error: write };
  const logger = countingLogger(output, clock);
  const eachSecond = (seconds: number, log: (second: number) => void) => {
    for (let second = 0; second < seconds; second++) {
      log(second);
      clock.advanceNow(1_000);
    }
  };
  return { clock, lines, logger, eachSecond };
}

test("a lasting fault is logged once, and then as one count a minute", () => {
  const { clock, lines, logger, eachSecond } = start();
  const deny = (tries: number) => logger.warn("access.denied", { from: "10.0.0.1", tries });
  eachSecond(150, deny);
  expect(lines).toEqual(["access.denied", "access.denied ×60", "access.denied ×60"]);
  logger.flush();
  expect(lines.at(-1)).toBe("access.denied ×29");
  expect(logger.counts.get("access.denied")).toBe(150);
  expect(clock.waiting).toBe(0);
  clock.advanceNow(COUNT_EVERY_MS);
  deny(1);
  expect(lines.slice(4)).toEqual(["access.denied"]);
});

test("a link that breaks again is news, and one that keeps breaking is counted", () => {
  const { lines, logger, eachSecond } = start();
  const link = { address: "http://db2:5000" };
  eachSecond(10, () => {
    logger.warn("follower.lost", link);
    logger.info("follower.connected", link);
  });
  logger.warn("follower.lost", link);
  logger.flush();
  const pair = ["follower.lost", "follower.connected"];
  // The last line shows the state that holds.
  expect(lines).toEqual([...pair, ...pair, ...pair, "follower.connected ×7", "follower.lost ×8"]);
});

test("hours of repetitions push no other event out of /events", () => {
  const { logger, eachSecond } = start();
  logger.info("leader.leads", { epoch: 1 });
  eachSecond(60 * EVENTS_KEPT, () => {
    logger.info("follower.connected", { address: "a" });
    logger.warn("follower.lost", { address: "a" });
  });
  const events = logger.recent.after(0);
  expect(events).toHaveLength(1 + 6 + 2);
  expect(events[0]?.type).toBe("leader.leads");
  expect(events.at(-1)?.message).toBe("The link to a broke. Repeated 60 times in the last minute.");
});

test("audit events, other peers and further elections are never merged", () => {
  const { lines, logger, eachSecond } = start();
  eachSecond(10, (second) => {
    logger.info("audit", { who: "ops" });
    logger.info("leader.leads", { epoch: second });
    logger.warn("follower.unreachable", { address: `db${second}` });
  });
  expect(lines).toHaveLength(30);
});

test("very many distinct lines of one event share a count, and hide no other event", () => {
  const { lines, logger } = start();
  for (let from = 0; from < 3 * DISTINCT_MAX; from++) logger.warn("access.denied", { from });
  logger.info("leader.leads", { epoch: 2 });
  logger.flush();
  expect(lines.slice(DISTINCT_MAX)).toEqual([
    "access.denied",
    "leader.leads",
    `access.denied ×${2 * DISTINCT_MAX - 1}`,
  ]);
});
