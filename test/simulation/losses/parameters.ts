/** Decides which runs begin with a loss, and gives them the parameters that it needs. */
import type { Random } from "../../../src/base/random.ts";
import { chance, createStream, logUniform } from "../../../src/simulation/draw.ts";
import type { RunParameters } from "../parameters.ts";

/** Returns the random stream for the parameters, if this run is among the share with a loss. */
export function drawLoss(seed: number, share: number): Random | undefined {
  const random = createStream(seed, "loss parameters");
  return chance(random, share) ? random : undefined;
}

/** Small pages make a long catch-up of little data. A stale member would get a snapshot instead. */
export function withLoss<P extends RunParameters>(drawn: P, random: Random): P {
  const catchUpBytes = Math.round(logUniform(random, 100, 3_000));
  const catchUpFits = chance(random, 0.85);
  return {
    ...drawn,
    losesWrites: true,
    linkQueueBytes: 16 * 1024 * 1024,
    pendingBytes: 64 * 1024 * 1024,
    limits: { ...(chance(random, 0.15) ? drawn.limits : {}), catchUpBytes, catchUpFits },
  };
}
