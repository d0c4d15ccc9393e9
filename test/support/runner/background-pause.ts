/** Paces a client that keeps working while its test waits for something else. */
import { availableParallelism, loadavg } from "node:os";

const IS_PARALLEL = Number(process.env.TEST_WORKERS) > 1;
/** About how much longer a test takes in a parallel run than alone. */
const SLOWDOWN_MAX = IS_PARALLEL ? 3 : 1;

/**
 * Sleeps for `ms`, and for a multiple of that on a crowded machine. At a fixed rate, the client
 * would do more work the slower its test runs, and so slow it down further. `isAwaited` ends the
 * extra time, for a test that is waiting for this client.
 */
export async function backgroundPause(ms: number, isAwaited = () => false): Promise<void> {
  const [runnable = 0] = loadavg();
  const slowdown = Math.min(runnable / availableParallelism(), SLOWDOWN_MAX);
  await Bun.sleep(ms);
  for (let slept = 1; slept < slowdown && !isAwaited(); slept++) await Bun.sleep(ms);
}
