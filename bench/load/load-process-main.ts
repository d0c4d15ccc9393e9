/** The driver process (see load-process.ts): runs loads and reports progress and results. */
import type { FromDriver, ToDriver } from "./load-process.ts";
import { runLoad } from "./run-load.ts";

/** Progress reports are rare, because they take CPU time from the load. */
const REPORT_EVERY_MS = 200;

let stop = new AbortController();

function report(message: FromDriver): void {
  process.send?.(message);
}

async function take(message: ToDriver): Promise<void> {
  if (message === "stop") {
    stop.abort();
    return;
  }
  stop = new AbortController();
  let reportedAt = performance.now();
  const onProgress = (completed: number) => {
    if (performance.now() - reportedAt < REPORT_EVERY_MS) return;
    reportedAt = performance.now();
    report({ completed });
  };
  try {
    const result = await runLoad(message.spec, { onProgress, signal: stop.signal });
    // Collect this load's garbage now, not during the next load.
    Bun.gc(true);
    report({ result });
  } catch (error) {
    report({ error: error instanceof Error ? error.message : String(error) });
  }
}

process.on("message", (message: ToDriver) => void take(message));
process.on("disconnect", () => process.exit());
