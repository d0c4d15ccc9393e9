/** The behavior of the real clock that callers rely on, apart from the time itself. */
import { describe, expect, mock, test } from "bun:test";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";

describe("a scheduled callback", () => {
  test("never runs during the call that schedules it", async () => {
    const callback = mock();
    systemClock.at(systemClock.nowMs() - 1, callback);
    expect(callback).not.toHaveBeenCalled();
    await waitUntil(() => callback.mock.calls.length, { what: "the call", intervalMs: 1 });
  });

  test.each([0, 0.2, 5])("due in %p ms does not run once it is canceled", async (delayMs) => {
    const callback = mock();
    const cancel = systemClock.at(systemClock.nowMs() + delayMs, callback);
    cancel();
    cancel();
    const atMs = systemClock.nowMs() + delayMs + 2;
    await waitUntil(() => systemClock.nowMs() > atMs, { what: "its time", intervalMs: 1 });
    expect(callback).not.toHaveBeenCalled();
  });

  test("that is canceled does not keep the process alive", async () => {
    const source = new URL("../../../../src/base/scheduling/system-clock.ts", import.meta.url)
      .pathname;
    const script = `
      import { systemClock } from ${JSON.stringify(source)};
      const deadlineMs = systemClock.nowMs() + 60_000;
      for (const start of ["at", "after"]) systemClock[start](deadlineMs, () => {})();
      systemClock.every(1_000, () => {})();
    `;
    const child = Bun.spawn([process.execPath, "-e", script], { stdout: "pipe", stderr: "pipe" });
    const timer = setTimeout(() => child.kill("SIGKILL"), 50_000);
    expect(await child.exited).toBe(0);
    clearTimeout(timer);
  });
});
