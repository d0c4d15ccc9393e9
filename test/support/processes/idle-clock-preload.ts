/** Moves a command's timeouts to an `IdleClock`, whose file has one byte for each millisecond. */
import { statSync } from "node:fs";

const POLL_MS = 25;
const { setInterval: poll } = globalThis;
const { sleep } = Bun;

function nowMs(): number {
  return statSync(process.env.TEST_CLOCK_FILE ?? "", { throwIfNoEntry: false })?.size ?? 0;
}

function every(run: () => void, intervalMs: number): Timer {
  let dueMs = nowMs() + intervalMs;
  return poll(() => {
    if (nowMs() < dueMs) return;
    dueMs = nowMs() + intervalMs;
    run();
  }, POLL_MS);
}

function after(run: () => void, delayMs = 0): Timer {
  const timer = every(() => {
    clearInterval(timer);
    run();
  }, delayMs);
  return timer;
}

Object.assign(globalThis, { setInterval: every, setTimeout: after });

AbortSignal.timeout = (timeoutMs) => {
  const controller = new AbortController();
  after(() => controller.abort(new DOMException("Timed out.", "TimeoutError")), timeoutMs).unref();
  return controller.signal;
};

// A shorter sleep paces a loop that counts its rounds, and this clock is too coarse for that.
Bun.sleep = (ms) =>
  typeof ms === "number" && ms > POLL_MS ? new Promise((done) => after(done, ms)) : sleep(ms);
