/**
 * A pool worker. It runs the batches that its parent sends until the parent disconnects. An
 * unhandled rejection is a bug in the node and fails the batch in which it occurred.
 */
import type { Violation } from "../invariants/violation.ts";
import { type Batch, type BatchResult, type RunOne, runBatch } from "./batch.ts";

export function serveBatches(runOne: RunOne): void {
  let stray: unknown;
  process.on("unhandledRejection", (error) => {
    stray ??= error;
  });
  process.on("disconnect", () => process.exit(0));
  process.on("message", (batch: Batch) => {
    const result = runBatch(batch, runOne);
    // The runtime reports unhandled rejections only at the end of this turn.
    setImmediate(() => {
      process.send?.(stray === undefined ? result : withStray(result, stray));
      stray = undefined;
    });
  });
  process.send?.("ready");
}

function withStray(result: BatchResult, error: unknown): BatchResult {
  const text = error instanceof Error ? error.stack : String(error);
  const violation: Violation = {
    rule: "crash",
    message: `in one of the seeds ${result.from} to ${result.from + result.count - 1}: ${text}`,
    atMs: 0,
  };
  return { ...result, failure: result.failure ?? { seed: result.from, violation } };
}
