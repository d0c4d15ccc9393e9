/**
 * A pool worker. It runs the seeds that its parent sends until the parent disconnects. An unhandled
 * rejection is a bug in the node and fails the seed in which it occurred.
 */
import type { Violation } from "../invariants/violation.ts";
import type { SimulatedRun } from "../result.ts";

export type SeedResult = Pick<SimulatedRun, "seed" | "sums" | "violation">;

export function serveSeeds(run: (options: { readonly seed: number }) => SimulatedRun): void {
  let stray: Violation | undefined;
  process.on("unhandledRejection", (error) => {
    const message = String(error instanceof Error ? error.stack : error);
    stray ??= { rule: "crash", message, atMs: 0 };
  });
  process.on("disconnect", () => process.exit(0));
  process.on("message", (seed: number) => {
    const { sums, violation } = run({ seed });
    // The runtime reports unhandled rejections only at the end of this turn.
    setImmediate(() => {
      process.send?.({ seed, sums, violation: violation ?? stray } satisfies SeedResult);
      stray = undefined;
    });
  });
  process.send?.("ready");
}
