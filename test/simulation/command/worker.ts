/**
 * The program of a worker process. It runs the jobs that its parent sends until the parent
 * disconnects. An unhandled rejection is a bug in the node and fails the job in which it occurred.
 */
import type { Violation } from "../invariants/violation.ts";
import { type Job, runJob } from "./job.ts";
import type { JobResult } from "./workers.ts";

let stray: Violation | undefined;
process.on("unhandledRejection", (error) => {
  const message = String(error instanceof Error ? error.stack : error);
  stray ??= { rule: "crash", message, atMs: 0 };
});
process.on("disconnect", () => process.exit(0));
process.on("message", (job: Job) => {
  globalThis.reachedBugs?.clear();
  const { seed, sums, hash, violation } = runJob(job);
  // The runtime reports unhandled rejections only at the end of this turn.
  setImmediate(() => {
    const reached = globalThis.reachedBugs && [...globalThis.reachedBugs];
    process.send?.({
      seed,
      sums,
      hash,
      reached,
      violation: violation ?? stray,
    } satisfies JobResult);
    stray = undefined;
  });
});
process.send?.("ready");
