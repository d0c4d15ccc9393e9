/** Measures the accuracy of the delay line for delays of 0.1–1 ms on an idle event loop. */

import { quantileSorted } from "simple-statistics";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { DelayLine } from "#core/replication/leader/delay-line.ts";
import { sharpenSleeps } from "#server/serving/timer-slack.ts";

const ITEMS = 5_000;
const MIN_DELAY_MS = 0.1;
const SPREAD_MS = 0.9;

/** Holds one item at a time, so only the delay line can be late. Also reports its CPU use. */
export async function measureDelayLine(): Promise<string> {
  sharpenSleeps();
  // Without an open socket, the event loop would spin instead of waiting as it does in a node.
  const server = Bun.serve({ port: 0, fetch: () => new Response() });
  const errorsMs: number[] = [];
  let next = () => {};
  const line = new DelayLine<number>(systemClock, (due) => {
    const nowMs = systemClock.nowMs();
    for (const deadlineMs of due) {
      errorsMs.push(nowMs - deadlineMs);
    }
    next();
  });
  const share = cpuShare();
  for (let item = 0; item < ITEMS; item++) {
    const deadlineMs = systemClock.nowMs() + MIN_DELAY_MS + Math.random() * SPREAD_MS;
    await new Promise<void>((resolve) => {
      next = resolve;
      line.hold(deadlineMs, deadlineMs);
    });
  }
  const busyShare = share();
  const sorted = errorsMs.sort((a, b) => a - b);
  const idle = cpuShare();
  await Bun.sleep(1_000);
  const idleShare = idle();
  await server.stop(true);
  const error = (share: number) => `${quantileSorted(sorted, share).toFixed(4)} ms`;
  return (
    `delay line, ${ITEMS} delays of 0.1–1 ms: error p50 ${error(0.5)}, p99 ${error(0.99)}, ` +
    `max ${(sorted.at(-1) ?? 0).toFixed(3)} ms; ${(busyShare * 100).toFixed(0)}% of a core ` +
    `when busy, ${(idleShare * 100).toFixed(2)}% when idle`
  );
}

/** Returns a function that reports the share of a core used since this call. */
function cpuShare(): () => number {
  const before = process.cpuUsage();
  const startedAtMs = performance.now();
  return () => {
    const { user, system } = process.cpuUsage(before);
    return (user + system) / 1_000 / (performance.now() - startedAtMs);
  };
}
