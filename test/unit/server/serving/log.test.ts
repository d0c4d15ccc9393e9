/** Nothing that the runtime has to say may break a log of JSON lines. */
import { expect, test } from "bun:test";

/** Runs these statements in a process that has a node's log. */
async function runWithLog(statements: string) {
  const script = `
    import { systemClock } from "#base/scheduling/system-clock.ts";
    import { readSettings } from "#server/config/read-settings.ts";
    import { startLog } from "#server/serving/log.ts";
    startLog(readSettings({ flags: {}, env: { LOG_FORMAT: "json" } }));
    ${statements}`;
  const child = Bun.spawn([process.execPath, "-e", script], { stderr: "pipe" });
  const [stdout, stderr] = await Promise.all([child.stdout.text(), child.stderr.text()]);
  return { stdout, stderr };
}

test("a warning of the runtime is an event", async () => {
  const { stdout, stderr } = await runWithLog('process.emitWarning("two\\nlines")');
  expect(stderr).toBe("");
  expect(JSON.parse(stdout)).toMatchObject({
    msg: "runtime.warning",
    reason: "Warning: two\nlines",
  });
});

test("a timer that is overdue runs, and a very long one waits, without a warning", async () => {
  const output = await runWithLog(`
    for (const ms of [-5, NaN]) systemClock.after(ms, () => console.log(String(ms)));
    for (const start of ["after", "at", "every"]) {
      for (const ms of [2 ** 32, Infinity]) systemClock[start](ms, () => console.log("early"));
    }
    systemClock.after(20, () => systemClock.end());`);
  expect(output).toEqual({ stdout: "-5\nNaN\n", stderr: "" });
});
