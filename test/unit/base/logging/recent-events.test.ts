/** The log events that `GET /events` reports on a node. */
import { expect, test } from "bun:test";
import { countingLogger, silentLogger } from "#base/logging/log.ts";
import { EVENTS_KEPT } from "#base/logging/recent-events.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";

test("notable events become sentences, and debug and security events are left out", () => {
  const logger = countingLogger(silentLogger, systemClock);
  logger.debug("leader.leads", { epoch: 1 });
  logger.info("audit", { who: "ops" });
  logger.warn("access.denied", { from: "10.0.0.1" });
  logger.warn("follower.lost", { address: "http://db2:5000", reason: "closed", partition: 3 });
  logger.warn("storage.slow", { commitMs: 120.4, reason: "Replace it." });
  expect(logger.recent.after(0)).toMatchObject([
    { number: 1, partition: 3, message: "The link to http://db2:5000 broke. Reason: closed." },
    { number: 2, level: "warn", message: "Commits take 120 ms on average. Replace it." },
  ]);
});

test("only the newest events are kept, and their numbers keep counting", () => {
  const logger = countingLogger(silentLogger, systemClock);
  for (let epoch = 1; epoch <= EVENTS_KEPT + 5; epoch++) logger.info("leader.leads", { epoch });
  expect(logger.recent.after(0)).toHaveLength(EVENTS_KEPT);
  expect(logger.recent.after(EVENTS_KEPT + 4)).toMatchObject([{ number: EVENTS_KEPT + 5 }]);
});
